/// \file
/// Checks an RDB file that comes in pieces. Its last bytes are the checksum of all others.
#pragma once

#include "app/commands/rdb/dump_bytes.hpp"

#include <algorithm>
#include <string>

namespace troupe::backup {

class rdb_checksum {
public:
  void add(std::string_view piece) {
    tail_ += piece;
    const auto summed = tail_.size() - std::min(tail_.size(), tail_bytes);
    sum_ = commands::dump::checksum(std::string_view{tail_}.substr(0, summed), sum_);
    tail_.erase(0, summed);
  }

  /// Returns whether the pieces so far are a whole file.
  [[nodiscard]] bool matches() const {
    return tail_.size() == tail_bytes && commands::dump::number_at(tail_, 0, tail_bytes) == sum_;
  }

private:
  static constexpr std::size_t tail_bytes = 8;

  std::uint64_t sum_ = 0;
  std::string tail_;
};

} // namespace troupe::backup
