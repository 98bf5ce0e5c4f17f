#include "app/scripts/lua/interpreter.hpp"

#include "app/protocol/reply.hpp"
#include "app/scripts/lua/context.hpp"
#include "app/scripts/lua/internals.hpp"

#include <bit>
#include <cstdlib>
#include <new>

namespace troupe::scripts {

namespace {

constexpr int instructions_between_checks = 100;
constexpr const char* script_chunk = "@user_script";
constexpr const char* library_chunk = "@user_function";

// The next cycle of the collector begins when memory has grown to so many percent of what the last one left.
constexpr int usual_pause = 200;
constexpr int pause_near_limit = 125;
// A step of the collector covers 2 MB. The usual 2 KB would fall behind a script that drops large strings.
constexpr int collector_speed = 200'000;
// The host is asked for memory in such steps.
constexpr std::size_t grant_bytes = std::size_t{256} << 10;
// A state that keeps more than this is replaced.
constexpr std::size_t most_kept_bytes = interpreter::most_bytes / 4;

// An allocator must not collect garbage. So the limit is enforced at the next instruction, and an allocation fails only
// far beyond it. Within a call of Lua's library, the shorter pause keeps garbage from getting there.
void* allocate_for_lua(void* owner, void* block, std::size_t old_bytes, std::size_t bytes) {
  auto& context = *static_cast<lua_context*>(owner);
  const auto total = context.bytes - old_bytes + bytes;
  if (bytes > old_bytes && total + context.pool.bytes() > 4 * interpreter::most_bytes) {
    context.stop_for_memory();
    return nullptr;
  }
  if (bytes > old_bytes && total > context.granted_bytes && context.host != nullptr) {
    // `realloc` may need the old block and the new one.
    if (!context.host->take_memory(bytes + grant_bytes, total + context.pool.bytes())) {
      context.ask_host();
      return nullptr;
    }
    context.granted_bytes = total + grant_bytes;
  }
  // A call that builds a long string is not stuck, and can be ended here.
  if (bytes >= old_bytes + LUAL_BUFFERSIZE && context.host != nullptr) {
    context.ask_host();
    if (!context.stopped.empty())
      return nullptr;
  }
  if (bytes > old_bytes && total > context.bytes_to_enforce) {
    lua_sethook(context.lua, lua_gethook(context.lua), LUA_MASKCOUNT, 1);
    lua_gc(context.lua, LUA_GCSETPAUSE, pause_near_limit);
  }
#if defined(__SANITIZE_ADDRESS__) || defined(TROUPE_FUZZ) // The pool would hide faults from the sanitizer.
  if (bytes == 0)
    std::free(block);
  auto* moved = bytes == 0 ? nullptr : std::realloc(block, bytes);
#else
  auto* moved = context.pool.resize(block, old_bytes, bytes);
#endif
  if (bytes == 0 || moved != nullptr)
    context.bytes = total;
  return moved;
}

void check_limits(lua_State* lua, lua_Debug* /*where*/) {
  lua_context::of(lua).check();
  lua_sethook(lua, check_limits, LUA_MASKCOUNT, instructions_between_checks);
}

/// Frees what a large script has left. Closing the state would take as long, and look like a stuck call.
int collect_leftovers(lua_State* lua) {
  auto& host = *static_cast<script_host*>(lua_touserdata(lua, 1));
  for (int cycle = 0; cycle < 2; ++cycle)
    finish_collection(lua, [&] { static_cast<void>(host.why_to_stop()); });
  return 0;
}

/// Runs `work`, which may raise Lua errors. Throws `script_stopped` if it does.
template <class Work>
void protect(lua_context& context, script_host* host, Work work) {
  context.host = host;
  context.granted_bytes = context.bytes + grant_bytes;
  context.granted_output_bytes = grant_bytes;
  context.bytes_to_enforce = interpreter::most_bytes;
  lua_gc(context.lua, LUA_GCSETPAUSE, usual_pause);
  const auto run = [](lua_State* lua) {
    auto& given = *static_cast<Work*>(lua_touserdata(lua, 1));
    lua_pop(lua, 1);
    given(lua);
    return 0;
  };
  if (lua_cpcall(context.lua, run, &work) != 0)
    context.stop_for_memory(); // Unless there is another cause already.
  context.host = nullptr;
  lua_settop(context.lua, 0);
  if (host != nullptr && context.bytes >= most_kept_bytes && lua_cpcall(context.lua, collect_leftovers, host) != 0)
    lua_settop(context.lua, 0);
  if (!context.stopped.empty())
    throw script_stopped{context.stopped};
}

/// What ended a script.
struct lua_failure {
  std::string error;
  std::string place; ///< The chunk and its line.
};

/// The message handler: it runs before the stack is unwound.
int note_failure(lua_State* lua) {
  auto& failure = *static_cast<lua_failure*>(lua_touserdata(lua, lua_upvalueindex(1)));
  lua_Debug frame;
  const auto read_frame = [&](int level) {
    return lua_getstack(lua, level, &frame) != 0 && lua_getinfo(lua, "Sl", &frame) != 0;
  };
  if (read_frame(1) && (std::string_view{frame.what} != "C" || read_frame(2)))
    failure.place = frame.source + (':' + std::to_string(frame.currentline));
  constexpr std::size_t most_error_bytes = std::size_t{1} << 20;
  if (lua_istable(lua, 1)) {
    failure.error =
        push_field(lua, 1, "err") == LUA_TSTRING ? text_at(lua, -1).substr(0, most_error_bytes) : "ERR unknown error";
    return 0;
  }
  const auto text = lua_isstring(lua, 1) != 0 ? text_at(lua, 1)
      : lua_isboolean(lua, 1)                 ? (lua_toboolean(lua, 1) != 0 ? "true" : "false")
                                              : luaL_typename(lua, 1);
  failure.error = std::string{"ERR "}.append(text.substr(0, most_error_bytes));
  return 0;
}

/// Calls the function below its arguments. Leaves its first result on top, or returns false.
bool call_noting(lua_State* lua, int arguments, lua_failure& failure) {
  const auto handler = lua_gettop(lua) - arguments;
  lua_pushlightuserdata(lua, &failure);
  lua_pushcclosure(lua, note_failure, 1);
  lua_insert(lua, handler);
  const auto status = lua_pcall(lua, arguments, 1, handler);
  auto& context = lua_context::of(lua);
  if (is_out_of_memory(status))
    context.stop_for_memory();
  if (status != 0 && status != LUA_ERRRUN)
    failure.error = "ERR stack overflow"; // The handler had no room.
  if (!context.stopped.empty())
    context.check();
  return status == 0;
}

/// Calls a script or function, and returns its reply.
std::string reply_of_call(lua_State* lua, int arguments, std::string_view name, const invocation& with) {
  auto& context = lua_context::of(lua);
  context.resp3 = false;
  seed_random(context, with.seed);
  lua_failure failure;
  if (call_noting(lua, arguments, failure))
    return reply_of_value(lua, with);
  std::string reply;
  if (!failure.place.empty())
    failure.error.append(" script: ").append(name).append(", on ").append(failure.place).append(".");
  reply::append_error(reply, failure.error);
  return reply;
}

void push_words(lua_State* lua, command_words words) {
  // In Redis the table grows to this size, which decides its length with nil.
  lua_createtable(lua, words.empty() ? 0 : static_cast<int>(std::bit_ceil(words.size())), 0);
  int place = 0;
  for (const auto each : words) {
    push_text(lua, each);
    lua_rawseti(lua, -2, ++place);
  }
}

/// Sets a global, or removes it.
void set_words(lua_State* lua, const char* name, const command_words* words) {
  lua_rawgeti(lua, LUA_REGISTRYINDEX, lua_context::of(lua).globals);
  words != nullptr ? push_words(lua, *words) : lua_pushnil(lua);
  lua_setfield(lua, -2, name);
  lua_pop(lua, 1);
}

/// Pushes a library's callbacks. Returns false if it is not loaded.
bool push_library(lua_State* lua, std::string_view digest) {
  lua_rawgeti(lua, LUA_REGISTRYINDEX, lua_context::of(lua).libraries);
  return push_field(lua, -1, digest) == LUA_TTABLE;
}

/// Keeps the callbacks on top under `digest`.
void keep_library(lua_State* lua, std::string_view digest) {
  lua_rawgeti(lua, LUA_REGISTRYINDEX, lua_context::of(lua).libraries);
  push_text(lua, digest);
  lua_pushvalue(lua, -3);
  lua_rawset(lua, -3);
  lua_pop(lua, 1);
}

/// Leaves the table of the library's callbacks on top, or returns the error.
std::string load_library(lua_State* lua, const lua_code& library, std::vector<registered_function>& functions) {
  auto& context = lua_context::of(lua);
  if (const auto message = push_script(lua, library.source, library_chunk); !message.empty())
    return "ERR Error compiling function: " + message;
  lua_newtable(lua);
  luaL_unref(lua, LUA_REGISTRYINDEX, context.callbacks);
  context.callbacks = luaL_ref(lua, LUA_REGISTRYINDEX);
  context.registered = &functions;
  context.registered_bytes = 0;
  use_globals(lua, context.library_globals);
  context.host->begin_library();
  lua_failure failure;
  const bool has_run = call_noting(lua, 0, failure);
  use_globals(lua, context.globals);
  context.registered = nullptr;
  if (!has_run)
    return "ERR Error registering functions: " + failure.error;
  lua_rawgeti(lua, LUA_REGISTRYINDEX, context.callbacks);
  keep_library(lua, library.digest);
  return {};
}

} // namespace

interpreter::interpreter(redis_version reported) : context_{std::make_unique<lua_context>()} {
  context_->version = reported;
  auto* made = lua_newstate(allocate_for_lua, context_.get());
  if (made == nullptr)
    throw script_stopped{"ERR Lua could not be started; nothing was done"};
  context_->lua = made;
  lua_gc(made, LUA_GCSETSTEPMUL, collector_speed);
  try {
    protect(*context_, nullptr, [this](lua_State* lua) {
      install_globals(lua);
      lua_newtable(lua);
      context_->libraries = luaL_ref(lua, LUA_REGISTRYINDEX);
    });
  } catch (const script_stopped&) {
    lua_close(made);
    throw;
  }
  lua_sethook(made, check_limits, LUA_MASKCOUNT, instructions_between_checks);
}

interpreter::~interpreter() {
  lua_close(context_->lua);
}

bool interpreter::is_reusable() const {
  return context_->stopped.empty() && context_->bytes < most_kept_bytes;
}

std::size_t interpreter::bytes() const {
  return context_->bytes + context_->pool.bytes();
}

std::string interpreter::compile(const lua_code& script, script_host& host) {
  constexpr std::size_t map_entry_bytes = 144;
  std::string error;
  if (context_->scripts.contains(script.digest))
    return error;
  protect(*context_, &host, [&](lua_State* lua) {
    error = push_script(lua, script.source, script_chunk);
    if (!error.empty()) {
      error.insert(0, "ERR Error compiling script (new function): ");
      return;
    }
    context_->scripts.emplace(script.digest, luaL_ref(lua, LUA_REGISTRYINDEX));
    context_->bytes += map_entry_bytes;
  });
  return error;
}

std::string interpreter::run(const lua_code& script, const invocation& with, script_host& host) {
  std::string reply;
  protect(*context_, &host, [&](lua_State* lua) {
    set_words(lua, "KEYS", &with.keys);
    set_words(lua, "ARGV", &with.arguments);
    lua_rawgeti(lua, LUA_REGISTRYINDEX, context_->scripts.find(script.digest)->second);
    reply = reply_of_call(lua, 0, script.digest, with);
    set_words(lua, "KEYS", nullptr);
    set_words(lua, "ARGV", nullptr);
  });
  return reply;
}

std::string interpreter::load(const lua_code& library, std::vector<registered_function>& functions, script_host& host) {
  std::string error;
  protect(*context_, &host, [&](lua_State* lua) { error = load_library(lua, library, functions); });
  return error;
}

std::string interpreter::call(const lua_code& library, std::string_view function, const invocation& with,
                              script_host& host) {
  std::string reply;
  std::vector<registered_function> unused;
  protect(*context_, &host, [&](lua_State* lua) {
    if (!push_library(lua, library.digest))
      if (const auto error = load_library(lua, library, unused); !error.empty())
        return reply::append_error(reply, error);
    if (push_field(lua, -1, lower_case(function)) != LUA_TFUNCTION)
      return reply::append_error(reply, "ERR Function not found: its library registers other functions at each load");
    push_words(lua, with.keys);
    push_words(lua, with.arguments);
    reply = reply_of_call(lua, 2, function, with);
  });
  return reply;
}

} // namespace troupe::scripts
