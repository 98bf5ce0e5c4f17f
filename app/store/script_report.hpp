/// \file
/// What the node of a script's caller learns of the script's commands: the keys that they read, for CLIENT TRACKING,
/// and their words, for MONITOR. Only the leader runs a script, so both travel as steps of its effects (effects.hpp).
#pragma once

#include "app/commands/row.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::commands {

class effect_log;

/// What a request asks for. Either needs `feature::script_reports`.
struct script_wishes {
  bool reads = false;
  bool commands = false;
  bool accepts_repeats = false; ///< Loading a library again, with the same code, is no error.
};

/// Appends the letter `k` for reads, `o` for commands, and `r` for repeats. No opcode has these values.
void append_wishes(std::string& out, script_wishes wishes);
/// Removes those letters from the front of `content`.
[[nodiscard]] script_wishes take_wishes(std::string_view& content);

/// Adds the steps that a request has asked for, within bounds that hold for all its scripts together.
class script_report {
public:
  /// The keys and the commands may each take so much of the entry.
  static constexpr std::size_t most_bytes = std::size_t{1} << 20;
  static constexpr std::size_t most_commands = 16'384;
  /// A longer command is cut.
  static constexpr std::size_t most_command_bytes = std::size_t{64} << 10;

  script_report() = default;
  /// The report takes an eighth of `entry_bytes` at most.
  script_report(script_wishes wishes, std::size_t entry_bytes);

  /// Call behind each command that a script has run. `declared` are the script's KEYS.
  void note(const command& row, std::uint8_t database, command_words arguments, command_words declared, effect_log& to);
  /// Call before the script's reply is added.
  void end_script(effect_log& to);

private:
  void note_read(std::string_view key, bool is_declared, effect_log& to);
  void note_write(const command& row, command_words arguments);
  void forget_reads();
  void show(std::uint8_t database, command_words arguments, effect_log& to);

  script_wishes wishes_;
  std::size_t key_bytes_left_ = 0;
  std::size_t command_bytes_left_ = 0;
  std::size_t keys_ = 0;
  std::size_t commands_ = 0;
  std::size_t left_out_ = 0; ///< Commands of the present script.
  /// Keys that have a step, and that the script has not written since. True for the declared ones.
  std::map<std::string, bool, std::less<>> read_;
  std::vector<std::string> written_; ///< Declared keys that have left `read_` since the last read.
  bool has_declared_ = false;        ///< Each declared key is in `read_` or in `written_`.
};

/// A command of a script, as MONITOR shows it.
struct shown_command {
  std::uint8_t database = 0;
  std::vector<std::string_view> arguments;
};

/// Begins an answer that brings the commands of its scripts. They follow as one argument, and then the rest.
inline constexpr std::string_view shown_mark = "?shown";

/// Returns the commands that begin an answer, and removes them from `answer`.
[[nodiscard]] std::vector<shown_command> take_shown_commands(std::string_view& answer);

} // namespace troupe::commands
