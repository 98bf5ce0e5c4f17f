#include "actors/shards/routing/pace.hpp"

#include <algorithm>

namespace troupe::sharding {

// -- at the mover ----------------------------------------------------------------------------------------------------

// No part shows the backlog while the copy is built, so a growing one gets its pace before that.
void pace_control::note_part(part_kind kind, std::uint64_t bytes, std::uint64_t backlog_bytes,
                             std::optional<std::uint64_t> budget, instant now) {
  constexpr auto window_span = std::chrono::milliseconds{250};
  moved_bytes_ += bytes;
  const mark present{now, backlog_bytes, moved_bytes_};
  if (kind == part_kind::view_end && pace_ == 0 && backlog_bytes > long_backlog_bytes_ / 4)
    slow_down(now);
  if (kind == part_kind::commands && !shortest_)
    window_ = present;
  if (kind == part_kind::commands && (!shortest_ || backlog_bytes < shortest_->backlog_bytes))
    shortest_ = present;
  if (now - window_.at < window_span)
    return;
  adjust(kind, present, budget && backlog_bytes > std::max(*budget, long_backlog_bytes_ / 4));
  window_ = present;
}

void pace_control::adjust(part_kind kind, const mark& present, bool lacks_room) {
  const auto moved = present.moved_bytes - window_.moved_bytes;
  const auto backlog = present.backlog_bytes;
  const bool is_replaying = kind == part_kind::commands;
  const auto allowed =
      lacks_room ? window_.backlog_bytes : std::max(long_backlog_bytes_, window_.backlog_bytes + moved / 4);
  if (is_replaying ? backlog + moved / 2 > window_.backlog_bytes : backlog > allowed)
    slow_down(present.at);
  else if (!is_replaying && !lacks_room && pace_ < bytes_per_second(present.at)
           && backlog < window_.backlog_bytes + moved / 8)
    pace_ += pace_ / 4;
}

void pace_control::slow_down(instant now) {
  constexpr std::uint64_t slowest_pace = 256;
  pace_ = std::max(pace_ == 0 ? bytes_per_second(now) / 4 : pace_ / 2, slowest_pace);
}

std::uint64_t pace_control::bytes_per_second(instant now) const {
  return moved_bytes_ * 1000 / (1 + static_cast<std::uint64_t>((now - began_) / std::chrono::milliseconds{1}));
}

bool pace_control::is_stuck(instant now) const {
  return shortest_ && now - shortest_->at >= std::chrono::seconds{5};
}

// -- at each node ----------------------------------------------------------------------------------------------------

void write_pacer::follow(peer_id node, const shard_paces& paces, instant now) {
  constexpr auto holds_for = std::chrono::seconds{2};
  for (auto& [shard, each] : lines_)
    if (each.set_by == node)
      each.lapses_at = now;
  for (const auto& [shard, pace] : paces) {
    auto& each = lines_[shard];
    each.set_by = node;
    each.pace = std::max<std::uint64_t>(pace, 1);
    each.lapses_at = now + holds_for;
  }
}

void write_pacer::add(routed_operation next, instant now) {
  auto& to = lines_.at(next.header.shard);
  to.bytes += next.cost_bytes();
  to.waiting.emplace_back(now + longest_delay_, std::move(next));
}

instant write_pacer::due_at(const line& of) const {
  if (of.waiting.empty())
    return of.lapses_at;
  return of.bytes > most_bytes_ ? instant{} : std::min({of.lapses_at, of.next_at, of.waiting.front().first});
}

std::vector<routed_operation> write_pacer::take_due(instant now) {
  constexpr auto burst = std::chrono::milliseconds{10}; // A timer may be late by so much.
  std::vector<routed_operation> due;
  for (auto& [shard, each] : lines_)
    for (; !each.waiting.empty() && due_at(each) <= now; each.waiting.pop_front()) {
      const auto bytes = due.emplace_back(std::move(each.waiting.front().second)).cost_bytes();
      const std::chrono::microseconds cost{static_cast<std::int64_t>(bytes * 1'000'000 / each.pace)};
      each.bytes -= bytes;
      if (now < each.lapses_at)
        each.next_at = std::min<instant>(std::max<instant>(each.next_at, now - burst) + cost, now + longest_delay_);
    }
  std::erase_if(lines_, [now](const auto& each) { return each.second.lapses_at <= now; });
  return due;
}

instant write_pacer::deadline() const {
  auto due = instant::max();
  for (const auto& [shard, each] : lines_)
    due = std::min(due, due_at(each));
  return due;
}

} // namespace troupe::sharding
