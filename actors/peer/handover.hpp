/// \file
/// What a node's program asks of its peer, beside what libraries ask.
#pragma once

#include "actors/peer/client_requests.hpp"

#include <caf/all.hpp>

namespace troupe {

/// A peer, as its node's program sees it.
using governed_peer = caf::typed_actor<caf::replies_to<hand_over>::with<std::string>, caf::reacts_to<keep_operations>>;

} // namespace troupe

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::hand_over)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::keep_operations)
