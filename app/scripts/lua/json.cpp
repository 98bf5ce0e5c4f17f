// `cjson`: JSON (RFC 8259) with the settings and errors of Lua CJSON 2.1.0.
#include "app/scripts/lua/context.hpp"

#include <fmt/compile.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <utility>

namespace troupe::scripts {

namespace {

/// The upvalue of all functions of one `cjson` table. A choice is its position in `json_choices`.
struct json_settings {
  int converts_sparse = 0;
  int sparse_ratio = 2;
  int safe_length = 10;
  int encode_depth = most_nesting;
  int decode_depth = most_nesting;
  int precision = 14;
  int keeps_buffer = 1;
  int encodes_invalid = 0;
  int decodes_invalid = 1;
};
constexpr std::array<std::string_view, 3> json_choices{"off", "on", "null"};

json_settings& settings_of(lua_State* lua) {
  return *static_cast<json_settings*>(lua_touserdata(lua, lua_upvalueindex(1)));
}

constexpr std::string_view escaped_bytes = "\"\\/\b\f\n\r\t";
constexpr std::string_view escape_letters = "\"\\/bfnrt";

class json_encoder {
public:
  explicit json_encoder(lua_State* lua) : lua_{lua} {}

  /// Writes the value on top, and pops it.
  void write(int depth) {
    const auto index = lua_gettop(lua_);
    const auto type = lua_type(lua_, index);
    if (type == LUA_TSTRING)
      write_string(text_at(lua_, index));
    else if (type == LUA_TNUMBER)
      write_number(lua_tonumber(lua_, index));
    else if (type == LUA_TBOOLEAN)
      out += lua_toboolean(lua_, index) != 0 ? "true" : "false";
    else if (type == LUA_TTABLE)
      write_table(index, depth + 1);
    else if (type == LUA_TNIL || type == LUA_TLIGHTUSERDATA)
      out += "null";
    else
      refuse(type, "type not supported");
    lua_settop(lua_, index - 1);
    context_.spend(out.size());
  }

  std::string out;

private:
  [[noreturn]] void refuse(int type, std::string_view why) const {
    fail(lua_, std::string{"Cannot serialise "}.append(lua_typename(lua_, type)).append(": ").append(why));
  }

  void write_string(std::string_view text) {
    out += '"';
    for (const char each : text) {
      const auto byte = static_cast<unsigned char>(each);
      if (byte >= 0x20 && byte != 0x7f && each != '"' && each != '\\' && each != '/') {
        out += each;
        continue;
      }
      const auto known = escaped_bytes.find(each);
      known != escaped_bytes.npos ? out.append({'\\', escape_letters[known]})
                                  : out.append(fmt::format(FMT_COMPILE("\\u{:04x}"), byte));
      context_.spend(out.size());
    }
    out += '"';
  }

  void write_number(double number) {
    if (!std::isfinite(number) && settings_.encodes_invalid == 0)
      refuse(LUA_TNUMBER, "must not be NaN or Inf");
    if (!std::isfinite(number)) {
      out += settings_.encodes_invalid == 2 ? "null" : std::isnan(number) ? "nan" : number > 0 ? "inf" : "-inf";
      return;
    }
    char text[32];
    out.append(text,
               std::to_chars(text, text + sizeof text, number, std::chars_format::general, settings_.precision).ptr);
  }

  /// Returns 0 if the table is to be an object.
  int array_length(int index) const {
    double highest = 0;
    double count = 0;
    for (lua_pushnil(lua_); lua_next(lua_, index) != 0; ++count) {
      context_.spend();
      lua_pop(lua_, 1);
      const auto key = lua_type(lua_, -1) == LUA_TNUMBER ? lua_tonumber(lua_, -1) : 0;
      if (key < 1 || key != std::floor(key)) {
        lua_pop(lua_, 1);
        return 0;
      }
      highest = std::max(highest, key);
    }
    const auto ratio = settings_.sparse_ratio;
    if (highest < INT32_MAX && (ratio == 0 || highest <= count * ratio || highest <= settings_.safe_length))
      return static_cast<int>(highest);
    if (settings_.converts_sparse == 0)
      refuse(LUA_TTABLE, "excessively sparse array");
    return 0;
  }

