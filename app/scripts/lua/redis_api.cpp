// The table `redis`, as scripts see it and as libraries do while they are loaded. The errors are those of Redis.
#include "app/protocol/numbers.hpp"
#include "app/protocol/reply.hpp"
#include "app/protocol/reply_writer.hpp"
#include "app/scripts/lua/context.hpp"
#include "messages/features.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/sha.h>

#include <algorithm>
#include <cmath>
#include <exception>

namespace troupe::scripts {

namespace {

constexpr int highest_log_level = 3;
constexpr int all_replication = 3;

bool follows_7_2(lua_State* lua) {
  return has_feature(lua_context::of(lua).host->level(), feature::redis_7_2);
}

/// Redis writes up to 17 digits, where Lua's own conversion has 14.
std::string argument_of(lua_State* lua, double number) {
  if (follows_7_2(lua))
    return commands::short_text_of(number);
  const bool is_small_integer = number != 0 && std::fabs(number) < 0x1p53 && number == std::trunc(number);
  return is_small_integer ? std::to_string(static_cast<std::int64_t>(number)) : commands::text_of(number);
}

/// Fills `words` with views of the arguments. Returns the error if they are no command.
std::string_view read_command(lua_State* lua, std::vector<std::string_view>& words) {
  const auto count = lua_gettop(lua);
  words.reserve(static_cast<std::size_t>(count));
  for (int i = 1; i <= count; ++i) {
    if (const auto type = lua_type(lua, i); type == LUA_TNUMBER) {
      push_text(lua, argument_of(lua, lua_tonumber(lua, i)));
      lua_replace(lua, i);
    } else if (type != LUA_TSTRING) {
      return "ERR Lua redis lib command arguments must be strings or integers";
    }
    words.push_back(text_at(lua, i));
  }
  return count == 0 ? "ERR Please specify at least one argument for this redis lib call" : "";
}

/// Pushes the command's reply. Returns whether that is an error.
bool run_command(lua_State* lua) {
  auto& context = lua_context::of(lua);
  std::vector<std::string_view> words;
  std::string reply;
  if (const auto error = read_command(lua, words); !error.empty())
    reply::append_error(reply, error);
  else if (context.stopped.empty())
    try {
      context.host->call(words, context.resp3, reply);
    } catch (const std::exception& failure) { // The command may have been executed in part.
      context.stop(std::string{"ERR a command of the script has failed: "} + failure.what() + "; nothing was done");
    }
  lua_settop(lua, 0); // The arguments may have used up all that a C function gets of the stack.
  context.check();
  push_reply(lua, reply);
  return reply.starts_with('-');
}

int redis_call(lua_State* lua) {
  return run_command(lua) ? lua_error(lua) : 1;
}

int redis_pcall(lua_State* lua) {
  run_command(lua);
  return 1;
}

int check_permission(lua_State* lua) {
  std::vector<std::string_view> words;
  if (const auto error = read_command(lua, words); !error.empty())
    raise_reply(lua, error);
  const auto may = lua_context::of(lua).host->may_run(words);
  if (!may)
    raise_reply(lua, "ERR Invalid command passed to redis.acl_check_cmd()");
  lua_pushboolean(lua, *may ? 1 : 0);
  return 1;
}

int return_field(lua_State* lua, const char* name, std::string_view text) {
  const bool is_valid = lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING;
  push_text(lua, is_valid ? text : "ERR wrong number or type of arguments");
  wrap_in_table(lua, is_valid ? name : "err");
  return 1;
}

int status_reply(lua_State* lua) {
  return return_field(lua, "ok", lua_type(lua, 1) == LUA_TSTRING ? text_at(lua, 1) : "");
}

/// The first word is the error's code, unless it is the only one.
int error_reply(lua_State* lua) {
  auto text = lua_type(lua, 1) == LUA_TSTRING ? text_at(lua, 1) : "";
  text.remove_prefix(text.starts_with('-') ? 1 : 0);
  const auto blank = text.find(' ');
  auto words = blank == text.npos ? text : text.substr(blank + 1);
  words.remove_prefix(std::min(words.size(), words.find_first_not_of("\r\n")));
  words = words.substr(0, words.find_last_not_of("\r\n") + 1);
  return return_field(lua, "err",
                      std::string{blank == text.npos ? "ERR" : text.substr(0, blank)}.append(" ").append(words));
}

int sha1hex(lua_State* lua) {
  if (lua_gettop(lua) != 1)
    raise_reply(lua, "ERR wrong number of arguments");
  lua_context::of(lua).check();
  push_text(lua, digest_of(text_at(lua, 1)));
  return 1;
}

int set_protocol(lua_State* lua) {
  if (lua_gettop(lua) != 1)
    raise_reply(lua, "ERR redis.setresp() requires one argument.");
  const auto version = truncated(lua_tonumber(lua, 1));
  if (version != 2 && version != 3)
    raise_reply(lua, "ERR RESP version must be 2 or 3.");
  lua_context::of(lua).resp3 = version == 3;
  return 0;
}

int write_log(lua_State* lua) {
  constexpr std::size_t most_log_bytes = 4096;
  if (lua_gettop(lua) < 2)
    raise_reply(lua, "ERR redis.log() requires two arguments or more.");
  if (lua_isnumber(lua, 1) == 0)
    raise_reply(lua, "ERR First argument must be a number (log level).");
  const auto level = truncated(lua_tonumber(lua, 1));
  if (level < 0 || level > highest_log_level)
    raise_reply(lua, "ERR Invalid debug level.");
  std::string line;
  for (int i = 2; i <= lua_gettop(lua) && line.size() < most_log_bytes; ++i)
    if (lua_isstring(lua, i) != 0)
      line.append(i > 2 ? " " : "").append(text_at(lua, i).substr(0, most_log_bytes - line.size()));
  lua_context::of(lua).host->log(static_cast<int>(level), line);
  return 0;
}

/// Every write is replicated, whatever the flags.
int set_replication(lua_State* lua) {
  if (lua_gettop(lua) != 1)
    raise_reply(lua,
                follows_7_2(lua) ? "ERR redis.set_repl() requires one argument."
                                 : "ERR redis.set_repl() requires two arguments.");
  if ((truncated(lua_tonumber(lua, 1)) & ~std::int64_t{all_replication}) != 0)
    raise_reply(lua, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
  return 0;
}

template <bool value>
int return_boolean(lua_State* lua) {
  lua_pushboolean(lua, value ? 1 : 0);
  return 1;
}

int return_nothing(lua_State* /*lua*/) {
  return 0;
}

// -- libraries -------------------------------------------------------------------------------------------------------

std::string string_argument(lua_State* lua, int index, std::string_view which) {
  if (lua_isstring(lua, index) == 0)
    raise_reply(lua, std::string{"ERR "}.append(which) + " redis.register_function must be a string");
  return std::string{text_at(lua, index)};
}

/// Reads the table on top.
kv::script_flags flags_argument(lua_State* lua) {
  if (!lua_istable(lua, -1))
    raise_reply(lua, "ERR flags argument to redis.register_function must be a table representing function flags");
  kv::script_flags flags = 0;
  for (int i = 1; lua_rawgeti(lua, -1, i), !lua_isnil(lua, -1); ++i, lua_pop(lua, 1)) {
    const auto& names = kv::script_flag_names;
    const auto* found =
        std::find_if(names.begin(), names.end(), [&](auto each) { return is_word(text_at(lua, -1), each); });
    if (found == names.end())
      raise_reply(lua, "ERR unknown flag given");
    flags |= static_cast<kv::script_flags>(1U << (found - names.begin()));
  }
  lua_pop(lua, 1);
  return flags;
}

/// Leaves the callback as the second argument.
registered_function read_named_arguments(lua_State* lua) {
  if (!lua_istable(lua, 1))
    raise_reply(lua,
                "ERR calling redis.register_function with a single argument is only applicable to Lua table "
                "(representing named arguments).");
  registered_function made;
  bool has_name = false;
  lua_settop(lua, 2);
  for (lua_pushnil(lua); lua_next(lua, 1) != 0; lua_pop(lua, 1)) {
    if (lua_isstring(lua, -2) == 0)
      raise_reply(lua, "ERR named argument key given to redis.register_function is not a string");
    const auto key = lua_type(lua, -2) == LUA_TSTRING ? text_at(lua, -2) : "";
    if (is_word(key, "function_name")) {
      made.name = string_argument(lua, -1, "function_name argument given to");
      has_name = true;
    } else if (is_word(key, "description")) {
      made.description = string_argument(lua, -1, "description argument given to");
    } else if (is_word(key, "flags")) {
      made.flags = flags_argument(lua);
    } else if (!is_word(key, "callback")) {
      raise_reply(lua, "ERR unknown argument given to redis.register_function");
    } else if (!lua_isfunction(lua, -1)) {
      raise_reply(lua, "ERR callback argument given to redis.register_function must be a function");
    } else {
      lua_pushvalue(lua, -1);
      lua_replace(lua, 2);
    }
  }
  if (!has_name)
    raise_reply(lua, "ERR redis.register_function must get a function name argument");
  if (lua_isnil(lua, 2))
    raise_reply(lua, "ERR redis.register_function must get a callback argument");
  return made;
}

int register_function(lua_State* lua) {
  auto& context = lua_context::of(lua);
  if (context.registered == nullptr)
    raise_reply(lua, "ERR redis.register_function can only be called on FUNCTION LOAD command");
  if (lua_gettop(lua) != 1 && lua_gettop(lua) != 2)
    raise_reply(lua, "ERR wrong number of arguments to redis.register_function");
  auto made = lua_gettop(lua) == 1 ? read_named_arguments(lua)
                                   : registered_function{string_argument(lua, 1, "first argument to")};
  if (!lua_isfunction(lua, 2))
    raise_reply(lua, "ERR second argument to redis.register_function must be a function");
  if (!is_function_name(made.name))
    raise_reply(lua, bad_function_name);
  lua_rawgeti(lua, LUA_REGISTRYINDEX, context.callbacks);
  const auto key = lower_case(made.name);
  if (push_field(lua, -1, key) != LUA_TNIL)
    raise_reply(lua, "ERR Function already exists in the library");
  lua_pushvalue(lua, 2);
  lua_setfield(lua, -3, key.c_str());
  context.spend(context.registered_bytes +=
                sizeof made + key.size() + (made.description ? made.description->size() : 0));
  context.registered->push_back(std::move(made));
  return 0;
}

void set_number(lua_State* lua, const char* name, int number) {
  lua_pushinteger(lua, number);
  lua_setfield(lua, -2, name);
}

void set_common_fields(lua_State* lua) {
  int level = 0;
  for (const auto* name : {"LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING"})
    set_number(lua, name, level++);
  const auto& version = lua_context::of(lua).version;
  set_number(lua, "REDIS_VERSION_NUM", version.number);
  lua_pushlstring(lua, version.text.data(), version.text.size());
  lua_setfield(lua, -2, "REDIS_VERSION");
}

} // namespace

std::string digest_of(std::string_view bytes) {
  unsigned char sum[SHA_DIGEST_LENGTH] = {};
  SHA1(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), sum);
  return fmt::format("{:02x}", fmt::join(sum, ""));
}

bool is_function_name(std::string_view name) {
  return !name.empty() && std::all_of(name.begin(), name.end(), [](char each) {
    return (lower_case(each) >= 'a' && lower_case(each) <= 'z') || (each >= '0' && each <= '9') || each == '_';
  });
}

void push_redis(lua_State* lua) {
  static constexpr luaL_Reg functions[] = {{"call", redis_call},
                                           {"pcall", redis_pcall},
                                           {"acl_check_cmd", check_permission},
                                           {"error_reply", error_reply},
                                           {"status_reply", status_reply},
                                           {"sha1hex", sha1hex},
                                           {"setresp", set_protocol},
                                           {"log", write_log},
                                           {"set_repl", set_replication},
                                           {"replicate_commands", return_boolean<true>},
                                           {"breakpoint", return_boolean<false>},
                                           {"debug", return_nothing}};
  push_functions(lua, functions);
  set_common_fields(lua);
  set_number(lua, "REPL_NONE", 0);
  set_number(lua, "REPL_AOF", 1);
  set_number(lua, "REPL_SLAVE", 2);
  set_number(lua, "REPL_REPLICA", 2);
  set_number(lua, "REPL_ALL", all_replication);
}

void push_redis_for_libraries(lua_State* lua) {
  static constexpr luaL_Reg functions[] = {{"register_function", register_function}, {"log", write_log}};
  push_functions(lua, functions);
  set_common_fields(lua);
}

} // namespace troupe::scripts
