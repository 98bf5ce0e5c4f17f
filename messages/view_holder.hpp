/// \file
/// For a state machine whose views keep the old values that commands replace.
#pragma once

#include "messages/memory_shortage.hpp"

#include <cstdint>

namespace troupe {

/// The applier ends a replica's views before their copies end the process. All of that is local to the replica.
class view_keeper {
public:
  virtual ~view_keeper() = default;
  /// Ends the views that it keeps for clients or moves. Their readers get an error. It may be called within a command.
  virtual void drop_views() = 0;
};

/// A state machine that knows of all views of its state, whoever keeps them.
class view_holder : public view_keeper {
public:
  /// Returns false if it has no view, or cannot measure memory.
  [[nodiscard]] virtual bool has_guarded_views() const = 0;
  /// See `memory_gauge`. Returns the highest number if it cannot measure memory.
  [[nodiscard]] virtual std::uint64_t memory_before(shortage stage) const = 0;
  /// The applier has abandoned the replica's snapshot.
  virtual void note_abandoned_snapshot() = 0;

  /// Removes the data that a snapshot is about to replace, and returns their size.
  /// Nothing reads, changes or saves the state until that snapshot has taken its place.
  virtual std::uint64_t drop_data() { return 0; }
  /// Returns the process's free pages to the system, through the caller's `drop_queue`.
  virtual void return_free_pages() {}
};

} // namespace troupe
