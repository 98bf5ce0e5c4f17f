/// \file
/// What the commands on rows of bits share. The first bit of a string is the highest of its first byte.
#pragma once

#include "app/commands/call.hpp"

#include <cstddef>
#include <cstdint>

namespace troupe::commands {

inline constexpr std::string_view bad_bit_offset = "ERR bit offset is not an integer or out of range";
/// For a string that Redis would make, and that is longer than `kv::max_value_bytes`.
inline constexpr std::string_view beyond_string_limit =
    "ERR Troupe changes only the first 16 MiB of a string in place; spread the data over several keys";

/// Argument `i` as the place of a bit; `#5` is that of the fifth field of `width` bits, if `width` is given. Throws
/// `refused` for a place that no string of Redis has.
[[nodiscard]] std::uint64_t bit_offset(const call& c, std::size_t i, unsigned width = 0);

/// Throws `refused` if bits up to `end` would make a string longer than strings may be here.
void require_room_for_bits(std::uint64_t end);

// See bitfields.cpp.
void bitfield(call& c);
void bitfield_ro(call& c);

} // namespace troupe::commands
