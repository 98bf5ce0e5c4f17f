/// \file
/// Decides when the commands of one connection pause, so that its replies stay within their bounds.
#pragma once

#include "actors/port/request_batcher.hpp"
#include "app/protocol/limits.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace troupe::resp {

/// Commands pause while the client leaves more than `output_pause_bytes` of replies unread.
/// A client that sends all its commands before it reads would wait for ever. For such a one, `raise_limit` keeps more.
///
/// The size of a read's reply is not known beforehand, and a few small requests could bring gigabytes.
/// So reads also pause while the values under way would exceed that bound, judged by the last ones.
class flow_control {
public:
  /// `limits` must outlive it. `usual_value_bytes` is the node's estimate for a value.
  flow_control(const client_limits& limits, std::size_t usual_value_bytes)
      : limits_{&limits}, output_limit_{limits.output_pause_bytes}, value_bytes_{std::max(usual_value_bytes,
                                                                                          least_first_estimate)} {}

  /// Returns whether the next command may run, with so many open replies and bytes of output.
  [[nodiscard]] bool may_run(std::size_t open_replies, std::size_t output_bytes) const {
    return open_replies < limits_->pipeline && !is_over_limit(output_bytes);
  }
  [[nodiscard]] bool is_over_limit(std::size_t output_bytes) const { return output_bytes > output_limit_; }
  /// Returns whether the socket is to be read while `held_bytes` of input wait.
  [[nodiscard]] bool may_read_ahead(std::size_t held_bytes) const { return held_bytes < limits_->read_ahead_bytes; }

  /// Returns whether a read of so many values may be submitted now.
  [[nodiscard]] bool may_request(std::size_t values) const {
    const auto all = requested_values_ + values;
    return values == 0 || requested_values_ == 0
        || (all * value_bytes_ <= limits_->output_pause_bytes && (has_read_a_value_ || all <= most_first_values));
  }
  void requested(std::size_t values) { requested_values_ += values; }
  /// A reply has brought so many values, of `each_bytes` on average. `values` is not 0.
  void received(std::size_t values, std::size_t each_bytes) {
    requested_values_ -= values;
    has_read_a_value_ = true;
    value_bytes_ = request_batcher::learned(value_bytes_, each_bytes);
  }
  /// Returns the expected size of a value.
  [[nodiscard]] std::size_t value_bytes() const { return value_bytes_; }

  /// The client has read replies. Once it has caught up, the usual limit holds again.
  void output_shrank(std::size_t output_bytes) {
    if (output_bytes <= limits_->output_pause_bytes)
      output_limit_ = limits_->output_pause_bytes;
  }

  /// Doubles the limit, within `client_limits::output_bytes`. `executed_bytes` is all input that has run so far.
  /// If the last raise hardly freed any input and other clients are busy, it adds room for only about one reply.
  void raise_limit(std::uint64_t executed_bytes, std::size_t output_bytes, bool are_others_busy) {
    const auto under_way = std::max(limits_->output_pause_bytes, value_bytes_);
    const auto most = std::max(limits_->output_bytes, under_way) - under_way;
    const auto freed = executed_bytes - std::exchange(executed_at_raise_, executed_bytes);
    const bool has_helped =
        std::exchange(output_at_raise_, output_bytes) + freed * most_reply_per_input >= output_bytes;
    const auto more = !has_helped && are_others_busy ? under_way / 2 : output_bytes;
    output_limit_ = std::max(output_limit_, std::min(output_bytes + more, most));
  }

private:
  /// A client's first values are taken to be at least this large. That others read small ones proves nothing.
  static constexpr std::size_t least_first_estimate = std::size_t{16} << 10;
  /// A client may request so many of its first values at a time. Large ones keep all other clients waiting.
  static constexpr std::size_t most_first_values = 8;
  /// A raise has helped unless the replies grew so many times more than the input shrank.
  static constexpr std::size_t most_reply_per_input = 1024;

  const client_limits* limits_;
  std::size_t output_limit_;
  std::size_t value_bytes_;
  std::size_t requested_values_ = 0;
  bool has_read_a_value_ = false;
  std::uint64_t executed_at_raise_ = 0;
  std::size_t output_at_raise_ = 0;
};

} // namespace troupe::resp
