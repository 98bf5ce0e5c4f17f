/// \file
/// Shows a peer that commands finish while a long call of your code goes on. Programs use nothing of it directly.
#pragma once

#include "troupe/types.hpp"

#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>

namespace troupe {

/// About the last entry that a state machine or service has finished. Their thread raises it, and the peer reads it.
///
/// No message can leave a call of `apply`, and a reply to each command would double a service's cost. Hence the atomic.
/// No other data depends on it, so its operations need no order. A lost update only delays the next sign of progress.
class finished_index {
public:
  void raise(log_index to) {
    if (to > get())
      value_.store(to.value(), std::memory_order_relaxed);
  }
  [[nodiscard]] log_index get() const { return log_index{value_.load(std::memory_order_relaxed)}; }

private:
  std::atomic<std::uint64_t> value_{0};
};

/// An entry that counts as finished once this is destroyed. An entry counts only once, so a loop cannot hide a hang.
class progress_mark {
public:
  progress_mark() = default;
  progress_mark(std::shared_ptr<finished_index> finished, log_index at) : finished_{std::move(finished)}, at_{at} {}
  progress_mark(const progress_mark&) = default;
  progress_mark(progress_mark&&) noexcept = default;
  progress_mark& operator=(const progress_mark&) = default;
  progress_mark& operator=(progress_mark&&) noexcept = default;
  ~progress_mark() { note_finished(0); }

  /// Notes that so many commands after that entry are finished, too.
  void note_finished(std::uint64_t count) const {
    if (finished_)
      finished_->raise(at_ + count);
  }

private:
  std::shared_ptr<finished_index> finished_;
  log_index at_;
};

} // namespace troupe
