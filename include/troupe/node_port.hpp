/// \file
/// A managed node, for CAF actors: request `carry_out` and `look_up` from its port.
#pragma once

#include "troupe/actors.hpp"
#include "troupe/agenda.hpp"
#include "troupe/node.hpp"

namespace troupe {

/// The node's port. Ends when the node stops; requests that come later get CAF's `request_receiver_down`.
[[nodiscard]] const port_actor& port_of(const node& node);

/// Sends `listener` the present leadership, and then each change, until the listener or the node ends.
void watch_leadership(const node& node, leadership_actor listener);

/// Receives a state machine's effects as requests. Its reply acknowledges an effect.
using effect_actor = caf::typed_actor<caf::reacts_to<effect>>;

/// Sends the state machine's effects to `receiver` while this node leads, one at a time. Replaces an earlier receiver.
/// After an error, or `options.client_deadline` without a reply, the same effect comes again. Each node needs a
/// receiver. Throws `std::invalid_argument` if the state machine has no agenda.
void deliver_effects(const node& node, const effect_actor& receiver);

namespace typed_parts {
/// The same for a receiver of the messages that `translate` makes.
void deliver_effects(const node& node, caf::actor receiver, caf::message (*translate)(const effect&));
} // namespace typed_parts

} // namespace troupe

TROUPE_LOCAL_MESSAGE(effect)
