/// \file
/// Fixed-width little-endian numbers, written to and read from the wire. Reading is total: whatever the bytes are, a
/// reader says at the end whether they were exactly what was asked for.
#pragma once

#include <array>
#include <bit>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

namespace troupe {

/// Returns the bytes of these numbers, one behind the other.
template <std::unsigned_integral... T>
[[nodiscard]] std::array<char, (sizeof(T) + ...)> wire_bytes(T... values) {
  std::array<char, (sizeof(T) + ...)> bytes;
  auto* next = bytes.data();
  ((values = std::endian::native == std::endian::big ? std::byteswap(values) : values), ...);
  ((std::memcpy(next, &values, sizeof(T)), next += sizeof(T)), ...);
  return bytes;
}

/// Appends numbers to a string.
class wire_writer {
public:
  explicit wire_writer(std::string& out) : out_{out} {}

  wire_writer& put(std::unsigned_integral auto... values) {
    const auto bytes = wire_bytes(values...);
    out_.append(bytes.data(), bytes.size());
    return *this;
  }

  wire_writer& flag(bool value) { return put(static_cast<std::uint8_t>(value)); }

  /// A length (u16, so at most 65,535 bytes) and that many bytes.
  wire_writer& text(std::string_view value) {
    put(static_cast<std::uint16_t>(value.size()));
    out_ += value;
    return *this;
  }

private:
  std::string& out_;
};

/// Takes numbers from the front of a view. Once a byte is missing every further read gives zero, and `complete` is
/// false.
class wire_reader {
public:
  explicit wire_reader(std::string_view bytes) : rest_{bytes} {}

  template <std::unsigned_integral T>
  [[nodiscard, gnu::always_inline]] T take() {
    const auto bytes = take_bytes(sizeof(T));
    if (bytes.empty())
      return 0;
    std::uint64_t value = 0;
    std::memcpy(&value, bytes.data(), sizeof(T));
    if constexpr (std::endian::native == std::endian::big)
      value = __builtin_bswap64(value);
    return static_cast<T>(value);
  }

  /// A byte that is 0 or 1; any other counts as missing.
  [[nodiscard]] bool flag() {
    const auto value = take<std::uint8_t>();
    sound_ = sound_ && value <= 1;
    return value == 1;
  }

  /// Exactly `count` bytes, or none if there are fewer.
  [[nodiscard]] std::string_view take_bytes(std::size_t count) {
    if (!sound_ || rest_.size() < count) {
      sound_ = false;
      return {};
    }
    const auto bytes = rest_.substr(0, count);
    rest_.remove_prefix(count);
    return bytes;
  }

  [[nodiscard]] std::string_view text() { return take_bytes(take<std::uint16_t>()); }

  /// Bytes not taken yet.
  [[nodiscard]] std::size_t left() const { return rest_.size(); }

  /// Everything asked for was there.
  [[nodiscard]] bool sound() const { return sound_; }

  /// Everything asked for was there, and nothing is left over.
  [[nodiscard]] bool complete() const { return sound_ && rest_.empty(); }

private:
  std::string_view rest_;
  bool sound_ = true;
};

} // namespace troupe
