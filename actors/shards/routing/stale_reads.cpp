#include "actors/shards/routing/stale_reads.hpp"

namespace troupe::sharding {

void stale_reads::flush(peer_id self, std::uint64_t& last_number, std::vector<transmission>& sends) {
  for (auto& [kind, queries] : gathered_) {
    entry_block_builder block;
    for (const auto& each : queries) {
      block.begin_entry(entry_kind::command);
      put_query_header(block.payload(), each.header);
      block.payload() += each.content.view();
      block.end_entry();
    }
    const read_policy reads{read_policy::kind::stale, kind.second};
    sends.push_back({kind.first, self, ++last_number, operation::query, block.take(), nobody, reads});
    sent_[last_number] = std::move(queries);
  }
  gathered_.clear();
}

std::vector<routed_operation> stale_reads::take(std::uint64_t number, std::size_t count) {
  std::vector<routed_operation> taken;
  auto& left = sent_.at(number);
  for (; taken.size() < count && !left.empty(); left.pop_front())
    taken.push_back(std::move(left.front()));
  if (left.empty())
    sent_.erase(number);
  return taken;
}

std::vector<routed_operation> stale_reads::take_overdue(instant now) {
  std::vector<routed_operation> all;
  while (!sent_.empty() && deadline() <= now)
    for (auto& each : take(sent_.begin()->first))
      all.push_back(std::move(each));
  return all;
}

} // namespace troupe::sharding
