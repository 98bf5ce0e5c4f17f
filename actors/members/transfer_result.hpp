/// \file
/// What a transfer of the leadership has come to.
#pragma once

#include "actors/members/change.hpp"

namespace troupe {

/// The leader has handed over to `wanted`, or to any voter. `next` leads now; `nobody` if the wait has ended first.
[[nodiscard]] inline change_result result_of_transfer(peer_id wanted, peer_id next) {
  if (next == nobody)
    return {change_result::kind::unknown, "no other node has taken over in time"};
  if (wanted != nobody && next != wanted)
    return {change_result::kind::unknown, node_name(next) + " has taken over instead"};
  return {change_result::kind::done};
}

} // namespace troupe
