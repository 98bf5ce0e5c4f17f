/// \file
/// Measures what a state machine allocates for values, copies included. The applier bounds its tip and views by that.
/// Replicas measure different amounts, so no state and no reply may depend on them.
#pragma once

#include <cstdint>

namespace troupe {

/// Counts the calling thread's allocations from its construction on. Frees do not count.
/// A meter must end within the call that made it, because an actor's next step may run on another thread.
class allocation_meter {
public:
  /// `state_machine::apply` should return once it has allocated so much, so that the applier can drop its tip.
  static constexpr std::uint64_t portion_bytes = std::uint64_t{4} << 20;

  /// Adds an allocation to all meters of this thread.
  static void note(std::uint64_t bytes) { total_ += bytes; }

  [[nodiscard]] std::uint64_t bytes() const { return total_ - start_; }
  [[nodiscard]] bool is_portion_full() const { return bytes() >= portion_bytes; }

private:
  // Only its own thread reads or writes it, and only differences within one call are used. So actors share nothing.
  static inline thread_local std::uint64_t total_ = 0;
  std::uint64_t start_ = total_;
};

} // namespace troupe
