/// \file
/// Upper bounds of the memory that restored keys take in a node, as malloc counts it.
#pragma once

#include "app/kv/record.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace troupe::backup {

/// Bounds a `kv::sequence` that only grows, whatever the order of its insertions.
class row_bound {
public:
  void add(std::size_t item_bytes);
  /// Returns the bound in bytes. `is_appended`: each item goes behind all others.
  [[nodiscard]] std::uint64_t bytes(bool is_appended = false) const;
  [[nodiscard]] std::uint64_t items() const { return items_; }
  /// Returns the size of the longest item, with its length.
  [[nodiscard]] std::uint64_t longest() const { return longest_; }

private:
  std::uint64_t items_ = 0;
  std::uint64_t packed_ = 0; ///< The items with their lengths.
  std::uint64_t spare_ = 0;  ///< The unused room that their leaves may have.
  std::uint64_t longest_ = 0;
};

/// Bounds one key from its parts, and keeps none of them. The entry for its deadline is not included.
class key_bound {
public:
  explicit key_bound(std::size_t name_bytes) : name_bytes_{name_bytes} {}

  void add(const kv::record& part);
  /// Returns the bound in bytes.
  [[nodiscard]] std::uint64_t bytes() const;

private:
  std::size_t name_bytes_;
  kv::kind kind_ = kv::kind::string;
  std::size_t head_bytes_ = 0; ///< What the record holds of the value.
  std::vector<row_bound> rows_;
};

/// Returns the size of a key's item in its database's row of deadlines.
[[nodiscard]] constexpr std::size_t deadline_item_bytes(std::size_t name_bytes) {
  return sizeof(std::int64_t) + name_bytes;
}

} // namespace troupe::backup
