/// \file
/// The server's side of the data groups: the entries that a node submits to shards by itself.
#pragma once

#include "app/node/node_state.hpp"
#include "app/server/server_events.hpp"
#include "app/server/timers.hpp"
#include "app/store/replica_events.hpp"

namespace troupe::resp {

/// A shard's leader moves its time, and marks it full while any member of its group is over its memory limit.
/// `node.shards` must exist when anything is called.
class shard_client {
public:
  /// All arguments must outlive it.
  shard_client(const gauges& measures, node_state& node, timers& alarms, server_output& out)
      : gauges_{measures}, node_{node}, timers_{alarms}, out_{out} {}

  /// Takes the view, and refreshes the shards that this node has begun to lead.
  void receive(const sharding::shard_news& news);
  /// Call when members or their addresses have changed.
  void update_slots();
  /// Has the blocked clients' nodes notified, and notes when the shard needs a tick.
  void receive(const commands::shard_changed& change);
  /// Reads what `receive` has sent.
  [[nodiscard]] static std::optional<commands::waiter_id> waiter_in(std::string_view notice);

  /// Submits the entry that ends a departed client's blocking commands, and repeats it until it is applied.
  void submit_departure(std::uint16_t shard, std::string_view entry);

  [[nodiscard]] static bool is_own(const sharding::operation_tag& tag) { return tag.client == 0; }
  void receive_own_outcome(const sharding::shard_outcomes::item& ended);

  void submit_due_entries();
  void check_memory(std::size_t input_bytes);

private:
  /// The sequence numbers of the node's own entries. That of the others is 0.
  enum purpose : std::uint8_t { upkeep = 1, departure = 2 };

  [[nodiscard]] bool leads(shard_id shard) const;
  [[nodiscard]] bool is_full(shard_id shard) const;
  void submit(shard_id shard, purpose why, std::string_view entry);
  void set_due(shard_id shard, std::int64_t unix_time);
  void wake_after(std::int64_t milliseconds);

  const gauges& gauges_;
  node_state& node_;
  timers& timers_;
  server_output& out_;
  std::map<shard_id, std::int64_t> due_;                ///< When each needs a `tick`, in milliseconds since 1970.
  std::array<std::optional<bool>, shard_count> marked_; ///< Whether this leader has last marked it full.
  std::vector<std::pair<shard_id, std::string>> refused_departures_;
  instant wakes_at_ = instant::max();
  memory_watch memory_;
};

} // namespace troupe::resp
