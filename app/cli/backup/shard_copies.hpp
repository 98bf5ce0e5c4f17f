/// \file
/// Decides which shards a backup copies together, so that small shards share their round trips.
#pragma once

#include "app/cli/backup/store_copy.hpp"
#include "app/protocol/slots.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::backup {

/// A shard waits in memory until it is whole, so that it can begin anew by itself. Shards come out in their order.
/// Those behind the first hold at most `ahead_bytes`, and one more piece each.
/// Large shards are copied one by one, because each open view keeps old values in its leader's memory.
class shard_copies {
public:
  static constexpr std::size_t most_shards = 32;
  static constexpr std::size_t ahead_bytes = std::size_t{8} << 20;

  struct shard {
    int number = 0;
    store_copy copy{std::to_string(number)};
    std::string bytes = {};
    bool is_whole = false;
    bool was_gone = false; ///< Its view may have expired unread. So it begins anew only as the first shard.
  };
  /// One pipeline. Its first commands are for `shards`. The replies to the others are not needed.
  struct round {
    std::vector<int> shards;
    std::vector<store_copy::command> commands;
  };

  [[nodiscard]] bool is_done() const { return next_ == shard_count && open_.empty(); }

  /// Returns the next requests. All replies of the last round must have been received.
  [[nodiscard]] round next_round() {
    const auto width = std::clamp<std::size_t>(ahead_bytes / (expected_bytes_ + 1), 1, most_shards);
    while (open_.size() < width && next_ < shard_count)
      open_.push_back({next_++});
    const bool reads_ahead = !open_.empty() && held_bytes() - open_.front().bytes.size() < ahead_bytes;
    round next;
    for (const auto& each : open_)
      if (!each.is_whole && ((reads_ahead && !each.was_gone) || &each == &open_.front())) {
        next.shards.push_back(each.number);
        next.commands.push_back(each.copy.request());
      }
    for (auto& each : std::exchange(ends_, {}))
      next.commands.push_back(std::move(each));
    return next;
  }

  /// Receives the reply to that shard's request.
  [[nodiscard]] store_copy::step receive(int number, const resp_reply& reply) {
    auto& one = open_.at(static_cast<std::size_t>(number - open_.front().number));
    const auto step = one.copy.receive(reply);
    if (step == store_copy::step::piece) {
      one.bytes += reply.text;
    } else if (step == store_copy::step::gone) {
      one.bytes.clear();
      one.bytes.shrink_to_fit();
      one.was_gone = true;
    } else if (step == store_copy::step::whole) {
      one.is_whole = true;
      ends_.push_back(one.copy.end_request());
    }
    return step;
  }

  /// Returns the next shard of the file, if it is whole.
  [[nodiscard]] std::optional<shard> take_whole() {
    if (open_.empty() || !open_.front().is_whole)
      return std::nullopt;
    auto first = std::move(open_.front());
    open_.pop_front();
    expected_bytes_ = std::max(first.bytes.size(), expected_bytes_ / 2);
    return first;
  }

  /// Returns the requests that free all views. They are due at the end, also after a failure.
  [[nodiscard]] std::vector<store_copy::command> last_requests() const {
    auto all = ends_;
    for (const auto& each : open_)
      if (!each.is_whole && each.copy.is_open())
        all.push_back(each.copy.end_request());
    return all;
  }

  [[nodiscard]] std::size_t held_bytes() const {
    std::size_t sum = 0;
    for (const auto& each : open_)
      sum += each.bytes.size();
    return sum;
  }

private:
  std::deque<shard> open_;
  std::vector<store_copy::command> ends_;
  int next_ = 0;
  std::size_t expected_bytes_ = ahead_bytes / 8; ///< Of a shard, by the last ones.
};

} // namespace troupe::backup
