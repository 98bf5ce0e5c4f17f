/// \file
/// Fixed-width little-endian fields at known places.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>

namespace troupe {

/// Writes the bytes of an integer, lowest first.
template <class Integer>
void put_le(char* at, Integer value) {
  if constexpr (std::endian::native == std::endian::big)
    value = std::byteswap(value);
  std::memcpy(at, &value, sizeof value);
}

/// Reads what `put_le` wrote.
template <class Integer>
[[nodiscard]] Integer get_le(const char* at) {
  Integer value{};
  std::memcpy(&value, at, sizeof value);
  return std::endian::native == std::endian::big ? std::byteswap(value) : value;
}

} // namespace troupe
