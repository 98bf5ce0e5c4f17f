/// \file
/// Decides how fast an applier frees the data that its state machine has dropped.
#pragma once

#include "actors/applier/holder_search.hpp"
#include "messages/allocation_meter.hpp"
#include "messages/drop_queue.hpp"

#include <cstdint>

namespace troupe {

/// A deletion gives its budget back at once. So its memory must be free before new data need it.
class drop_pace {
public:
  /// Commands may allocate so much beside dropped data. A process with less to spare frees those at once.
  static constexpr std::uint64_t spare_bytes = std::uint64_t{64} << 20;

  [[nodiscard]] drop_queue& queue() { return queue_; }
  [[nodiscard]] bool is_freeing() const { return !queue_.empty(); }

  /// Frees one slice, or everything if memory is short.
  void advance(state_machine& machine) {
    constexpr std::uint64_t slices_per_check = 256;
    if (is_freeing()) [[unlikely]] {
      queue_.free_slice();
      if (slices_++ % slices_per_check == 0)
        finish_if_short(machine, 0);
    }
    if (!is_freeing())
      slices_ = allocated_bytes_ = 0;
  }

  /// Called when `machine` has allocated `bytes`, also within a command. Beyond `spare_bytes`, it frees as much.
  void note_allocated(state_machine& machine, std::uint64_t bytes) {
    constexpr std::uint64_t least_slice_bytes = 32 * drop_queue::slice_work;
    constexpr auto portion = allocation_meter::portion_bytes;
    if (!is_freeing()) [[likely]]
      return;
    const bool is_check_due = allocated_bytes_ % portion + bytes >= portion;
    allocated_bytes_ += bytes;
    if (allocated_bytes_ > spare_bytes)
      for (auto left = bytes / least_slice_bytes; left > 0 && is_freeing(); --left)
        queue_.free_slice();
    if (is_check_due)
      finish_if_short(machine, bytes);
  }

private:
  void finish_if_short(state_machine& machine, std::uint64_t new_bytes) {
    if (is_freeing() && !has_spare_memory(machine, spare_bytes + new_bytes))
      queue_.free_all();
  }

  drop_queue queue_;
  std::uint64_t slices_ = 0;          ///< Since the queue was last empty.
  std::uint64_t allocated_bytes_ = 0; ///< Likewise.
};

} // namespace troupe
