/// \file
/// What a node's program asks of its peer, beside what libraries ask.
#pragma once

#include "actors/peer/client_requests.hpp"
#include "troupe/actors.hpp"

#include <caf/all.hpp>

namespace troupe {

struct leader_changed {
  peer_id leader; ///< `nobody` if none is known.
};

using leader_listener = caf::typed_actor<caf::reacts_to<leader_changed>>;

/// The listener receives the present leader, and then each change.
struct watch_leader {
  leader_listener listener;
};

/// The listener receives the present `leadership_change`, and then each new one until it ends.
struct add_leadership_listener {
  leadership_actor listener;
};

using effects_listener = caf::typed_actor<caf::reacts_to<effects_due>>;

/// The courier receives effects while this peer leads, and reports each with `effect_done`.
struct set_courier {
  effects_listener courier;
};

/// A peer, as its node's program sees it.
using governed_peer = caf::typed_actor<caf::replies_to<hand_over>::with<std::string>, caf::reacts_to<keep_operations>,
                                       caf::reacts_to<watch_leader>, caf::reacts_to<add_leadership_listener>,
                                       caf::reacts_to<set_courier>, caf::reacts_to<effect_done>>;

} // namespace troupe

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::hand_over)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::keep_operations)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::leader_changed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::watch_leader)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::add_leadership_listener)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::set_courier)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::effects_due)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::effect_done)
