/// \file
/// The follower takes entries from its leader (paper §5.3), and notices when that one has died.
#pragma once

#include "actors/peer/raft_state.hpp"

namespace troupe::role {

class follower {
public:
  explicit follower(raft_state& peer) : peer_{peer} {}

  /// Called for each message from the leader of the present term.
  void note_leader_contact(peer_id id);
  /// Appends the new entries, and sends `reply`. The caller has prepared it as a refusal.
  void append(const append_entries& request, append_reply reply);
  /// Returns whether the leader was in contact recently. The follower then refuses votes (thesis 4.2.3).
  [[nodiscard]] bool is_loyal() const;

  /// Starts an early election if the leader has died. The election timeout is `raft`'s.
  [[nodiscard]] next_role tick();
  /// Returns when that early election is due; never, while the leader seems alive.
  [[nodiscard]] instant deadline() const;

private:
  void watch_leader(peer_id id);
  void follow_log_time(const append_entries& request);
  [[nodiscard]] bool lacks_room_for(const std::vector<entry_batch>& fresh) const;
  void note_if_up_to_date(const append_entries& request);
  void finish_repair(const repair& goal, log_index durable);

  raft_state& peer_;
  std::optional<instant> leader_contact_at_; ///< In awake time. Nothing until a leader of this term makes contact.
};

} // namespace troupe::role
