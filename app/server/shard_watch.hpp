/// \file
/// Follows where the shards of a sharded node are, and who leads them.
#pragma once

#include "app/node/node_state.hpp"
#include "app/server/server_events.hpp"
#include "app/server/store_upkeep.hpp"
#include "app/store/replica_events.hpp"

#include <optional>
#include <string_view>

namespace troupe::resp {

/// A shard is full while any member of its group is over its memory limit.
class shard_watch {
public:
  /// All arguments must outlive it.
  shard_watch(node_state& node, store_upkeep& upkeep, server_output& out) : node_{node}, upkeep_{upkeep}, out_{out} {}

  void receive(const sharding::shard_news& news);
  /// Group 0 has this leader. `update_slots` is to follow.
  void set_leader(peer_id leader, term_number term) { root_ = {leader, term}; }
  /// Call when members or their addresses have changed.
  void update_slots();
  /// Call when group 0's scripts or functions have changed.
  void forget_scripts() { node_.shards->scripts.clear(); }

  /// A blocked client's node need not hold its shard, so the shard's leader notifies it.
  /// Returns false for group 0, which every node holds.
  bool pass_on(store_id store, const commands::waiters_changed& change);
  /// Reads what `pass_on` has sent.
  [[nodiscard]] static std::optional<commands::waiter_id> waiter_in(std::string_view notice);

private:
  node_state& node_;
  store_upkeep& upkeep_;
  server_output& out_;
  sharding::shard_view::leadership root_;
};

} // namespace troupe::resp
