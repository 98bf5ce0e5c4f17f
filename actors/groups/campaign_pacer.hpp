/// \file
/// Lets only a few groups of a host campaign at once. Pure.
///
/// After a start or a host's death, thousands of groups want an election. If all began, their votes would come after
/// their timeouts, and none would end.
#pragma once

#include "troupe/types.hpp"

#include <chrono>
#include <cstddef>
#include <deque>
#include <map>
#include <utility>
#include <vector>

namespace troupe::groups {

class campaign_pacer {
public:
  static constexpr std::size_t most_campaigns = 64;
  /// A campaign counts for so long at most. Otherwise groups without a majority would keep the others waiting.
  static constexpr duration longest_turn = std::chrono::milliseconds{100};

  /// The group waits for a turn. One that has lost its election goes behind all others.
  void ask(group_id group) {
    end(group);
    waiting_.push_back(group);
  }
  /// The group has a leader, needs no election, or has ended.
  void end(group_id group) { turn_ends_.erase(group); }

  /// Returns the groups whose turn begins.
  [[nodiscard]] std::vector<group_id> step(instant now) {
    if (waiting_.empty())
      return {};
    std::erase_if(turn_ends_, [now](const auto& each) { return each.second <= now; });
    std::vector<group_id> beginning;
    for (; !waiting_.empty() && turn_ends_.size() < most_campaigns; waiting_.pop_front())
      turn_ends_[beginning.emplace_back(waiting_.front())] = now + longest_turn;
    return beginning;
  }

  /// Returns whether `step` must follow even if nothing else happens.
  [[nodiscard]] bool has_waiting() const { return !waiting_.empty(); }

private:
  std::deque<group_id> waiting_;
  std::map<group_id, instant> turn_ends_;
};

} // namespace troupe::groups
