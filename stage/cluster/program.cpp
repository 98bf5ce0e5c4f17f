#include "stage/cluster/program.hpp"

#include "messages/text.hpp"
#include "stage/cluster/node_workload.hpp"
#include "stage/cluster/world.hpp"
#include "troupe/replicated_machine.hpp"

namespace troupe {

void stage_program::examine() {
  auto& asked = world_.asked();
  if (dynamic_cast<node_workload*>(&asked) != nullptr)
    return;
  examined_ = asked.machine();
  if (!typed_parts::needs_level_3(*examined_))
    return;
  newest_ = std::exchange(examined_, nullptr);
  older_version_ = newest_->highest_program_version() - 1;
  if (const auto older = asked.older_machine())
    older_version_ = std::min(older_version_, older->highest_program_version());
}

versioned_level stage_program::choose(peer_id id, versioned_level promised) {
  older_nodes_.erase(id);
  if (version_in(promised) > older_version_ || (is_upgrading_ && world_.faults().at(id).downgrades == 0))
    return with_version(highest_feature_level, newest_->highest_program_version());
  older_nodes_.insert(id);
  return with_version(highest_feature_level, older_version_);
}

std::shared_ptr<state_machine> stage_program::make_machine(peer_id id) {
  auto& asked = world_.asked();
  if (auto* of_nodes = dynamic_cast<node_workload*>(&asked))
    return of_nodes->machine_at(id);
  auto made = older_nodes_.contains(id) ? asked.older_machine() : std::exchange(examined_, nullptr);
  return made ? made : asked.machine();
}

void stage_program::begin_upgrade(duration span) {
  if (older_version_ == 0)
    return;
  const auto some_time = [&] { return span * static_cast<int>(1 + world_.chance().below(1000)) / 3000; };
  fault older;
  older.what = fault_kind::downgrade;
  for (const auto id : world_.ids()) {
    older.node = id;
    older.lasts = some_time();
    world_.strike(older);
  }
  const auto pause = std::exchange(older.lasts, some_time() / 4);
  world_.runtime().after(pause + older.lasts / 4, [this, older] { world_.strike(older); });
  is_upgrading_ = true;
}

void stage_program::demand_switch(const std::set<peer_id>& healed) {
  if (older_version_ == 0 || healed.size() < world_.nodes())
    return;
  for (const auto id : healed)
    if (const auto state = world_.state(id); !state || state->version != newest_->highest_program_version())
      throw story_failed{"L16: all nodes run the newest program, and node " + text(id) + " has not switched to it"};
}

} // namespace troupe
