/// \file
/// SUBSCRIBE and its relatives, and the rules for a client that has subscribed.
#pragma once

#include "app/connection/connection_call.hpp"

namespace troupe::resp {

extern const command_group subscription_commands;

/// Returns whether this is a command of that group which concerns only the node. It needs no feature level then.
[[nodiscard]] bool is_local_subscription(const connection_call& c);

/// Submits the client's `subscriptions::take_changes`. The slot gets `reply` once they have taken effect.
/// `sequence` may be `pipeline::preparation_sequence`, which has no slot.
void submit_changes(connection_state& connection, std::uint64_t sequence, std::string reply);

/// Holds back a subscriber's reply to PUBLISH until the node has delivered that message. Returns whether it does.
/// Redis 7.0 sends a client its own message first, but the answer and the message reach the server in any order.
/// From `feature::redis_7_2` on, the message waits instead.
[[nodiscard]] bool hold_after_own_message(connection_state& connection, std::uint64_t sequence,
                                          std::string_view answer);

/// Ends all subscriptions without a reply.
void drop_subscriptions(connection_state& connection);

/// Postpones PUBSUB until the node's earlier changes have taken effect. So it counts no client that has left this node.
[[nodiscard]] std::optional<dispatch_result> await_earlier_changes(const connection_call& c);

/// Postpones a command that must follow the client's waiting changes.
/// Rejects one that a subscriber may not send in RESP2, where replies look like messages.
[[nodiscard]] std::optional<dispatch_result> restrict_subscriber(const connection_call& c);

/// Returns whether the client's user may still have all of its subscriptions.
[[nodiscard]] bool may_keep_subscriptions(const client_state& client);

} // namespace troupe::resp
