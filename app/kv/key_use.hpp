/// \file
/// How recently or how often a key was used. Each replica has its own stamps: no entry depends on them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace troupe::kv {

/// The 24 bits that a record has for its use. They hold the time of the last use, in quarters of a second.
/// Under an LFU policy they hold that time in minutes, and Redis's logarithmic counter.
using use_stamp = std::uint32_t;

/// Makes and reads stamps. Times wrap: after 42 days, or under an LFU policy after 5.
class use_meter {
public:
  /// A new key's counter, so that it is not the first to go.
  static constexpr unsigned first_frequency = 5;

  bool counts_frequency = false;

  /// An entry or a query begins. `milliseconds` is a time that is never set back.
  void begin(std::uint64_t milliseconds) {
    milliseconds_ = milliseconds;
    counted_hash_ = 0;
  }

  /// Returns the stamp of a new key with this hash.
  [[nodiscard]] use_stamp first(std::uint64_t hash) {
    counted_hash_ = hash;
    return counts_frequency ? with_frequency(first_frequency) : recent();
  }
  /// Returns the stamp after one more use. Successive uses of a key by one entry count once.
  [[nodiscard]] use_stamp next(use_stamp old, std::uint64_t hash) {
    return counts_frequency ? raised(old, hash) : recent();
  }
  [[nodiscard]] use_stamp with_idle_time(std::uint64_t seconds) const;
  [[nodiscard]] use_stamp with_frequency(unsigned frequency) const;

  /// Returns the quarters of a second since the last use.
  [[nodiscard]] std::uint32_t idle_ticks(use_stamp of) const;
  /// Returns how many seconds of the clock have begun since the last use, as Redis counts them.
  [[nodiscard]] std::uint32_t idle_seconds(use_stamp of) const;
  /// Returns the counter, from 0 to 255. It falls by one for each idle minute.
  [[nodiscard]] unsigned frequency(use_stamp of) const;

private:
  static constexpr std::uint32_t tick_milliseconds = 250;
  static constexpr std::uint32_t ticks_per_second = 1000 / tick_milliseconds;
  static constexpr std::uint32_t ticks_per_minute = 60 * ticks_per_second;
  static constexpr std::uint32_t minute_period = 1U << 13;
  /// Ticks wrap here. The stamps from here on have a minute and a counter.
  static constexpr std::uint32_t tick_period = (1U << 24) - (minute_period << 8);

  [[nodiscard]] use_stamp recent() const {
    return static_cast<use_stamp>(milliseconds_ / tick_milliseconds % tick_period);
  }
  [[nodiscard]] std::uint32_t minute() const {
    return static_cast<std::uint32_t>(milliseconds_ / 60'000 % minute_period);
  }
  [[nodiscard]] use_stamp raised(use_stamp old, std::uint64_t hash);

  std::uint64_t milliseconds_ = 0;
  std::uint64_t counted_hash_ = 0;
  std::uint64_t chance_ = 0;
};

/// Names a key that was read: its hash, with its database in the lowest bits.
using read_sample = std::uint64_t;
inline constexpr std::uint64_t sample_database_mask = 15;

/// The reads that a replica and its speculative state have answered since the node last asked. Both run on the
/// applier's thread.
struct read_log {
  /// Further samples are dropped.
  static constexpr std::size_t most_samples = 8192;

  std::uint64_t hits = 0;
  std::uint64_t misses = 0;
  std::vector<read_sample> samples; ///< A follower sends them to the leader.
  std::vector<read_sample>
      of_tip; ///< The speculative state has stamped its own copy of these keys, and not the replica's.
};

} // namespace troupe::kv
