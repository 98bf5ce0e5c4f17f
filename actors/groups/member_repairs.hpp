/// \file
/// Decides which groups must follow the replacement of a host's disk, and paces those changes. Pure.
#pragma once

#include "actors/members/change.hpp"

#include <cstddef>
#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::groups {

/// Once a host's new disk has joined, each group takes it in the place of the former one.
/// Otherwise it would show three voters, and have two. Each member asks for that, and one of them succeeds.
class member_repairs {
public:
  static constexpr std::size_t most_under_way = 64;

  /// That group runs here with those members.
  void note(group_id id, const membership& members, const membership& hosts) {
    if (const auto repair = repair_for(members, hosts); repair && open_.try_emplace(id, *repair).second)
      waiting_.push_back(id);
  }

  /// Returns the requests to send now. Call `end` for each.
  [[nodiscard]] std::vector<std::pair<group_id, change_request>> step() {
    std::vector<std::pair<group_id, change_request>> due;
    for (; !waiting_.empty() && under_way_ < most_under_way; waiting_.pop_front(), ++under_way_)
      due.emplace_back(waiting_.front(), open_.at(waiting_.front()));
    return due;
  }

  void end(group_id id) {
    --under_way_;
    ended_.push_back(id);
  }

  [[nodiscard]] bool has_ended() const { return !ended_.empty(); }

  /// Call it a while after `end`. Returns the groups to `note` again.
  [[nodiscard]] std::vector<group_id> resume() {
    for (const auto id : ended_)
      open_.erase(id);
    return std::exchange(ended_, {});
  }

private:
  // `hosts` may lag, so only a removal that they show is proof. `members` may lag too, and then the leader refuses.
  [[nodiscard]] static std::optional<change_request> repair_for(const membership& members, const membership& hosts) {
    for (const auto& [id, host] : hosts.members) {
      const auto* member = members.find(id);
      if (!host.is_invited() && (member != nullptr ? hosts.has_removed(member->disk) : members.awaits_disk(id)))
        return change_request{
            .what = change_request::kind::replace, .id = id, .disk = host.disk, .checked_with = members.version};
    }
    return std::nullopt;
  }

  std::map<group_id, change_request> open_; ///< From `note` until `resume` returns that group.
  std::deque<group_id> waiting_;
  std::size_t under_way_ = 0;
  std::vector<group_id> ended_;
};

} // namespace troupe::groups
