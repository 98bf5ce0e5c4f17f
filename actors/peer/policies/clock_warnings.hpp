/// \file
/// The log lines about wall clocks: each is written once, when its state changes.
#pragma once

#include "actors/peer/raft_state.hpp"

#include <set>
#include <string>

namespace troupe {

class clock_warnings {
public:
  /// Returns the lines for what has changed since the last call.
  [[nodiscard]] std::vector<fact> step(const raft_state& peer, instant now);

private:
  std::set<peer_id> off_;
  std::string remedy_; ///< In the last warning of a time that stays ahead. Empty once that is over.
  std::int64_t set_back_ = 0;
};

} // namespace troupe
