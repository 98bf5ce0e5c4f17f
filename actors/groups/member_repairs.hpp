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

  /// A request of unknown outcome is repeated: it may have removed the former disk, and not yet added the new one.
  void end(group_id id, bool is_unknown) {
    --under_way_;
    (is_unknown ? unknown_ : ended_).push_back(id);
  }

  [[nodiscard]] bool has_ended() const { return !unknown_.empty() || !ended_.empty(); }

  /// Call it a while after `end`. Returns the groups to `note` again.
  [[nodiscard]] std::vector<group_id> resume() {
    waiting_.append_range(std::exchange(unknown_, {}));
    for (const auto id : ended_)
      open_.erase(id);
    return std::exchange(ended_, {});
  }

private:
  // `hosts` may lag, so only a removal that they show is proof. `members` may lag too, and then the leader refuses.
  [[nodiscard]] static std::optional<change_request> repair_for(const membership& members, const membership& hosts) {
    for (const auto& [id, member] : members.members) {
      const auto* host = hosts.find(id);
      if (host != nullptr && !host->is_invited() && hosts.has_removed(member.disk))
        return change_request{
            .what = change_request::kind::replace, .id = id, .disk = host->disk, .checked_with = members.version};
    }
    return std::nullopt;
  }

  std::map<group_id, change_request> open_; ///< From `note` until `resume` returns that group.
  std::deque<group_id> waiting_;
  std::size_t under_way_ = 0;
  std::vector<group_id> unknown_;
  std::vector<group_id> ended_;
};

} // namespace troupe::groups