  void write_table(int index, int depth) {
    if (depth > std::min(settings_.encode_depth, 2 * most_nesting) || lua_checkstack(lua_, 8) == 0)
      fail(lua_, "Cannot serialise, excessive nesting (" + std::to_string(depth) + ')');
    const auto length = array_length(index);
    if (length == 0)
      return write_object(index, depth);
    for (int i = 1; i <= length; ++i) {
      out += i == 1 ? '[' : ',';
      lua_rawgeti(lua_, index, i);
      write(depth);
    }
    out += ']';
  }

  void write_object(int index, int depth) {
    out += '{';
    bool is_first = true;
    for (lua_pushnil(lua_); lua_next(lua_, index) != 0;) {
      if (!std::exchange(is_first, false))
        out += ',';
      if (const auto type = lua_type(lua_, -2); type == LUA_TSTRING) {
        write_string(text_at(lua_, -2));
      } else if (type == LUA_TNUMBER) {
        out += '"';
        write_number(lua_tonumber(lua_, -2));
        out += '"';
      } else {
        refuse(type, "table key must be a number or string");
      }
      out += ':';
      write(depth);
    }
    out += '}';
  }

  lua_State* lua_;
  lua_context& context_ = lua_context::of(lua_);
  const json_settings& settings_ = settings_of(lua_);
};

class json_decoder {
public:
  /// A zero byte follows `text`, as it does every Lua string.
  json_decoder(lua_State* lua, std::string_view text) : lua_{lua}, text_{text} {}

  void push_all() {
    next();
    push_value(0);
    if (next() != '\0')
      refuse("the end");
  }

private:
  /// A token is its punctuation, `s` for a string, `n` for a number, `t`, `f`, `u` for null, or zero for the end.
  static constexpr std::string_view tokens{"{}[]:,sntfu\0", 12};
  static constexpr std::array<std::string_view, 12> token_names{"T_OBJ_BEGIN", "T_OBJ_END", "T_ARR_BEGIN", "T_ARR_END",
                                                                "T_COLON",     "T_COMMA",   "T_STRING",    "T_NUMBER",
                                                                "T_BOOLEAN",   "T_BOOLEAN", "T_NULL",      "T_END"};
  static constexpr char invalid = '?';

  [[noreturn]] void refuse(std::string_view expected) const {
    const auto found = token_ == invalid ? error_ : token_names[tokens.find(token_)];
    fail(lua_,
         std::string{"Expected "}.append(expected).append(" but found ").append(found).append(" at character ")
             + std::to_string(token_at_ + 1));
  }

  [[nodiscard]] char byte(std::size_t ahead = 0) const {
    return at_ + ahead < text_.size() ? text_[at_ + ahead] : '\0';
  }
  [[nodiscard]] bool is_at(std::string_view word) const { return is_word(text_.substr(at_, word.size()), word); }

  char reject(std::string_view error) {
    error_ = error;
    token_at_ = at_;
    return invalid;
  }

  char next() {
    context_.spend();
    token_at_ = at_ = std::min(text_.size(), text_.find_first_not_of(" \t\r\n", at_));
    return token_ = read_token();
  }

  char read_token() {
    const auto first = byte();
    if (first == '\0')
      return first;
    if (tokens.substr(0, 6).find(first) != tokens.npos)
      return ++at_, first;
    if (first == '"')
      return read_string();
    if (first == '-' || (first >= '0' && first <= '9'))
      return read_number();
    for (const std::string_view word : {"true", "false", "null"})
      if (text_.substr(at_).starts_with(word))
        return at_ += word.size(), first == 'n' ? 'u' : first;
    const bool is_number = settings_.decodes_invalid != 0 && (first == '+' || is_at("inf") || is_at("nan"));
    return is_number ? read_number() : reject("invalid token");
  }

