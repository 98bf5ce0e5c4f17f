/// \file
/// The leaves of a sequence's tree: items packed one behind the other. Only sequence.cpp uses them.
///
/// What changes a leaf leaves one of generation `now` in the link, with the same items but for the change.
#pragma once

#include "app/kv/sequence.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::kv {

using sequence_link = held<sequence_node>;

/// What an insertion has added behind the node it went to.
struct added_nodes {
  static constexpr std::size_t most = 2;
  std::array<sequence_link, most> nodes;
  std::size_t count = 0;
  void add(sequence_link more) { nodes[count++] = std::move(more); }
};

/// Returns what the item adds to a leaf's `used`.
[[nodiscard]] std::size_t bytes_in_leaf(std::string_view item);

[[nodiscard]] sequence_link empty_leaf(generation now);
/// Packs the next `count` items into full leaves.
[[nodiscard]] std::vector<sequence_link> leaves_of(generation now, std::uint64_t count, const item_source& next);
/// A copy that shares nothing.
[[nodiscard]] sequence_link copy_of_leaf(const sequence_node& leaf, generation now);
void free_leaf(sequence_node* leaf);
[[nodiscard]] std::size_t leaf_memory(const sequence_node& leaf);

/// The item at a place that there is. Valid until the next change.
[[nodiscard]] std::string_view item_in_leaf(const sequence_node& leaf, std::uint64_t place);
/// See `sequence::find` and `sequence::find_number`.
[[nodiscard]] sequence::found first_in_leaf(const sequence_node& leaf, std::uint64_t rank, item_test is_before);
[[nodiscard]] sequence::found first_number_in_leaf(const sequence_node& leaf, std::uint64_t number);
/// Returns the items from a place on, for `take_item`.
[[nodiscard]] std::string_view packed_items(const sequence_node& leaf, std::uint64_t place);
/// Calls `see` with the items before `end`, backwards, until it returns false. Returns whether it never did.
bool walk_leaf_back(const sequence_node& leaf, std::uint64_t end, item_test see);

/// `grows_at_end`: it is the last leaf, and what it holds stands before the item; then it stays as full as it is.
added_nodes insert_in_leaf(sequence_link& leaf, generation now, std::uint64_t place, std::string_view item,
                           bool grows_at_end);
/// False, and nothing done, if the leaf has no room for the item.
[[nodiscard]] bool replace_in_leaf(sequence_link& leaf, generation now, std::uint64_t place, std::string_view item);
/// Removes the items from `from` to `to`.
void erase_in_leaf(sequence_link& leaf, generation now, std::uint64_t from, std::uint64_t to);
[[nodiscard]] bool can_merge_leaves(const sequence_node& left, const sequence_node& right);
/// Appends the right one to the left one.
void merge_leaves(sequence_link& left, generation now, const sequence_node& right);

} // namespace troupe::kv
