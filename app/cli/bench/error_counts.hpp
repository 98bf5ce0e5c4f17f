/// \file
/// What went wrong, by its words, and what a user can do about it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::bench {

/// A server's error is shown up to this length. Troupe's own fit.
inline constexpr std::size_t most_error_bytes = 200;

/// Counts requests that failed by the words they failed with. Keeps a few different ones: a server may put a number of
/// its own into each.
class error_counts {
public:
  void add(std::string_view words, std::uint64_t requests);

  [[nodiscard]] std::uint64_t total() const { return total_; }
  /// The most frequent first.
  [[nodiscard]] std::vector<std::pair<std::string, std::uint64_t>> sorted() const;

private:
  std::vector<std::pair<std::string, std::uint64_t>> counts_; ///< In the order in which they came.
  std::uint64_t total_ = 0;
};

/// A server's error as it is shown, with what to do about it if that is known here.
[[nodiscard]] std::string with_remedy(std::string_view error);

} // namespace troupe::bench
