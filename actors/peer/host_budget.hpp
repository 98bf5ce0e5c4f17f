/// \file
/// A bound on bytes that all groups of a host hold together. Pure: no CAF, no clock.
#pragma once

#include "troupe/groups.hpp"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <utility>

namespace troupe {

class budget_share;

/// Each group may always hold a few bytes, and all those together are half the limit. A host that is at most half full
/// takes one entry of any size. So it holds at most 1.5 times the limit, and one entry.
///
/// It needs no lock: a host's switch, peers, replicators and ports all run on one loop, and nothing else calls it.
class host_budget {
public:
  explicit host_budget(std::size_t limit_bytes) : limit_{limit_bytes} {}

  [[nodiscard]] std::size_t used_bytes() const { return used_; }

private:
  friend class budget_share;

  [[nodiscard]] bool fits(std::size_t more) const { return used_ <= limit_ / 2 || used_ + more <= limit_; }

  std::size_t limit_;
  std::size_t used_ = 0;
  std::list<budget_share*> line_; ///< Those that wait for room, in the order of their arrival.
};

/// What one group holds of a budget. Without a budget it always has room, as on a node of its own.
/// Its actor calls `leave` at its end, because that actor may be destroyed on any thread.
class budget_share {
public:
  budget_share() = default;
  budget_share(const budget_share&) = delete;
  budget_share& operator=(const budget_share&) = delete;

  /// `on_turn` is called when a `claim` that has failed would succeed. It must only send a message.
  void join(std::shared_ptr<host_budget> budget, std::function<void()> on_turn = {}) {
    budget_ = std::move(budget);
    on_turn_ = std::move(on_turn);
  }

  void leave() {
    if (place_)
      budget_->line_.erase(*std::exchange(place_, std::nullopt));
    end_turn();
    set(0);
    join(nullptr);
  }

  /// Returns whether this group may hold `bytes` in all. Beyond its few bytes, it overtakes no group that waits.
  [[nodiscard]] bool may_hold(std::size_t bytes) const {
    return !budget_ || bytes <= std::max(own_, budget_->limit_ / (2 * most_groups))
        || (budget_->line_.empty() && budget_->fits(bytes - own_));
  }
  [[nodiscard]] bool has_room(std::size_t more) const { return may_hold(own_ + more); }

  /// As `has_room`, but a group without room joins the line.
  [[nodiscard]] bool claim(std::size_t more) {
    if (granted_ > 0 || has_room(more))
      return end_turn(), true;
    wanted_ = more;
    if (!place_)
      place_ = budget_->line_.insert(budget_->line_.end(), this);
    return false;
  }

  /// The room of this group's turn counts as held from now on, until the next `set`.
  void end_turn() { own_ += std::exchange(granted_, 0); }

  /// The group holds so many bytes now. What it has freed goes to the groups that wait.
  void set(std::size_t bytes) {
    if (!budget_)
      return;
    budget_->used_ = budget_->used_ + bytes - std::exchange(own_, bytes);
    for (auto& line = budget_->line_; !line.empty() && budget_->fits(line.front()->wanted_); line.pop_front())
      line.front()->begin_turn();
  }

private:
  void begin_turn() {
    place_.reset();
    budget_->used_ += granted_ = wanted_;
    on_turn_();
  }

  std::shared_ptr<host_budget> budget_;
  std::function<void()> on_turn_;
  std::size_t own_ = 0;
  std::size_t wanted_ = 0;
  std::size_t granted_ = 0; ///< Set aside for this group's turn. It counts as used, beside `own_`.
  std::optional<std::list<budget_share*>::iterator> place_;
};

} // namespace troupe
