/// \file
/// Detects batches of queries that the network has reordered.
#pragma once

#include "messages/mutant_names.hpp"
#include "troupe/raft_messages.hpp"
#include "troupe/types.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

namespace troupe::sharding {

/// A router has several batches of queries under way, and relies on their running in order. So a leader or a relay
/// refuses a batch that a later one has overtaken. Commands need no such check: they have the `reply_table`.
class late_queries {
public:
  /// Notes the arrival of a batch. Returns false if it is late.
  [[nodiscard]] bool admit(const envelope& about, std::uint64_t number) {
    auto& all = newest_[about.from];
    const auto found = std::ranges::find_if(all, [&](const batch& each) {
      return each.group == about.group && std::min(each.number - number, number - each.number) < range_width;
    });
    if (found != all.end() && found->number - number < range_width && !TROUPE_MUTANT(runs_late_queries))
      return false;
    if (found != all.end())
      all.erase(found);
    else if (all.size() == most_ranges)
      all.erase(all.begin());
    all.push_back({about.group, number});
    return true;
  }
  /// Called when the link from `sender` has closed. Nothing more arrives on it, and the sender may start anew.
  void forget(peer_id sender) { newest_.erase(sender); }

private:
  /// A node's router, relay and peers count from numbers that are far apart, and new at each start: see `number_range`.
  static constexpr std::uint64_t range_width = std::uint64_t{1} << 20;
  static constexpr std::size_t most_ranges = 128;

  struct batch {
    group_id group;
    std::uint64_t number = 0;
  };

  std::map<peer_id, std::vector<batch>> newest_; ///< Of each sender's ranges. The least recently used is first.
};

} // namespace troupe::sharding
