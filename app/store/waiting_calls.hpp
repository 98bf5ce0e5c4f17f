/// \file
/// The log entries of blocking commands, and the answers that the client's node receives.
///
/// A blocking command is an entry of `opcode::wait`: the client is served or queued. An entry that adds elements also
/// serves the queue. The elements are held until the client's node fetches them with an entry of `opcode::end_wait`. So
/// no element is lost when a node dies. Either entry may arrive twice, and then gets the same answer.
#pragma once

#include "app/store/execute.hpp"

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::commands {

/// A node, from one start to its end.
struct node_start {
  std::uint64_t node = 0;
  std::uint64_t start = 0; ///< Drawn at each start.
  auto
  operator<=>(const node_start&) const = default; // NOLINT(modernize-use-nullptr): there is none; clang-tidy 14 errs.
};

/// Identifies a blocking command. A client has one such command at a time, and their numbers rise.
struct waiter_id {
  node_start home;
  std::uint64_t client = 0;
  std::uint64_t number = 0;
  auto operator<=>(const waiter_id&) const = default; // NOLINT(modernize-use-nullptr): as above.
};

/// Why a client's node asks about a blocking command.
enum class end_of_wait : std::uint8_t {
  served = 1,    ///< The node was notified that the client was served.
  timeout = 2,   ///< The timeout has ended. The reply is a null, unless the client was served meanwhile.
  unblocked = 3, ///< CLIENT UNBLOCK ... ERROR. The reply is an error, unless the client was served meanwhile.
  closed = 4,    ///< The client is gone: its held elements go back.
  received = 5,  ///< The node has the reply, and will not ask for it again. Worth an entry if the reply is large.
};

/// Replies from this size on are large. The state keeps a smaller reply until the client's next blocking command.
inline constexpr std::size_t large_reply_bytes = std::size_t{4} << 10;

/// As the answer to `opcode::end_wait`: the client is unknown, and a reply for it may be lost. As the answer to
/// `opcode::wait`: the log shows a later start of the node. If the node still runs, it must take a new start number.
inline constexpr std::string_view not_waiting = "?gone\r\n";

/// The answer to `opcode::end_wait` from feature level 2 on, if an unknown client's command has had no effect.
inline constexpr std::string_view never_served = "?none\r\n";

/// Returns whether what the store holds for this blocking command can go back: it only pops. `call` is as `append_call`
/// writes it.
[[nodiscard]] bool can_be_undone(std::string_view call);

/// Returns whether the command blocks if it finds no elements.
[[nodiscard]] bool may_wait(std::span<const std::string_view> arguments);

/// Append the content that follows the opcode. `call` is as `append_call` writes it.
void append_wait(std::string& out, const waiter_id& who, std::string_view call);
void append_wait(std::string& out, const waiter_id& who, const call_header& header,
                 std::span<const std::string_view> arguments);
void append_end_of_wait(std::string& out, const waiter_id& who, end_of_wait why);

/// The answer to `opcode::wait` or `opcode::end_wait`.
struct wait_answer {
  enum kind : std::uint8_t { replied, queued, gone, unserved } what; ///< `replied`: the answer is the client's reply.
  std::int64_t timeout = 0; ///< A queued client's timeout in milliseconds; 0: none.
};
[[nodiscard]] wait_answer read_wait_answer(std::string_view answer);

/// `wait_of` and `end_of` decode what `append_wait` and `append_end_of_wait` wrote. Both return nothing for malformed
/// content.
struct read_wait {
  waiter_id who;
  std::string_view call; ///< As `append_call` writes it.
};
[[nodiscard]] std::optional<read_wait> wait_of(std::string_view content);
struct read_end {
  waiter_id who;
  end_of_wait why;
};
[[nodiscard]] std::optional<read_end> end_of(std::string_view content);

} // namespace troupe::commands
