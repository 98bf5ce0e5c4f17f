/// \file
/// What a host's program, switch and keeper send each other.
#pragma once

#include "actors/groups/catalog.hpp"
#include "actors/node.hpp"
#include "troupe/group_host.hpp"

#include <cstdint>
#include <exception>
#include <memory>
#include <string>
#include <variant>

namespace troupe::groups {

// -- from the program to the keeper ----------------------------------------------------------------------------------

struct watch_groups {
  group_listener listener;
};

/// Creates a group, finds one by its name, or removes one. The reply is a `group_result`.
struct ask_catalog {
  std::variant<group_spec, std::string, group_id> what;
};

/// Makes the peer of a listed replica. It has a `machine` or a `service`. The reply is a `group_opened`.
struct open_group {
  group_id id;
  peer_options options;
  std::shared_ptr<state_machine> machine;
  versioned_level supported = 1; ///< By that machine.
  caf::actor service = {};
  bool takes_batches = false;
};

struct group_opened {
  peer_actor peer;
  std::uint64_t start_id = 0; ///< Differs for each peer that this host has made.
  std::exception_ptr failure = {};
  std::shared_ptr<host_budget> unanswered = {}; ///< For the group's port.
};

/// Changes the members of a group that runs here. The reply is a `change_outcome`.
struct change_group {
  group_id id;
  member_change change;
};

// -- from the program to the switch ----------------------------------------------------------------------------------

/// See `group_host::transfer`. The reply is a `change_outcome`.
struct hand_over_all {};

// -- between switch and keeper ---------------------------------------------------------------------------------------

/// To both: group 0's peer exists. `other` is the keeper for the switch, and group 0's port for the keeper.
struct host_attached {
  peer_actor root;
  caf::actor other;
};

/// To the switch, which begins the peer.
struct replica_started {
  group_id id;
  std::string kind;
  std::string name;
  peer_actor peer;
  membership members;
  bool is_new = false; ///< Its log has never seen a term.
};

/// These members are committed in that group. The switch learns them from the peer, and the keeper from the catalog.
struct members_learned {
  group_id id;
  membership members;
};

/// To the switch, for the host's state.
struct list_report {
  group_counts counts = {};            ///< The keeper's part.
  disk_fault fault = disk_fault::none; ///< Why the list cannot be written.
};

/// To the keeper: may that host's disk go? The reply says why not, or is empty.
struct check_leaving {
  peer_id host;
  bool is_replaced = false;
};

/// From a peer's `on_fatal` to the keeper.
struct replica_failed {
  group_id id;
  std::uint64_t opening = 0;
  std::string why;
};

/// From group 0's port to the keeper.
struct catalog_replied {
  std::uint64_t number = 0;
  outcome result;
};

} // namespace troupe::groups

TROUPE_LOCAL_MESSAGE(group_result)
TROUPE_LOCAL_MESSAGE(groups::ask_catalog)
TROUPE_LOCAL_MESSAGE(groups::catalog_replied)
TROUPE_LOCAL_MESSAGE(groups::catalog_update)
TROUPE_LOCAL_MESSAGE(groups::change_group)
TROUPE_LOCAL_MESSAGE(groups::check_leaving)
TROUPE_LOCAL_MESSAGE(groups::group_opened)
TROUPE_LOCAL_MESSAGE(groups::hand_over_all)
TROUPE_LOCAL_MESSAGE(groups::host_attached)
TROUPE_LOCAL_MESSAGE(groups::list_report)
TROUPE_LOCAL_MESSAGE(groups::members_learned)
TROUPE_LOCAL_MESSAGE(groups::open_group)
TROUPE_LOCAL_MESSAGE(groups::replica_failed)
TROUPE_LOCAL_MESSAGE(groups::replica_started)
TROUPE_LOCAL_MESSAGE(groups::watch_groups)
