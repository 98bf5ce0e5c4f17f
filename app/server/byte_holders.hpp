/// \file
/// Sums up what clients hold of one kind of memory, and knows who holds much.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>

namespace troupe::resp {

class byte_holders {
public:
  /// Changes a client's share from `counted` to `bytes`, and stores that in `counted`.
  void count(std::uint64_t client, std::size_t& counted, std::size_t bytes) {
    const auto before = std::exchange(counted, bytes);
    sum_ += bytes - before;
    if (before >= much_bytes && before != bytes)
      large_.erase({before, ~client});
    if (bytes >= much_bytes && before != bytes)
      large_.emplace(bytes, ~client);
  }

  [[nodiscard]] std::size_t sum() const { return sum_; }
  /// Returns the client that holds most; of equals, the oldest. Returns nothing if all hold little.
  [[nodiscard]] std::optional<std::uint64_t> largest() const {
    return large_.empty() ? std::nullopt : std::optional{~large_.rbegin()->second};
  }

private:
  /// Most steps of most clients stay below this, and cost no look-up. 10,000 such shares exceed no default bound.
  static constexpr std::size_t much_bytes = std::size_t{16} << 10;

  std::size_t sum_ = 0;
  std::set<std::pair<std::size_t, std::uint64_t>> large_; ///< Bytes, and the complement of the client's id.
};

} // namespace troupe::resp
