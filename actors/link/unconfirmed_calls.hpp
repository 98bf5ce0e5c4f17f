/// \file
/// Tells a restart from a start that keeps calling and is never found at its member's address. A core.
#pragma once

#include "troupe/types.hpp"

#include <algorithm>
#include <map>

namespace troupe {

/// Every restart is unconfirmed for a round trip. Only a clone, or a node that cannot be reached, stays so.
class unconfirmed_calls {
public:
  /// A refused node calls again within `retry_most`. A longer pause is its wait for its disk, and counts only that
  /// much.
  explicit unconfirmed_calls(duration retry_most) : retry_most_{retry_most} {}

  /// Returns whether the calls in the name of `peer` have lasted.
  [[nodiscard]] bool note(peer_id peer, instant now) {
    std::erase_if(calls_, [&](const auto& each) { return now - each.second.last > ends_after_; });
    auto& calls = calls_.try_emplace(peer, series{{}, now}).first->second;
    calls = {calls.lasted + std::min(now - calls.last, retry_most_), now};
    return calls.lasted >= lasts_after_;
  }

  /// A new start of `peer` was found.
  void forget(peer_id peer) { calls_.erase(peer); }

  /// Returns the time since the last call, for each member whose calls have lasted and go on.
  [[nodiscard]] std::map<peer_id, duration> lasting(instant now) const {
    std::map<peer_id, duration> all;
    for (const auto& [peer, calls] : calls_)
      if (calls.lasted >= lasts_after_ && now - calls.last <= ends_after_)
        all[peer] = now - calls.last;
    return all;
  }

private:
  struct series {
    duration lasted;
    instant last;
  };

  duration retry_most_;
  duration lasts_after_ = 2 * retry_most_;
  duration ends_after_ = 3 * retry_most_;
  std::map<peer_id, series> calls_;
};

} // namespace troupe
