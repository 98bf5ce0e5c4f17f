/// \file
/// Enables a lesson's mutant for one run.
#pragma once

#include "messages/mutant.hpp"

#include <stdexcept>
#include <string>

namespace troupe::playing {

/// It must outlive all nodes of the run. A normal build has no mutant, and there it does nothing.
struct bug_switch {
#ifdef TROUPE_MUTANTS
  static constexpr bool is_live = true;

  /// An empty name enables none. Throws `std::invalid_argument` for an unknown one.
  explicit bug_switch(const std::string& name) {
    if (!name.empty() && !wake_mutant(name))
      throw std::invalid_argument{"there is no mutant called " + name + " (script/mutants --list names them)"};
  }
  ~bug_switch() {
    chosen_mutant = mutant::none;
  }
#else
  static constexpr bool is_live = false;

  explicit bug_switch(const std::string&) {}
#endif
  bug_switch(const bug_switch&) = delete;
  bug_switch& operator=(const bug_switch&) = delete;
};

} // namespace troupe::playing
