/// \file
/// When a replica of a data group may lead.
#pragma once

#include "troupe/client_messages.hpp"
#include "troupe/peer_options.hpp"

#include <chrono>
#include <optional>

namespace troupe::sharding {

/// Judges one replica by its descriptions, which come once a second.
class readiness {
public:
  void step(const peer_state& replica, const timing& times);

  /// Returns whether the replica could serve at once as leader: it follows a leader, and has applied nearly all.
  [[nodiscard]] bool can_serve() const { return can_serve_; }
  /// Returns whether the replica can serve, and its syncs are quick.
  [[nodiscard]] bool should_lead() const { return can_serve_ && has_quick_syncs_; }
  /// Returns whether the replica has not caught up since it was opened, and lags by over a second.
  [[nodiscard]] bool is_replaying() const { return is_replaying_; }

private:
  std::optional<log_index> commit_; ///< Of the last description in which the replica knew its leader's.
  log_index applied_;
  bool can_serve_ = false;
  bool has_quick_syncs_ = false;
  bool has_caught_up_ = false;
  bool is_replaying_ = false;
};

} // namespace troupe::sharding
