/// \file
/// Takes a node's changes of subscriptions through the log, exactly once and in order.
#pragma once

#include "app/kv/message_feed.hpp"
#include "troupe/types.hpp"

#include <chrono>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::resp {

/// The changes of one command, or of a client that has left. They take effect together.
struct client_changes {
  std::uint64_t client = 0;
  std::vector<std::string> changes; ///< As kv/channel_table.hpp encodes them.
};

/// One entry is in flight at a time. It is repeated until its marker arrives, and the store ignores the repeats.
class change_log {
public:
  /// The time until an entry is repeated, or an empty one renews the node's lease.
  static constexpr auto interval = std::chrono::seconds{1};
  /// An entry that clients wait for may take this long.
  static constexpr auto timeout = std::chrono::seconds{5};

  void add(client_changes request) { requests_.push_back(std::move(request)); }

  [[nodiscard]] bool has_next_entry() const { return !requests_.empty() && entry_.empty(); }
  /// Returns a new entry, with as many of the waiting changes as fit. No entry may be in flight.
  [[nodiscard]] std::string_view next_entry(std::uint64_t node, std::uint64_t start, instant now);
  /// Returns the entry in flight; empty if there is none.
  [[nodiscard]] std::string_view entry() const { return entry_; }
  [[nodiscard]] bool is_overdue(instant now) const {
    return !entry_.empty() && !requests_.empty() && now - sent_at_ >= timeout;
  }

  /// The entry in flight waits behind a long script, so its `timeout` begins anew.
  void excuse(instant now) { sent_at_ = now; }

  /// Moves the requests that end with this marker to `done`. Ignores any other marker.
  void confirm(const kv::subscriptions_id& marker, std::deque<client_changes>& done);
  [[nodiscard]] bool is_own(const kv::subscriptions_id& id) const {
    return id.node == id_.node && id.start == id_.start;
  }
  /// Returns whether the store counts any confirmed subscription of this node.
  [[nodiscard]] bool has_subscriptions() const { return confirmed_ > 0; }
  [[nodiscard]] bool has_requests() const { return !requests_.empty(); }
  [[nodiscard]] bool is_idle() const { return requests_.empty() && entry_.empty(); }

  /// Sends all waiting requests again, to a store that has nothing of this node.
  void rewind();
  /// Also forgets the requests.
  void clear();

private:
  std::deque<client_changes> requests_;
  std::size_t whole_requests_ = 0; ///< So many are encoded wholly, by the entry in flight and those before it.
  std::size_t next_change_ = 0;    ///< In the request behind those.
  // The subscriptions that are added and not removed: by all entries, by whole requests, and by confirmed ones.
  std::int64_t encoded_ = 0;
  std::int64_t in_whole_requests_ = 0;
  std::int64_t confirmed_ = 0;
  kv::subscriptions_id id_; ///< Of the last entry.
  std::string entry_;
  instant sent_at_;
};

} // namespace troupe::resp
