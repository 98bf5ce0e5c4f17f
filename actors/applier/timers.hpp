/// \file
/// Fires a state machine's timers, and loads its agenda.
#pragma once

#include "troupe/agenda.hpp"
#include "troupe/state_machine.hpp"

#include <stdexcept>

namespace troupe {

/// Moves the agenda to the time of the entry `at`, and applies the commands of all timers that are due then.
inline void fire_timers(state_machine& machine, agenda& its_agenda, command at) {
  its_agenda.advance_to(at.leader_time);
  at.is_awaited = false;
  at.is_timer = true;
  while (const auto content = its_agenda.take_due()) {
    at.content = *content;
    answer_list dropped;
    static_cast<void>(machine.apply({&at, 1}, dropped));
  }
}

/// Returns the agenda in `bytes`, which may be empty. Throws if they are unreadable, or would be lost: `is_kept` says
/// whether the state machine has an agenda.
[[nodiscard]] inline agenda load_agenda(std::string_view bytes, std::uint64_t id_floor, bool is_kept) {
  auto loaded = bytes.empty() ? agenda{} : agenda::decode(bytes);
  if (!loaded)
    throw std::runtime_error{"the saved effects and timers are unreadable. Run a newer release"};
  if (!is_kept && (!loaded->effects().empty() || !loaded->timers().empty()))
    throw std::runtime_error{"it has no agenda, but effects or timers are saved. Run the program that saved them"};
  loaded->set_id_floor(id_floor);
  return *std::move(loaded);
}

} // namespace troupe
