#include "actors/applier/held_reads.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace troupe {

void held_reads::add(answer_queries request) {
  bytes_ += request.block.payload.size();
  const auto index = request.at;
  held_.emplace(index, std::move(request));
}

std::optional<answer_queries> held_reads::take_ready(log_index applied) {
  if (held_.empty() || held_.begin()->first > applied)
    return std::nullopt;
  bytes_ -= held_.begin()->second.block.payload.size();
  return std::move(held_.extract(held_.begin()).mapped());
}

std::optional<instant> held_reads::refuse_overdue(instant now, const std::function<bool(log_index)>& is_near,
                                                  std::vector<client_reply>& replies) {
  // The pause grows with the walk, so that many deadlines cost no more time than a few.
  const auto earliest = now + std::chrono::microseconds{2 * held_.size()};
  auto due = instant::max();
  for (auto& [index, each] : held_) {
    if (each.who.deadline <= now && is_near(index))
      each.who.deadline = now + std::chrono::milliseconds{100};
    if (each.who.deadline <= now) {
      bytes_ -= each.block.payload.size();
      replies.push_back({each.who, refusal::not_ready});
    } else {
      due = std::min(due, each.who.deadline);
    }
  }
  std::erase_if(held_, [now](const auto& each) { return each.second.who.deadline <= now; });
  if (held_.empty())
    return std::nullopt;
  return std::max<instant>(due, earliest);
}

void held_reads::refuse_all(refusal why, std::vector<client_reply>& replies) {
  for (const auto& [index, each] : std::exchange(held_, {}))
    replies.push_back({each.who, why});
  bytes_ = 0;
}

} // namespace troupe
