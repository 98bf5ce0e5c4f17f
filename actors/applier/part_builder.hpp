/// \file
/// For a state machine that has parts of its state built on another thread, while it applies other commands.
#pragma once

#include "troupe/state_machine.hpp"

#include <cstddef>
#include <span>

namespace troupe {

/// The other thread sends each part to the applier, in a `state_built` with `is_part`. Its `take_place` must not throw.
class part_builder {
public:
  virtual ~part_builder() = default;
  /// Returns how many of these commands may be applied now. With 0, the applier asks again when a part has arrived.
  [[nodiscard]] virtual std::size_t count_ready(std::span<const command> commands) const = 0;
};

} // namespace troupe
