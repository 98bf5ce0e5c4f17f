#include "app/cli/recover/data_copy.hpp"

#include "app/cli/recover/disk_copy.hpp"
#include "persistence/inspected_files.hpp"
#include "persistence/log_storage.hpp"
#include "persistence/loss.hpp"
#include "persistence/snapshot_file.hpp"

#include <algorithm>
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
      : files_{from_files}, from_{from}, source_{from.directory + "/log"}, into_{into}, target_{files,
                                                                                                into + "/log",
                                                                                                {segment_bytes, false,
                                                                                                 owner}} {}

  void copy() {
    const auto start = copy_snapshot();
    log_write first{its_group, hard_state{from_.last->term, nobody}, std::nullopt, {}};
    if (start.before.index != log_index{})
      first.start = start;
    submit(std::move(first));
    if (start.before != *from_.last)
      copy_entries(start.before.index.next());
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
    std::string newest;
    for (const auto& each : snapshots_in(files_, source_, from_.owner))
      if (each.what.group == its_group && !each.what.problem)
        newest = each.what.file;
    if (newest.empty())
      return {};
    snapshot_file snapshot{files_, newest, from_.owner};
    const auto& mark = snapshot.mark();
    const auto sink = target_.plan_snapshot(its_group, mark)();
    for (std::uint64_t at = 0; at < mark.size_bytes;) {
      const auto part = snapshot.read(at, bytes_at_once);
      sink->append(part);
      at += part.size();
    }
    sink->finish();
    return {mark.at, mark.time, mark.at.index};
  }

  void copy_entries(log_index next) {
    const auto read = read_log_or_good_part(files_, source_, from_.owner);
    const auto& log = read.groups.at(its_group);
    while (next <= from_.last->index) {
      resolved_read what{source_, its_group, {}, {}, next, from_.last->index, bytes_at_once};
      for (const auto& place : log.locate(next, what.last, bytes_at_once))
        what.records.push_back(
            {place, log.term_at(std::max(place.first, log.start().before.index.next())), read.salts.at(place.segment)});
      auto batches = read_records(files_, what);
      next = batches.back().last().next();
      submit({its_group, std::nullopt, std::nullopt, std::move(batches)});
    }
  }

  file_system& files_;
  const disk_copy& from_;
  std::string source_;
  std::string into_;
  log_storage target_;
};

} // namespace

void copy_data(file_system& from_files, const disk_copy& from, file_system& files, const std::string& into,
               const disk_identity& owner) {
  copier{from_files, from, files, into, owner}.copy();
}

} // namespace troupe
