/// \file
/// The follower takes entries from its leader (paper §5.3), and notices when that one has died.
#pragma once

#include "actors/peer/raft_state.hpp"

namespace troupe::role {

class follower {
public:
  explicit follower(raft_state& peer) : peer_{peer} {}

  /// The leader of the present term has sent something.
  void hear_leader(peer_id id);
  /// Appends what is new, and sends `reply`, which is a refusal so far.
  void append(const append_entries& request, append_reply reply);
  /// It has heard its leader of late, and gives no vote to another (thesis 4.2.3).
  [[nodiscard]] bool is_loyal() const;

  [[nodiscard]] next_role tick();
  [[nodiscard]] instant deadline() const;

private:
  raft_state& peer_;
  std::optional<instant> heard_at_;
};

} // namespace troupe::role
