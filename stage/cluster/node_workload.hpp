/// \file
/// A workload that knows the node of each state machine, and may have shards.
#pragma once

#include "actors/shards/shard_actor.hpp"
#include "troupe/workload.hpp"

#include <memory>
#include <optional>
#include <string_view>

namespace troupe {

/// For each life of a node, the world calls `machine_at`, and in a sharded run then `shards_at`. That start may fail.
class node_workload : public workload {
public:
  /// Returns a fresh state machine for group 0.
  [[nodiscard]] virtual std::shared_ptr<state_machine> machine_at(peer_id /*node*/) { return machine(); }
  /// Returns `drawn` with a factory. Whatever else it changes must be the same for all nodes.
  [[nodiscard]] virtual sharding::setup shards_at(peer_id /*node*/, sharding::setup drawn) { return drawn; }
  /// Returns the shard to which a client without a gate sends a request; nothing for group 0.
  [[nodiscard]] virtual std::optional<shard_id> shard_of(std::string_view /*content*/) const { return std::nullopt; }
  /// Called with each new shard map.
  virtual void map_changed(const shard_map& /*map*/) {}
};

} // namespace troupe
