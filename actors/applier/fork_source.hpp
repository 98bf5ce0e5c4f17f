/// \file
/// For a state machine whose fork cannot follow every entry.
#pragma once

#include <string_view>

namespace troupe {

class fork_source {
public:
  virtual ~fork_source() = default;
  /// Returns whether the machine has applied such an entry since its last fork. The applier then drops that fork.
  [[nodiscard]] virtual bool is_fork_outdated() const = 0;
  /// Called on a fork. Returns whether the command is a request that depends on an entry which the fork skipped.
  /// The leader then evaluates it once the machine itself has applied the entry.
  [[nodiscard]] virtual bool is_early(std::string_view /*command*/) const { return false; }
};

} // namespace troupe
