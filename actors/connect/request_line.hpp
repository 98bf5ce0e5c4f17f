/// \file
/// A handle's commands, or its reads, from the oldest open one on. A request's number is its place in that line.
#pragma once

#include "messages/session_commands.hpp"
#include "troupe/types.hpp"

#include <algorithm>
#include <deque>
#include <string>

namespace troupe {

struct handle_entry {
  enum class fate : std::uint8_t {
    open,
    executed, ///< It has used up its number in the present session.
    skipped,  ///< It has left a gap. No later command runs until `oldest` has passed it.
  };

  session_step step = session_step::command;
  std::uint64_t waiter = 0; ///< 0 if nobody awaits its outcome. It then has no deadline.
  std::uint64_t actor = 0;
  std::string content = {};
  instant since = {};
  std::uint32_t copies = 0;   ///< Those that were sent, and have not come back as not run.
  std::size_t sent_bytes = 0; ///< While its copy of the present attempt is under way.
  fate end = fate::open;
};

class request_line {
public:
  /// Returns the new entry's number.
  std::uint64_t add(handle_entry entry) {
    all_.push_back(std::move(entry));
    return end() - 1;
  }

  /// Returns null unless that request is open.
  [[nodiscard]] handle_entry* find(std::uint64_t number) {
    return number >= first_ && number < end() && at(number).end == handle_entry::fate::open ? &at(number) : nullptr;
  }
  [[nodiscard]] handle_entry& at(std::uint64_t number) { return all_[number - first_]; }

  /// Drops the ended requests at the front.
  void trim() {
    for (; !all_.empty() && all_.front().end != handle_entry::fate::open; ++first_)
      all_.pop_front();
    next_to_send = std::max(next_to_send, first_);
  }

  /// Returns the lowest number that somebody awaits, or `end`.
  [[nodiscard]] std::uint64_t first_awaited() {
    awaited_ = std::max(awaited_, first_);
    while (awaited_ < end() && at(awaited_).waiter == 0)
      ++awaited_;
    return awaited_;
  }

  [[nodiscard]] std::uint64_t first() const { return first_; }
  [[nodiscard]] std::uint64_t end() const { return first_ + all_.size(); }
  /// No request from this number on has been sent.
  [[nodiscard]] std::uint64_t window_end() const { return std::min(end(), first_ + most_open_commands); }
  [[nodiscard]] std::size_t size() const { return all_.size(); }

  std::uint64_t next_to_send = 1;
  instant progress_at = {}; ///< When a host has last ended one of these requests.

private:
  std::deque<handle_entry> all_;
  std::uint64_t first_ = 1;
  std::uint64_t awaited_ = 1;
};

} // namespace troupe
