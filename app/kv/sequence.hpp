/// \file
/// What lists, sets, hashes, sorted sets and streams are kept in: byte strings in a row, found by their place or by
/// their order.
#pragma once

#include "app/kv/counted.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>

namespace troupe::kv {

/// Part of a sequence. A leaf: `used` bytes of items lie right behind it, each a length of 7 bits per byte and its
/// bytes. Or an inner node, which only sequence.cpp knows.
struct sequence_node : counted {
  using counted::counted;
  std::uint32_t used = 0;
  std::uint32_t room = 0;
  std::uint16_t count = 0; ///< Items, or children.
  bool is_leaf = true;
};
void release(sequence_node* node);

/// Returns the packed item at `at`, and moves `at` behind it.
[[gnu::always_inline]] inline std::string_view take_item(const char*& at) {
  std::size_t length = static_cast<unsigned char>(*at++);
  if (length >= 0x80) [[unlikely]] {
    length &= 0x7f;
    for (unsigned shift = 7;; shift += 7) {
      const auto byte = static_cast<unsigned char>(*at++);
      length |= static_cast<std::size_t>(byte & 0x7f) << shift;
      if (byte < 0x80)
        break;
    }
  }
  const std::string_view item{at, length};
  at += length;
  return item;
}

/// Appends a number so that texts compare, byte by byte, as the numbers do.
void append_ordered(std::string& out, std::uint64_t number);
/// Reads the number at the beginning of an item; a shorter item counts as if zeros followed.
[[nodiscard]] std::uint64_t ordered_at(std::string_view item);

/// Any callable that takes an item and returns bool; it is called only while the function that was given it runs.
class item_test {
public:
  template <class F>
  requires(!std::is_same_v<F, item_test>)
      item_test(const F& test) // NOLINT(google-explicit-constructor): a lambda is to be given as it is.
      : test_{std::addressof(test)}, call_{[](const void* held, std::string_view item) {
          return static_cast<bool>((*static_cast<const F*>(held))(item));
        }} {}
  bool operator()(std::string_view item) const { return call_(test_, item); }

private:
  const void* test_;
  bool (*call_)(const void*, std::string_view);
};

/// Returns the next item, which stays valid until the next call.
using item_source = std::function<std::string_view()>;

/// Items in a row, in a counted B+-tree whose leaves hold them packed. Finding a place, adding and removing there take
/// time in proportion to the logarithm of the size.
///
/// Copies cost nothing and share everything. Written by one thread; `now` is the store's present generation, and what
/// was made in an older one is copied before it is written to, since a view may show it (see counted.hpp). So two
/// sequences that are written to in one generation must not share nodes: `copied` makes one that does not.
class sequence {
public:
  /// A place, and its item until the next change. Behind the last place the item is empty.
  struct found {
    std::uint64_t place = 0;
    std::string_view item;
  };

  /// Makes a sequence of the next `count` items. It writes each node once, and charges no `fork_budget`.
  [[nodiscard]] static sequence of(generation now, std::uint64_t count, const item_source& next);

  [[nodiscard]] std::uint64_t size() const;
  [[nodiscard]] bool is_empty() const { return !root_; }
  /// What items and tree take. Walks all nodes.
  [[nodiscard]] std::size_t memory_bytes() const;
  /// Estimates the same in constant time. It follows from the items alone, so all replicas agree on it.
  [[nodiscard]] std::uint64_t live_bytes() const;

  /// The item at a place that there is. Valid until the next change.
  [[nodiscard]] std::string_view at(std::uint64_t place) const;

  void insert(generation now, std::uint64_t place, std::string_view item);
  void push_back(generation now, std::string_view item) { insert(now, size(), item); }
  void replace(generation now, std::uint64_t place, std::string_view item);
  void erase(generation now, std::uint64_t place, std::uint64_t count = 1);
  void clear() { root_ = {}; }
  /// An equal one that shares nothing.
  [[nodiscard]] sequence copied(generation now) const;

  /// Of items in order of their first 8 bytes (`ordered_at`), and where these are equal, of more: the first place whose
  /// item does not come before what is looked for. That has `rank`; `is_before` is asked about items of the same.
  [[nodiscard]] std::uint64_t first_not_before(std::uint64_t rank, item_test is_before) const {
    return find(rank, is_before).place;
  }
  /// Returns that place with its item.
  [[nodiscard]] found find(std::uint64_t rank, item_test is_before) const;
  /// Does the same faster. All items must have exactly 8 bytes.
  [[nodiscard]] found find_number(std::uint64_t number) const;

  /// Calls `see` with the items from `place` on, until it returns false. Returns whether it never did. The sequence
  /// must stay as it is meanwhile.
  template <class F>
  bool walk(std::uint64_t place, const F& see) const {
    return walk_leaves(place, [&see](std::string_view packed) {
      for (const auto *at = packed.data(), *end = at + packed.size(); at < end;)
        if (!see(take_item(at)))
          return false;
      return true;
    });
  }
  /// The same backwards: from the item at `place` down to the first.
  bool walk_back(std::uint64_t place, item_test see) const;

private:
  /// Calls `see` with the packed items of each leaf, so that `walk` needs no indirect call for an item.
  bool walk_leaves(std::uint64_t place, item_test see) const;
  template <class F>
  [[nodiscard]] found find_by(std::uint64_t rank, item_test is_before, F find_in_leaf) const;
  [[nodiscard]] std::uint64_t packed_bytes() const;
  void set_packed_bytes(generation now, std::uint64_t bytes);

  held<sequence_node> root_;
};

} // namespace troupe::kv
