/// \file
/// A node's part in unsafe recovery. It depends only on the shard map, so it continues after any crash.
#pragma once

#include "actors/shards/recovery/repair_rules.hpp"
#include "actors/shards/recovery/salvager.hpp"
#include "actors/shards/routing/routed.hpp"

namespace troupe::sharding {

/// Group 0's leader removes the lost members. Then each survivor applies its whole log, and runs the salvagers.
class repair_driver {
public:
  /// The `operation_tag::batch` of its requests. Their `client` is the shard.
  static constexpr std::uint32_t tag_mark = 1;

  struct output {
    std::vector<std::pair<operation_tag, salvager::request>> requests;
    std::vector<group_id> whole_logs; ///< This node's replicas that are to apply all their entries.
    std::optional<peer_id> removal;   ///< A member to remove.
    std::vector<std::string> log;
  };

  /// What the node knows of its own replicas.
  struct own_replicas {
    std::function<bool(group_id)> leads;              ///< Also of group 0.
    std::function<const peer_state*(group_id)> state; ///< Null without a replica.
  };

  explicit repair_driver(peer_id self) : self_{self} {}

  /// Starts and ends salvagers. Call it when the map has changed.
  [[nodiscard]] output follow(const repair_facts& facts, const own_replicas& own, instant now);
  /// Does what `follow` does, and repeats unfulfilled orders. Call it about once a second.
  [[nodiscard]] output round(const repair_facts& facts, const own_replicas& own, instant now);
  /// Takes the answer to a request; nothing if that was refused.
  [[nodiscard]] output receive(operation_tag tag, std::optional<std::string_view> answer, instant now);
  [[nodiscard]] output tick(instant now);
  /// Returns when a `tick` is due.
  [[nodiscard]] instant deadline() const;
  void stop() { salvagers_.clear(); }

private:
  struct running_salvage {
    salvager core;
    std::uint64_t request = 0; ///< The number of the one whose answer it awaits.
  };

  void run(shard_id shard, const auto& event, instant now);

  peer_id self_;
  std::map<shard_id, running_salvage> salvagers_;
  std::uint64_t last_request_ = 0;
  output out_;
};

} // namespace troupe::sharding
