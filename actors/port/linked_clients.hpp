/// \file
/// Keeps an actor of a node alive when a program's actor that is linked to it ends.
#pragma once

#include <caf/all.hpp>

namespace troupe {

/// Turns another actor's `kill` into an ordinary exit message, which an exit handler can ignore. Call it in `enqueue`.
/// For example, a client links to a replicated actor, and is killed. CAF would then end that actor for all its clients.
/// `anon_send_exit` names its receiver as the source, and so still kills.
inline void soften_kill(const caf::abstract_actor& receiver, caf::mailbox_element_ptr& message) {
  if (message->content().type_token() != caf::make_type_token<caf::exit_msg>()) [[likely]]
    return;
  const auto& exit = message->content().get_as<caf::exit_msg>(0);
  if (exit.reason == caf::exit_reason::kill && exit.source != receiver.address())
    message = caf::make_mailbox_element(message->sender, message->mid, caf::no_stages,
                                        caf::exit_msg{exit.source, caf::exit_reason::unknown});
}

} // namespace troupe
