/// \file
/// Measures what a state machine allocates for values, copies included. The applier bounds its speculative state and
/// views by that. Replicas measure different amounts, so no state and no reply may depend on them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <limits>
#include <utility>

namespace troupe {

/// Counts the calling thread's allocations from its construction on. Frees do not count.
/// A meter must end within the call that made it, because an actor's next step may run on another thread.
class allocation_meter {
public:
  /// `state_machine::apply` should return once it has allocated so much, so that the applier can drop its fork.
  static constexpr std::uint64_t portion_bytes = std::uint64_t{4} << 20;

  allocation_meter() = default;
  allocation_meter(const allocation_meter&) = delete;
  allocation_meter& operator=(const allocation_meter&) = delete;
  ~allocation_meter() { largest_ = std::max(largest_, outer_largest_); }

  /// Adds an allocation to all meters of this thread.
  /// It may call an `allocation_watch`'s listener.
  static void note(std::uint64_t bytes) {
    total_ += bytes;
    largest_ = std::max(largest_, bytes);
    if (total_ >= report_at_) [[unlikely]]
      report();
  }

  [[nodiscard]] std::uint64_t bytes() const { return total_ - start_; }
  [[nodiscard]] bool is_portion_full() const { return bytes() >= portion_bytes; }
  /// Returns the largest single allocation that the thread's innermost meter has counted.
  [[nodiscard]] static std::uint64_t largest_bytes() { return largest_; }

private:
  friend class allocation_watch;
  static constexpr std::uint64_t never = std::numeric_limits<std::uint64_t>::max();

  /// Passes the bytes since the last report to the listener, which must be set.
  static void report() {
    const auto bytes = total_ + portion_bytes - report_at_;
    report_at_ = total_ + portion_bytes;
    (*listener_)(bytes);
  }

  // Only their own thread reads or writes these, and only differences within one call are used. So actors share
  // nothing.
  static inline thread_local std::uint64_t total_ = 0;
  static inline thread_local std::uint64_t largest_ = 0;
  static inline thread_local std::uint64_t report_at_ = never;
  static inline thread_local const std::function<void(std::uint64_t)>* listener_ = nullptr;
  std::uint64_t start_ = total_;
  std::uint64_t outer_largest_ = std::exchange(largest_, 0);
};

/// Reports each portion that the calling thread allocates, in the middle of a command. One entry may copy any amount.
/// Like a meter, it must end within the call that made it. Watches do not nest.
class allocation_watch {
public:
  /// `listener` must outlive the watch. It may free views and forks, but must not change the state.
  explicit allocation_watch(const std::function<void(std::uint64_t)>& listener) {
    allocation_meter::listener_ = &listener;
    allocation_meter::report_at_ = allocation_meter::total_ + allocation_meter::portion_bytes;
  }
  allocation_watch(const allocation_watch&) = delete;
  allocation_watch& operator=(const allocation_watch&) = delete;
  ~allocation_watch() {
    allocation_meter::report_at_ = allocation_meter::never;
    allocation_meter::listener_ = nullptr;
  }

  /// Returns the bytes since the last report.
  [[nodiscard]] std::uint64_t unreported_bytes() const {
    return allocation_meter::total_ + allocation_meter::portion_bytes - allocation_meter::report_at_;
  }

private:
  allocation_meter meter_; ///< For `allocation_meter::largest_bytes`.
};

} // namespace troupe
