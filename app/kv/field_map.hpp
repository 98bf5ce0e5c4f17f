/// \file
/// Fields and their values: what a hash is, a set without values, and the members of a sorted set with their scores.
#pragma once

#include "app/kv/cursor.hpp"
#include "app/kv/hash.hpp"
#include "app/kv/sequence.hpp"

#include <optional>
#include <string_view>

namespace troupe::kv {

/// Byte strings by byte strings. A small one is a row in the order in which fields were added, as clients of Redis see
/// it. Once it has had more than `most_small`, or a field or value of more than `small_bytes`, it is kept in the order
/// of the fields' hashes, and stays so. For `now` see `sequence`.
class field_map {
public:
  static constexpr std::uint16_t small_fields = 128;
  static constexpr std::size_t small_bytes = 64;

  struct entry {
    std::string_view field;
    std::string_view value;
  };

  explicit field_map(std::uint16_t most_small = small_fields) : most_small_{most_small} {}

  [[nodiscard]] std::uint64_t size() const { return items_.size(); }
  [[nodiscard]] bool is_small() const { return is_small_; }
  /// Of the longest field or value that it was given since it was made or read; never more than 65535.
  [[nodiscard]] std::uint16_t longest() const { return longest_; }
  /// A checksum of what it holds, whatever the order.
  [[nodiscard]] std::uint64_t sum() const { return sum_; }

  /// Valid until the next change.
  [[nodiscard]] std::optional<std::string_view> find(std::string_view field) const;
  /// Says whether the field is new. A small map stays so for a field and value of up to `most_small_bytes`.
  bool put(generation now, std::string_view field, std::string_view value, std::size_t most_small_bytes = small_bytes);
  /// Says whether it was there.
  bool erase(generation now, std::string_view field);

  /// The field at any place: so one is drawn by chance.
  [[nodiscard]] entry at(std::uint64_t place) const { return entry_of(items_.at(place)); }
  /// Calls `see(entry)` from a place on until it returns false.
  template <class F>
  void walk(F see, std::uint64_t from = 0) const {
    items_.walk(from, [&](std::string_view item) { return static_cast<bool>(see(entry_of(item))); });
  }

  /// For SCAN: calls `see(entry)` for at least `count` fields from the cursor on, and returns the next cursor; 0 at the
  /// end. What is there all the while is seen at least once, whatever else comes and goes.
  template <class F>
  [[nodiscard]] std::uint64_t scan(std::uint64_t cursor, std::uint64_t count, F see,
                                   cursor_form form = cursor_form::whole_hash) const {
    if (is_small_) {
      walk([&](const entry& each) { return see(each), true; });
      return 0;
    }
    std::uint64_t next = 0;
    std::uint64_t last = 0;
    std::uint64_t seen = 0;
    const auto first = items_.first_not_before(hash_at(form, cursor), [](std::string_view) { return false; });
    items_.walk(first, [&](std::string_view item) {
      const auto rank = ordered_at(item);
      next = seen < count ? 0 : cursor_between(form, last, rank);
      if (next != 0)
        return false;
      last = rank;
      ++seen;
      see(entry_of(item));
      return true;
    });
    return next;
  }

  /// The rows it is made of, for snapshots; `from_rows` is its inverse and throws std::runtime_error for anything else.
  [[nodiscard]] const sequence& row() const { return items_; }
  static field_map from_row(sequence items, bool is_small, std::uint16_t most_small = small_fields);
  /// An equal one that shares nothing.
  [[nodiscard]] field_map copied(generation now) const;
  /// Returns the same fields in the order of their hashes, sharing nothing. No `fork_budget` counts that map.
  [[nodiscard]] field_map hashed(generation now) const;

private:
  struct position;

  [[nodiscard]] entry entry_of(std::string_view item) const {
    const auto* at = item.data() + (is_small_ ? 0 : sizeof(std::uint64_t));
    const auto field = take_item(at);
    return {field, {at, static_cast<std::size_t>(item.data() + item.size() - at)}};
  }
  [[nodiscard]] position position_of(std::string_view field, std::uint64_t hash) const;
  [[nodiscard]] std::optional<std::uint64_t> hash_of_neighbour(std::string_view item) const;
  void note_length(const entry& given);
  void make_large(generation now);

  sequence items_;
  std::uint64_t sum_ = 0;
  std::uint16_t most_small_;
  std::uint16_t longest_ = 0;
  bool is_small_ = true;
};

} // namespace troupe::kv
