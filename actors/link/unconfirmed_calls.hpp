/// \file
/// Tells a restart from a start that keeps calling and is never found at its member's address. A core.
#pragma once

#include "troupe/types.hpp"

#include <map>

namespace troupe {

/// Every restart is unconfirmed for a round trip. Only a clone, or a node that cannot be reached, stays so.
class unconfirmed_calls {
public:
  /// A refused node calls again within `retry_most`.
  explicit unconfirmed_calls(duration retry_most) : lasts_after_{2 * retry_most}, ends_after_{3 * retry_most} {}

  /// Returns whether the calls in the name of `peer` have lasted.
  [[nodiscard]] bool note(peer_id peer, instant now) {
    auto& calls = calls_.try_emplace(peer, series{now, now}).first->second;
    calls = {now - calls.last > ends_after_ ? now : calls.first, now};
    return now - calls.first >= lasts_after_;
  }

  /// A new start of `peer` was found.
  void forget(peer_id peer) { calls_.erase(peer); }

  /// Returns the time since the last call, for each member whose calls have lasted and go on.
  [[nodiscard]] std::map<peer_id, duration> lasting(instant now) const {
    std::map<peer_id, duration> all;
    for (const auto& [peer, calls] : calls_)
      if (calls.last - calls.first >= lasts_after_ && now - calls.last <= ends_after_)
        all[peer] = now - calls.last;
    return all;
  }

private:
  struct series {
    instant first;
    instant last;
  };

  duration lasts_after_;
  duration ends_after_;
  std::map<peer_id, series> calls_;
};

} // namespace troupe
