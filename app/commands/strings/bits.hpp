/// \file
/// What the commands on rows of bits share. The first bit of a string is the highest of its first byte.
#pragma once

#include "app/commands/call.hpp"

#include <cstddef>
#include <cstdint>

namespace troupe::commands {

inline constexpr std::string_view bad_bit_offset = "ERR bit offset is not an integer or out of range";

/// Argument `i` as the place of a bit; `#5` is that of the fifth field of `width` bits, if `width` is given. Throws
/// `refused` for a place that no string of Redis has.
[[nodiscard]] std::uint64_t bit_offset(const call& c, std::size_t i, unsigned width = 0);

/// Returns the longest string that a command may change in place, at the entry's feature level.
[[nodiscard]] std::size_t most_string_bytes(const call& c);

/// Throws `refused` unless a string of `size` bytes may be changed up to byte `end`. Growth past 16 MiB counts as work.
void require_budget_in_string(const call& c, std::size_t size, std::uint64_t end);

// See bitfields.cpp.
void bitfield(call& c);
void bitfield_ro(call& c);

} // namespace troupe::commands
