// Release 0.3 ran scripts on LuaJIT, and stored libraries may use its syntax. So a source that is no Lua 5.1 gets a
// second try, rewritten. Its lines stay.
#include "app/protocol/numbers.hpp"
#include "app/scripts/lua/context.hpp"
#include "app/scripts/lua/internals.hpp"

#include <algorithm>
#include <charconv>
#include <map>
#include <utility>

namespace troupe::scripts {

namespace {

bool is_beyond_ascii(char letter) {
  return static_cast<unsigned char>(letter) > 127;
}

bool is_decimal_digit(char letter) {
  return letter >= '0' && letter <= '9';
}

bool is_name_letter(char letter) {
  return (lower_case(letter) >= 'a' && lower_case(letter) <= 'z') || is_decimal_digit(letter) || letter == '_'
      || is_beyond_ascii(letter);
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

/// Returns the size of the name or number that begins `text`. A hexadecimal one includes its fraction and exponent.
std::size_t word_bytes(std::string_view text) {
  const bool is_hex = is_word(text.substr(0, 2), "0x");
  const auto continues_hex = [&](std::size_t at) {
    return (text[at] == '.' && text.substr(at, 2) != "..")
        || (lower_case(text[at - 1]) == 'p' && (text[at] == '-' || text[at] == '+'));
  };
  std::size_t at = 1;
  while (at < text.size() && (is_name_letter(text[at]) || (is_hex && continues_hex(at))))
    ++at;
  return at;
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
    return word_bytes(text);
  return text.starts_with("::") ? 2 : std::max<std::size_t>(1, long_bracket_bytes(text));
}

std::string_view take_token(std::string_view& text) {
  const auto token = text.substr(0, token_bytes(text));
  text.remove_prefix(token.size());
  return token;
}

bool is_foreign_name(std::string_view token) {
  return is_name_letter(token.front()) && !is_decimal_digit(token.front())
      && std::any_of(token.begin(), token.end(), is_beyond_ascii);
}

/// Rewrites binary numbers, hexadecimal fractions, and `[[` within `[[ ]]`.
std::string plain_token(std::string_view token) {
  const auto* end = token.data() + token.size();
  if (std::uint64_t bits = 0; is_word(token.substr(0, 2), "0b") && token.size() > 2)
    return std::from_chars(token.data() + 2, end, bits, 2).ptr == end ? std::to_string(bits) : std::string{token};
  if (double number = 0; is_word(token.substr(0, 2), "0x") && token.find_first_of(".+-") != token.npos)
    return std::from_chars(token.data() + 2, end, number, std::chars_format::hex).ptr == end ? commands::text_of(number)
                                                                                             : std::string{token};
  std::string text{token};
  if ((token.starts_with("[[") || token.starts_with("--[[")) && token.ends_with("]]")) {
    const auto level = static_cast<std::size_t>(std::count(token.begin(), token.end(), '=')) + 1;
    text.insert(text.size() - 1, level, '=').insert(text.find('[') + 1, level, '=');
  }
  return text;
}

/// Rewrites a source to Lua 5.1. Each `goto` and label becomes a statement with a mark for `resolve_marks`.
class source_rewriter {
public:
  source_rewriter(lua_context& context, std::string_view source, std::string_view prefix)
      : context_{context}, prefix_{prefix} {
    while (!source.empty()) {
      const auto token = take_token(source);
      const bool is_blank = static_cast<unsigned char>(token.front()) <= ' ' || token.starts_with("--");
      if (is_blank)
        tokens_.back().blanks += plain_token(token);
      else if (is_foreign_name(token))
        tokens_.push_back({disguised_name(token, prefix)});
      else
        tokens_.push_back({plain_token(token)});
      context_.spend(tokens_.size() * sizeof(source_token));
    }
  }

  [[nodiscard]] std::string rewritten() && {
    find_blocks();
    for (std::size_t at = 0; at < tokens_.size(); ++at)
      if (text(at) == "::" && text(at + 2) == "::")
        mark_label(at);
    for (std::size_t at = 0; at < tokens_.size(); ++at)
      if (text(at) == "goto")
        mark_jump(at);
    std::string out;
    for (const auto& each : tokens_)
      out.append(each.text).append(each.blanks);
    return out;
  }

private:
  struct source_token {
    std::string text = {};
    std::string blanks = {}; ///< Behind it, with comments.
    std::size_t block = 0;   ///< Where the token stands that has opened the block around it.
  };

  [[nodiscard]] std::string_view text(std::size_t at) const {
    return at < tokens_.size() ? std::string_view{tokens_[at].text} : "";
  }

  static bool closes_block(std::string_view word) {
    return word == "end" || word == "else" || word == "elseif" || word == "until";
  }

  void find_blocks() {
    std::size_t open = 0;
    for (std::size_t at = 1; at < tokens_.size(); ++at) {
      const auto word = text(at);
      if (closes_block(word))
        open = tokens_[open].block;
      tokens_[at].block = open;
      if (word == "do" || word == "then" || word == "else" || word == "repeat" || word == "function")
        open = at;
    }
  }

  /// Replaces `count` tokens by a statement with a mark.
  void replace(std::size_t at, std::size_t count, jump_mark kind, std::size_t label) {
    for (std::size_t i = 1; i < count; ++i)
      tokens_[at + i].text.clear();
    tokens_[at].text =
        std::string{" do local _,_='"}.append(prefix_) + static_cast<char>(kind) + std::to_string(label) + "','' end ";
  }

  void mark_label(std::size_t at) {
    auto next = at;
    for (; text(next) == "::" || text(next) == ";"; context_.spend())
      next += text(next) == "::" ? 3 : 1;
    const bool is_last = next >= tokens_.size() || (closes_block(text(next)) && text(next) != "until");
    if (labels_.emplace(std::pair{tokens_[at].block, tokens_[at + 1].text}, at).second)
      replace(at, 3, is_last ? jump_mark::last_label : jump_mark::label, at);
  }

  /// Without a label, `goto` stays: it may be a name.
  void mark_jump(std::size_t at) {
    for (auto inner = at; inner != 0; inner = tokens_[inner].block, context_.spend())
      if (const auto found = labels_.find({tokens_[inner].block, std::string{text(at + 1)}}); found != labels_.end())
        return replace(at, 2, jump_mark::jump, found->second);
  }

  lua_context& context_;
  std::string_view prefix_;
  std::vector<source_token> tokens_{1}; ///< The first is empty, and opens the outermost block.
  std::map<std::pair<std::size_t, std::string>, std::size_t> labels_; ///< By block and name.
};

} // namespace

std::string push_chunk(lua_State* lua, std::string_view source, const char* name) {
  if (source.starts_with(LUA_SIGNATURE[0]))
    source = " \033"; // Bytecode is not checked. Behind a blank it is a syntax error, as in Redis.
  const auto status = luaL_loadbuffer(lua, source.data(), source.size(), name);
  if (status == 0)
    return {};
  if (is_out_of_memory(status))
    lua_context::of(lua).stop_for_memory();
  lua_context::of(lua).check();
  std::string message{text_at(lua, -1)};
  lua_pop(lua, 1);
  return message;
}

std::string push_script(lua_State* lua, std::string_view source, const char* name) {
  if (source.starts_with("#!"))
    source.remove_prefix(std::min(source.size(), source.find('\n')));
  auto message = push_chunk(lua, source, name);
  if (message.empty())
    return message;
  constexpr std::string_view byte_order_mark = "\xef\xbb\xbf";
  source.remove_prefix(source.starts_with(byte_order_mark) ? byte_order_mark.size() : 0);
  if (source.starts_with('#'))
    source.remove_prefix(std::min(source.size(), source.find('\n')));
  const auto prefix = digest_of(source); // No source contains its own digest, so none can forge a mark.
  const auto text = source_rewriter{lua_context::of(lua), source, prefix}.rewritten();
  lua_gc(lua, LUA_GCSTOP, 0);
  const bool has_compiled = push_chunk(lua, text, name).empty();
  const bool is_resolved = has_compiled && resolve_marks(lua, prefix);
  lua_gc(lua, LUA_GCRESTART, 0);
  if (is_resolved)
    return {};
  lua_pop(lua, has_compiled ? 1 : 0);
  return message;
}

} // namespace troupe::scripts
