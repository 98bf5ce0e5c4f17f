#include "app/kv/key_use.hpp"

#include <algorithm>
#include <utility>

namespace troupe::kv {

namespace {

constexpr unsigned highest_frequency = 255;
/// Redis's default of `lfu-log-factor`.
constexpr std::uint64_t frequency_log_factor = 10;

/// Returns `now - then` on a dial of `period` steps. A node whose clock is fast may have made `then`,
/// so a time up to `most_ahead` steps ahead counts as now.
std::uint32_t steps_since(std::uint32_t then, std::uint32_t now, std::uint32_t period, std::uint32_t most_ahead) {
  const auto steps = now >= then ? now - then : now + period - then;
  return steps < period - most_ahead ? steps : 0;
}

} // namespace

use_stamp use_meter::with_idle_time(std::uint64_t seconds) const {
  constexpr std::uint64_t longest = std::uint64_t{42} * 86'400;
  const auto ticks = static_cast<std::uint32_t>(std::min(seconds, longest) * ticks_per_second);
  return (recent() + tick_period - ticks) % tick_period;
}

use_stamp use_meter::with_frequency(unsigned frequency) const {
  return tick_period + (minute() << 8) + frequency;
}

std::uint32_t use_meter::idle_ticks(use_stamp of) const {
  constexpr std::uint32_t minutes_ahead = 60;
  return of < tick_period
      ? steps_since(of, recent(), tick_period, minutes_ahead * ticks_per_minute)
      : ticks_per_minute * steps_since((of - tick_period) >> 8, minute(), minute_period, minutes_ahead);
}

std::uint32_t use_meter::idle_seconds(use_stamp of) const {
  return (idle_ticks(of) + ticks_per_second - 1 - recent() % ticks_per_second) / ticks_per_second;
}

unsigned use_meter::frequency(use_stamp of) const {
  const auto counter = of < tick_period ? first_frequency : of & highest_frequency;
  return counter - std::min(counter, idle_ticks(of) / ticks_per_minute);
}

// The higher the counter, the less likely a use raises it.
use_stamp use_meter::raised(use_stamp old, std::uint64_t hash) {
  if (std::exchange(counted_hash_, hash) == hash)
    return old;
  const auto counter = frequency(old);
  const auto odds = (counter - std::min(counter, first_frequency)) * frequency_log_factor + 1;
  chance_ = chance_ * 6364136223846793005 + 1442695040888963407; // Knuth's generator of MMIX.
  const bool rises = counter < highest_frequency && (chance_ >> 32) * odds >> 32 == 0;
  return with_frequency(counter + (rises ? 1 : 0));
}

} // namespace troupe::kv
