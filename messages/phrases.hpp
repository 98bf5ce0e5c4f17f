/// \file
/// The parts of messages by which a program decides. Writer and reader share each constant.
/// Released nodes send these bytes, and released tools look for them. So they never change.
#pragma once

namespace troupe::phrases {

/// Begins the refusal of an operator's command.
inline constexpr auto not_done = "ERR not done: ";
/// Follows the cause of a refusal that waiting may end.
inline constexpr auto try_again = "; try again";
/// Follows the name of a member that a leader cannot count on.
inline constexpr auto not_connected = " is not connected";
/// Follows the name of a sound member that has not stored all that a wait asks for.
inline constexpr auto lacks_entries = " lacks recent entries";
/// Follows the cost of a repair that needs only the operator's consent.
inline constexpr auto if_disks_return = " If the missing disks";
/// An upgrade has failed after the members have promised the new level.
inline constexpr auto way_back_closed = "the way back is closed";
/// A member refuses a ticket.
inline constexpr auto unknown_ticket = "no such ticket";
inline constexpr auto used_ticket = "the ticket is used";
/// A founding has failed so early that all data directories may be emptied.
inline constexpr auto never_served = "Nothing was ever served";
/// A node refuses a vote because it follows a leader.
inline constexpr auto leader_exists = "it believes that a current leader exists (§6)";
/// In the simulator's trace: a node replies to a client, and a checker finds a reply outdated.
inline constexpr auto answers = "answers ";
inline constexpr auto is_stale = " is stale: ";

/// A connection has failed. The first begins each failure of TLS, and the second may follow it.
inline constexpr auto tls_failed = "TLS: ";
inline constexpr auto other_end_refuses = "the other end refuses";
inline constexpr auto timed_out = "no answer in time";

/// Errors in Redis's words.
inline constexpr auto too_many_clients = "ERR max number of clients reached";
inline constexpr auto unknown_library = "ERR Library not found";
inline constexpr auto bad_dump = "ERR Bad data format";

/// Refusals of commands that a higher feature level may allow. A number of MiB follows the first.
inline constexpr auto changes_only_first = "Troupe changes only the first ";
inline constexpr auto has_due_fields =
    "ERR the hash has fields that are due, and the source may have left them out of its copy";

/// The refusal of a plain connection.
inline constexpr auto tls_only =
    "DENIED this node takes TLS only; give redis-cli --tls --cacert FILE, or troupe --tls-ca FILE";

/// Refusals by an overloaded store.
inline constexpr auto script_waited_too_long =
    "BUSY this script has waited too long behind other scripts; nothing was done, try again later";
inline constexpr auto too_many_kept_replies =
    "BUSY replies of blocking commands exceed 256 MiB at this node; nothing was done, try again later";

} // namespace troupe::phrases
