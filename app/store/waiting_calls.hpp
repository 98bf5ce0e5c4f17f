/// \file
/// How a client that waits for elements looks in the log, and what its node is told.
///
/// A command that may wait is an entry of `opcode::wait`: it is served, or the client is queued. Whoever adds elements
/// serves the queue in the same entry. What the client is given is held for it until its node takes it, with an entry
/// of `opcode::end_wait`; so no element is lost with a node that dies. Both may come twice, and then answer the same.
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

/// A client that waits. It has one such command at a time, and each has a greater number than the one before.
struct waiter_id {
  node_start home;
  std::uint64_t client = 0;
  std::uint64_t number = 0;
  auto operator<=>(const waiter_id&) const = default; // NOLINT(modernize-use-nullptr): as above.
};

/// Why a client's node asks about a command that waits.
enum class end_of_wait : std::uint8_t {
  served = 1,    ///< The node has heard that it was served.
  timeout = 2,   ///< Its time is over: it is given what it was served with meanwhile, or a null.
  unblocked = 3, ///< CLIENT UNBLOCK ... ERROR; likewise.
  closed = 4,    ///< The client is gone: what it was served with goes back.
  received = 5,  ///< The node has the reply, and will not ask for it again. Worth an entry if the reply is large.
};

/// Replies from this size on are large. The state keeps any other until the client's next command that may wait.
inline constexpr std::size_t large_reply_bytes = std::size_t{4} << 10;

/// As the answer to `opcode::end_wait`: the client is unknown and must be queued again. As the answer to
/// `opcode::wait`: the log shows a later start of the node. If the node still runs, it must take a new start number.
inline constexpr std::string_view not_waiting = "?gone\r\n";

/// Whether a command that is sent like this waits if nothing is there.
[[nodiscard]] bool may_wait(std::span<const std::string_view> arguments);

/// Append the content that goes behind the code. `call` is as `append_call` writes it.
void append_wait(std::string& out, const waiter_id& who, std::string_view call);
void append_wait(std::string& out, const waiter_id& who, const call_header& header,
                 std::span<const std::string_view> arguments);
void append_end_of_wait(std::string& out, const waiter_id& who, end_of_wait why);

/// The answer to `opcode::wait` or `opcode::end_wait`.
struct wait_answer {
  enum kind : std::uint8_t { replied, queued, gone } what; ///< `replied`: the answer is the client's reply.
  std::int64_t timeout = 0;                                ///< Of a queued client, in milliseconds; 0: none.
};
[[nodiscard]] wait_answer read_wait_answer(std::string_view answer);

/// What `append_wait` and `append_end_of_wait` wrote; nothing if it makes no sense.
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
