/// \file
/// For a state machine whose fork cannot follow every entry.
#pragma once

namespace troupe {

class fork_source {
public:
  virtual ~fork_source() = default;
  /// Returns whether the machine has applied such an entry since its last fork. The applier then drops the tip.
  [[nodiscard]] virtual bool is_fork_outdated() const = 0;
};

} // namespace troupe
