/// \file
/// Scripts in the log. A node sends a request, the leader runs it once, and the log carries its effects.
/// See docs/decisions/0024-scripts.md. All parts are arguments of kv/command.hpp:
///
///     opcode::request | user | wishes (script_report.hpp) | an entry
///     opcode::effects | precondition | denial | wrapper | { step }
///
/// A request's entry is of opcode::call, opcode::exec or opcode::once.
/// The precondition is the state hash and the time that the request met, as two u64. An aborted request has none.
/// The wrapper is the request's entry, unless that is a single call. Replicas execute it, and take each script's
/// effects from the steps. A step is one letter and its content:
///
///     c  a call (execute.hpp)         s  a digest and its source     l  a library's row (kv/script_catalog.hpp)
///     d  a deleted library's name     m  a digest, and f  a function's name, whose first call has completed
///     r  the reply, which ends a script
///     k  a key that was read          u  unnamed keys were read      o  a database and a command, for MONITOR
///
/// From feature level 3 on, these take the place of `s`, and the first step may be `w`:
///
///     e  u64 room, a digest and its source, cached by EVAL     p  the same by SCRIPT LOAD
///     w  u64 milliseconds for which the request holds up the log
///
/// From feature level 5 on, an aborted transaction keeps a wrapper without commands, which ends its watches.
#pragma once

#include "app/commands/call.hpp"
#include "app/kv/key_log.hpp"
#include "app/store/execute.hpp"
#include "app/store/script_memory.hpp"
#include "app/store/script_report.hpp"
#include "app/store/shard_scripts.hpp"
#include "app/users/user_table.hpp"
#include "troupe/state_machine.hpp"

#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::commands {

/// Appends the opcode, the user and the wishes. The entry of the command follows.
void append_request(std::string& out, std::string_view user, script_wishes wishes = {});
[[nodiscard]] inline std::size_t request_bytes(std::string_view user) {
  return 4 + kv::encoded_argument_bytes(user.size());
}

/// Answers a request that has reached the log unevaluated. Clients repeat a TRYAGAIN, and would stop the next leader.
inline constexpr std::string_view not_evaluated = "ERR the leader gave up on this script, because it or one "
                                                  "before it took too long; nothing was done";

/// Answers a script whose writes do not fit into the room of its entry.
inline constexpr std::string_view script_exceeds_budget =
    "OOM command not allowed when used memory > 'maxmemory'. The script's writes do not fit; nothing was done";

/// The limit of the reply to a script's command, from `feature::long_scripts` on.
inline constexpr std::size_t most_script_reply_bytes = std::size_t{256} << 20;

/// A command that ACL rules have denied to a script.
struct script_denial {
  std::string_view reason; ///< `command`, `key` or `channel`.
  std::string_view object;
};

/// Returns the denial that begins an answer, for ACL LOG, and removes it from `answer`.
[[nodiscard]] std::optional<script_denial> take_denial(std::string_view& answer);

/// Returns whether the answer says that effects were refused for their precondition.
[[nodiscard]] bool is_failed_precondition(std::string_view answer);

/// Ends a request early. None of its changes counts, and the client gets this error.
struct script_aborted {
  std::string error;
  bool is_limit = false; ///< Otherwise it was killed or refused.
};

/// Changes the leader's fork for a script, and records each change as a step.
class effect_log {
public:
  explicit effect_log(kv::databases& all) : all_{all} {}

  /// Appends the command's reply to `out`. Memory and permissions are not checked, here or at the replicas.
  void execute(const command& row, const call_header& header, command_words arguments, std::string& out);
  void add_source(std::string_view digest, std::string_view source);
  /// See `kv::script_catalog::cache`.
  void cache_source(std::string_view digest, std::string_view source, kv::source_origin origin, std::uint64_t room);
  void mark_script_completed(std::string_view digest);
  void mark_function_completed(std::string_view name);
  void add_library(std::string_view row);
  void erase_library(std::string_view name);
  void add_reply(std::string_view reply) { add('r', reply); }
  // For `script_report`.
  void add_read(std::string_view key) { add('k', key); }
  void add_other_reads() { add('u', {}); }
  void add_shown(std::string_view words) { add('o', words); }
  /// Only the last denial of a request is kept.
  void note_denial(const script_denial& denied);

