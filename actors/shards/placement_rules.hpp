/// \file
/// How data groups follow the cluster's members.
#pragma once

#include "actors/shards/controller.hpp"
#include "actors/shards/shard_view.hpp"
#include "messages/membership.hpp"
#include "troupe/shards.hpp"

#include <functional>
#include <variant>

namespace troupe::sharding {

/// Returns whether that disk is a member of the cluster.
[[nodiscard]] bool is_in_roster(const membership& roster, const group_member& member);

/// Names each node of `change` with its disk. Otherwise returns why it cannot.
[[nodiscard]] std::variant<change_command, std::string> resolve(const shard_change& change, const membership& roster,
                                                                std::uint32_t replicas);

/// Returns why a change of members would put shards at risk; empty if it does not.
[[nodiscard]] std::string why_unsafe(const member_change& change, const shard_map& map, const membership& roster,
                                     const std::function<replica_health(group_id, peer_id)>& health_of);

/// The changes that group 0's leader makes by itself. Each names the configuration that it is based on.
class placer {
public:
  explicit placer(const shard_options& options) : options_{options} {}

  [[nodiscard]] std::optional<change_command> step(const shard_map& map, const membership& roster, instant now);

private:
  [[nodiscard]] std::optional<change_command> found_or_mend(const shard_map& map, const membership& roster) const;

  shard_options options_;
  std::map<group_id, instant> empty_since_; ///< Of replaced groups.
};

} // namespace troupe::sharding
