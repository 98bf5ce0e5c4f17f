/// \file
/// Large strings that the store has dropped, while their memory goes back to the system.
#pragma once

#include "app/kv/dropped_strings.hpp"
#include "troupe/types.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::resp {

/// Freeing 32 MiB at once takes milliseconds, and all replicas do it at the same entry. So the pages go back in steps,
/// and clients are served in between. The record is freed last, when that costs little.
/// The store bounds the queue (`kv::dropped_strings::most_bytes`).
class release_queue {
public:
  static constexpr std::size_t step_bytes = std::size_t{512} << 10;
  static constexpr duration between_steps = std::chrono::milliseconds{1};
  /// How long the queue waits for a snapshot or reply that still reads a string. After that, the reader frees it.
  static constexpr duration timeout = std::chrono::seconds{2};
  static constexpr duration between_looks = std::chrono::milliseconds{10};

  void add(kv::dropped_string string, instant now) {
    waiting_.push_back({std::move(string), now + timeout});
    due_ = due_.value_or(now);
  }

  /// Returns bytes that nobody reads any more, or none. They stay allocated until the next step.
  [[nodiscard]] std::string_view step(instant now) {
    std::erase_if(waiting_, [now](const entry& one) {
      return one.rest().empty() || (now >= one.gives_up_at && !one.is_unread());
    });
    const auto first = std::ranges::find_if(waiting_, &entry::is_unread);
    if (first == waiting_.end()) {
      due_ = waiting_.empty() ? std::nullopt : std::optional{now + between_looks};
      return {};
    }
    due_ = now + between_steps;
    const auto next = first->rest().substr(0, step_bytes);
    first->released_bytes += next.size();
    return next;
  }

  /// Returns when to call `step`; nothing if the queue is empty.
  [[nodiscard]] std::optional<instant> due() const { return due_; }

  /// Returns the bytes that the allocator still counts for the queued strings.
  [[nodiscard]] std::size_t bytes() const {
    std::size_t sum = 0;
    for (const auto& each : waiting_)
      sum += each.string->value().size();
    return sum;
  }

private:
  struct entry {
    kv::dropped_string string;
    instant gives_up_at;
    std::size_t released_bytes = 0;

    [[nodiscard]] std::string_view rest() const { return string->value().substr(released_bytes); }
    [[nodiscard]] bool is_unread() const { return string->is_only_owner(); }
  };

  std::vector<entry> waiting_;
  std::optional<instant> due_;
};

} // namespace troupe::resp
