/// \file
/// Messages between a peer and its node's program.
#pragma once

#include "messages/evaluation_report.hpp"
#include "messages/feature_level.hpp"
#include "messages/membership.hpp"
#include "troupe/client_messages.hpp"

namespace troupe {

/// Operations that come while nobody leads are to wait for the next leader, up to `client_deadline`. Without this
/// message they are refused at once, as the library promises.
struct keep_operations {
  /// Each operation waits for this peer's first leader up to its own deadline, also before the peer begins.
  bool for_first_leader = false;
  bool for_later_leaders = true;
};

/// All that a peer reports to its subscribers. It comes whole when any part has changed, and may repeat itself.
struct peer_news {
  leadership_change leadership = {};
  membership members = {}; ///< The newest committed configuration.
  level_state levels = {};
  bool lacks_room = false;           ///< See `peer_state::lacks_room`.
  evaluation_report evaluation = {}; ///< The newest that this peer has made or received.
  /// Why this peer's log takes no commands.
  disk_fault log_fault = disk_fault::none;
  std::uint64_t id_floor = 0; ///< As far as this peer has applied its log. See `agenda::id_floor`.
  /// Only on a host of groups: since its start, the peer has never had, stored and applied all its leader's commits.
  bool is_lagging = false;
  bool is_applier_hung = false; ///< Only on a host of groups.

  /// Returns whether `leadership` differs from that of `before`.
  [[nodiscard]] bool changes_leadership(const peer_news& before) const {
    return leadership.leader != before.leadership.leader || leadership.term != before.leadership.term
        || leadership.role != before.leadership.role || members.version != before.members.version;
  }
};

} // namespace troupe
