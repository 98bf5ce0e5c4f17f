// Replies of commands become Lua values, and a script's value becomes a reply, by the rules of Redis.
#include "app/protocol/reply_writer.hpp"
#include "app/scripts/lua/context.hpp"

#include <algorithm>
#include <charconv>
#include <cstdlib>

namespace troupe::scripts {

namespace {

/// Reads well-formed replies.
class reply_pusher {
public:
  reply_pusher(lua_State* lua, std::string_view reply) : lua_{lua}, rest_{reply} {}

  void push() {
    luaL_checkstack(lua_, 4, "the reply is nested too deeply");
    context_.spend();
    const auto type = rest_.front();
    const auto line = take(rest_.find('\r')).substr(1);
    switch (type) {
    case '+': return push_text(lua_, line), wrap_in_table(lua_, "ok");
    case '-': return push_text(lua_, line), wrap_in_table(lua_, "err");
    case '_': return lua_pushnil(lua_);
    case '#': return lua_pushboolean(lua_, line == "t" ? 1 : 0);
    case ',': return lua_pushnumber(lua_, std::strtod(line.data(), nullptr)), wrap_in_table(lua_, "double");
    default: break;
    }
    std::int64_t number = 0;
    std::from_chars(line.data(), line.data() + line.size(), number);
    if (type == ':')
      lua_pushnumber(lua_, static_cast<double>(number));
    else if (number < 0)
      lua_pushboolean(lua_, 0);
    else if (type == '$')
      push_text(lua_, take(static_cast<std::size_t>(number)));
    else if (type == '=')
      push_verbatim(take(static_cast<std::size_t>(number)));
    else
      push_elements(type, static_cast<int>(number));
  }

private:
  /// Also passes the line's end.
  std::string_view take(std::size_t bytes) {
    const auto taken = rest_.substr(0, bytes);
    rest_.remove_prefix(bytes + 2);
    return taken;
  }

  void push_verbatim(std::string_view text) {
    push_text(lua_, text.substr(0, 3));
    wrap_in_table(lua_, "format");
    push_text(lua_, text.substr(4));
    lua_setfield(lua_, -2, "string");
    wrap_in_table(lua_, "verbatim_string");
  }

  void push_elements(char type, int count) {
    lua_newtable(lua_); // It grows as in Redis, which decides its length with nil, and its order.
    for (int i = 1; i <= count; ++i) {
      push();
      if (type == '*') {
        lua_rawseti(lua_, -2, i);
        continue;
      }
      type == '%' ? push() : lua_pushboolean(lua_, 1);
      lua_rawset(lua_, -3);
    }
    if (type != '*')
      wrap_in_table(lua_, type == '%' ? "map" : "set");
  }

  lua_State* lua_;
  lua_context& context_ = lua_context::of(lua_);
  std::string_view rest_;
};

std::string on_one_line(std::string_view text) {
  std::string line{text};
  std::replace_if(
      line.begin(), line.end(), [](char each) { return each == '\r' || each == '\n'; }, ' ');
  return line;
}

class value_writer {
public:
  value_writer(lua_State* lua, const invocation& with)
      : lua_{lua}, most_bytes_{with.most_reply_bytes}, reply_{out_, with.resp3} {
    reply_.set_level(context_.host->level());
  }

  std::string reply() && {
    write(0);
    return is_too_deep_ ? "-ERR reached lua stack limit\r\n" : std::move(out_);
  }

private:
  /// Writes the value on top, and pops it.
  void write(int depth) {
    const auto index = lua_gettop(lua_);
    is_too_deep_ = is_too_deep_ || depth > most_nesting || lua_checkstack(lua_, 8) == 0;
    make_room(0);
    switch (is_too_deep_ ? LUA_TNIL : lua_type(lua_, index)) {
    case LUA_TSTRING: write_text(text_at(lua_, index)); break;
    case LUA_TNUMBER: reply_.integer(truncated(lua_tonumber(lua_, index))); break;
    case LUA_TBOOLEAN: write_boolean(lua_toboolean(lua_, index) != 0); break;
    case LUA_TTABLE: write_table(index, depth); break;
    default: reply_.null(); break;
    }
    lua_settop(lua_, index - 1);
    if (out_.size() > most_bytes_)
      context_.stop("ERR the script's reply exceeds " + std::to_string(most_bytes_) + " bytes; nothing was done");
    context_.spend();
  }

