/// \file
/// Reads that wait until their index is applied.
#pragma once

#include "messages/application.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

namespace troupe {

/// Holds batches of queries, bounded in number and bytes, until their index is applied or their deadline has passed.
class held_reads {
public:
  explicit held_reads(std::size_t most) : most_{most} {}

  void limit_bytes(std::size_t most) { most_bytes_ = most; }

  [[nodiscard]] bool is_full() const { return held_.size() >= most_ || bytes_ >= most_bytes_; }
  void add(answer_queries request);

  /// Removes and returns the first batch whose index is `applied` or lower.
  [[nodiscard]] std::optional<answer_queries> take_ready(log_index applied);

  /// Refuses the overdue batches, unless their index `is_near`. Returns when to call again, if any batch is left.
  [[nodiscard]] std::optional<instant> refuse_overdue(instant now, const std::function<bool(log_index)>& is_near,
                                                      std::vector<client_reply>& replies);
  void refuse_all(refusal why, std::vector<client_reply>& replies);

private:
  std::multimap<log_index, answer_queries> held_;
  std::size_t bytes_ = 0;
  std::size_t most_;
  std::size_t most_bytes_ = SIZE_MAX;
};

} // namespace troupe
