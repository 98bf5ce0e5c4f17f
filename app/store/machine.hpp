/// \file
/// How a client's command looks as the content of an entry or query, and how it is carried out.
#pragma once

#include "app/commands/table.hpp"
#include "app/kv/command.hpp"
#include "app/kv/databases.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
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
  /// Of a write: by which OBJECT ENCODING is to go. Nothing: by the limits of whoever carries it out.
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

/// Carries out what `append_call` wrote, and appends exactly one reply. What changes the state is refused unless
/// `may_write`. False, and nothing done, if it makes no sense.
[[nodiscard]] bool carry_out(kv::databases& all, std::string_view call, bool may_write, std::string& out,
                             std::size_t most_bytes = kv::max_answer_bytes);

/// Carries out one command, and appends exactly one reply, of about `most_bytes` at most: every replica has to hold it;
/// an error if there is no such command. `may_wait`: see `call`.
void carry_out(kv::databases& all, const call_header& header, std::span<const std::string_view> arguments,
               bool may_write, std::string& out, std::size_t most_bytes = kv::max_answer_bytes, bool may_wait = false);

} // namespace troupe::commands