  /// One long copy would make the script look stuck.
  void append_in_steps(std::string& to, std::string_view bytes) {
    for (; bytes.size() >= step_bytes; bytes.remove_prefix(step_bytes)) {
      to += bytes.substr(0, step_bytes);
      context_.ask_host();
    }
    to += bytes;
  }

  /// Makes room for a value with a text of that size. A string that grew by itself would copy all at once.
  void make_room(std::size_t text_bytes) {
    constexpr std::size_t frame_bytes = 64;
    const auto needed = out_.size() + text_bytes + frame_bytes;
    if (needed <= std::max(out_.capacity(), step_bytes))
      return;
    context_.take_memory(std::max(needed, 2 * out_.size()));
    std::string larger;
    larger.reserve(std::max(needed, 2 * out_.size()));
    append_in_steps(larger, out_);
    out_.swap(larger);
  }

  void write_text(std::string_view text) {
    make_room(text.size());
    reply::append_header(out_, '$', static_cast<std::int64_t>(text.size()));
    append_in_steps(out_, text);
    out_ += "\r\n";
  }

  void write_boolean(bool value) {
    if (context_.resp3)
      reply_.boolean(value);
    else
      value ? reply_.integer(1) : reply_.null();
  }

  /// Leaves the field on top, if it has that type.
  bool has_field(int index, std::string_view name, int type) {
    if (push_field(lua_, index, name) == type)
      return true;
    lua_pop(lua_, 1);
    return false;
  }

  void write_table(int index, int depth) {
    if (has_field(index, "err", LUA_TSTRING))
      return reply_.error(text_at(lua_, -1));
    if (has_field(index, "ok", LUA_TSTRING))
      return reply_.status(on_one_line(text_at(lua_, -1)));
    if (has_field(index, "double", LUA_TNUMBER))
      return reply_.real(lua_tonumber(lua_, -1));
    if (has_field(index, "big_number", LUA_TSTRING))
      return write_big_number(on_one_line(text_at(lua_, -1)));
    if (has_field(index, "verbatim_string", LUA_TTABLE) && has_field(-1, "format", LUA_TSTRING)
        && has_field(-2, "string", LUA_TSTRING))
      return write_verbatim(text_at(lua_, -2), text_at(lua_, -1));
    lua_settop(lua_, index);
    if (has_field(index, "map", LUA_TTABLE))
      return write_keys(true, depth);
    if (has_field(index, "set", LUA_TTABLE))
      return write_keys(false, depth);
    int count = 0;
    for (; lua_rawgeti(lua_, index, count + 1), !lua_isnil(lua_, -1); lua_pop(lua_, 1), context_.spend())
      ++count;
    lua_pop(lua_, 1);
    reply_.array(static_cast<std::uint64_t>(count));
    for (int i = 1; i <= count && !is_too_deep_; ++i) {
      lua_rawgeti(lua_, index, i);
      write(depth + 1);
    }
  }

  void write_big_number(const std::string& digits) {
    reply_.resp3() ? reply_.raw('(' + digits + "\r\n") : reply_.bulk(digits);
  }

  void write_verbatim(std::string_view format, std::string_view text) {
    if (!reply_.resp3())
      return reply_.bulk(text);
    reply::append_header(out_, '=', static_cast<std::int64_t>(text.size() + 4));
    format = format.substr(0, 3);
    out_.append(format).append(3 - format.size(), ' ').append(":").append(text).append("\r\n");
  }

  /// Writes the table on top as a map or set.
  void write_keys(bool with_values, int depth) {
    const auto index = lua_gettop(lua_);
    auto count = count_keys(lua_, index);
    with_values ? reply_.map(count) : reply_.set(count);
    for (lua_pushnil(lua_); !is_too_deep_ && lua_next(lua_, index) != 0; --count) {
      lua_pushvalue(lua_, -2);
      write(depth + 1);
      with_values ? write(depth + 1) : lua_pop(lua_, 1);
    }
    // The collector may have cleared entries of a weak table meanwhile.
    for (count *= with_values ? 2 : 1; count > 0 && !is_too_deep_; --count)
      reply_.null();
  }

  static constexpr std::size_t step_bytes = std::size_t{64} << 10;

  lua_State* lua_;
  lua_context& context_ = lua_context::of(lua_);
  std::size_t most_bytes_;
  std::string out_;
  commands::reply_writer reply_;
  bool is_too_deep_ = false;
};

} // namespace

void push_reply(lua_State* lua, std::string_view reply) {
  reply_pusher{lua, reply}.push();
}

std::string reply_of_value(lua_State* lua, const invocation& with) {
  return value_writer{lua, with}.reply();
}

} // namespace troupe::scripts
