/// \file
/// For a state machine whose views keep the old values that commands replace.
#pragma once

#include <cstdint>

namespace troupe {

/// The applier ends a replica's views before their copies end the process. All of that is local to the replica.
class view_holder {
public:
  virtual ~view_holder() = default;
  /// Returns false if it has no view, or cannot measure memory.
  [[nodiscard]] virtual bool has_guarded_views() const = 0;
  /// Returns the bytes that the process may still allocate. This may be slow. Call it only with guarded views.
  [[nodiscard]] virtual std::uint64_t memory_left() const = 0;
  /// Ends the views that it keeps for clients. They get an error.
  virtual void drop_views() = 0;
};

} // namespace troupe
