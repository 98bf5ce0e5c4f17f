/// \file
/// The cluster as clients of Redis Cluster see it.
#pragma once

#include "actors/link/endpoint.hpp"
#include "actors/shards/map/shard_view.hpp"
#include "app/protocol/slots.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <vector>

namespace troupe::resp {

/// Each node is the master of the slots that it leads. Slots without such a leader get a stand-in, which forwards.
/// In an unsharded cluster, the other nodes are the replicas of that one master.
class slot_map {
public:
  struct range {
    slot_number first = 0;
    slot_number last = 0;
    peer_id master;
  };
  struct node {
    endpoint address;
    bool is_up = true;
    peer_id master = {}; ///< `nobody` unless it is a replica.
  };
  /// The nodes that serve such clients, those that are down included.
  using node_list = std::map<peer_id, node>;

  void update(peer_id self, const sharding::shard_view& view, node_list nodes);
  /// For an unsharded cluster. `leader` is `nobody` if none is known.
  void update(peer_id self, peer_id leader, term_number term, node_list nodes);
  /// So many shards have no leader now.
  void note_down(std::size_t shards, instant now) {
    down_shards_ = shards;
    all_down_since_ = shards < shard_count ? instant::max() : std::min(all_down_since_, now);
  }

  [[nodiscard]] std::size_t down_slots() const { return down_shards_ * slots_per_shard; }
  /// Returns whether no slot has had a leader from `then` on.
  [[nodiscard]] bool is_down_since(instant then) const { return all_down_since_ <= then; }
  [[nodiscard]] peer_id master_of(shard_id shard) const { return masters_[shard]; }
  /// Returns the address of another node that leads the shard; null if this node is to forward.
  [[nodiscard]] const endpoint* redirect_of(shard_id shard) const {
    return is_redirected_[shard] ? &nodes_.at(masters_[shard]).address : nullptr;
  }
  [[nodiscard]] std::vector<range> ranges() const;
  [[nodiscard]] const node_list& nodes() const { return nodes_; }
  /// Returns the replicas of a master that are up, or also those that are down.
  [[nodiscard]] node_list replicas_of(peer_id master, bool includes_down = false) const;
  /// Returns the address of this node's master; null unless this node is a replica.
  [[nodiscard]] const endpoint* own_master() const;
  /// Rises with each election, as Redis's epoch does.
  [[nodiscard]] std::uint64_t epoch() const { return epoch_; }

private:
  void assign(shard_id shard, peer_id leader, peer_id stand_in);
  [[nodiscard]] bool is_up(peer_id id) const { return nodes_.contains(id) && nodes_.at(id).is_up; }
  [[nodiscard]] peer_id first_that_is_up() const;

  peer_id self_;
  std::array<peer_id, shard_count> masters_{};
  std::array<bool, shard_count> is_redirected_{};
  node_list nodes_;
  std::uint64_t epoch_ = 0;
  std::size_t down_shards_ = 0;
  instant all_down_since_ = instant::max();
};

} // namespace troupe::resp