  [[nodiscard]] const std::string& steps() const { return steps_; }
  [[nodiscard]] const std::string& denial() const { return denial_; }

private:
  std::string_view add(char letter, std::string_view content);

  kv::databases& all_;
  std::string steps_;
  std::string denial_;
  std::string call_;
};

/// The time that the scripts of one request have taken.
struct script_times {
  instant began;
  duration processor_before{}; ///< The thread's processor time then.
  instant next_look;           ///< The limit cannot be reached before.
  duration in_writes{};
  duration taken{}; ///< Until the end of the last script.
};

/// What the scripts of one request share.
struct script_request {
  std::string_view user;
  const users::shared_table& users;
  std::int64_t microseconds; ///< The entry's time, since 1970.
  evaluation_limits limits;
  effect_log effects;
  script_report report = {};
  std::uint64_t draws = 0;
  std::size_t most_bytes = 0;                  ///< Of writes and reply together.
  std::string last_script = {};                ///< Its digest, or the function's name.
  std::optional<script_times> times = {};      ///< The engine sets them at the first script.
  const script_attachment* attached = nullptr; ///< In a shard, this stands for the store's scripts and users.
  bool accepts_repeats = false;                ///< See `script_wishes`.
  script_memory memory{};
  std::uint64_t cache_bytes = kv::script_catalog::most_bytes; ///< See `replica_options::script_cache_bytes`.
  bool is_refused = false;  ///< The present script, or one of its commands, was refused for now. A retry may run.
  bool has_written = false; ///< A command has run that may have changed something.

  /// Returns the error for more than `most_bytes`.
  [[nodiscard]] std::string too_large() const;
};

/// Runs Lua at the leader. app/scripts has the one that the program uses.
class script_engine {
public:
  virtual ~script_engine() = default;
  /// Executes a command whose row is `evaluated`, and returns its reply. All changes go through `request.effects`.
  /// Throws `script_aborted`.
  [[nodiscard]] virtual std::string run(call& c, script_request& request) = 0;
  /// Returns whether the command would run code of which no call has completed in the store with this catalog.
  [[nodiscard]] virtual bool is_first_call(command_words arguments, const kv::script_catalog& own,
                                           const script_attachment* attached) = 0;
  /// A limit has ended the request with this error.
  virtual void report_limit(const script_request& request, std::string_view error) = 0;
  /// Frees compiled scripts and garbage, until at most `most_bytes` are left.
  virtual void trim(std::uint64_t /*most_bytes*/) {}
};

/// What effects need of their store.
struct effect_target {
  kv::databases& all;
  const users::shared_table& users;
  std::uint64_t state_hash;
  /// Executes an entry of `opcode::call`, `opcode::exec` or `opcode::once`.
  std::function<void(std::string_view entry, std::string& out)> execute;
  kv::key_log* keys = nullptr; ///< Takes the keys that scripts have read, if the node has caching clients.
  /// Takes the milliseconds for which a long request holds up the log. No lease is to end for them.
  std::int64_t* held_up = nullptr;
  std::uint64_t cache_bytes = kv::script_catalog::most_bytes; ///< For `script_request`.
  std::uint64_t* skipped_scripts = nullptr; ///< Counts the entries whose precondition is not the store's state.
};

/// Returns whether the content of `opcode::request` has a first call. Changes nothing.
[[nodiscard]] bool has_first_call(const kv::script_catalog& own, script_engine& engine, std::string_view content);

/// Runs the content of `opcode::request` on a fork, and returns the entry of its effects.
[[nodiscard]] evaluation evaluate_request(const effect_target& fork, script_engine& engine, std::string_view content,
                                          std::int64_t microseconds, const evaluation_limits& limits);

/// Executes the content of `opcode::effects`, and appends one answer. Throws `unknown_entry`.
/// Returns false, and changes nothing, if `content` is malformed.
[[nodiscard]] bool apply_effects(const effect_target& store, std::string_view content, std::string& out);

} // namespace troupe::commands
