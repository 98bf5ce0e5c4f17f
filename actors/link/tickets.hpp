/// \file
/// From a change as the operator asks for it to the peer's request, and back to a result with its ticket.
#pragma once

#include "actors/link/endpoint.hpp"
#include "actors/members/pending_changes.hpp"
#include "actors/tls/secrets.hpp"
#include "messages/terms.hpp"

namespace troupe {

/// Only the hash of the ticket's secret leaves the node.
struct prepared_change {
  change_request request = {};
  std::string secret = {}; ///< Empty: there will be no ticket.
  std::string wrong = {};  ///< Why it is not even asked for.

  [[nodiscard]] change_result result_of(const change_outcome& outcome, const std::string& cluster) const {
    auto result = outcome.result;
    if (result.what == change_result::kind::done && !secret.empty())
      result.ticket = to_string(join_ticket{cluster, request.id, secret, outcome.members});
    return result;
  }
};

/// `is_guarded`: TLS or the network keeps strangers out, so members may be on other machines.
[[nodiscard]] inline prepared_change prepare(const member_change& change, bool is_guarded) {
  using kind = member_change::kind;
  prepared_change made{{static_cast<change_request::kind>(change.what), change.id, {}, change.stays_learner}};
  if (change.what == kind::add || change.what == kind::replace) {
    made.secret = tls::random_digits(32);
    made.request.ticket_hash = tls::hash_of(made.secret);
  }
  const auto where = parse_endpoint(change.address);
  if (change.id == nobody)
    made.wrong = "a member's id is a whole number from 1";
  else if (where && !is_guarded && !is_loopback(*where))
    made.wrong = change.address + " is not loopback; members on other machines need TLS, or " + terms().insecure
        + " on every node";
  else if (where && where->port != 0)
    made.request.address = to_string(*where);
  else if (!change.address.empty() || change.what == kind::add || change.what == kind::move)
    made.wrong = "the address must be HOST:PORT, where the other nodes reach the member";
  return made;
}

} // namespace troupe
