/// \file
/// Has the shards report changed keys and keyspace events. See docs/decisions/0042-reports-of-shards.md.
#pragma once

#include "app/connection/submissions.hpp"
#include "app/node/node_state.hpp"
#include "app/server/server_events.hpp"
#include "app/server/timers.hpp"

#include <bitset>

namespace troupe::resp {

/// Keeps this node's wishes in every shard, sends the reports of its own shards, and receives those of all.
/// `advance` is to follow each call but `send`.
class report_watch {
public:
  /// What the node's clients are to receive, in this order.
  struct delivery {
    commands::key_changes changes;
    bool has_lost_events = false;
    kv::message_feed events;
    kv::message_feed events_of_others;   ///< Of the keys that have another master at the cluster port.
    std::vector<std::uint64_t> released; ///< The clients whose `await` has ended.
  };

  /// All arguments must outlive it.
  report_watch(node_state& node, timers& due, submissions& to, server_output& out)
      : node_{node}, timers_{due}, submissions_{to}, out_{out} {}

  /// Asks for changed keys, until the node has had no caching client for a minute.
  void want_keys();
  /// Releases the client behind the reports of all writes that are complete now.
  void await(std::uint64_t client) { next_waiters_.push_back(client); }
  void set_events(const commands::settings_changed& change);
  /// Returns whether the shards have yet to confirm new events. The reply to CONFIG SET has to wait meanwhile.
  [[nodiscard]] bool is_changing_events() const { return is_changing_events_; }

  void send(store_id store, const commands::shard_reported& report);
  void receive(const sharding::shard_news& news);
  void receive(const operation_outcome& ended);
  [[nodiscard]] delivery advance();

private:
  /// Clients wait so long for the shards, and for a fence. What comes later counts as a gap.
  static constexpr auto timeout = std::chrono::seconds{2};
  static constexpr auto retry_pause = std::chrono::milliseconds{250};
  static constexpr auto idle_span = std::chrono::minutes{1};

  void change_wishes();
  void submit_wishes();
  void receive(const commands::report_record& record);
  void advance_fence();
  void lose_keys();
  void note_gap();

  node_state& node_;
  timers& timers_;
  submissions& submissions_;
  server_output& out_;
  delivery next_;

  commands::report_wishes wishes_;
  std::uint64_t version_ = 0; ///< Counts the changes of `wishes_`.
  std::bitset<shard_count> unsent_;
  std::bitset<shard_count> under_way_;
  std::bitset<shard_count> without_keys_;   ///< They have not confirmed that this node wants keys.
  std::bitset<shard_count> without_events_; ///< They have not confirmed the present events.
  instant retry_at_;
  std::optional<instant> settles_at_; ///< While clients wait for the shards.
  bool is_changing_events_ = false;
  instant needed_at_; ///< When the node last had a caching client.
  std::set<shard_id> unserved_;

  std::uint64_t fence_ = 0;
  std::size_t open_leaders_ = 0; ///< So many have yet to pass the fence.
  instant fence_ends_at_;
  std::vector<std::uint64_t> waiters_;
  std::vector<std::uint64_t> next_waiters_;
};

} // namespace troupe::resp
