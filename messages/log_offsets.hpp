/// \file
/// Two numbers that entries set, and that snapshots and checkpoints carry beside the state.
#pragma once

#include "messages/wire.hpp"
#include "troupe/entry.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe {

/// Log time from this many microseconds on comes from a wall clock: it is September 2001. Less is elapsed time.
inline constexpr std::int64_t earliest_wall_time = 1'000'000'000'000'000;

/// Returns the system's wall clock, in microseconds since 1970. No core calls it.
[[nodiscard]] std::int64_t system_time();

/// Most clusters have neither number, and write the formats of release 0.8.
struct log_offsets {
  /// Log time minus the wall clock, in microseconds, in a log that began with elapsed time. The first entry counts.
  /// See docs/decisions/0020-log-time.md.
  std::optional<std::int64_t> clock = {};
  std::uint64_t id_floor = 0; ///< See `agenda::id_floor`.

  friend bool operator==(const log_offsets&, const log_offsets&) = default;
};

/// Appends: u8 1 if there is a clock offset, or else 0 | u64 clock offset | u64 id floor.
void put_offsets(std::string& out, const log_offsets& offsets);
[[nodiscard]] log_offsets take_offsets(wire_reader& in);

/// The content of an entry of kind `clock_offset` or `id_floor`: a little-endian i64 of less than 62 bits.
[[nodiscard]] std::string encode_offset(std::int64_t value);
[[nodiscard]] std::optional<std::int64_t> decode_offset(std::string_view content);

/// Returns the entry of kind `id_floor` that follows a restored or recovered log. It has a term of its own.
/// `last_time` is the log time at `last`, and `wall_time` is this machine's time. Both are microseconds.
[[nodiscard]] entry_batch id_floor_entry(log_position last, std::int64_t last_time, std::int64_t wall_time);

/// Returns the floor after that entry. `reached` is the higher of the former floor and the last effect's id.
[[nodiscard]] std::uint64_t raised_id_floor(std::uint64_t reached, std::int64_t entry_value);

} // namespace troupe
