#include "actors/recovered_state.hpp"

#include "actors/applier/checkpoints.hpp"
#include "messages/snapshot_content.hpp"
#include "messages/text.hpp"
#include "persistence/new_members.hpp"
#include "persistence/recovered_mark.hpp"
#include "troupe/agenda.hpp"

#include <memory>
#include <stdexcept>
#include <utility>

namespace troupe {

namespace {

/// Without an id floor, release 0.8 starts on the directory. It applies entries, and leaves the mark.
bool may_mark_be_outdated(file_system& files, const std::string& directory) {
  const auto noted = data_directory::read_identity(files, directory);
  return !noted || (!noted->has_id_floor && noted->boot > 1); // The recovery was boot 1.
}

std::string entry_and_term(log_position at) {
  return "entry " + text(at.index) + " of term " + text(at.term);
}

/// A checkpoint has a time only in its agenda. Without one, no timer depends on that time.
std::int64_t time_of_checkpoint(const agenda* plans, const log_offsets& offsets, const peer_options& options) {
  if (plans != nullptr && (plans->now() > 0 || plans->next_due()))
    return plans->now();
  return (options.wall_clock ? options.wall_clock() : system_time()) + offsets.clock.value_or(0);
}

} // namespace

std::function<void(log_index)> check_recovered_state(file_system& files, const std::string& directory,
                                                     state_machine* machine, versioned_level supported) {
  if (machine == nullptr || !files.exists(recovered_mark(directory)) || may_mark_be_outdated(files, directory))
    return {};
  const auto on_disk = checkpoints::resume(*machine, supported);
  const auto last = on_disk ? read_recovered_mark(files, directory) : std::nullopt;
  if (!on_disk || !last)
    return {};
  if (const auto at = on_disk->start().at; at.index > last->index || at.term > last->term)
    throw storage_error{directory,
                        "its recovered log ends at " + entry_and_term(*last) + ", but the state on disk is ahead, at "
                            + entry_and_term(at)
                            + ". Nothing was changed. Keep the state's files: call node::adopt_state on a copy of "
                              "them, start that lone node, and call node::backup. Then make the new cluster with "
                              "node::restore. See docs/develop/production.md",
                        damage::none};
  return [&files, directory, end = last->index, is_removed = false](log_index next) mutable {
    if (next > end && !std::exchange(is_removed, true))
      remove_recovered_mark(files, directory);
  };
}

// The log begins with the snapshot that a node would have taken at the checkpoint. So the state needs no change.
log_index found_on_state(file_system& files, const node_config& config, state_machine& machine) {
  const auto stored = machine.stored_checkpoint();
  const auto on_disk =
      checkpoints::resume(machine, with_version(highest_feature_level, machine.highest_program_version()));
  if (!stored || !on_disk || stored->index == log_index{})
    throw std::runtime_error{"adopt_state: the state machine has no state on disk. Open it on a copy of the old files"};
  if (const auto why = why_not_new(files, config.data_directory))
    throw storage_error{config.data_directory, *why, damage::none};
  machine.store_checkpoint(*stored, true); // The snapshot omits the state, so that must be durable.
  const auto& start = on_disk->start();
  const auto* plans = machine.effects_and_timers();
  const auto head = encode(snapshot_head{.members = configuration::of({config.id}),
                                         .layout = machine.saved_layout(version_in(start.level)),
                                         .level = start.level,
                                         .sessions = start.sessions,
                                         .agenda = plans != nullptr ? plans->encode() : "",
                                         .omits_state = true,
                                         .offsets = start.offsets});
  const snapshot_mark mark{start.at, time_of_checkpoint(plans, start.offsets, config.options)};
  found_on_snapshot(
      files, {{config.id, config.data_directory}}, config.cluster, mark, start.level,
      [&head] { return std::make_unique<snapshot_content>(head, view_of({})); },
      id_floor_entry(mark.at, mark.time, system_time()), state_source::own_files);
  return mark.at.index;
}

} // namespace troupe
