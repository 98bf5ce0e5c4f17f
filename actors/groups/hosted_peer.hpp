/// \file
/// Makes the peer of one replica of a host, from the parts of that host and of its program.
#pragma once

#include "actors/groups/host_node.hpp"

#include <cstdint>
#include <memory>

namespace troupe::groups {

struct hosted_replica {
  listed_replica listed;     ///< Its members follow the catalog and the peer.
  std::uint64_t opening = 0; ///< Counts this start's peers.
};

/// The peer sends `keeper` its promises, and a `replica_failed` before it ends for a failure.
/// Throws if the program is too old for that kind, or if the kind's data are another program's.
[[nodiscard]] peer_actor make_hosted_peer(caf::local_actor& keeper, const host_parts& host, const shared_disk& disk,
                                          const hosted_replica& replica, open_group program,
                                          std::shared_ptr<recovered_replica> found);

} // namespace troupe::groups
