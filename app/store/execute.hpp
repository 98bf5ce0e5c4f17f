/// \file
/// How a client's command is encoded in an entry or query, and how it is executed.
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

/// The context that is encoded with a command's arguments.
struct call_header {
  std::uint8_t database = 0;
  bool resp3 = false;                ///< The protocol of the reply.
  std::optional<std::uint64_t> seed; ///< For commands that draw random numbers.
  std::int64_t asked_at = 0;         ///< For queries: milliseconds since 1970 by the asking node's clock.
  /// For writes: the limits that decide OBJECT ENCODING. If unset, the executing replica uses its own limits.
  std::optional<kv::encoding_limits> limits;
  bool is_no_touch = false; ///< The command is no use of the keys that it only reads.
};

/// The maximum size of an encoded header.
inline constexpr std::size_t most_header_bytes = 72;

/// Appends the content that follows the opcode: the header as one argument, then the command's name and arguments.
void append_call(std::string& out, const call_header& header, std::span<const std::string_view> arguments);

inline constexpr std::string_view read_too_large = "ERR the reply would exceed the limit of 48 MiB; ask for less";
inline constexpr std::string_view read_lacks_memory = "OOM the node has too little memory left for this reply";

/// Begins the answer to a query that must go through the log, because a key may have expired. The query follows.
inline constexpr std::string_view ask_through_log = "?log\r\n";

/// Begins the answer to an entry whose client is now blocked. The timeout in milliseconds (0: none) and CR LF follow.
inline constexpr std::string_view still_waits = "?wait ";

/// Returns the query that has to go through the log, if `answer` asks for that.
[[nodiscard]] inline std::optional<std::string_view> query_for_log(std::string_view answer) {
  const bool asks = answer.starts_with('?') && answer.starts_with(ask_through_log);
  return asks ? std::optional{answer.substr(ask_through_log.size())} : std::nullopt;
}

/// Decodes the first argument that `append_call` wrote. Returns nothing if it is malformed.
[[nodiscard]] std::optional<call_header> header_of(std::string_view words);

/// The decoded output of `append_call`.
struct read_call {
  call_header header;
  std::vector<std::string_view> arguments;
};
/// Returns nothing if `call` is malformed.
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
/// An entry that only reads is not run unless `apply_context::needs_reply`.
/// If `may_wait` and the command blocks, that reply is `still_waits`. Throws `unknown_entry`.
void execute(kv::databases& all, const call_header& header, command_words arguments, bool is_entry, std::string& out,
             std::size_t most_bytes = kv::max_answer_bytes, bool may_wait = false);

/// Like the overload above, without its checks: `row` must accept `arguments`, and may be a write only if `is_entry`.
void execute(kv::databases& all, const command& row, const call_header& header, command_words arguments, bool is_entry,
             std::string& out, std::size_t most_bytes, bool may_wait = false);

} // namespace troupe::commands
