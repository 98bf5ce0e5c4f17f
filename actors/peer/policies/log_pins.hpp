/// \file
/// What a leader keeps for the followers that it sends a snapshot, until they have caught up.
#pragma once

#include "actors/peer/peer_context.hpp"
#include "actors/peer/snapshot_policy.hpp"

#include <map>
#include <vector>

namespace troupe {

/// A follower needs its snapshot until it has installed that, and the log behind it until it has caught up.
/// Otherwise it would get snapshot after snapshot, for as long as the load lasts.
///
/// For example, a follower has installed a snapshot of 40 MiB. The leader keeps up to 80 MiB more log for it.
/// The pin ends beyond that, when the disk runs short, or after ten election timeouts without progress.
class log_pins {
public:
  explicit log_pins(peer_context& peer) : peer_{peer} {}

  /// The follower is about to get a piece of that snapshot.
  void note_sending(peer_id follower, const snapshot_mark& what);
  /// Returns whether the reply is about the snapshot that its follower is sent.
  bool note_reply(const snapshot_reply& reply);
  /// This peer has written a snapshot. The entries since the one before have `log_bytes`.
  void note_snapshot(log_index index, std::uint64_t log_bytes);
  /// Notes the followers' progress. Ends the pins of those that have caught up, are silent, or are no members.
  void follow();

  /// Returns the part of `wanted` that the followers allow. Gives up on those that hold back too much, and logs that.
  /// A `free_bytes` of 0 is unknown.
  [[nodiscard]] forgetting limit(forgetting wanted, bool is_disk_full, std::uint64_t free_bytes);

private:
  /// The size of the log from a pin's snapshot up to a later one.
  struct log_size {
    log_index up_to;
    std::uint64_t bytes = 0;
  };

  struct pin {
    snapshot_mark sent;
    term_number term;
    instant advanced_at;
    log_index match = {};
    std::vector<log_size> sizes = {{sent.at.index}};

    [[nodiscard]] forgetting limit(const forgetting& wanted) const;
    [[nodiscard]] std::uint64_t bytes_up_to(log_index index) const;
  };

  peer_context& peer_;
  std::map<peer_id, pin> pins_;
};

} // namespace troupe
