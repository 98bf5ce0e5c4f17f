/// \file
/// How a client's command looks as the content of an entry or query, and how it is executed.
#pragma once

#include "app/commands/table.hpp"
#include "app/kv/command.hpp"
#include "app/kv/databases.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::commands {

/// What a command brings along beside its arguments.
struct call_header {
  std::uint8_t database = 0;
  bool resp3 = false;                ///< What the reply is to be written in.
  std::optional<std::uint64_t> seed; ///< Of a random command.
  std::int64_t asked_at = 0;         ///< Of a query: milliseconds since 1970 by the asking node's clock.
  /// Of a write: by which OBJECT ENCODING is to go. Nothing: by the limits of the replica that executes it.
  std::optional<kv::encoding_limits> limits;
};

/// What a header takes encoded, at most.
inline constexpr std::size_t most_header_bytes = 72;

/// Appends the content that goes behind the code: the header as one argument, then the client's, its command's name
/// first.
void append_call(std::string& out, const call_header& header, std::span<const std::string_view> arguments);

/// The answer to a query that only an entry can tell, because a key may have expired: this, and then the query, which
/// is to go through the log.
inline constexpr std::string_view ask_through_log = "?log\r\n";

/// The answer to an entry whose client is queued: this, the milliseconds it waits at most (0: for ever), and CR LF.
inline constexpr std::string_view still_waits = "?wait ";

/// Returns the query that has to go through the log, if `answer` asks for that.
[[nodiscard]] inline std::optional<std::string_view> query_for_log(std::string_view answer) {
  const bool asks = answer.starts_with('?') && answer.starts_with(ask_through_log);
  return asks ? std::optional{answer.substr(ask_through_log.size())} : std::nullopt;
}

/// The first argument that `append_call` wrote; nothing if it makes no sense.
[[nodiscard]] std::optional<call_header> header_of(std::string_view words);

/// What `append_call` wrote.
struct read_call {
  call_header header;
  std::vector<std::string_view> arguments;
};
/// Nothing if it makes no sense.
[[nodiscard]] std::optional<read_call> call_of(std::string_view call);
[[nodiscard]] bool is_call(std::string_view call);

/// An entry names a code or a command that this release does not know. Applying the log any further would diverge.
struct unknown_entry : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// Returns the row that runs `arguments` in the store. Throws `unknown_entry` if there is none.
[[nodiscard]] const command& command_of(command_words arguments);

/// Executes what `append_call` wrote, and appends exactly one reply. A write is refused unless `is_entry`.
/// Returns false, and changes nothing, if `call` is malformed. Throws `unknown_entry`.
[[nodiscard]] bool execute(kv::databases& all, std::string_view call, bool is_entry, std::string& out,
                           std::size_t most_bytes = kv::max_answer_bytes);

/// Executes one command, and appends exactly one reply of about `most_bytes` at most: every replica has to hold it.
/// If `may_wait` and the command blocks, that reply is `still_waits`. Throws `unknown_entry`.
void execute(kv::databases& all, const call_header& header, command_words arguments, bool is_entry, std::string& out,
             std::size_t most_bytes = kv::max_answer_bytes, bool may_wait = false);

/// The same for a row that takes these `arguments`, and may run as a query unless `is_entry`.
void execute(kv::databases& all, const command& row, const call_header& header, command_words arguments, bool is_entry,
             std::string& out, std::size_t most_bytes, bool may_wait = false);

} // namespace troupe::commands
