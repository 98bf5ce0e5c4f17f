/// \file
/// The stale queries that a router has given to its node's own replicas.
#pragma once

#include "actors/shards/routing/routed.hpp"

#include <deque>
#include <map>
#include <vector>

namespace troupe::sharding {

/// These need no order, and no link loses them. So each batch goes once.
class stale_reads {
public:
  void add(group_id group, duration max_age, routed_operation query) {
    gathered_[{group, max_age}].push_back(std::move(query));
  }
  /// Appends a batch for each group and age to `sends`. They take the numbers after `last_number`.
  void flush(peer_id self, std::uint64_t& last_number, std::vector<transmission>& sends);

  [[nodiscard]] bool awaits(std::uint64_t number) const { return sent_.contains(number); }
  /// Removes and returns up to `count` queries of an awaited batch. A replica answers them in order.
  [[nodiscard]] std::vector<routed_operation> take(std::uint64_t number, std::size_t count = SIZE_MAX);
  /// Removes and returns the batches whose deadline has come. Their replica may have ended.
  [[nodiscard]] std::vector<routed_operation> take_overdue(instant now);
  [[nodiscard]] instant deadline() const {
    return sent_.empty() ? instant::max() : sent_.begin()->second.front().deadline;
  }

private:
  std::map<std::pair<group_id, duration>, std::deque<routed_operation>> gathered_;
  std::map<std::uint64_t, std::deque<routed_operation>> sent_; ///< By the batch's number. None is empty.
};

} // namespace troupe::sharding