  char read_number() {
    const std::size_t sign = byte() == '-' ? 1 : 0;
    const auto second = lower_case(byte(sign + 1));
    const bool is_invalid = byte(sign) == '0' ? second == 'x' || (second >= '0' && second <= '9') : byte(sign) > '9';
    char* end = nullptr;
    number_ = std::strtod(text_.data() + at_, &end);
    if (end == text_.data() + at_ || (is_invalid && settings_.decodes_invalid == 0))
      return reject("invalid number");
    at_ = static_cast<std::size_t>(end - text_.data());
    return 'n';
  }

  char read_string() {
    string_.clear();
    for (++at_; byte() != '"';) {
      if (byte() == '\0')
        return reject("unexpected end of string");
      if (byte() != '\\') {
        string_ += text_[at_++];
      } else if (const auto known = escape_letters.find(byte(1)); known != escape_letters.npos) {
        string_ += escaped_bytes[known];
        at_ += 2;
      } else if (byte(1) != 'u') {
        return reject("invalid escape code");
      } else if (!read_code_point()) {
        return reject("invalid unicode escape code");
      }
    }
    ++at_;
    return 's';
  }

  /// Returns the UTF-16 unit of the escape so far ahead, or -1.
  [[nodiscard]] int unit_at(std::size_t ahead) const {
    if (byte(ahead) != '\\' || byte(ahead + 1) != 'u' || at_ + ahead + 6 > text_.size())
      return -1;
    unsigned unit = 0;
    const auto* digits = text_.data() + at_ + ahead + 2;
    return std::from_chars(digits, digits + 4, unit, 16).ptr == digits + 4 ? static_cast<int>(unit) : -1;
  }

  bool read_code_point() {
    auto point = unit_at(0);
    const bool is_pair = point >= 0xd800 && point < 0xdc00 && unit_at(6) >= 0xdc00 && unit_at(6) < 0xe000;
    if (is_pair)
      point = 0x10000 + ((point & 0x3ff) << 10 | (unit_at(6) & 0x3ff));
    if (point < 0 || (point >= 0xd800 && point < 0xe000))
      return false;
    at_ += is_pair ? 12 : 6;
    const int more = point < 0x80 ? 0 : point < 0x800 ? 1 : point < 0x10000 ? 2 : 3;
    string_ += static_cast<char>(more == 0 ? point : 0xff80 >> more | point >> 6 * more);
    for (auto left = more; left-- > 0;)
      string_ += static_cast<char>(0x80 | (point >> 6 * left & 0x3f));
    return true;
  }

  void push_value(int depth) {
    switch (token_) {
    case 's': return push_text(lua_, string_);
    case 'n': return lua_pushnumber(lua_, number_);
    case 't':
    case 'f': return lua_pushboolean(lua_, token_ == 't' ? 1 : 0);
    case 'u': return lua_pushlightuserdata(lua_, nullptr);
    case '{':
    case '[': return push_table(depth + 1);
    default: refuse("value");
    }
  }

  void push_table(int depth) {
    if (depth > std::min(settings_.decode_depth, 2 * most_nesting) || lua_checkstack(lua_, 8) == 0)
      fail(lua_,
           "Found too many nested data structures (" + std::to_string(depth) + ") at character " + std::to_string(at_));
    const auto end = token_ == '{' ? '}' : ']';
    lua_newtable(lua_);
    if (next() == end)
      return;
    for (int i = 1;; ++i, next()) {
      end == ']' ? lua_pushinteger(lua_, i) : push_key();
      push_value(depth);
      lua_rawset(lua_, -3);
      if (next() == end)
        return;
      if (token_ != ',')
        refuse(end == ']' ? "comma or array end" : "comma or object end");
    }
  }

  /// Also reads the first token of the key's value.
  void push_key() {
    if (token_ != 's')
      refuse("object key string");
    push_text(lua_, string_);
    if (next() != ':')
      refuse("colon");
    next();
  }

