#include "app/server/memory_watch.hpp"

#include "app/node/shard_status.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

namespace troupe::resp {

void memory_watch::begin_check(std::size_t input_bytes) {
  is_limit_new_ = is_limit_new_ || has_new_limit();
  limit_ = node_.settings.now().max_memory;
  if (is_limit_new_)
    measure(input_bytes); // By the last status, so that a new limit counts for the next command.
  is_checking_ = true;
  // A node without a limit checks for a mark that an earlier leader has left.
  const duration usual = std::chrono::milliseconds{limit_ != 0 || node_.is_memory_full() ? 100 : 1000};
  // Measuring takes longer the more memory is used. It must not take much of the node's time.
  const auto after = std::max(usual, 50 * took_);
  timers_.set(timer_kind::memory, node_.now + after);
  out_.add(action::set_timer{{server_due::alarm}, after, {.late = after / 4}});
}

void memory_watch::end_check(std::size_t input_bytes) {
  if (std::exchange(is_checking_, false))
    measure(input_bytes);
}

void memory_watch::measure(std::size_t input_bytes) {
  auto* shards = node_.shards.get();
  const bool was_full = node_.is_memory_full();
  if ((shards == nullptr && (!upkeep_.leads(root_store) || node_.level < 1))
      || (limit_ == 0 && !was_full && !is_limit_new_))
    return;
  const auto [all, took] = gauges_.memory_in_use(limit_);
  took_ = took;
  // A large value counts once its command has run. Before that it is held twice, and would keep itself out.
  const auto not_counted = node_.log_window_bytes + log_windows_of(shards != nullptr ? shards->view.get() : nullptr)
      + input_bytes + static_cast<std::uint64_t>(node_.upload_bytes) + node_.dropped.bytes();
  const auto used = all - std::min<std::uint64_t>(all, not_counted);
  // Memory stops being full only when a 64th of the limit is free. Otherwise the mark could flip with each command.
  const auto kept_free = !std::exchange(is_limit_new_, false) && was_full ? limit_ / 64 : 0;
  const bool is_full = limit_ != 0 && used > limit_ - kept_free;
  if (shards == nullptr)
    upkeep_.set_full(root_store, is_full);
  else if (is_full != was_full)
    out_.add(sharding::room_changed{shards->is_memory_full = is_full});
  if (is_full != was_full)
    out_.add(action::log{is_full ? action::log::warn : action::log::info,
                         std::string{is_full ? "event=memory_full" : "event=memory_has_room"}
                             + " used_bytes=" + std::to_string(used) + " max_bytes=" + std::to_string(limit_)});
}

} // namespace troupe::resp
