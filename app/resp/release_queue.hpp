/// \file
/// Large strings that the store has dropped, while their memory goes back to the system.
#pragma once

#include "app/kv/record.hpp"
#include "troupe/types.hpp"

#include <chrono>
#include <cstddef>
#include <deque>
#include <optional>
#include <string_view>
#include <utility>

namespace troupe::resp {

/// Freeing 32 MiB at once takes milliseconds, and all replicas do it at the same entry. So the pages go back in steps,
/// and clients are served in between. The record is freed last, when that costs little.
class release_queue {
public:
  static constexpr std::size_t step_bytes = std::size_t{512} << 10;
  static constexpr duration between_steps = std::chrono::milliseconds{1};
  /// A string that would make the queue longer is freed at once.
  static constexpr std::size_t most_bytes = std::size_t{128} << 20;
  /// A snapshot or a reply may still read a string. The queue waits this long, and then leaves the freeing to them.
  static constexpr duration patience = std::chrono::seconds{2};
  static constexpr duration between_looks = std::chrono::milliseconds{10};

  void add(kv::record string, instant now) {
    if (bytes_ + string.value().size() > most_bytes)
      return;
    bytes_ += string.value().size();
    waiting_.push_back({std::move(string), now + patience});
    due_ = due_.value_or(now);
  }

  /// Returns bytes that nobody reads any more, or none. They stay allocated until the next step.
  [[nodiscard]] std::string_view step(instant now) {
    while (!waiting_.empty() && is_over(waiting_.front(), now)) {
      bytes_ -= waiting_.front().string.value().size();
      waiting_.pop_front();
    }
    if (waiting_.empty() || !waiting_.front().string.is_only_owner()) {
      due_ = waiting_.empty() ? std::nullopt : std::optional{now + between_looks};
      return {};
    }
    due_ = now + between_steps;
    auto& first = waiting_.front();
    const auto next = first.string.value().substr(first.released_bytes, step_bytes);
    first.released_bytes += next.size();
    return next;
  }

  /// When `step` is to be called; nothing if the queue is empty.
  [[nodiscard]] std::optional<instant> due() const { return due_; }
  [[nodiscard]] std::size_t count() const { return waiting_.size(); }
  /// What the allocator still counts for them.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

private:
  struct entry {
    kv::record string;
    instant gives_up_at;
    std::size_t released_bytes = 0;
  };

  [[nodiscard]] static bool is_over(const entry& one, instant now) {
    return one.released_bytes == one.string.value().size() || (now >= one.gives_up_at && !one.string.is_only_owner());
  }

  std::deque<entry> waiting_;
  std::size_t bytes_ = 0;
  std::optional<instant> due_;
};

} // namespace troupe::resp
