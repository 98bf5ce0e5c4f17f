#include "app/kv/cluster_notes.hpp"

#include "app/kv/command.hpp"
#include "app/kv/sequence.hpp"

#include <utility>

namespace troupe::kv {

void cluster_notes::set_import(import_state state) {
  std::string head;
  append_ordered(head, state.run);
  append_ordered(head, state.step);
  head += state.is_following ? '\1' : '\0';
  std::string row;
  append_argument(row, head);
  append_argument(row, state.position);
  append_argument(row, state.failure);
  rows_.put("import", row);
  import_ = std::move(state);
}

void cluster_notes::set_last_backup(std::int64_t time) {
  std::string row;
  append_ordered(row, static_cast<std::uint64_t>(time));
  rows_.put("backup", row);
  last_backup_ = time;
}

void cluster_notes::set_reports(shard_reports wanted) {
  std::string row;
  append_ordered(row, wanted.events);
  append_ordered(row, wanted.events_version);
  for (const auto node : wanted.nodes)
    append_ordered(row, node);
  rows_.put("reports", row);
  reports_ = std::move(wanted);
}

bool cluster_notes::read_row(std::string_view key, std::string_view row) {
  if (key == "reports" && row.size() >= 16) {
    shard_reports found{static_cast<std::uint32_t>(ordered_at(row)), ordered_at(row.substr(8))};
    for (std::size_t at = 16; at < row.size(); at += 8)
      found.nodes.insert(ordered_at(row.substr(at)));
    set_reports(std::move(found));
    return rows_.find(key) == row;
  }
  if (key == "backup" && row.size() == 8) {
    set_last_backup(static_cast<std::int64_t>(ordered_at(row)));
    return true;
  }
  command_reader parts{row};
  const auto head = parts.next().value_or("");
  const auto position = parts.next();
  const auto failure = parts.next();
  if (key != "import" || head.size() != 17 || !position || !failure || !parts.ended())
    return false;
  set_import(
      {ordered_at(head), ordered_at(head.substr(8)), head.back() != 0, std::string{*position}, std::string{*failure}});
  return rows_.find(key) == row;
}

cluster_notes cluster_notes::fork(fork_kind of_kind) {
  auto made = *this;
  made.rows_ = rows_.fork(of_kind);
  return made;
}

} // namespace troupe::kv
