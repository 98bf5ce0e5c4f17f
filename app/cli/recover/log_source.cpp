#include "app/cli/recover/log_source.hpp"

#include "actors/applier/applier_core.hpp"
#include "messages/snapshot_content.hpp"
#include "persistence/inspected_files.hpp"
#include "persistence/loss.hpp"
#include "persistence/record_reader.hpp"

#include <algorithm>

namespace troupe {

std::shared_ptr<snapshot_file> log_source::newest_snapshot() const {
  std::string newest;
  for (const auto& each : snapshots_in(files, directory, owner))
    if (each.what.group == group && !each.what.problem)
      newest = each.what.file;
  return newest.empty() ? nullptr : std::make_shared<snapshot_file>(files, newest, owner);
}

void log_source::read_entries(log_index next, log_index last,
                              const std::function<void(std::vector<entry_batch>)>& take) const {
  constexpr std::size_t read_bytes = std::size_t{4} << 20;
  if (next > last)
    return;
  const auto read = salvage_log(files, directory, owner);
  const auto& log = read.groups.at(group);
  while (next <= last) {
    resolved_read what{directory, group, {}, {}, next, last, read_bytes};
    for (const auto& place : log.locate(next, last, read_bytes))
      what.records.push_back(
          {place, log.term_at(std::max(place.first, log.start().before.index.next())), read.salts.at(place.segment)});
    auto batches = read_records(files, what);
    next = batches.back().last().next();
    take(std::move(batches));
  }
}

void replay_log(const log_source& source, log_index last, const std::shared_ptr<state_machine>& machine) {
  applier_core applier{source.owner.node, source.group, machine, 0, highest_feature_level};
  const auto run = [&](auto event) {
    auto out = applier.step(std::move(event), {});
    while (out.failure.empty() && (out.yields || applier.has_work()))
      out = out.yields ? applier.step(apply_due{}, {}) : applier.step(work_on{}, {});
    if (!out.failure.empty())
      throw std::runtime_error{source.directory + ": " + out.failure};
  };
  log_index next{1};
  if (const auto snapshot = source.newest_snapshot()) {
    snapshot_state state{snapshot};
    run(load_snapshot{snapshot->mark()});
    run(state_built{machine->build(state), {}, state.head().level, state.head().sessions});
    next = snapshot->mark().at.index.next();
  }
  source.read_entries(next, last, [&](std::vector<entry_batch> batches) {
    run(apply_entries{std::move(batches), {}});
  });
}

} // namespace troupe