  lua_State* lua_;
  lua_context& context_ = lua_context::of(lua_);
  const json_settings& settings_ = settings_of(lua_);
  std::string_view text_;
  std::size_t at_ = 0;
  char token_ = '\0';
  std::size_t token_at_ = 0;
  std::string string_;
  double number_ = 0;
  std::string_view error_;
};

int encode_json(lua_State* lua) {
  if (lua_gettop(lua) != 1)
    refuse_argument(lua, 1, "expected 1 argument");
  json_encoder encoder{lua};
  encoder.write(0);
  push_text(lua, encoder.out);
  return 1;
}

int decode_json(lua_State* lua) {
  if (lua_gettop(lua) != 1)
    refuse_argument(lua, 1, "expected 1 argument");
  const auto text = text_argument(lua, 1);
  if (text.size() >= 2 && (text[0] == '\0' || text[1] == '\0'))
    fail(lua, "JSON parser does not support UTF-16 or UTF-32");
  json_decoder{lua, text}.push_all();
  return 1;
}

// Each of these sets a setting if its argument is given, and pushes its value.

int number_setting(lua_State* lua, int index, int& setting, int least, int most) {
  const auto wanted = lua_isnoneornil(lua, index) ? setting : clamped_argument(lua, index);
  if (wanted < least || wanted > most)
    refuse_argument(lua, 1, "expected integer between " + std::to_string(least) + " and " + std::to_string(most));
  lua_pushinteger(lua, setting = wanted);
  return 1;
}

int choice_setting(lua_State* lua, int& setting, int choices = 2) {
  if (lua_isboolean(lua, 1)) {
    setting = lua_toboolean(lua, 1);
  } else if (!lua_isnoneornil(lua, 1)) {
    const auto wanted =
        std::find(json_choices.begin(), json_choices.end(), text_argument(lua, 1)) - json_choices.begin();
    if (wanted >= choices)
      refuse_argument(lua, 1, "invalid option '" + std::string{text_argument(lua, 1).substr(0, 64)} + "'");
    setting = static_cast<int>(wanted);
  }
  setting == 2 ? push_text(lua, json_choices[2]) : lua_pushboolean(lua, setting);
  return 1;
}

int sparse_settings(lua_State* lua) {
  lua_settop(lua, 3);
  choice_setting(lua, settings_of(lua).converts_sparse);
  number_setting(lua, 2, settings_of(lua).sparse_ratio, 0, INT32_MAX);
  number_setting(lua, 3, settings_of(lua).safe_length, 0, INT32_MAX);
  return 3;
}

constexpr luaL_Reg json_functions[] = {
    {"encode", encode_json},
    {"decode", decode_json},
    {"new", [](lua_State* lua) { return push_cjson(lua), 1; }},
    {"encode_sparse_array", sparse_settings},
    {"encode_max_depth",
     [](lua_State* lua) { return number_setting(lua, 1, settings_of(lua).encode_depth, 1, INT32_MAX); }},
    {"decode_max_depth",
     [](lua_State* lua) { return number_setting(lua, 1, settings_of(lua).decode_depth, 1, INT32_MAX); }},
    {"encode_number_precision",
     [](lua_State* lua) { return number_setting(lua, 1, settings_of(lua).precision, 1, 14); }},
    {"encode_keep_buffer", [](lua_State* lua) { return choice_setting(lua, settings_of(lua).keeps_buffer); }},
    {"encode_invalid_numbers", [](lua_State* lua) { return choice_setting(lua, settings_of(lua).encodes_invalid, 3); }},
    {"decode_invalid_numbers", [](lua_State* lua) { return choice_setting(lua, settings_of(lua).decodes_invalid); }},
};

} // namespace

void push_cjson(lua_State* lua) {
  lua_newtable(lua);
  new (lua_newuserdata(lua, sizeof(json_settings))) json_settings;
  for (const auto& each : json_functions) {
    lua_pushvalue(lua, -1);
    lua_pushcclosure(lua, each.func, 1);
    lua_setfield(lua, -3, each.name);
  }
  lua_pop(lua, 1);
  lua_pushlightuserdata(lua, nullptr);
  lua_setfield(lua, -2, "null");
  lua_pushliteral(lua, "cjson");
  lua_setfield(lua, -2, "_NAME");
  lua_pushliteral(lua, "2.1.0");
  lua_setfield(lua, -2, "_VERSION");
}

} // namespace troupe::scripts
