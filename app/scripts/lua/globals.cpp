// The globals of scripts: an allow list behind read-only tables. Such a table is empty, and its metatable has the rest.
#include "app/scripts/lua/context.hpp"

#include <algorithm>
#include <cmath>
#include <initializer_list>

namespace troupe::scripts {

namespace {

constexpr std::string_view read_only_error = "Attempt to modify a readonly table";

int refuse_write(lua_State* lua) {
  fail(lua, read_only_error);
}

int refuse_missing(lua_State* lua) {
  if (lua_isstring(lua, 2) == 0)
    fail(lua, "Second argument to luaProtectedTableError must be a string or number");
  fail(lua,
       "Script attempted to access nonexistent global variable '" + std::string{text_at(lua, 2).substr(0, 256)} + "'");
}

/// Replaces the table on top by a read-only one.
void make_read_only(lua_State* lua) {
  wrap_in_table(lua, "__index");
  lua_pushcfunction(lua, refuse_write);
  lua_setfield(lua, -2, "__newindex");
  const auto locked = lua_context::of(lua).locked;
  locked == LUA_NOREF ? lua_pushboolean(lua, 0) : lua_rawgeti(lua, LUA_REGISTRYINDEX, locked);
  lua_setfield(lua, -2, "__metatable");
  lua_newtable(lua);
  lua_insert(lua, -2);
  lua_setmetatable(lua, -2);
}

/// Makes it an error to read a field that the table on top lacks.
void make_strict(lua_State* lua) {
  lua_pushcfunction(lua, refuse_missing);
  wrap_in_table(lua, "__index");
  lua_setmetatable(lua, -2);
}

/// The first argument must be a table that may be changed. These functions would bypass its metatable.
void expect_writable(const lua_arguments& given) {
  auto* lua = given.lua;
  given.expect(1, LUA_TTABLE);
  if (luaL_getmetafield(lua, 1, "__newindex") == 0)
    return;
  if (lua_tocfunction(lua, -1) == refuse_write)
    raise_reply(lua, std::string{"ERR "}.append(read_only_error));
  lua_pop(lua, 1);
}

int checked_rawset(lua_State* lua) {
  expect_writable({lua, "rawset"});
  luaL_checkany(lua, 3);
  lua_settop(lua, 3);
  lua_rawset(lua, 1);
  return 1;
}

int checked_setmetatable(lua_State* lua) {
  const lua_arguments given{lua, "setmetatable"};
  expect_writable(given);
  if (!lua_isnil(lua, 2) && !lua_istable(lua, 2))
    given.refuse(2, "nil or table expected");
  if (luaL_getmetafield(lua, 1, "__metatable") != 0)
    fail(lua, "cannot change a protected metatable");
  lua_settop(lua, 2);
  lua_setmetatable(lua, 1);
  return 1;
}

int checked_insert(lua_State* lua) {
  const lua_arguments given{lua, "insert"};
  expect_writable(given);
  auto end = static_cast<int>(std::min<std::size_t>(lua_objlen(lua, 1), INT32_MAX - 1)) + 1;
  if (lua_gettop(lua) != 2 && lua_gettop(lua) != 3)
    fail(lua, "wrong number of arguments to 'insert'");
  const auto place = lua_gettop(lua) == 3 ? given.integer(2) : end;
  for (; end > place; --end) {
    lua_context::of(lua).spend();
    lua_rawgeti(lua, 1, end - 1);
    lua_rawseti(lua, 1, end);
  }
  lua_rawseti(lua, 1, place);
  return 0;
}

/// `table.sort` may be its own comparison, and then recurses without an instruction that the hook would see.
int checked_sort(lua_State* lua) {
  lua_context::of(lua).check();
  return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

/// Calls the function below its arguments. Returns false if the stack then holds its error.
bool call_protected(lua_State* lua, int arguments) {
  lua_context::of(lua).check();
  const bool has_worked = lua_pcall(lua, arguments, LUA_MULTRET, 0) == 0;
  luaL_checkstack(lua, 4, "too many results");
  return has_worked;
}

int return_with_status(lua_State* lua, bool has_worked) {
  lua_pushboolean(lua, has_worked ? 1 : 0);
  lua_insert(lua, 1);
  return lua_gettop(lua);
}

/// As in Redis, the error of a command becomes a string.
int pcall_with_strings(lua_State* lua) {
  luaL_checkany(lua, 1);
  const bool has_worked = call_protected(lua, lua_gettop(lua) - 1);
  if (!has_worked && lua_istable(lua, 1))
    push_field(lua, 1, "err") == LUA_TSTRING ? lua_replace(lua, 1) : lua_pop(lua, 1);
  return return_with_status(lua, has_worked);
}

/// The handler runs after unwinding. Otherwise it would run inside the hook that has raised the error, without hooks.
int xpcall_after_unwinding(lua_State* lua) {
  luaL_checkany(lua, 2);
  lua_settop(lua, 2);
  lua_insert(lua, 1);
  const bool has_worked = call_protected(lua, 0);
  has_worked ? lua_remove(lua, 1) : static_cast<void>(call_protected(lua, 1));
  return return_with_status(lua, has_worked);
}

/// Takes only text, since bytecode is not checked.
int load_text(lua_State* lua) {
  const lua_arguments given{lua, "loadstring"};
  const auto source = given.text(1);
  auto& context = lua_context::of(lua);
  context.spend(4 * source.size()); // Its rewritten form.
  context.check();
  const std::string name{(lua_isnoneornil(lua, 2) ? source : given.text(2)).substr(0, 256)};
  const auto message = push_chunk(lua, source, name.c_str());
  if (message.empty())
    return 1;
  lua_pushnil(lua);
  push_text(lua, message);
  return 2;
}

/// The collector's settings outlive a script, so they cannot be changed.
int collect_garbage(lua_State* lua) {
  const auto option = lua_isnoneornil(lua, 1) ? "collect" : lua_arguments{lua, "collectgarbage"}.text(1);
  auto& context = lua_context::of(lua);
  context.check();
  if (option == "step")
    lua_pushboolean(lua, lua_gc(lua, LUA_GCSTEP, 0));
  else if (option == "collect")
    lua_pushinteger(lua, lua_gc(lua, LUA_GCCOLLECT, 0));
  else
    lua_pushnumber(lua, option == "count" ? static_cast<double>(context.bytes) / 1024 : 0);
  return 1;
}

// The generator of POSIX's lrand48, so that a seed gives the numbers that it gives in Redis.
int random_number(lua_State* lua) {
  const lua_arguments given{lua, "random"};
  auto& state = lua_context::of(lua).random;
  state = (state * 0x5deece66d + 0xb) & ((std::uint64_t{1} << 48) - 1);
  const auto fraction = static_cast<double>((state >> 17) % INT32_MAX) / INT32_MAX;
  const auto count = lua_gettop(lua);
  if (count > 2)
    fail(lua, "wrong number of arguments");
  const double least = count == 2 ? given.integer(1) : 1;
  const double most = count > 0 ? given.integer(count) : 1;
  if (least > most)
    given.refuse(count, "interval is empty");
  lua_pushnumber(lua, count == 0 ? fraction : std::floor(fraction * (most - least + 1)) + least);
  return 1;
}

int set_seed(lua_State* lua) {
  seed_random(lua_context::of(lua), static_cast<std::uint32_t>(truncated(lua_arguments{lua, "randomseed"}.number(1))));
  return 0;
}

/// LuaJIT's own takes any width.
int to_hex(lua_State* lua) {
  const lua_arguments given{lua, "tohex"};
  const auto bits = static_cast<std::uint32_t>(truncated(std::nearbyint(given.number(1))));
  const auto width = std::clamp(given.integer(2, 8), -8, 8);
  const std::string_view digits = width < 0 ? "0123456789ABCDEF" : "0123456789abcdef";
  std::string text;
  for (auto place = std::abs(width); place-- > 0;)
    text += digits[bits >> 4 * place & 15];
  push_text(lua, text);
  return 1;
}

/// Opens a library of LuaJIT, and pushes a table with these of its fields.
void push_allowed(lua_State* lua, lua_CFunction open, const char* library, std::initializer_list<const char*> names) {
  lua_pushcfunction(lua, open);
  lua_call(lua, 0, 0);
  lua_newtable(lua);
  lua_getglobal(lua, library);
  for (const auto* each : names) {
    lua_getfield(lua, -1, each);
    lua_setfield(lua, -3, each);
  }
  lua_pop(lua, 1);
}

void set_function(lua_State* lua, const char* name, lua_CFunction function) {
  lua_pushcfunction(lua, function);
  lua_setfield(lua, -2, name);
}

void set_alias(lua_State* lua, const char* name, const char* of) {
  lua_getfield(lua, -1, of);
  lua_setfield(lua, -2, name);
}

/// Moves the table on top into the one below it, read-only.
void set_library(lua_State* lua, const char* name) {
  make_read_only(lua);
  lua_setfield(lua, -2, name);
}

/// Strings find their methods in the table on top.
void use_for_strings(lua_State* lua) {
  lua_pushliteral(lua, "");
  lua_pushvalue(lua, -2);
  wrap_in_table(lua, "__index");
  lua_pushvalue(lua, -3);
  make_read_only(lua);
  wrap_in_table(lua, "__index");
  make_read_only(lua);
  lua_setfield(lua, -2, "__metatable");
  lua_setmetatable(lua, -2);
  lua_pop(lua, 1);
}

void push_script_globals(lua_State* lua) {
  push_allowed(lua, luaopen_base, "_G",
               {"_VERSION", "assert", "error", "gcinfo", "getmetatable", "ipairs", "next", "pairs", "rawequal",
                "rawget", "select", "tonumber", "tostring", "type", "unpack"});
  set_function(lua, "pcall", pcall_with_strings);
  set_function(lua, "xpcall", xpcall_after_unwinding);
  set_function(lua, "loadstring", load_text);
  set_function(lua, "collectgarbage", collect_garbage);
  set_function(lua, "rawset", checked_rawset);
  set_function(lua, "setmetatable", checked_setmetatable);

  push_allowed(lua, luaopen_string, "string",
               {"byte", "char", "dump", "find", "format", "gmatch", "gsub", "len", "lower", "match", "rep", "reverse",
                "sub", "upper"});
  set_alias(lua, "gfind", "gmatch");
  use_for_strings(lua);
  set_library(lua, "string");

  push_allowed(lua, luaopen_table, "table", {"concat", "foreach", "foreachi", "getn", "maxn", "remove", "sort"});
  set_function(lua, "insert", checked_insert);
  lua_getfield(lua, -1, "sort");
  lua_pushcclosure(lua, checked_sort, 1);
  lua_setfield(lua, -2, "sort");
  set_library(lua, "table");

  push_allowed(lua, luaopen_math, "math",
               {"abs",   "acos", "asin",  "atan", "atan2", "ceil", "cos",   "cosh", "deg", "exp",
                "floor", "fmod", "frexp", "huge", "ldexp", "log",  "log10", "max",  "min", "modf",
                "pi",    "pow",  "rad",   "sin",  "sinh",  "sqrt", "tan",   "tanh"});
  set_alias(lua, "mod", "fmod");
  set_function(lua, "random", random_number);
  set_function(lua, "randomseed", set_seed);
  set_library(lua, "math");

  push_allowed(lua, luaopen_bit, "bit",
               {"arshift", "band", "bnot", "bor", "bswap", "bxor", "lshift", "rol", "ror", "rshift", "tobit"});
  set_function(lua, "tohex", to_hex);
  set_library(lua, "bit");

  push_cjson(lua);
  set_library(lua, "cjson");
  push_cmsgpack(lua);
  set_library(lua, "cmsgpack");
  push_struct(lua);
  set_library(lua, "struct");
  push_redis(lua);
  set_library(lua, "redis");
  set_alias(lua, "server", "redis"); // Valkey's name.
}

} // namespace

void seed_random(lua_context& context, std::uint32_t seed) {
  context.random = std::uint64_t{seed} << 16 | 0x330e;
}

void install_globals(lua_State* lua) {
  auto& context = lua_context::of(lua);
  lua_newtable(lua);
  make_read_only(lua);
  context.locked = luaL_ref(lua, LUA_REGISTRYINDEX);

  lua_newtable(lua);
  push_redis_for_libraries(lua);
  make_strict(lua);
  set_library(lua, "redis");
  set_alias(lua, "server", "redis");
  make_strict(lua);
  context.library_globals = luaL_ref(lua, LUA_REGISTRYINDEX);

  push_script_globals(lua);
  lua_pushvalue(lua, -1);
  make_read_only(lua);
  lua_pushvalue(lua, -1);
  lua_replace(lua, LUA_GLOBALSINDEX);
  lua_setfield(lua, -2, "_G");
  make_strict(lua);
  context.globals = luaL_ref(lua, LUA_REGISTRYINDEX);
}

void use_globals(lua_State* lua, int reference) {
  lua_getmetatable(lua, LUA_GLOBALSINDEX);
  lua_rawgeti(lua, LUA_REGISTRYINDEX, reference);
  lua_setfield(lua, -2, "__index");
  lua_pop(lua, 1);
}

} // namespace troupe::scripts
