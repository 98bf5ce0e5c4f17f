/// \file
/// What a node reports as a Redis Sentinel: the master, the other sentinels, and the events of a change.
#pragma once

#include "actors/link/announcement.hpp"
#include "app/node/slot_map.hpp"
#include "messages/membership.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <vector>

namespace troupe::resp {

struct sentinel_event {
  std::string_view channel;
  std::string message;
};

/// The master is the leader. Every node serves every command, so a node names itself if the leader has announced no
/// address. See docs/decisions/0023-sentinel.md.
class sentinel {
public:
  /// A node that has had no master for this long sends its clients away, so that they ask the other nodes.
  static constexpr auto timeout = std::chrono::seconds{5};

  sentinel() = default;
  sentinel(std::string name, peer_id self, announcement own)
      : name_{std::move(name)}, self_{self}, own_{std::move(own)} {}

  /// `leader` is `nobody` if none is known. `update` is to follow.
  void set_leader(peer_id leader) { leader_ = leader; }
  /// `update` is to follow.
  void set_others(announcements others) { others_ = std::move(others); }
  /// Chooses the master. Returns the events for subscribers, if its address has changed.
  [[nodiscard]] std::vector<sentinel_event> update(const membership& members, instant now);

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] bool has_master() const { return master_ && !lost_at_; }
  /// Returns the present master, or else the last one. Before the first one, returns this node.
  [[nodiscard]] announcement last_master(const membership& members) const;
  /// Returns the other members that have announced an address, in order of id.
  /// With `as_sentinels`, that is the address of their `--sentinel-client`.
  [[nodiscard]] std::vector<announced_member> others(const membership& members, bool as_sentinels = false) const;
  /// Returns where the members serve clients of Redis Cluster, this node included.
  [[nodiscard]] slot_map::node_list cluster_nodes(const membership& members) const;
  /// Returns whether the node lost its master at least `timeout` ago, and has found no other.
  [[nodiscard]] bool is_cut_off(instant now) const { return lost_at_ && now - *lost_at_ >= timeout; }

private:
  [[nodiscard]] std::optional<announcement> choose_master(const membership& members) const;

  std::string name_ = "mymaster";
  peer_id self_;
  announcement own_;
  peer_id leader_;
  announcements others_;
  std::optional<announcement> master_; ///< Stays while there is none.
  std::optional<instant> lost_at_;
};

} // namespace troupe::resp
