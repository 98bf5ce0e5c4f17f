#include "stage/checkers/clock_checker.hpp"

#include "messages/application.hpp"
#include "messages/text.hpp"

#include <algorithm>

namespace troupe {

void clock_checker::note_clock(peer_id node, std::int64_t ahead) {
  auto& highest = highest_clocks_.try_emplace(node, ahead).first->second;
  highest = std::max(highest, ahead);
}

std::optional<std::string> clock_checker::check(const append_entries& request, std::int64_t now) {
  constexpr std::int64_t rounding = 1000;
  auto& highest_offset = highest_offsets_[request.about.group];
  for (const auto& batch : request.batches)
    if (const auto first = *batch.begin(); first.kind == entry_kind::time_offset)
      highest_offset = std::max(highest_offset, decode_time_offset(first.content).value_or(0));
  if (request.times.log_time == 0)
    return std::nullopt;
  const auto ahead = request.times.log_time - now;
  auto& highest = highest_log_times_.try_emplace({request.about.group, request.about.term}, ahead).first->second;
  if (ahead <= highest + rounding)
    return std::nullopt;
  highest = ahead;
  const auto has_reached = [&](const auto& each) { return each.second + highest_offset + rounding >= ahead; };
  if (std::ranges::count_if(highest_clocks_, has_reached) >= 2)
    return std::nullopt;
  return "T1: node " + text(request.about.from) + " lets log time jump to " + std::to_string(ahead / 1000)
      + " ms ahead, which no two clocks have reached";
}

} // namespace troupe
