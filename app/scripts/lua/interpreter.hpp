/// \file
/// One Lua state: it compiles and runs scripts and libraries, within limits.
#pragma once

#include "app/health/version.hpp"
#include "app/kv/script_catalog.hpp"
#include "app/protocol/words.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::scripts {

/// All that a script reaches outside Lua.
class script_host {
public:
  virtual ~script_host() = default;
  /// Executes a command, and appends its reply or an error.
  virtual void call(command_words arguments, bool resp3, std::string& reply) = 0;
  /// Returns whether the user may run the command; nothing if there is no such command.
  [[nodiscard]] virtual std::optional<bool> may_run(command_words arguments) = 0;
  virtual void log(int level, std::string_view text) = 0;
  /// Returns the error if the script must end now, or else an empty string. Called every few microseconds.
  [[nodiscard]] virtual std::string why_to_stop() = 0;
  /// Returns the feature level of the script's entry.
  [[nodiscard]] virtual unsigned level() const { return 1; }
  /// A library is compiled, and its top level is about to run.
  virtual void begin_library() {}
  /// Returns whether Lua may allocate `bytes` more, and so hold `state_bytes`. If not, `why_to_stop` has the error.
  [[nodiscard]] virtual bool take_memory(std::size_t /*bytes*/, std::size_t /*state_bytes*/) { return true; }
};

/// A script, or a library of functions. Its first line is skipped if it is a shebang.
struct lua_code {
  std::string_view digest; ///< The interpreter keeps compiled code under it.
  std::string_view source;
};

/// What a script or function is given.
struct invocation {
  command_words keys;
  command_words arguments;
  bool resp3 = false; ///< The protocol of the reply.
  std::size_t most_reply_bytes = 0;
  std::uint32_t seed = 0; ///< Of `math.random`.
};

struct registered_function {
  std::string name;
  kv::script_flags flags = 0;
  std::optional<std::string> description = {};
};

/// Thrown when the host or a limit has ended a script. The interpreter is not reusable then.
struct script_stopped {
  std::string error;
};

/// Returns the SHA-1 of `bytes`, in lower-case hexadecimal digits.
[[nodiscard]] std::string digest_of(std::string_view bytes);

/// Returns whether `name` may be that of a library or function.
[[nodiscard]] bool is_function_name(std::string_view name);
inline constexpr std::string_view bad_function_name =
    "ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one character long";

struct lua_context;

/// All functions throw `script_stopped`. Errors begin with their code word.
class interpreter {
public:
  /// A script ends when its state takes more memory, without garbage.
  static constexpr std::size_t most_bytes = std::size_t{128} << 20;

  explicit interpreter(redis_version reported = {});
  ~interpreter();

  /// Returns the error, or an empty string.
  [[nodiscard]] std::string compile(const lua_code& script, script_host& host);
  /// Returns the reply. The script must be compiled.
  [[nodiscard]] std::string run(const lua_code& script, const invocation& with, script_host& host);

  /// Runs a library's code, and fills `functions`. Returns the error, or an empty string.
  [[nodiscard]] std::string load(const lua_code& library, std::vector<registered_function>& functions,
                                 script_host& host);
  /// Returns the reply. Loads the library first, if this interpreter has not.
  [[nodiscard]] std::string call(const lua_code& library, std::string_view function, const invocation& with,
                                 script_host& host);

  /// Returns false if it must be replaced: a script was stopped, or has left too much behind.
  [[nodiscard]] bool is_reusable() const;
  /// Returns what the state has allocated, garbage included.
  [[nodiscard]] std::size_t bytes() const;

private:
  std::unique_ptr<lua_context> context_;
};

} // namespace troupe::scripts
