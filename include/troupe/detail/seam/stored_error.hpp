/// \file
/// An error as replicas store it. The form is that of CAF 0.17, on both versions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::seam {

/// The character of each value of six bits in a category.
constexpr char category_character(std::uint64_t value) {
  if (value <= 10)
    return value == 0 ? ' ' : static_cast<char>('0' + value - 1);
  if (value <= 37)
    return value == 37 ? '_' : static_cast<char>('A' + value - 11);
  return static_cast<char>('a' + value - 38);
}

/// Returns up to ten characters of six bits, behind four set bits. An unknown character counts as a space.
template <class Category>
constexpr Category pack_category(std::string_view name) {
  std::uint64_t bits = 0xF;
  for (const char each : name.substr(0, 10)) {
    std::uint64_t value = 63;
    while (value > 0 && category_character(value) != each)
      --value;
    bits = bits << 6 | value;
  }
  return Category{bits};
}

template <class Category>
std::string name_of(Category category) {
  std::string name;
  for (auto bits = static_cast<std::uint64_t>(category); bits > 0xF; bits >>= 6)
    name.insert(name.begin(), category_character(bits & 63));
  return name;
}

template <class Category>
struct basic_error_parts {
  std::uint8_t code = 0;
  Category category{};
  std::string words; ///< The context: a lone string as it is, and anything else as `("a", 1)`.
};

} // namespace troupe::seam
