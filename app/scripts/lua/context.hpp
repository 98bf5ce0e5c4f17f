/// \file
/// What the C functions of one Lua state share.
#pragma once

#include "app/scripts/lua/block_pool.hpp"
#include "app/scripts/lua/interpreter.hpp"

#include <lua5.1/lua.hpp>

#include <map>
#include <span>

namespace troupe::scripts {

struct lua_context {
  /// Returns the context of a state.
  [[nodiscard]] static lua_context& of(lua_State* lua) {
    void* found = nullptr;
    lua_getallocf(lua, &found);
    return *static_cast<lua_context*>(found);
  }

  /// Ends the script at its next instruction. No `pcall` keeps it going. The first error counts.
  void stop(std::string_view error);
  /// Raises an error if the script is stopped, or must be. May collect garbage.
  void check();
  /// Call for each element that a C function reads or writes. `output_bytes` is what it holds outside Lua.
  void spend(std::size_t output_bytes = 0) {
    if (output_bytes > interpreter::most_bytes / 2)
      stop_for_memory();
    if (output_bytes > granted_output_bytes) [[unlikely]]
      take_memory(granted_output_bytes = 2 * output_bytes);
    if (++elements % 256 == 0 || !stopped.empty())
      check();
  }
  void stop_for_memory();
  /// Raises an error unless the host grants so many bytes outside Lua.
  void take_memory(std::size_t more_bytes);
  /// Stops the script if the host wants that.
  void ask_host();
  /// Collects garbage, and stops the script if too much remains.
  void enforce_memory_limit();
  /// Returns whether an error would end the script. Only then may a call work that fails in Redis.
  [[nodiscard]] bool is_unprotected() const { return protected_calls == 0; }

  lua_State* lua = nullptr;
  std::size_t bytes = 0; ///< Allocated by Lua, and for `scripts`.
  block_pool pool;       ///< Its blocks count as garbage does.
  std::string stopped;

  // References into the registry.
  int globals = LUA_NOREF;         ///< The table behind `_G`.
  int library_globals = LUA_NOREF; ///< Takes its place while a library is loaded.
  int libraries = LUA_NOREF;       ///< Their callbacks, by their digests.
  int locked = LUA_NOREF;          ///< What `getmetatable` returns for a read-only table.
  int callbacks = LUA_NOREF;       ///< Of the library that is being loaded, by lower-case name.
  /// Compiled scripts, by their digests. Finding one here needs no protected call.
  std::map<std::string, int, std::less<>> scripts;

  // Of the present run.
  script_host* host = nullptr;
  std::size_t bytes_to_enforce = interpreter::most_bytes; ///< Beyond these, `check` enforces the memory limit.
  std::size_t granted_bytes = 0;                          ///< Beyond these, the allocator asks the host.
  std::size_t granted_output_bytes = 0;                   ///< Likewise for `spend`.
  int protected_calls = 0; ///< The script's own `pcall` and `xpcall` that have not returned.
  unsigned elements = 0;
  bool resp3 = false; ///< `redis.setresp`.
  std::uint64_t random = 0;
  std::vector<registered_function>* registered = nullptr; ///< Null unless a library is being loaded.
  std::size_t registered_bytes = 0;
  redis_version version;
};

/// Tables in replies and encoded values may be nested this deep.
inline constexpr int most_nesting = 1000;

inline void push_text(lua_State* lua, std::string_view text) {
  lua_pushlstring(lua, text.data(), text.size());
}

/// Returns a string, or a number that it turns into one; empty for other values. Valid while the value is reachable.
[[nodiscard]] inline std::string_view text_at(lua_State* lua, int index) {
  std::size_t size = 0;
  const auto* text = lua_tolstring(lua, index, &size);
  return text != nullptr ? std::string_view{text, size} : std::string_view{""};
}

/// Pushes a field of the table at `index` without metamethods, and returns its type.
int push_field(lua_State* lua, int index, std::string_view name);
/// Replaces the value on top by a table that has it under `name`.
void wrap_in_table(lua_State* lua, const char* name);
/// Pushes a table of these functions.
void push_functions(lua_State* lua, std::span<const luaL_Reg> functions);

/// Returns how many keys the table at the absolute `index` has.
[[nodiscard]] std::size_t count_keys(lua_State* lua, int index);

/// Returns whether `lua_pcall` failed for lack of memory. Lua reports a C++ exception as a negative status.
[[nodiscard]] inline bool is_out_of_memory(int status) {
  return status == LUA_ERRMEM || status < 0;
}

/// Raises a string that begins with the place in the script.
[[noreturn]] void fail(lua_State* lua, std::string_view message);
/// Raises `{err = error}`.
[[noreturn]] void raise_reply(lua_State* lua, std::string_view error);

/// Raises the error for a bad argument of the running C function.
[[noreturn]] void refuse_argument(lua_State* lua, int index, const std::string& why);
/// Returns an argument that must be a string or number.
[[nodiscard]] std::string_view text_argument(lua_State* lua, int index);
/// Returns an argument that must be a number, clamped to 32 bits. `luaL_checkint` would wrap it.
[[nodiscard]] int clamped_argument(lua_State* lua, int index);

/// Converts as x86-64 does for Redis: a number out of range becomes the lowest integer.
[[nodiscard]] inline std::int64_t truncated(double number) {
  return number > -0x1p63 && number < 0x1p63 ? static_cast<std::int64_t>(number) : INT64_MIN;
}

// Each pushes one table.
void push_bit(lua_State* lua);
void push_cjson(lua_State* lua);
void push_cmsgpack(lua_State* lua);
void push_struct(lua_State* lua);
void push_redis(lua_State* lua);
void push_redis_for_libraries(lua_State* lua);

/// Compiles Lua 5.1 text. Pushes the chunk, or returns the compiler's message.
[[nodiscard]] std::string push_chunk(lua_State* lua, std::string_view source, const char* name);
/// Likewise for a script or library, which may have a shebang and LuaJIT's syntax.
[[nodiscard]] std::string push_script(lua_State* lua, std::string_view source, const char* name);

/// Replaces the state's globals by read-only ones, and sets the context's references to them.
void install_globals(lua_State* lua);
/// Makes `_G` show the table with this reference.
void use_globals(lua_State* lua, int reference);
void seed_random(lua_context& context, std::uint32_t seed);

/// Pushes a command's reply as a Lua value.
void push_reply(lua_State* lua, std::string_view reply);
/// Returns the value on top as the reply for a client.
[[nodiscard]] std::string reply_of_value(lua_State* lua, const invocation& with);

} // namespace troupe::scripts
