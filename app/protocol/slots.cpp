#include "app/protocol/slots.hpp"

#include <array>

namespace troupe {

namespace {

/// For CRC-16/XMODEM: the polynomial is 0x1021.
constexpr auto crc16_table = [] {
  std::array<std::uint16_t, 256> table{};
  for (unsigned byte = 0; byte < table.size(); ++byte) {
    auto crc = byte << 8;
    for (int bit = 0; bit < 8; ++bit)
      crc = (crc & 0x8000) != 0 ? crc << 1 ^ 0x1021 : crc << 1;
    table[byte] = static_cast<std::uint16_t>(crc);
  }
  return table;
}();

} // namespace

slot_number slot_of(std::string_view key) {
  if (const auto open = key.find('{'); open != std::string_view::npos)
    if (const auto close = key.find('}', open); close != std::string_view::npos && close > open + 1)
      key = key.substr(open + 1, close - open - 1);
  std::uint16_t crc = 0;
  for (const auto each : key)
    crc = static_cast<std::uint16_t>(crc << 8) ^ crc16_table[(crc >> 8) ^ static_cast<unsigned char>(each)];
  return crc % slot_count;
}

} // namespace troupe
