// Redis runs Lua 5.1, and LuaJIT reads some of that differently. So a source is rewritten first. Its lines stay.
#include "app/scripts/lua/context.hpp"

#include <algorithm>
#include <utility>

namespace troupe::scripts {

namespace {

bool is_name_letter(char letter) {
  return (lower_case(letter) >= 'a' && lower_case(letter) <= 'z') || (letter >= '0' && letter <= '9') || letter == '_';
}

/// Returns the size of the `[==[ ... ]==]` that begins `text`; 0 if none does.
std::size_t long_bracket_bytes(std::string_view text) {
  const auto second = text.starts_with('[') ? text.find_first_not_of('=', 1) : text.npos;
  if (second == text.npos || text[second] != '[')
    return 0;
  for (auto at = text.find(']', second); at != text.npos; at = text.find(']', at + 1))
    if (const auto last = text.find_first_not_of('=', at + 1); last == at + second && text[last] == ']')
      return last + 1;
  return text.size();
}

/// Returns the size of the first token. A comment is one, and so is a single blank.
std::size_t token_bytes(std::string_view text) {
  if (text.starts_with("--")) {
    const auto bracketed = long_bracket_bytes(text.substr(2));
    return bracketed > 0 ? 2 + bracketed : std::min(text.size(), text.find_first_of("\r\n"));
  }
  if (text.front() == '"' || text.front() == '\'') {
    std::size_t at = 1;
    while (at < text.size() && text[at] != text.front())
      at += text[at] == '\\' ? 2 : 1;
    return std::min(text.size(), at + 1);
  }
  if (is_name_letter(text.front()))
    return static_cast<std::size_t>(std::find_if_not(text.begin(), text.end(), is_name_letter) - text.begin());
  return text.starts_with("...") ? 3 : std::max<std::size_t>(1, long_bracket_bytes(text));
}

std::string_view take_token(std::string_view& text) {
  const auto token = text.substr(0, token_bytes(text));
  text.remove_prefix(token.size());
  return token;
}

bool mentions_arg(std::string_view source) {
  while (!source.empty())
    if (take_token(source) == "arg")
      return true;
  return false;
}

/// Lua 5.1 drops the backslash of an escape that it does not know, such as `\.` or `\x`.
void append_string(std::string& out, std::string_view literal) {
  constexpr std::string_view known = "abfnrtv\\\"'\r\n0123456789";
  for (std::size_t at = 0; at < literal.size(); ++at) {
    if (literal[at] == '\\' && at + 1 < literal.size() && known.find(literal[++at]) != known.npos)
      out += '\\';
    out += literal[at];
  }
}

// A function with `...` gets the table `arg`. And `return redis.call(...)` gets brackets: as a tail call it would
// leave no line for its error.
std::string rewritten(std::string_view source) {
  const bool needs_arg = mentions_arg(source);
  std::string out;
  out.reserve(source.size());
  std::string_view previous;
  bool is_in_function_head = false;
  std::size_t depth = 0;
  std::vector<std::size_t> open_calls; // The depth at each.
  while (!source.empty()) {
    if (previous == "return" && source.starts_with("redis.call(")) {
      out += '(';
      open_calls.push_back(depth);
    }
    const auto token = take_token(source);
    token.front() == '"' || token.front() == '\'' ? append_string(out, token) : void(out += token);
    if (token == "function") {
      is_in_function_head = true;
    } else if (token == "(") {
      ++depth;
    } else if (token == ")" && depth > 0) {
      --depth;
      if (std::exchange(is_in_function_head, false) && previous == "..." && needs_arg)
        out += "local arg={n=select('#',...),...};";
      if (!open_calls.empty() && open_calls.back() == depth) {
        out += ')';
        open_calls.pop_back();
      }
    }
    if (static_cast<unsigned char>(token.front()) > ' ' && !token.starts_with("--"))
      previous = token;
  }
  return out;
}

} // namespace

std::string push_chunk(lua_State* lua, std::string_view source, const char* name) {
  if (source.starts_with("#!"))
    source.remove_prefix(std::min(source.size(), source.find('\n')));
  const auto text = rewritten(source);
  const bool has_failed = luaL_loadbufferx(lua, text.data(), text.size(), name, "t") != 0;
  std::string message{has_failed ? text_at(lua, -1) : ""};
  // A literal such as 1LL makes LuaJIT load its interface to C.
  push_field(lua, LUA_REGISTRYINDEX, "_LOADED");
  if (push_field(lua, -1, "ffi") != LUA_TNIL) {
    lua_context::of(lua).has_ffi = true;
    message = "malformed number: the suffixes LL, ULL and i are not allowed";
  }
  lua_pop(lua, message.empty() ? 2 : 3);
  return message;
}

} // namespace troupe::scripts
