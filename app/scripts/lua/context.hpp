/// \file
/// What the C functions of one Lua state share.
#pragma once

#include "app/scripts/lua/interpreter.hpp"

#include <lua.hpp>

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
  /// Raises an error if the script is stopped, or must be.
  void check();
  /// Call for each element that a C function reads or writes. `output_bytes` is what it holds outside Lua.
  void spend(std::size_t output_bytes = 0) {
    if (output_bytes > interpreter::most_bytes / 2)
      stop_for_memory();
    if (++elements % 256 == 0 || !stopped.empty())
      check();
  }
  void stop_for_memory();

  lua_State* lua = nullptr;
  std::size_t bytes = 0; ///< Allocated by Lua.
  std::string stopped;
  bool has_ffi = false;

  // References into the registry.
  int globals = LUA_NOREF;         ///< The table behind `_G`.
  int library_globals = LUA_NOREF; ///< Takes its place while a library is loaded.
  int compiled = LUA_NOREF;        ///< Scripts and libraries, by their digests.
  int locked = LUA_NOREF;          ///< What `getmetatable` returns for a read-only table.
  int callbacks = LUA_NOREF;       ///< Of the library that is being loaded, by lower-case name.

  // Of the present run.
  script_host* host = nullptr;
  std::uintptr_t stack_top = 0;
  unsigned elements = 0;
  bool resp3 = false; ///< `redis.setresp`.
  std::uint64_t random = 0;
  std::vector<registered_function>* registered = nullptr; ///< Null unless a library is being loaded.
  std::size_t registered_bytes = 0;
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

/// Pushes an array of the keys of the table at the absolute `index`. Returns their places in it, in order of the keys.
/// LuaJIT's own order differs from run to run.
[[nodiscard]] std::vector<int> push_sorted_keys(lua_State* lua, int index);

/// Raises a string that begins with the place in the script.
[[noreturn]] void fail(lua_State* lua, std::string_view message);
/// Raises `{err = error}`.
[[noreturn]] void raise_reply(lua_State* lua, std::string_view error);

/// The arguments of a C function. LuaJIT cannot name a function in errors if it was called by `return`.
struct lua_arguments {
  [[noreturn]] void refuse(int index, std::string_view why) const;
  [[nodiscard]] std::string_view text(int index) const;
  [[nodiscard]] double number(int index) const;
  /// Cuts off a fraction, and clamps to 32 bits.
  [[nodiscard]] int integer(int index) const;
  [[nodiscard]] int integer(int index, int if_absent) const {
    return lua_isnoneornil(lua, index) ? if_absent : integer(index);
  }
  void expect(int index, int type) const;

  lua_State* lua;
  std::string_view function;
};

/// Converts as x86-64 does for Redis: a number out of range becomes the lowest integer.
[[nodiscard]] inline std::int64_t truncated(double number) {
  return number > -0x1p63 && number < 0x1p63 ? static_cast<std::int64_t>(number) : INT64_MIN;
}

// Each pushes one table.
void push_cjson(lua_State* lua);
void push_cmsgpack(lua_State* lua);
void push_struct(lua_State* lua);
void push_redis(lua_State* lua);
void push_redis_for_libraries(lua_State* lua);

/// Compiles Lua 5.1 text. Pushes the chunk, or returns the compiler's message.
[[nodiscard]] std::string push_chunk(lua_State* lua, std::string_view source, const char* name);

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
