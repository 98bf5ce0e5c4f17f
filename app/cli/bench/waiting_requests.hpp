/// \file
/// The requests of one connection that have no reply yet. No clock.
#pragma once

#include "troupe/types.hpp"

#include <cstddef>
#include <vector>

namespace troupe::bench {

/// Since when each waits, the oldest first. Never more than it was made for, so that nothing is allocated later.
class waiting_requests {
public:
  explicit waiting_requests(std::size_t most) : since_(most) {}

  [[nodiscard]] std::size_t count() const { return count_; }
  [[nodiscard]] bool is_full() const { return count_ == since_.size(); }

  /// Only if it is not full.
  void add(instant since) {
    auto at = first_ + count_++;
    since_[at < since_.size() ? at : at - since_.size()] = since;
  }

  /// The oldest is answered. Only if there is one.
  instant take() {
    const auto since = since_[first_];
    first_ = first_ + 1 == since_.size() ? 0 : first_ + 1;
    --count_;
    return since;
  }

  void clear() { first_ = count_ = 0; }

private:
  std::vector<instant> since_;
  std::size_t first_ = 0;
  std::size_t count_ = 0;
};

} // namespace troupe::bench
