#include "messages/log_offsets.hpp"

#include "messages/single_entry.hpp"

#include <algorithm>
#include <chrono>

namespace troupe {

std::int64_t system_time() {
  return std::chrono::system_clock::now().time_since_epoch() / std::chrono::microseconds{1};
}

void put_offsets(std::string& out, const log_offsets& offsets) {
  wire_writer{out}
      .flag(offsets.clock.has_value())
      .put(static_cast<std::uint64_t>(offsets.clock.value_or(0)))
      .put(offsets.id_floor);
}

log_offsets take_offsets(wire_reader& in) {
  const bool has_clock = in.flag();
  const auto clock = static_cast<std::int64_t>(in.take<std::uint64_t>());
  return {has_clock ? std::optional{clock} : std::nullopt, in.take<std::uint64_t>()};
}

std::string encode_offset(std::int64_t value) {
  std::string content;
  wire_writer{content}.put(static_cast<std::uint64_t>(value));
  return content;
}

std::optional<std::int64_t> decode_offset(std::string_view content) {
  constexpr auto bound = std::int64_t{1} << 62;
  wire_reader in{content};
  const auto value = static_cast<std::int64_t>(in.take<std::uint64_t>());
  return in.complete() && value > -bound && value < bound ? std::optional{value} : std::nullopt;
}

// The floor is the time in microseconds. No receiver acknowledges a million effects a second. So the floor is above the
// ids of the old cluster, and above those of an earlier restore. It is also exact as a double.
entry_batch id_floor_entry(log_position last, std::int64_t last_time, std::int64_t wall_time) {
  return entry_batch::stamp(single_entry(entry_kind::id_floor, encode_offset(std::max(wall_time, earliest_wall_time))),
                            last.term.next(), last.index.next(), last_time);
}

// An id is ahead of the entry's time only after a wrong clock. The ids must then leave a gap all the same.
std::uint64_t raised_id_floor(std::uint64_t reached, std::int64_t entry_value) {
  const auto time = static_cast<std::uint64_t>(entry_value);
  return time > reached ? time : reached + time;
}

} // namespace troupe
