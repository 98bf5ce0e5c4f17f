#include "app/cli/recover/data_copy.hpp"

#include "app/cli/recover/disk_copy.hpp"
#include "app/cli/recover/log_source.hpp"
#include "messages/log_offsets.hpp"
#include "persistence/log_storage.hpp"

#include <cerrno>
#include <utility>

namespace troupe {

namespace {

constexpr std::size_t bytes_at_once = std::size_t{4} << 20;
constexpr std::size_t segment_bytes = std::size_t{16} << 20; // Those that follow are as the node's settings say.

class copier {
public:
  copier(file_system& from_files, const disk_copy& from, file_system& files, const std::string& into,
         const disk_identity& owner)
      : source_{from_files, from.directory + "/log", from.owner, its_group}, from_{from}, into_{into},
        target_{files, into + "/log", {segment_bytes, false, owner}} {}

  void copy(std::optional<std::int64_t> id_floor_at) {
    const auto start = copy_snapshot();
    auto last_time = start.time;
    log_write first{its_group, hard_state{from_.last->term, nobody}, std::nullopt, {}};
    if (start.before.index != log_index{})
      first.start = start;
    submit(std::move(first));
    if (start.before != *from_.last)
      source_.read_entries(start.before.index.next(), from_.last->index, [&](std::vector<entry_batch> batches) {
        last_time = batches.back().leader_time();
        submit({its_group, std::nullopt, std::nullopt, std::move(batches)});
      });
    if (id_floor_at) {
      const auto entry = id_floor_entry(*from_.last, last_time, *id_floor_at);
      submit({its_group, hard_state{entry.term(), nobody}, std::nullopt, {entry}});
    }
  }

private:
  void submit(log_write write) {
    bool is_done = false;
    target_.submit({std::move(write)}, [&is_done] { is_done = true; });
    if (!is_done)
      throw io_error{"write all data to", into_, ENOSPC};
  }

  /// Where the log is to begin: behind the snapshot, if there is one.
  log_start copy_snapshot() {
    const auto snapshot = source_.newest_snapshot();
    if (!snapshot)
      return {};
    const auto& mark = snapshot->mark();
    const auto sink = target_.plan_snapshot(its_group, mark)();
    for (std::uint64_t at = 0; at < mark.size_bytes;) {
      const auto part = snapshot->read(at, bytes_at_once);
      sink->append(part);
      at += part.size();
    }
    sink->finish();
    return {mark.at, mark.time, mark.at.index};
  }

  log_source source_;
  const disk_copy& from_;
  std::string into_;
  log_storage target_;
};

} // namespace

void copy_data(file_system& from_files, const disk_copy& from, file_system& files, const std::string& into,
               const disk_identity& owner, std::optional<std::int64_t> id_floor_at) {
  copier{from_files, from, files, into, owner}.copy(id_floor_at);
}

} // namespace troupe
