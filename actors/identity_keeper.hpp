/// \file
/// The actors that record a node's members, acquaintances and promise, and that end a refused or removed node.
#pragma once

#include "actors/link/acceptor.hpp"
#include "actors/peer/handles.hpp"
#include "persistence/data_directory.hpp"
#include "troupe/node.hpp"

#include <map>
#include <memory>
#include <string>
#include <vector>

namespace troupe {

struct identity_actors {
  link_listener guard; ///< Receives all messages, also `store_promise`, and passes them on.
  caf::actor keeper;   ///< Writes to the disk, on a thread of its own.
};

[[nodiscard]] identity_actors spawn_identity_keeper(caf::actor_system& system,
                                                    const std::shared_ptr<data_directory>& directory,
                                                    const node_end_handler& on_end, const endpoint& listen,
                                                    const std::vector<member_info>& members);

/// Names the actors that the keeper stops if the node is refused. They are spawned after the keeper.
void attach_node(const identity_actors& to, const node_actor& node, const acceptor_actor& links);

/// Logs and returns the cause if the other nodes cannot reach `listen`. Looks names up.
std::string warn_if_on_loopback(const endpoint& listen, const std::map<peer_id, endpoint>& others);

} // namespace troupe
