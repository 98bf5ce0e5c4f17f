#include "app/kv/sequence_leaf.hpp"

#include "messages/allocation_meter.hpp"

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <new>

namespace troupe::kv {

namespace {

using node = sequence_node;
using link = sequence_link;

/// A leaf that holds more than one item is no larger.
constexpr std::size_t leaf_bytes = 1024;

char* bytes_of(node& leaf) {
  return reinterpret_cast<char*>(&leaf) + sizeof(node);
}
const char* bytes_of(const node& leaf) {
  return reinterpret_cast<const char*>(&leaf) + sizeof(node);
}

std::size_t packed_bytes(std::string_view item) {
  std::size_t length_bytes = 1;
  for (auto length = item.size(); length >= 0x80; length >>= 7)
    ++length_bytes;
  return length_bytes + item.size();
}

void pack(char* to, std::string_view item) {
  auto length = item.size();
  for (; length >= 0x80; length >>= 7)
    *to++ = static_cast<char>(length | 0x80);
  *to++ = static_cast<char>(length);
  if (!item.empty())
    std::memcpy(to, item.data(), item.size());
}

std::size_t offset_of(const node& leaf, std::uint64_t place) {
  if (place == leaf.count)
    return leaf.used;
  const auto* at = bytes_of(leaf);
  for (; place > 0; --place)
    static_cast<void>(take_item(at));
  return static_cast<std::size_t>(at - bytes_of(leaf));
}

link make_leaf(generation now, std::size_t used, bool is_to_grow = true) {
  // The C library's blocks end 8 bytes before a multiple of 16; larger leaves get room for some items more.
  const auto spare =
      is_to_grow && used > leaf_bytes / 4 && used < leaf_bytes ? std::min(used / 8, leaf_bytes - used) : 0;
  const auto wanted = sizeof(node) + used + spare;
  const auto whole = (wanted + 8 + 15) / 16 * 16 - 8;
  auto* place = std::malloc(whole);
  if (place == nullptr)
    throw std::bad_alloc{};
  allocation_meter::note(whole);
  auto* made = new (place) node{now};
  made->room = static_cast<std::uint32_t>(whole - sizeof(node));
  made->used = static_cast<std::uint32_t>(used);
  return link{made};
}

link leaf_of(generation now, std::string_view item) {
  auto made = make_leaf(now, packed_bytes(item));
  pack(bytes_of(*made), item);
  made->count = 1;
  return made;
}

/// A leaf with the items between two offsets of another.
link cut_out(const node& leaf, generation now, std::size_t from, std::size_t to, std::size_t count,
             bool is_to_grow = true) {
  auto part = make_leaf(now, to - from, is_to_grow);
  std::memcpy(bytes_of(*part), bytes_of(leaf) + from, to - from);
  part->count = static_cast<std::uint16_t>(count);
  return part;
}

/// Puts `size` bytes in the place of those from `from` to `to`, and returns where they are to be written. The leaf is
/// then of generation `now`.
char* splice(link& leaf, generation now, std::size_t from, std::size_t to, std::size_t size) {
  const auto used = leaf->used - (to - from) + size;
  const bool is_much_too_large = leaf->room > used + leaf_bytes / 4 && leaf->room > used + used / 2;
  if (leaf->made != now || used > leaf->room || is_much_too_large) {
    auto moved = make_leaf(now, used);
    std::memcpy(bytes_of(*moved), bytes_of(*leaf), from);
    std::memcpy(bytes_of(*moved) + from + size, bytes_of(*leaf) + to, leaf->used - to);
    moved->count = leaf->count;
    leaf = std::move(moved);
  } else {
    std::memmove(bytes_of(*leaf) + from + size, bytes_of(*leaf) + to, leaf->used - to);
    leaf->used = static_cast<std::uint32_t>(used);
  }
  return bytes_of(*leaf) + from;
}

void add_in_place(link& leaf, generation now, std::size_t at, std::string_view item) {
  pack(splice(leaf, now, at, at, packed_bytes(item)), item);
  ++leaf->count;
}

struct cut {
  std::size_t offset = 0;
  std::uint64_t place = 0;
};

/// Where the second half of a leaf begins. At least one item stands before and one behind, if there are two.
cut middle_of(const node& leaf) {
  cut middle;
  for (const auto* at = bytes_of(leaf); middle.offset < leaf.used / 2; ++middle.place) {
    static_cast<void>(take_item(at));
    const auto next = static_cast<std::size_t>(at - bytes_of(leaf));
    if (next == leaf.used)
      break; // The last item goes right, however large.
    middle.offset = next;
  }
  return middle;
}

} // namespace

std::size_t bytes_in_leaf(std::string_view item) {
  return packed_bytes(item);
}

link empty_leaf(generation now) {
  return make_leaf(now, 0);
}

std::vector<link> leaves_of(generation now, std::uint64_t count, const item_source& next) {
  std::vector<link> leaves;
  std::array<char, leaf_bytes> packed;
  std::size_t used = 0;
  std::uint16_t items = 0;
  const auto end_leaf = [&] {
    if (items == 0)
      return;
    auto& leaf = *leaves.emplace_back(make_leaf(now, used, false));
    std::memcpy(bytes_of(leaf), packed.data(), std::exchange(used, 0));
    leaf.count = std::exchange(items, 0);
  };
  for (; count > 0; --count) {
    const auto item = next();
    const auto size = packed_bytes(item);
    if (used + size > leaf_bytes)
      end_leaf();
    if (size > leaf_bytes) {
      leaves.push_back(leaf_of(now, item));
      continue;
    }
    pack(packed.data() + used, item);
    used += size;
    ++items;
  }
  end_leaf();
  return leaves;
}

link copy_of_leaf(const node& leaf, generation now) {
  return cut_out(leaf, now, 0, leaf.used, leaf.count);
}

void free_leaf(node* leaf) {
  leaf->~node();
  std::free(leaf);
}

std::size_t leaf_memory(const node& leaf) {
  return sizeof(node) + leaf.room + 8;
}

std::string_view item_in_leaf(const node& leaf, std::uint64_t place) {
  const auto* at = bytes_of(leaf) + offset_of(leaf, place);
  return take_item(at);
}

sequence::found first_in_leaf(const node& leaf, std::uint64_t rank, item_test is_before) {
  std::uint64_t place = 0;
  const auto* at = bytes_of(leaf);
  for (const auto* end = at + leaf.used; at < end; ++place) {
    const auto item = take_item(at);
    const auto its = ordered_at(item);
    if (its > rank || (its == rank && !is_before(item)))
      return {place, item};
  }
  return {place, {}};
}

sequence::found first_number_in_leaf(const node& leaf, std::uint64_t number) {
  const auto item_at = [&](std::uint64_t place) {
    return std::string_view{bytes_of(leaf) + place * (1 + sizeof number) + 1, sizeof number};
  };
  std::uint64_t place = 0;
  for (std::uint64_t end = leaf.count; place < end;) {
    const auto middle = (place + end) / 2;
    if (ordered_at(item_at(middle)) < number)
      place = middle + 1;
    else
      end = middle;
  }
  return {place, place < leaf.count ? item_at(place) : std::string_view{}};
}

std::string_view packed_items(const node& leaf, std::uint64_t place) {
  return std::string_view{bytes_of(leaf), leaf.used}.substr(offset_of(leaf, place));
}

bool walk_leaf_back(const node& leaf, std::uint64_t end, item_test see) {
  std::array<std::uint32_t, leaf_bytes + 1> offsets; // An item has one byte at least.
  const auto* at = bytes_of(leaf);
  for (std::uint64_t i = 0; i < end; ++i) {
    offsets[i] = static_cast<std::uint32_t>(at - bytes_of(leaf));
    static_cast<void>(take_item(at));
  }
  while (end > 0) {
    const auto* item = bytes_of(leaf) + offsets[--end];
    if (!see(take_item(item)))
      return false;
  }
  return true;
}

added_nodes insert_in_leaf(link& leaf, generation now, std::uint64_t place, std::string_view item, bool grows_at_end) {
  added_nodes added;
  const auto size = packed_bytes(item);
  const auto at = offset_of(*leaf, place);
  if (leaf->count == 0 || leaf->used + size <= leaf_bytes) {
    add_in_place(leaf, now, at, item);
    return added;
  }
  if (place == 0) { // Of the whole sequence: any other item goes behind the one before it.
    added.add(std::exchange(leaf, leaf_of(now, item)));
    return added;
  }
  const auto middle = middle_of(*leaf);
  const bool goes_right = place > middle.place;
  const auto its_half = goes_right ? leaf->used - middle.offset : middle.offset;
  if (!grows_at_end && size <= leaf_bytes / 4 && its_half + size <= leaf_bytes) {
    auto right = cut_out(*leaf, now, middle.offset, leaf->used, leaf->count - middle.place);
    leaf = cut_out(*leaf, now, 0, middle.offset, middle.place);
    add_in_place(goes_right ? right : leaf, now, goes_right ? at - middle.offset : at, item);
    added.add(std::move(right));
    return added;
  }
  added.add(leaf_of(now, item));
  if (place < leaf->count) {
    added.add(cut_out(*leaf, now, at, leaf->used, leaf->count - place));
    leaf = cut_out(*leaf, now, 0, at, place);
  } else if (leaf->made == now && leaf->room >= leaf->used + 16) {
    leaf = cut_out(*leaf, now, 0, leaf->used, leaf->count, false);
  }
  return added;
}

bool replace_in_leaf(link& leaf, generation now, std::uint64_t place, std::string_view item) {
  const auto from = offset_of(*leaf, place);
  const auto* behind = bytes_of(*leaf) + from;
  const auto old = packed_bytes(take_item(behind));
  const auto size = packed_bytes(item);
  if (leaf->used - old + size > leaf_bytes && leaf->count > 1)
    return false;
  pack(splice(leaf, now, from, from + old, size), item);
  return true;
}

void erase_in_leaf(link& leaf, generation now, std::uint64_t from, std::uint64_t to) {
  static_cast<void>(splice(leaf, now, offset_of(*leaf, from), offset_of(*leaf, to), 0));
  leaf->count = static_cast<std::uint16_t>(leaf->count - (to - from));
}

bool can_merge_leaves(const node& left, const node& right) {
  return left.used + right.used <= leaf_bytes * 3 / 4;
}

void merge_leaves(link& left, generation now, const node& right) {
  auto* to = splice(left, now, left->used, left->used, right.used);
  std::memcpy(to, bytes_of(right), right.used);
  left->count = static_cast<std::uint16_t>(left->count + right.count);
}

} // namespace troupe::kv
