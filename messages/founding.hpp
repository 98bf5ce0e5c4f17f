/// \file
/// What the members of a new cluster tell each other until it is founded.
#pragma once

#include "troupe/types.hpp"
#include "troupe/uuid.hpp"

#include <cstdint>
#include <map>
#include <string_view>

namespace troupe {

/// How far a node is with founding its cluster, as its disk has it. Never renumbered: it goes over the wire.
enum class founding_step : std::uint8_t {
  fresh = 0,   ///< It has promised nothing to anybody, and noted nothing about anybody.
  agreed = 1,  ///< It has noted the disks of all members, and never changes them by itself.
  founded = 2, ///< It knows that all members have noted the same disks. Only now it takes part in Raft.
};

/// Every member's disk.
using member_disks = std::map<peer_id, uuid>;

/// Where a node stands. `disks` has every member that the node was started with. Of a fresh one: the disks it hears of
/// at this moment, `uuid{}` for a member it does not hear; of any other: what it has noted. A cluster that was founded
/// before there were such notes may lack some.
struct founding_standing {
  founding_step step = founding_step::fresh;
  member_disks disks;

  friend bool operator==(const founding_standing&, const founding_standing&) = default;
};

/// Tells this cluster from any other of its name: a checksum of the name and all members' ids and disks. Never 0.
[[nodiscard]] std::uint64_t cluster_id_of(std::string_view cluster, const member_disks& disks);

/// Why the cluster of a node is not founded yet, in words for people; empty once it is.
struct founding_news {
  std::string waits_for;
};

} // namespace troupe
