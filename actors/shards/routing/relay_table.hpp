/// \file
/// The batches that this node relays between a router and a leader whose link is cut.
#pragma once

#include "troupe/raft_messages.hpp"

#include <map>

namespace troupe::sharding {

/// A batch goes on under a number of this node's, so the leader needs to know nothing of relays.
/// The table holds no operations. If it forgets a batch, the reply is lost, and the router sends the batch again.
class relay_table {
public:
  /// `first_number` must be far from all other numbers of this node's batches.
  relay_table(peer_id self, std::uint64_t first_number) : self_{self}, last_number_{first_number} {}

  /// Returns the request for `leader`.
  [[nodiscard]] forward pass_on(forward request, peer_id leader);
  /// Readdresses a reply to the router that has sent its batch. Returns false, and changes nothing, for any other.
  [[nodiscard]] bool pass_back(forward_reply& reply);

private:
  struct batch {
    peer_id sender;
    std::uint64_t number = 0; ///< The sender's.
    std::uint32_t count = 0;
  };

  peer_id self_;
  std::uint64_t last_number_;
  std::map<std::uint64_t, batch> open_;
};

} // namespace troupe::sharding
