/// \file
/// How a `node` or a `durable_peer` gets its peer from a `group_host`.
#pragma once

#include "actors/groups/messages.hpp"
#include "actors/running_node.hpp"

#include <memory>

namespace troupe {

/// What the owner of a group needs of its host. It holds only handles, so it may outlive that host.
struct host_access {
  caf::actor_system* system = nullptr;
  node_config config;
  caf::actor keeper;
  acceptor_actor acceptor;
  std::shared_ptr<node_observer> observer; ///< May be null.
};

[[nodiscard]] const host_access& access_to(const group_host& host);

/// Has the keeper make a group's peer. Throws what group_host.hpp lists for `make`.
[[nodiscard]] groups::group_opened open_on_host(const host_access& host, groups::open_group program);

/// Executes the `change_members` of a group's owner.
[[nodiscard]] change_result change_members_on_host(const caf::actor& keeper, group_id id, const member_change& change);

} // namespace troupe
