/// \file
/// The view of a shard at the target, until its copy takes the first commands.
#pragma once

#include "troupe/state_machine.hpp"

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::sharding {

/// Holds the bytes that have arrived, because a snapshot needs them.
///
/// A node that is also in the source has a *twin*: a machine that shares the memory of its own replica's shard.
/// Bytes that equal the twin's view are not kept, and the twin becomes the copy. A twin that differs is dropped.
/// So a twin changes no replicated state, whenever it comes.
class arriving_view {
public:
  /// `piece` must not be empty.
  void add(std::string piece);
  /// Takes a twin, unless there is one.
  void compare_with(std::shared_ptr<state_machine> twin);
  /// Called once the view is whole. Returns the twin if its view is equal; otherwise null, and `pieces` has all bytes.
  [[nodiscard]] std::shared_ptr<state_machine> finish();

  [[nodiscard]] bool empty() const { return equal_bytes_ == 0 && pieces_.empty(); }
  /// Returns the bytes that no twin stands for.
  [[nodiscard]] std::vector<shared_bytes> pieces() const { return {pieces_.begin(), pieces_.end()}; }
  /// Returns the size of `pieces`.
  [[nodiscard]] std::uint64_t held_bytes() const;
  /// Returns all bytes that have arrived.
  [[nodiscard]] std::unique_ptr<state_view> save() const;

private:
  void compare(std::size_t most_pieces);
  [[nodiscard]] bool is_next_of_twin(std::string_view bytes);
  void drop_twin();

  std::shared_ptr<state_machine> twin_;
  std::unique_ptr<state_view> twins_view_;
  std::string chunk_; ///< Of that view.
  std::size_t chunk_at_ = 0;
  std::uint64_t equal_bytes_ = 0; ///< They precede `pieces_`.
  std::deque<shared_bytes> pieces_;
};

} // namespace troupe::sharding
