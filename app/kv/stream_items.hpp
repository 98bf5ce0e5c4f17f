/// \file
/// How the items of a stream's rows are written and read: numbers and ids, so that the order of the bytes is theirs.
/// Snapshots have them.
#pragma once

#include "app/kv/sequence.hpp"
#include "app/kv/stream.hpp"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::kv {

inline constexpr std::size_t rank_bytes = 8;

/// Appends a number so that texts compare, byte by byte, as the numbers do; a small one takes one byte.
inline void append_short(std::string& out, std::uint64_t number) {
  constexpr std::uint64_t first_long = 0xf8;
  if (number < first_long) {
    out += static_cast<char>(number);
    return;
  }
  const auto bytes = (71 - std::countl_zero(number)) / 8;
  out += static_cast<char>(first_long - 1 + static_cast<std::uint64_t>(bytes));
  for (auto shift = 8 * (bytes - 1); shift >= 0; shift -= 8)
    out += static_cast<char>(number >> shift);
}

/// Takes an item apart. Whatever it is given, it reads nothing outside: there are zeros behind the end.
class item_reader {
public:
  explicit item_reader(std::string_view item) : rest_{item} {}
  [[nodiscard]] std::string_view rest() const { return rest_; }

  std::uint64_t ordered() {
    const auto number = ordered_at(rest_);
    rest_.remove_prefix(std::min(rank_bytes, rest_.size()));
    return number;
  }
  std::uint64_t number() {
    const auto first = byte();
    if (first < 0xf8)
      return first;
    std::uint64_t number = 0;
    for (auto left = first - 0xf7; left > 0; --left)
      number = number << 8 | byte();
    return number;
  }
  stream_id id() {
    const auto ms = ordered();
    return {ms, number()};
  }

private:
  std::uint64_t byte() {
    if (rest_.empty())
      return 0;
    const auto first = static_cast<unsigned char>(rest_.front());
    rest_.remove_prefix(1);
    return first;
  }

  std::string_view rest_;
};

inline std::string key_of(std::uint64_t owner, std::string_view name = {}) {
  std::string key;
  append_ordered(key, owner);
  key += name;
  return key;
}

/// Returns the key of a consumer's `active` time among the members. No member has such a number.
inline std::string key_of_activity(std::uint64_t consumer) {
  return key_of(consumer | std::uint64_t{1} << 63);
}

inline std::string key_of(stream_id id) {
  std::string key;
  append_ordered(key, id.ms);
  append_short(key, id.seq);
  return key;
}

inline std::string key_of(std::uint64_t owner, stream_id id) {
  std::string key;
  key.reserve(48); // With what follows.
  append_ordered(key, owner);
  append_ordered(key, id.ms);
  append_short(key, id.seq);
  return key;
}

} // namespace troupe::kv
