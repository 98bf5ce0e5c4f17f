/// \file
/// Finds the parts of a state machine that keep views or measure memory.
#pragma once

#include "messages/machine_visit.hpp"
#include "messages/view_holder.hpp"
#include "troupe/state_machine.hpp"

#include <cstdint>
#include <vector>

namespace troupe {

struct holder_search final : machine_visitor {
  explicit holder_search(state_machine& machine) { holder_search::visit(machine); }

  void visit(state_machine& machine) override {
    if (auto* holder = dynamic_cast<view_holder*>(&machine)) {
      holders.push_back(holder);
      guarded = holder->has_guarded_views() ? holder : guarded;
    }
    if (auto* keeper = dynamic_cast<view_keeper*>(&machine))
      keepers.push_back(keeper);
    if (auto* composite = dynamic_cast<composite_machine*>(&machine))
      composite->visit_parts(*this);
  }

  view_holder* guarded = nullptr; ///< Any that has guarded views.
  std::vector<view_holder*> holders;
  std::vector<view_keeper*> keepers;
};

/// Returns whether `machine` reports that its process can take `bytes` more without a shortage. It may be slow.
[[nodiscard]] inline bool has_spare_memory(state_machine& machine, std::uint64_t bytes) {
  const holder_search search{machine};
  return !search.holders.empty() && search.holders.front()->memory_before(shortage::caches) > bytes;
}

} // namespace troupe
