/// \file
/// Effects and timers in a run. All nodes' couriers deliver to one receiver, which fails now and then.
/// Each node also has a watcher, which stalls now and then.
#pragma once

#include "messages/protocol.hpp"
#include "stage/checkers/agenda_checker.hpp"

#include <set>

namespace troupe {

class stage_world;

class stage_effects {
public:
  explicit stage_effects(stage_world& world);

  /// All else does nothing unless the workload's state machine has an agenda.
  void note_machine(state_machine& machine) { has_agenda_ = machine.effects_and_timers() != nullptr; }
  [[nodiscard]] bool has_agenda() const { return has_agenda_; }

  /// A life of the node has begun.
  void start_courier(peer_id id);
  /// The receiver fails no more.
  void heal();
  /// L9: without any client, the receiver gets every effect, and the next timer fires unless it is far away.
  /// The watchers of the `healed` nodes catch up, too.
  void demand_all(const std::set<peer_id>& healed);

private:
  void check_workload();
  void start_watcher(peer_id id);
  [[nodiscard]] bool receive(const effect& one);

  stage_world& world_;
  agenda_checker checker_;
  bool has_agenda_ = false;
  caf::actor receiver_;
  instant receiver_down_until_{};
  bool is_healed_ = false;
};

} // namespace troupe
