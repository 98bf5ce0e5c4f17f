/// \file
/// Decides when a host's program is notified of a replica that comes or goes. Pure.
#pragma once

#include "troupe/groups.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <ranges>
#include <utility>
#include <variant>
#include <vector>

namespace troupe::groups {

/// A replica's code counts as hanging if it has not returned so long after the replica was stopped.
inline constexpr duration longest_stop = std::chrono::seconds{1};

/// At `group_left`, a program destroys the replica's owner, and that waits for the replica's code.
/// So `group_left` waits instead. A new group of the same name arrives behind it, unless that code hangs.
class notice_order {
public:
  using notice = std::variant<group_arrived, group_left>;

  void add(group_arrived arrived) { arrivals_.push_back(std::move(arrived)); }
  /// If the replica `is_running`, the notice waits for `note_end`.
  void add(const group_left& left, bool is_running, instant now) {
    std::erase_if(arrivals_, [&](const auto& each) { return each.id == left.id; });
    if (is_running)
      stopping_[left.id] = {left, now + longest_stop};
    else
      due_.emplace_back(left);
  }
  void note_end(group_id id) {
    if (auto ended = stopping_.extract(id))
      due_.emplace_back(std::move(ended.mapped().left));
  }

  /// Returns the notices to send, in their order.
  [[nodiscard]] std::vector<notice> step(instant now) {
    std::erase_if(arrivals_, [&](const group_arrived& arrived) {
      const auto is_ahead = [&](const held& each) { return each.left.name == arrived.name && now < each.hangs_at; };
      if (std::ranges::any_of(stopping_ | std::views::values, is_ahead))
        return false;
      due_.emplace_back(arrived);
      return true;
    });
    return std::exchange(due_, {});
  }

  /// Returns whether `step` must follow even if nothing else happens.
  [[nodiscard]] bool has_waiting() const { return !arrivals_.empty(); }
  /// Returns whether a later `step` announces that replica.
  [[nodiscard]] bool holds_arrival(group_id id) const {
    return std::ranges::contains(arrivals_, id, &group_arrived::id);
  }

private:
  struct held {
    group_left left;
    instant hangs_at;
  };

  std::vector<group_arrived> arrivals_;
  std::map<group_id, held> stopping_;
  std::vector<notice> due_;
};

} // namespace troupe::groups
