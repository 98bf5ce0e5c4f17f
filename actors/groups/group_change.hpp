/// \file
/// Decides which founding, and which change of members, is safe for the groups of a cluster of hosts. Pure.
#pragma once

#include "actors/groups/catalog.hpp"
#include "actors/members/change.hpp"

#include <expected>
#include <string>

namespace troupe::groups {

/// Returns the founders with their disks, or why `spec` is refused. `hosts` are the committed members of group 0.
[[nodiscard]] std::expected<membership, std::string> founders_of(const group_spec& spec, const membership& hosts);

/// Returns the request for a group's peer, or why `change` is refused. A new member is a host with its present disk.
[[nodiscard]] std::expected<change_request, std::string> request_for(const member_change& change,
                                                                     const membership& hosts);

/// Fails if the disk of a host must not join a group of a kind for which this host has `promised` that version.
[[nodiscard]] std::expected<void, std::string> check_version(const catalog& present, const change_request& joining,
                                                             const std::string& kind, versioned_level promised);

/// Returns why the disk of that host must stay. Empty if it may go.
/// A replacement must leave each group its majority. A removal needs a host that no group names.
[[nodiscard]] std::string why_host_stays(const catalog& present, const membership& hosts, peer_id host,
                                         bool is_replaced);

/// Returns a group's name for a message, in quotes and without controls.
[[nodiscard]] std::string quoted_name(std::string_view name);

} // namespace troupe::groups
