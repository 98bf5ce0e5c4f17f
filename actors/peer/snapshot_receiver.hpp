/// \file
/// Receives a leader's snapshot piece by piece, and installs it (paper §7).
#pragma once

#include "actors/peer/raft_state.hpp"

namespace troupe {

/// A transfer outlasts a change of role. It is of one snapshot from one sender: another leader's may differ in its
/// bytes. A piece is answered once it is stored, and the last one once the snapshot has durably replaced the log.
/// Pieces wait for the disk in order, within `bounds::in_flight_bytes` and `in_flight_requests`.
class snapshot_receiver {
public:
  explicit snapshot_receiver(raft_state& peer) : peer_{peer} {}

  /// Stores a piece from the present leader.
  void handle(const install_snapshot& piece);
  void handle(const piece_stored& report);
  void handle(const reception_failed& report);
  /// Ends each step: drops a transfer that is needed no more, or has a whole one made durable.
  void finish_step();
  /// With `match`, the reply says that the snapshot is installed.
  void answer(const install_snapshot& piece, std::uint64_t received_bytes, std::optional<log_index> match = {},
              rests_on what = rests_on::term_and_vote());
  /// Returns whether the disk had no space for a snapshot that the peer still needs.
  [[nodiscard]] bool lacks_room() const { return peer_.commit < shortage_.index; }
  /// Returns the cause of that.
  [[nodiscard]] disk_fault fault() const { return lacks_room() ? shortage_.fault : disk_fault::none; }

private:
  /// The last snapshot that found no disk space.
  struct shortage {
    log_index index;
    duration pause{};
    instant retries_at{};
    disk_fault fault = disk_fault::none;
  };

  struct transfer {
    peer_id from;
    snapshot_mark what;
    std::uint64_t stored_bytes = 0;
    std::uint64_t handed_bytes = 0; ///< The bytes sent to the disk so far.
    std::string head = {};          ///< The pieces that hold the head, which names the members.
    bool is_finishing = false;
    /// One request for each piece on its way to the disk, without bytes. Its `offset` is where that piece ends.
    std::vector<install_snapshot> unanswered = {};
  };

  [[nodiscard]] bool accepts(const transfer& open, const install_snapshot& piece) const;
  void give_up();
  void install(const transfer& done);

  raft_state& peer_;
  std::optional<transfer> transfer_;
  shortage shortage_;
};

} // namespace troupe
