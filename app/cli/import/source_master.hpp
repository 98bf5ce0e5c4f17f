/// \file
/// The masters that an import follows, and their slots. No sockets.
#pragma once

#include "actors/link/endpoint.hpp"
#include "app/protocol/slots.hpp"

#include <bitset>
#include <optional>
#include <string>
#include <vector>

namespace troupe::importing {

/// A Redis outside a cluster has all slots.
struct source_master {
  endpoint address;
  std::bitset<slot_count> slots = std::bitset<slot_count>{}.set();
  std::string id = {};             ///< Its id in a Redis Cluster.
  std::string announced_name = {}; ///< Its `cluster-announce-hostname`.
  bool is_valkey = false;

  /// Returns a name that follows from the slots, and so outlasts a failover. It is empty for all slots.
  [[nodiscard]] std::string name() const;
  /// Returns the first and the last slot of each range.
  [[nodiscard]] std::vector<std::string> range_words() const;
  [[nodiscard]] bool has_slots_in(unsigned shard) const;
};

/// The master that Sentinel names. Each sentinel publishes it every two seconds, so it is in the source's stream.
struct sentinel_choice {
  /// Takes a message of the channel `__sentinel__:hello`. The highest epoch counts, and 0 means no failover yet.
  void note(const std::string& hello);

  std::optional<endpoint> master;
  std::int64_t epoch = 0;
};

/// What a node's CLUSTER NODES shows.
struct source_cluster {
  /// `asked` is that node's address.
  source_cluster(const std::string& nodes, const endpoint& asked);

  /// Returns a text that is equal at all nodes which agree on each slot's master.
  [[nodiscard]] std::string topology() const;

  std::string own_id;
  std::vector<source_master> masters; ///< Those that have slots.
  std::bitset<slot_count> own_slots;  ///< Of the node, or of its master.
  std::vector<endpoint> own_replicas; ///< Also those that are cut off.
  bool is_migrating = false;          ///< The node is giving a slot away.
};

} // namespace troupe::importing
