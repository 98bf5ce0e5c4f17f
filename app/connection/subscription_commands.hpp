/// \file
/// SUBSCRIBE, PSUBSCRIBE and their opposites, and the rules for a client that has subscribed.
#pragma once

#include "app/connection/connection_call.hpp"

namespace troupe::resp {

extern const command_group subscription_commands;

/// Rejects a command that a subscriber may not send in RESP2, where replies look like messages.
[[nodiscard]] std::optional<dispatch_result> restrict_subscriber(const connection_call& c);

/// Returns whether the client's user may still have all of its subscriptions.
[[nodiscard]] bool may_keep_subscriptions(const client_state& client);

} // namespace troupe::resp
