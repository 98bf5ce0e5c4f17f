/// \file
/// I28: a node that has promised a read lease grants no vote or pre-vote, and asks for none, until that lease is over.
#pragma once

#include "troupe/message_codec.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>

namespace troupe {

/// Judges by messages alone, so a promise also binds a node that has restarted since.
class lease_checker {
public:
  /// `message` reaches its receiver at `now`.
  void arrives(const peer_message& message, instant now);
  /// `message` leaves its sender at `now`. Returns the broken promise, if any.
  [[nodiscard]] std::optional<std::string> leaves(const peer_message& message, instant now);
  /// The node starts on a disk that has promised no lease.
  void forget(peer_id node) { promised_until_.erase(node); }

private:
  using request_key = std::tuple<peer_id, std::uint32_t, std::uint64_t>; ///< Follower, incarnation and number.

  std::map<request_key, instant> requested_at_;
  std::map<peer_id, instant> promised_until_;
  std::set<std::pair<peer_id, std::uint64_t>> transfers_; ///< Candidate and round.
};

} // namespace troupe
