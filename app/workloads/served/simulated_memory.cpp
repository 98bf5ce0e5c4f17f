#include "app/workloads/served/simulated_memory.hpp"

#include <chrono>

namespace troupe::served {

resp::system_memory simulated_memory::measure(peer_id node) {
  constexpr auto without_headroom = allowed - allowed / 10;
  const auto up_to = [this](std::uint64_t bytes) { return static_cast<std::int64_t>(chance_.below(bytes)); };
  auto& other = other_bytes_[node];
  if (has_shortages_ && chance_.below(500) == 0)
    other = allowed - limit - up_to(allowed / 5);
  else if (chance_.chance(10))
    other = has_shortages_ && chance_.chance(3) ? without_headroom - up_to(2 * limit) + limit / 2
                                                : up_to(chance_.chance(50) ? limit : allowed / 2);
  // A squeezed node gives no freed data back to the system.
  const auto resident = node == squeezed_ ? allowed - allowed / 16 : other + last_reports_[node].live_bytes;
  was_short_ = was_short_ || resident > allowed / 4 * 3;
  return {allowed, allowed - resident, resident};
}

void simulated_memory::squeeze(peer_id node) {
  squeezed_ = node;
  has_shortages_ = false;
  other_bytes_.clear();
}

std::map<peer_id, resp::memory_report> simulated_memory::exchange(peer_id node, const resp::memory_report& report,
                                                                  instant now) {
  last_reports_[node] = report;
  if (chance_.chance(60))
    reports_[node] = {now, node == replayed_.first ? replayed_.second : report};
  std::map<peer_id, resp::memory_report> others;
  for (const auto& [id, each] : reports_)
    if (id != node && now - each.first < std::chrono::seconds{2})
      others.emplace(id, each.second);
  return others;
}

} // namespace troupe::served
