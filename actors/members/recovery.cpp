#include "actors/members/recovery.hpp"

#include "actors/peer/log.hpp"
#include "messages/snapshot_content.hpp"

namespace troupe {

std::map<log_index, membership> read_configurations(storage& store, group_id group, const recovered_group& log) {
  constexpr std::size_t read_bytes = std::size_t{4} << 20;
  std::map<log_index, membership> found;
  auto next = log.start.before.index.next();
  if (!log.snapshots.empty()) {
    const auto at = log.snapshots.back().at;
    if (auto members = membership_in(read_head(*store.plan_snapshot_read(group, at.index)())))
      found.emplace(at.index, std::move(*members));
    if (!raft_log{log}.has(at))
      return found; // The snapshot has made the log void.
    next = at.index.next();
  }
  const auto read = [&](log_index first, log_index last) {
    for (const auto& batch : store.plan_read({group, first, last, read_bytes})()) {
      if (const auto entry = *batch.begin(); entry.kind == entry_kind::configuration)
        if (auto members = decode_membership(entry.content))
          found.emplace(entry.index, std::move(*members));
      next = batch.last().next();
    }
  };
  while (!log.configurations && next <= log.last)
    read(next, log.last);
  for (const auto index : log.configurations.value_or(std::vector<log_index>{}))
    if (index >= next && index <= log.last)
      read(index, index);
  return found;
}

} // namespace troupe
