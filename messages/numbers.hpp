/// \file
/// Sequences of varints and byte strings. A varint holds 7 bits per byte, low bits first. Its high bit says that
/// another byte follows. A byte string is its length as a varint, and its bytes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe {

/// Appends integers, enumerators, flags and ids.
template <class... Numbers>
void put_numbers(std::string& out, Numbers... numbers) {
  char bytes[10 * sizeof...(Numbers)];
  std::size_t size = 0;
  const auto put = [&](auto number) {
    std::uint64_t value = 0;
    if constexpr (requires { number.value(); })
      value = number.value();
    else
      value = static_cast<std::uint64_t>(number);
    for (; value >= 0x80; value >>= 7)
      bytes[size++] = static_cast<char>(value | 0x80);
    bytes[size++] = static_cast<char>(value);
  };
  (put(numbers), ...);
  out.append(bytes, size);
}

inline void put_bytes(std::string& out, std::string_view bytes) {
  put_numbers(out, bytes.size());
  out += bytes;
}

/// Reads any bytes. Once one is missing, every further read gives zero, and `sound` is false.
class number_reader {
public:
  explicit number_reader(std::string_view bytes) : rest_{bytes} {}

  /// Reads into each argument in turn.
  template <class... Numbers>
  void take(Numbers&... numbers) {
    ((numbers = next<Numbers>()), ...);
  }

  template <class Number = std::uint64_t>
  [[nodiscard]] Number next() {
    if constexpr (requires { typename Number::rep; })
      return Number{static_cast<typename Number::rep>(next_varint())};
    else
      return static_cast<Number>(next_varint());
  }

  /// Reads the length of a list. Each item takes a byte at least, so a damaged length cannot ask for much memory.
  [[nodiscard]] std::size_t count() {
    const auto items = next_varint();
    return items <= rest_.size() ? items : fail();
  }

  [[nodiscard]] std::string_view bytes() {
    const auto size = count();
    const auto taken = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return taken;
  }

  [[nodiscard]] std::string_view rest() const { return rest_; }
  [[nodiscard]] bool sound() const { return is_sound_; }
  [[nodiscard]] bool complete() const { return is_sound_ && rest_.empty(); }

private:
  std::uint64_t next_varint() {
    std::uint64_t value = 0;
    for (unsigned shift = 0; shift < 64 && !rest_.empty(); shift += 7) {
      const auto byte = static_cast<unsigned char>(rest_.front());
      rest_.remove_prefix(1);
      value |= std::uint64_t{byte & 0x7fU} << shift;
      if (byte < 0x80)
        return value;
    }
    return fail();
  }

  std::uint64_t fail() {
    is_sound_ = false;
    rest_ = {};
    return 0;
  }

  std::string_view rest_;
  bool is_sound_ = true;
};

} // namespace troupe
