/// \file
/// Keeps an actor of a node alive when a program's actor that is linked to it ends.
#pragma once

#include "actors/seam/seam.hpp"

namespace troupe {

/// Turns a `kill` into an ordinary exit message, which an exit handler can ignore. Set it as `on_arrival_`.
/// For example, a client links to a replicated actor, and is killed. CAF would then end that actor for all its clients.
/// Off the event loop, `anon_send_exit` still kills, because the simulator crashes a node with it.
inline void soften_kill(const caf::scheduled_actor& receiver, caf::mailbox_element_ptr& message) {
  if (!seam::holds_only<caf::exit_msg>(*message)) [[likely]]
    return;
  const auto& exit = message->content().get_as<caf::exit_msg>(0);
  const bool may_be_crash = exit.source == receiver.address() && receiver.subtype() != caf::resumable::io_actor;
  if (exit.reason == caf::exit_reason::kill && !may_be_crash)
    message = seam::make_element(message->sender, message->mid, caf::exit_msg{exit.source, caf::exit_reason::unknown});
}

} // namespace troupe
