#include "app/scripts/lua/context.hpp"

#include "app/scripts/lua/internals.hpp"

#include <algorithm>
#include <cmath>
#include <cstdlib>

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

// Tables take up to twice the memory that they took in release 0.3. So only strings count in full.
void lua_context::enforce_memory_limit() {
  // A hook hides the unused registers of the running function. The collector would cut them off the stack.
  constexpr int most_registers = 250;
  lua_checkstack(lua, most_registers);
  const auto on_progress = [this] { ask_host(); };
  auto counted = bytes;
  // The first cycle may have begun before the garbage arose. And each cycle only halves Lua's own buffers.
  for (int cycle = 1; stopped.empty(); ++cycle) {
    const auto before = bytes;
    finish_collection(lua, on_progress);
    counted = bytes <= interpreter::most_bytes ? bytes : (bytes + string_bytes(lua, on_progress)) / 2;
    if (counted <= interpreter::most_bytes || (cycle > 1 && bytes + bytes / 64 >= before))
      break;
  }
  if (counted > interpreter::most_bytes)
    return stop_for_memory();
  // Near the limit, the eighth keeps the work of collecting in proportion to what the script allocates.
  bytes_to_enforce = bytes + std::max(interpreter::most_bytes - counted, bytes / 8);
}

void lua_context::take_memory(std::size_t more_bytes) {
  if (host != nullptr && !host->take_memory(more_bytes, bytes))
    check();
}

void lua_context::ask_host() {
  if (stopped.empty() && host != nullptr)
    if (const auto error = host->why_to_stop(); !error.empty())
      stop(error);
}

void lua_context::check() {
  ask_host();
  if (stopped.empty() && bytes > bytes_to_enforce)
    enforce_memory_limit();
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

std::size_t count_keys(lua_State* lua, int index) {
  std::size_t count = 0;
  for (lua_pushnil(lua); lua_next(lua, index) != 0; ++count) {
    lua_context::of(lua).spend();
    lua_pop(lua, 1);
  }
  return count;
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

void refuse_argument(lua_State* lua, int index, const std::string& why) {
  luaL_argerror(lua, index, why.c_str());
  std::abort();
}

std::string_view text_argument(lua_State* lua, int index) {
  std::size_t size = 0;
  const auto* text = luaL_checklstring(lua, index, &size);
  return {text, size};
}

int clamped_argument(lua_State* lua, int index) {
  const auto value = luaL_checknumber(lua, index);
  return std::isnan(value) ? 0 : static_cast<int>(std::clamp<double>(value, INT32_MIN, INT32_MAX));
}

} // namespace troupe::scripts
