#include "app/protocol/slots.hpp"

#include <array>

namespace troupe {

namespace {

/// For CRC-16/XMODEM: the polynomial is 0x1021. Table N holds the CRC of a byte that N zero bytes follow.
constexpr auto crc16_tables = [] {
  std::array<std::array<std::uint16_t, 256>, 4> tables{};
  for (unsigned byte = 0; byte < 256; ++byte) {
    auto crc = byte << 8;
    for (auto& table : tables) {
      for (int bit = 0; bit < 8; ++bit)
        crc = (crc & 0x8000) != 0 ? crc << 1 ^ 0x1021 : crc << 1;
      table[byte] = static_cast<std::uint16_t>(crc);
    }
  }
  return tables;
}();

std::uint16_t crc16(std::string_view bytes) {
  const auto at = [&bytes](std::size_t i) { return static_cast<unsigned char>(bytes[i]); };
  const auto& tables = crc16_tables;
  std::uint16_t crc = 0;
  for (; bytes.size() >= 4; bytes.remove_prefix(4))
    crc = tables[3][at(0) ^ (crc >> 8)] ^ tables[2][at(1) ^ (crc & 0xff)] ^ tables[1][at(2)] ^ tables[0][at(3)];
  for (; !bytes.empty(); bytes.remove_prefix(1))
    crc = static_cast<std::uint16_t>(crc << 8) ^ tables[0][at(0) ^ (crc >> 8)];
  return crc;
}

} // namespace

slot_number slot_of(std::string_view key) {
  if (const auto open = key.find('{'); open != std::string_view::npos)
    if (const auto close = key.find('}', open); close != std::string_view::npos && close > open + 1)
      key = key.substr(open + 1, close - open - 1);
  return crc16(key) % slot_count;
}

} // namespace troupe
