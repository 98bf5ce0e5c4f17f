/// \file
/// Merges the replies and the invalidations of one caching client, in the order of the node's replica.
/// See docs/decisions/0036-order-of-invalidations.md.
#pragma once

#include "troupe/client_messages.hpp"
#include "troupe/state_machine.hpp"
#include "troupe/types.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::resp {

/// The message that invalidates all keys.
inline constexpr std::string_view all_invalidated_message = ">2\r\n$10\r\ninvalidate\r\n_\r\n";

/// Who has changed a key, as one client sees it.
enum class change_cause : std::uint8_t {
  others,
  own,    ///< Its own operation.
  served, ///< The store, as it served the client's blocking command.
};

/// The positions in a transaction whose reads the client may cache. A single command has position 0.
struct tracked_positions {
  std::size_t from = 0;
  std::size_t until = 0;

  [[nodiscard]] bool empty() const { return from >= until; }
  [[nodiscard]] bool contains(std::size_t position) const { return position >= from && position < until; }
};

/// An operation is *placed* when the node's replica executes it. An invalidation goes behind the reply of the last
/// placed operation, and before those of all later ones. An answer from the leader waits until its entry is placed.
///
/// Operations end in the order in which they were submitted.
class reply_order {
public:
  /// An answer waits so long for the replica. It then goes between two invalidations of all keys.
  static constexpr auto timeout = std::chrono::seconds{2};

  /// A copy of an outcome that has to wait.
  struct outcome {
    std::uint64_t sequence = 0;
    std::optional<refusal> refused = {};
    std::string answer = {};
    std::vector<answer_list::shared_part> shared = {};
    std::string query = {};
    instant since = {};
  };
  struct message {
    std::string text;
    bool may_go_early = false; ///< See `take_early`.
  };
  struct operation {
    std::uint64_t number = 0;   ///< Unique at the node, and rising.
    std::uint64_t sequence = 0; ///< Of its reply. A request may take several operations, one after the other.
    bool is_query = false;
    tracked_positions tracked = {};
    std::vector<std::string> keys = {}; ///< That a query reads.
    bool reads_others = false;          ///< Its reply may show keys that are not tracked.
    bool is_placed = false;
    std::vector<message> behind = {};
    std::optional<outcome> held = {};
  };

  void submit(operation next);
  /// Returns the operation of that request whose outcome has not come yet; null if there is none.
  [[nodiscard]] operation* awaiting(std::uint64_t sequence);
  /// The replica executes the operation now. Returns false if that has ended, or a later one is placed.
  bool place(std::uint64_t number);
  /// Returns the last placed operation, if it has that number and has not ended.
  [[nodiscard]] const operation* placed(std::uint64_t number) const {
    return placed_ != nullptr && placed_->number == number ? placed_ : nullptr;
  }

  /// Returns whether the operation's outcome may be used now. Otherwise `hold` is to follow.
  [[nodiscard]] bool may_end(const operation& one, bool is_refused) const;
  void hold(operation& one, outcome copy);
  /// Returns the first operation's outcome, if it is held and may be used now.
  [[nodiscard]] std::optional<outcome> release(instant now);
  /// Returns when `release` gives up waiting.
  [[nodiscard]] std::optional<instant> wakes_at() const;
  /// Ends the first operation, before its outcome is used.
  /// Returns false if the outcome is an answer to a query that is not placed. That query must go through the log.
  [[nodiscard]] bool end_first(bool is_refused);
  /// The operation that has ended last has not given its request a reply. So no invalidation waits for that.
  void reopen(std::uint64_t sequence);
  /// Returns what that operation has tracked, if it belongs to this request.
  [[nodiscard]] tracked_positions tracked_by(std::uint64_t sequence) const {
    return sequence == last_sequence_ ? last_tracked_ : tracked_positions{};
  }

  /// Adds an invalidation at the present place.
  void add(std::string text, change_cause cause);
  /// From now on, invalidations go behind the reply to this request. A sharded node places no operations.
  void hold_after(std::uint64_t sequence) { open_ = sequence + 1; }
  /// Invalidates all keys behind the reply to the last request.
  void invalidate_all_after(std::uint64_t sequence);
  /// The client's blocking command has ended.
  void end_wait();

  /// Removes and returns the messages that may be sent now, in RESP3. All requests before `open` have their replies.
  [[nodiscard]] std::vector<std::string> take_due(std::uint64_t open);
  /// Returns copies of the waiting invalidations of others' changes, each once. They precede a published message.
  [[nodiscard]] std::vector<std::string> take_early();

  /// Returns an estimate of the memory for keys, outcomes and messages.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

private:
  struct queued_message {
    std::uint64_t open = 0; ///< It goes once all requests before this one have their replies.
    message what;
  };

  void enqueue(std::vector<message> messages);

  std::deque<operation> operations_;
  std::size_t held_ = 0;        ///< So many of the first operations have their outcomes.
  operation* placed_ = nullptr; ///< The last placed operation, until it ends.
  std::vector<message> served_; ///< They go behind the next placed operation, which fetches the reply.
  std::deque<queued_message> queue_;
  std::uint64_t open_ = 0;        ///< New messages are queued with it: the request behind the last ended operation's.
  std::uint64_t open_before_ = 0; ///< What it was before that operation ended.
  std::uint64_t last_sequence_ = 0;
  tracked_positions last_tracked_;
  std::size_t bytes_ = 0;
  bool has_early_ = false;
};

} // namespace troupe::resp
