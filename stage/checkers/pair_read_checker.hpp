/// \file
/// Q8: a leader names a read index without a round only if the follower's request makes a quorum of its term.
#pragma once

#include "stage/checkers/safety_checker.hpp"
#include "troupe/message_codec.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace troupe {

/// Judges by messages and disks. A leader that has received no reply since a request has certainly run no round for it.
class pair_read_checker {
public:
  /// `group` must outlive it. With leases a leader needs no round anyway, so only the requests are judged.
  pair_read_checker(safety_checker& group, bool has_leases) : group_{group}, has_leases_{has_leases} {}

  /// `message` reaches its receiver.
  void arrives(const peer_message& message);
  /// `message` leaves its sender. Returns the broken rule, if any.
  [[nodiscard]] std::optional<std::string> leaves(const peer_message& message);

private:
  using request_key = std::pair<peer_id, std::uint64_t>; ///< Follower and number.

  [[nodiscard]] std::optional<std::string> check_without_round(const forward_reply& reply, term_number named) const;

  safety_checker& group_;
  bool has_leases_;
  /// By leader: the terms of the requests since its last reply from any follower.
  std::map<peer_id, std::map<request_key, term_number>> requests_;
};

} // namespace troupe
