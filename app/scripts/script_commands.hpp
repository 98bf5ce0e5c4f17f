/// \file
/// The commands that one script calls: whether each may run, and where.
#pragma once

#include "app/node/permissions.hpp"
#include "app/scripts/lua/interpreter.hpp"
#include "app/scripts/lua_engine.hpp"

namespace troupe::scripts {

/// Returns a number that differs from call to call, and from entry to entry.
[[nodiscard]] std::uint64_t draw_seed(const commands::call& c, commands::script_request& request);

class script_commands final : public script_host {
public:
  /// `outer` is the command that runs the script. All arguments must outlive this object.
  script_commands(const commands::command_table& table, const engine_options& options, const resp::permissions& user,
                  commands::call& outer, commands::script_request& request)
      : table_{table}, options_{options}, user_{user}, outer_{outer}, request_{request} {}

  /// Applies the flags of the script, which has none without a shebang. Throws `refused` if it may not begin.
  void begin(std::optional<kv::script_flags> flags, bool is_read_only_command, command_words keys);

  /// Names the function for FUNCTION STATS. A label costs two messages, so it is set only once the call may be long.
  void name_function(std::string_view name) { unlabelled_function_ = name; }

  /// Gives a library of FUNCTION LOAD half a second of processor time, as Redis does.
  void begin_library() override;

  void call(command_words arguments, bool resp3, std::string& reply) override;
  [[nodiscard]] std::optional<bool> may_run(command_words arguments) override;
  void log(int level, std::string_view text) override;
  [[nodiscard]] std::string why_to_stop() override;
  [[nodiscard]] unsigned level() const override { return outer_.all.context().level; }
  [[nodiscard]] bool take_memory(std::size_t bytes, std::size_t state_bytes) override;
  /// See `evaluation_watch` for these two.
  void pulse() const;
  void rest() const;

private:
  /// Returns null for an unknown command or subcommand.
  [[nodiscard]] const commands::command* row_of(command_words arguments) const;
  /// Returns the error, or an empty string.
  [[nodiscard]] std::string why_refused(const commands::command& row, command_words arguments);
  [[nodiscard]] std::string why_too_large(const commands::command* row, command_words arguments) const;
  [[nodiscard]] std::string_view why_not_in_shard(const commands::command& row, command_words arguments) const;
  [[nodiscard]] duration used_time(instant now) const;
  [[nodiscard]] bool is_time_over(instant now);
  void set_label();
  void execute_in_store(const commands::command& row, command_words arguments, bool resp3, std::string& reply);
  void answer_without_store(const commands::command& row, command_words arguments, commands::reply_writer reply);

  const commands::command_table& table_;
  const engine_options& options_;
  const resp::permissions& user_;
  commands::call& outer_;
  commands::script_request& request_;
  std::uint8_t database_ = static_cast<std::uint8_t>(outer_.number);
  command_words declared_;                    ///< The script's KEYS, if its reads also track them.
  duration most_time_ = request_.limits.time; ///< Since the request began.
  bool only_reads_ = false;
  bool ignores_full_memory_ = false;
  std::string unlabelled_function_;
  std::string size_error_; ///< Of a command that was too large. It ends the script.
};

/// The error of a script that SCRIPT KILL or FUNCTION KILL has ended.
inline constexpr std::string_view script_killed = "ERR Script killed by user with SCRIPT KILL...; nothing was done";

} // namespace troupe::scripts
