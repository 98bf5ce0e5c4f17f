#include "app/scripts/lua/context.hpp"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <tuple>

namespace troupe::scripts {

void lua_context::stop(std::string_view error) {
  if (stopped.empty())
    stopped = error;
  if (lua != nullptr)
    lua_sethook(lua, lua_gethook(lua), LUA_MASKCOUNT, 1);
}

void lua_context::stop_for_memory() {
  stop("ERR the script needs more than 128 MiB of memory; nothing was done");
}

// LuaJIT does not bound the depth of C calls, such as those of `string.gsub` with a function.
void lua_context::check() {
  constexpr std::uintptr_t most_stack_bytes = std::uintptr_t{1} << 20;
  if (stack_top > reinterpret_cast<std::uintptr_t>(__builtin_frame_address(0)) + most_stack_bytes)
    stop("ERR C stack overflow: the script's calls are nested too deeply; nothing was done");
  if (stopped.empty() && host != nullptr)
    if (const auto error = host->why_to_stop(); !error.empty())
      stop(error);
  if (stopped.empty())
    return;
  lua_pushnil(lua);
  lua_error(lua);
}

int push_field(lua_State* lua, int index, std::string_view name) {
  push_text(lua, name);
  lua_rawget(lua, index < 0 && index > LUA_REGISTRYINDEX ? index - 1 : index);
  return lua_type(lua, -1);
}

void wrap_in_table(lua_State* lua, const char* name) {
  lua_createtable(lua, 0, 1);
  lua_insert(lua, -2);
  lua_setfield(lua, -2, name);
}

void push_functions(lua_State* lua, std::span<const luaL_Reg> functions) {
  lua_newtable(lua);
  for (const auto& each : functions) {
    lua_pushcfunction(lua, each.func);
    lua_setfield(lua, -2, each.name);
  }
}

std::vector<int> push_sorted_keys(lua_State* lua, int index) {
  std::vector<std::tuple<int, double, std::string_view, int>> keys;
  lua_newtable(lua);
  for (lua_pushnil(lua); lua_next(lua, index) != 0;) {
    lua_context::of(lua).spend();
    lua_pop(lua, 1);
    const auto type = lua_type(lua, -1);
    const auto place = static_cast<int>(keys.size()) + 1;
    keys.emplace_back(type, type == LUA_TNUMBER ? lua_tonumber(lua, -1) : lua_toboolean(lua, -1),
                      type == LUA_TSTRING ? text_at(lua, -1) : "", place);
    lua_pushvalue(lua, -1);
    lua_rawseti(lua, -3, place);
  }
  std::sort(keys.begin(), keys.end());
  std::vector<int> places;
  places.reserve(keys.size());
  for (const auto& each : keys)
    places.push_back(std::get<3>(each));
  return places;
}

void fail(lua_State* lua, std::string_view message) {
  luaL_checkstack(lua, 2, "no room for an error");
  luaL_where(lua, 1);
  push_text(lua, message);
  lua_concat(lua, 2);
  lua_error(lua);
  std::abort();
}

void raise_reply(lua_State* lua, std::string_view error) {
  push_text(lua, error);
  wrap_in_table(lua, "err");
  lua_error(lua);
  std::abort();
}

void lua_arguments::refuse(int index, std::string_view why) const {
  fail(lua, "bad argument #" + std::to_string(index).append(" to '").append(function).append("' (").append(why) + ')');
}

void lua_arguments::expect(int index, int type) const {
  if (lua_type(lua, index) != type)
    refuse(index, std::string{lua_typename(lua, type)} + " expected, got " + luaL_typename(lua, index));
}

std::string_view lua_arguments::text(int index) const {
  if (lua_isstring(lua, index) == 0)
    expect(index, LUA_TSTRING);
  return text_at(lua, index);
}

double lua_arguments::number(int index) const {
  if (lua_isnumber(lua, index) == 0)
    expect(index, LUA_TNUMBER);
  return lua_tonumber(lua, index);
}

int lua_arguments::integer(int index) const {
  const auto value = number(index);
  return std::isnan(value) ? 0 : static_cast<int>(std::clamp<double>(value, INT32_MIN, INT32_MAX));
}

} // namespace troupe::scripts
