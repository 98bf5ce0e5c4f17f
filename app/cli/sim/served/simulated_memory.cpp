#include "app/cli/sim/served/simulated_memory.hpp"

#include <algorithm>
#include <chrono>

namespace troupe::served {

std::uint64_t simulated_memory::measure(peer_id node, const commands::store_statistics& stores) {
  has_limits_ = has_limits_ || std::ranges::any_of(stores.accounts, &memory_account::is_set);
  if (is_relieved_)
    return 0;
  // A short write is not measured before it runs. A sharded node may also get the shards of all others.
  constexpr std::uint64_t short_write = 1024;
  const auto most = (room + margin + short_write) * (is_sharded_ ? 2 * nodes_ : 1);
  if (stores.live_bytes > most)
    fail_("I38: node " + std::to_string(node.value()) + " holds " + std::to_string(stores.live_bytes)
          + " bytes, and its limit and margin allow " + std::to_string(most));
  live_bytes_[node] = stores.live_bytes;
  if (squeezed_ != 0)
    return base + squeezed_ + stores.live_bytes;
  // A cache gives way to other memory, so much of that would rightly empty it.
  if (chance_.chance(5))
    varying_[node] =
        chance_.chance(70) ? 0 : chance_.below(policy_ == kv::eviction_policy::noeviction ? room : room / 8);
  return base + varying_[node] + stores.live_bytes;
}

std::map<peer_id, resp::memory_report> simulated_memory::exchange(peer_id node, const resp::memory_report& report,
                                                                  instant now) {
  if (chance_.chance(60))
    reports_[node] = {now, report};
  std::map<peer_id, resp::memory_report> others;
  for (const auto& [id, each] : reports_)
    if (id != node && now - each.first < std::chrono::seconds{2})
      others.emplace(id, each.second);
  return others;
}

} // namespace troupe::served
