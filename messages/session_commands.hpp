/// \file
/// How a client's session appears among a replicated actor's commands (docs/decisions/0050-client-handles.md).
/// All numbers are varints.
///
///     entry    00 ff ff fd | step | session | number | number - oldest | actor | the message, or the exit's reason
///     answer   a replicated actor's answer, or one byte of `session_verdict`
///
/// The answer to `open` is a zero byte and the session's id.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe {

/// Never renumbered.
enum class session_step : std::uint8_t {
  read = 0, ///< It has no entry.
  open = 1, ///< It has no number.
  command = 2,
  exit = 3,  ///< The `actor` has exited, so its monitors end.
  close = 4, ///< The handle has ended.
  /// No client sends it, and no entry holds it. It runs as a timer does, behind a restore or a recovery.
  end_all = 5,
};

/// These continue `typed_parts::reply_kind`. Never renumbered.
enum class session_verdict : char {
  reply_dropped = 3,   ///< An earlier copy has run, but this replica has not kept its reply.
  out_of_sequence = 4, ///< An earlier command is missing, or the client has given this one up. This copy did nothing.
  unknown_session = 5, ///< The session has ended. This copy did nothing.
  table_full = 6,      ///< No session was opened.
};

struct session_command {
  session_step step = session_step::command;
  std::uint64_t session = 0;
  std::uint64_t number = 0;
  std::uint64_t oldest = 0; ///< The client needs no reply to a lower number, and never sends one again.
  std::uint64_t actor = 0;  ///< Counts the actors that have asked the handle. 0 for an anonymous message.
  std::string_view content = {};
};

/// A command's number is less than this above `oldest`.
inline constexpr std::uint64_t most_open_commands = 1024;

[[nodiscard]] std::string encode(const session_command& one);
/// Returns nothing for any other command.
[[nodiscard]] std::optional<session_command> decode_session_command(std::string_view entry);

} // namespace troupe
