/// \file
/// Replies of one client on their way to its connection, piece by piece.
#pragma once

#include "troupe/shared_bytes.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <memory>
#include <utility>
#include <vector>

namespace troupe::resp {

/// A large value that goes out from where the store has it.
struct shared_output {
  std::uint64_t at = 0; ///< So many copied bytes of the client's replies go before it, counted from the first reply.
  shared_bytes bytes;
  std::shared_ptr<void> counted = {}; ///< See `repeated_output`.
};

/// A client that was once told much must not cost that for ever. So what is said gathers here, and the connection gets
/// no more than a piece at a time.
class outbox {
public:
  /// What the connection has at a time.
  static constexpr std::size_t piece_bytes = std::size_t{64} << 10;

  /// Where more is said, at its end. Valid until the next call.
  [[nodiscard]] std::vector<char>& end() {
    // One that grew on would be copied as a whole each time, and all clients would wait for that.
    if (said_.back().size() >= part_bytes)
      said_.emplace_back();
    return said_.back();
  }

  /// Adds values in the order of their places. Nothing behind such a place may have been handed over.
  void share(std::vector<shared_output> values) {
    for (auto& each : values)
      shared_.push_back(std::move(each));
  }

  /// The size of the shared value that goes next, or has begun to go; 0 if copied bytes do.
  [[nodiscard]] std::size_t next_shared_bytes() const { return is_at_shared() ? shared_.front().bytes.size() : 0; }

  /// What is handed over of a shared value, and still takes memory until the rest is.
  [[nodiscard]] std::size_t lingering_bytes() const { return shared_at_; }

  /// Appends to `wire` what the connection may have now; returns whether there was anything.
  bool hand_over(std::vector<char>& wire) {
    const auto before = handed_;
    while (handed_ < piece_bytes && (at_ < said_.front().size() || is_at_shared()))
      handed_ += is_at_shared() ? hand_over_shared(wire) : hand_over_copied(wire);
    return handed_ > before;
  }

  /// The connection has written `bytes` of what was handed over.
  void written(std::size_t bytes) { handed_ -= bytes; }

private:
  static constexpr std::size_t part_bytes = std::size_t{1} << 20;

  [[nodiscard]] bool is_at_shared() const { return !shared_.empty() && shared_.front().at == copied_; }

  std::size_t hand_over_copied(std::vector<char>& wire) {
    const auto& part = said_.front();
    auto count = std::min(piece_bytes - handed_, part.size() - at_);
    if (!shared_.empty())
      count = std::min<std::size_t>(count, shared_.front().at - copied_);
    wire.insert(wire.end(), part.data() + at_, part.data() + at_ + count);
    at_ += count;
    copied_ += count;
    let_go();
    return count;
  }

  std::size_t hand_over_shared(std::vector<char>& wire) {
    const auto value = shared_.front().bytes.view();
    const auto piece = value.substr(shared_at_, piece_bytes - handed_);
    wire.insert(wire.end(), piece.begin(), piece.end());
    shared_at_ += piece.size();
    if (shared_at_ == value.size()) {
      shared_.pop_front();
      shared_at_ = 0;
    }
    return piece.size();
  }

  void let_go() {
    auto& part = said_.front();
    if (at_ == part.size() && said_.size() > 1) {
      said_.pop_front();
      at_ = 0;
      return;
    }
    if (at_ < part.size() && at_ < part.size() / 2)
      return; // So each byte is moved once at most, on average.
    part.erase(part.begin(), part.begin() + static_cast<std::ptrdiff_t>(at_));
    at_ = 0;
    if (part.capacity() > piece_bytes && part.size() < part.capacity() / 4)
      part.shrink_to_fit();
  }

  std::deque<std::vector<char>> said_ = std::deque<std::vector<char>>(1); ///< In parts; there is always one.
  std::size_t at_ = 0;                                                    ///< Up to here the first part is handed over.
  std::size_t handed_ = 0;                                                ///< And not written.
  std::uint64_t copied_ = 0;        ///< Of all parts that there ever were, so much is handed over.
  std::list<shared_output> shared_; ///< An empty list takes no memory, and most clients never have one.
  std::size_t shared_at_ = 0;       ///< Up to here the first of them is handed over.
};

} // namespace troupe::resp
