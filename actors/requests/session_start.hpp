/// \file
/// When a node begins to number its commands (docs/decisions/0021-node-sessions.md).
#pragma once

#include "messages/feature_level.hpp"
#include "troupe/storage.hpp"

namespace troupe {

/// Numbers need feature level 2. A node that has restarted knows its level only once it has applied the log again.
class session_start {
public:
  enum class phase : std::uint8_t {
    unknown, ///< Commands wait for the level.
    unnumbered,
    numbered,
  };

  /// Under a leader, commands wait for at most `timeout`.
  session_start(versioned_level promised, const recovered_group& log, duration timeout);

  void step(feature_level in_force, bool has_leader, instant now);
  [[nodiscard]] phase present() const { return phase_; }

private:
  phase phase_ = phase::unnumbered;
  duration timeout_;
  instant waits_until_ = instant::max();
};

} // namespace troupe
