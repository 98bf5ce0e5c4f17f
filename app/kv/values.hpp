/// \file
/// What a key can stand for beside a string: lists, sets, sorted sets and hashes. Streams are in stream.hpp.
///
/// Each is cheap to copy and then shares its parts; for `now`, and what may share with what, see `sequence`. `sum` is a
/// checksum that is equal for equal contents. `rows` and `about` are all that a value is made of, for snapshots and
/// copies; `from_rows` makes it of them, and throws std::runtime_error if they are none. `rows_for` says how many rows
/// there are, by `about`. For `live_bytes` see `sequence`.
#pragma once

#include "app/kv/field_map.hpp"
#include "app/kv/sequence.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::kv {

enum class kind : std::uint8_t { string, list, set, sorted_set, hash, stream };

class list_value {
public:
  static constexpr auto of = kind::list;
  [[nodiscard]] std::uint64_t size() const { return items_.size(); }
  [[nodiscard]] std::uint64_t sum() const { return sum_; }
  [[nodiscard]] const sequence& items() const { return items_; }
  [[nodiscard]] std::uint64_t live_bytes() const { return items_.live_bytes(); }

  void push_front(generation now, std::string_view item);
  void push_back(generation now, std::string_view item);
  void replace(generation now, std::uint64_t place, std::string_view item);
  /// Takes time in proportion to what stands before or behind the place, whichever is less.
  void insert(generation now, std::uint64_t place, std::string_view item);
  /// Removes items. Takes time in proportion to their number and to what stands before or behind, whichever is less.
  void erase(generation now, std::uint64_t place, std::uint64_t count = 1);
  /// Removes the items at these places, in ascending order. Takes time in proportion to the size.
  void erase_all(generation now, const std::vector<std::uint64_t>& places);

  [[nodiscard]] std::string about() const { return {}; }
  [[nodiscard]] static std::size_t rows_for(std::string_view) { return 1; }
  [[nodiscard]] std::vector<sequence> rows() const { return {items_}; }
  static list_value from_rows(std::string_view about, std::vector<sequence> rows, generation now);

private:
  [[nodiscard]] std::uint64_t sum_of(std::uint64_t place, std::uint64_t count) const;

  sequence items_;
  std::uint64_t sum_ = 0;
};

/// Integers in their order as long as there is nothing else, and up to 512 of them; then a `field_map` without values.
class set_value {
public:
  static constexpr auto of = kind::set;
  static constexpr std::uint64_t most_integers = 512;

  [[nodiscard]] std::uint64_t size() const { return is_integers_ ? integers_.size() : members_.size(); }
  [[nodiscard]] std::uint64_t sum() const { return is_integers_ ? sum_ : members_.sum(); }
  [[nodiscard]] std::uint64_t live_bytes() const { return (is_integers_ ? integers_ : members_.row()).live_bytes(); }
  [[nodiscard]] bool is_integers() const { return is_integers_; }
  /// Whether it was given anything but integers since it was made or read, or since `look_for_text`.
  [[nodiscard]] bool has_had_text() const { return has_had_text_; }
  void look_for_text();

  [[nodiscard]] bool contains(std::string_view member) const;
  /// Says whether it is new.
  bool add(generation now, std::string_view member);
  /// Says whether it was there.
  bool erase(generation now, std::string_view member);
  [[nodiscard]] std::string at(std::uint64_t place) const;
  /// Calls `see(std::string_view)` with each member until it returns false.
  template <class F>
  void walk(F see) const {
    if (is_integers_)
      integers_.walk(0, [&](std::string_view item) { return static_cast<bool>(see(std::string_view{text_of(item)})); });
    else
      members_.walk([&](const field_map::entry& each) { return see(each.field); });
  }
  /// See `field_map::scan`.
  template <class F>
  [[nodiscard]] std::uint64_t scan(std::uint64_t cursor, std::uint64_t count, F see, cursor_form form) const {
    if (!is_integers_)
      return members_.scan(
          cursor, count, [&](const field_map::entry& each) { see(each.field); }, form);
    walk([&](std::string_view member) { return see(member), true; });
    return 0;
  }

  [[nodiscard]] std::string about() const { return is_integers_ ? "i" : members_.is_small() ? "s" : "l"; }
  [[nodiscard]] static std::size_t rows_for(std::string_view) { return 1; }
  [[nodiscard]] std::vector<sequence> rows() const { return {is_integers_ ? integers_ : members_.row()}; }
  static set_value from_rows(std::string_view about, std::vector<sequence> rows, generation now);

private:
  [[nodiscard]] static std::string text_of(std::string_view item);

  sequence integers_;
  std::uint64_t sum_ = 0;
  [[no_unique_address]] field_map members_; // What it leaves of its last word, the next ones take.
  bool is_integers_ = true;
  bool has_had_text_ = false;
};

/// The score of each member, which only a large sorted set knows beside its order.
///
/// Its form depends on the replica's history. Take a set that has shrunk from 200 to 100 members: its map stays hashed,
/// but `from_rows` makes a small one, and released logs rely on that. So from `feature::hashed_score_maps` on, a small
/// map is hashed before each use that would show its form: a scan, and a change that a trial counts.
struct score_map : counted {
  score_map(generation now, field_map all) : counted{now}, all{std::move(all)} {}
  field_map all;
};
void release(score_map* map);

/// Members in the order of their scores, and of themselves where these are equal. A small one is that row alone, with
/// scores as short as they can be.
class sorted_set_value {
public:
  static constexpr auto of = kind::sorted_set;
  static constexpr std::uint64_t small_members = 128;
  static constexpr std::size_t small_bytes = 64;

  struct entry {
    double score;
    std::string_view member;
  };

  [[nodiscard]] std::uint64_t size() const { return in_order_.size(); }
  [[nodiscard]] std::uint64_t sum() const { return sum_; }
  [[nodiscard]] bool is_small() const { return !scores_; }
  /// A large one has its members twice. The form of the second row depends on its history, so it is estimated.
  [[nodiscard]] std::uint64_t live_bytes() const {
    return is_small() ? in_order_.live_bytes() : 2 * in_order_.live_bytes() + 10 * size();
  }

  [[nodiscard]] std::optional<double> score(std::string_view member) const;
  /// How many members come before it; nothing if it is not there.
  [[nodiscard]] std::optional<std::uint64_t> rank(std::string_view member) const;
  /// Says whether the member is new. No score is not-a-number.
  bool put(generation now, std::string_view member, double score);
  /// Does what `put` does, without its searches. The member must be new, and come behind all others.
  void push_back(generation now, std::string_view member, double score);
  bool erase(generation now, std::string_view member);
  void erase_range(generation now, std::uint64_t place, std::uint64_t count);

  [[nodiscard]] entry at(std::uint64_t place) const { return entry_of(in_order_.at(place)); }
  /// The first place with a score of at least this, or with a greater one.
  [[nodiscard]] std::uint64_t first_from(double score, bool is_exclusive) const;
  /// Where all scores are equal: the first place with a member that is not before this one, or behind it.
  [[nodiscard]] std::uint64_t first_from(std::string_view member, bool is_exclusive) const;
  /// Calls `see(entry)` from a place on, forwards or backwards, until it returns false.
  template <class F>
  void walk(F see, std::uint64_t from = 0) const {
    in_order_.walk(from, [&](std::string_view item) { return static_cast<bool>(see(entry_of(item))); });
  }
  template <class F>
  void walk_back(F see, std::uint64_t from) const {
    in_order_.walk_back(from, [&](std::string_view item) { return static_cast<bool>(see(entry_of(item))); });
  }
  /// See `field_map::scan`. Unless it `needs_hashed_scores`, replicas may differ: see `score_map`.
  template <class F>
  [[nodiscard]] std::uint64_t scan(std::uint64_t cursor, std::uint64_t count, F see, cursor_form form,
                                   bool needs_hashed_scores) const {
    const auto see_field = [&](const field_map::entry& each) { see(entry{score_of(each.value), each.field}); };
    if (!is_small() && needs_hashed_scores && scores_->all.is_small())
      return scores_->all.hashed(0).scan(cursor, count, see_field, form);
    if (!is_small())
      return scores_->all.scan(cursor, count, see_field, form);
    walk([&](const entry& each) { return see(each), true; });
    return 0;
  }

  [[nodiscard]] std::string about() const { return is_small() ? "s" : "l"; }
  [[nodiscard]] static std::size_t rows_for(std::string_view) { return 1; }
  [[nodiscard]] std::vector<sequence> rows() const;
  static sorted_set_value from_rows(std::string_view about, std::vector<sequence> rows, generation now);

private:
  [[nodiscard]] entry entry_of(std::string_view item) const;
  [[nodiscard]] static double score_of(std::string_view ordered);
  [[nodiscard]] std::string item_of(double score, std::string_view member) const;
  [[nodiscard]] std::uint64_t first_not_before(double score, item_test is_before) const;
  [[nodiscard]] std::uint64_t place_of(double score, std::string_view member) const;
  field_map& scores(generation now);
  void make_large(generation now);

  sequence in_order_;
  held<score_map> scores_; ///< Of a large one only.
  std::uint64_t sum_ = 0;
};

/// The fields of a hash that expire, with their deadlines as scores. Never empty.
struct field_deadlines : counted {
  field_deadlines(generation now, sorted_set_value all) : counted{now}, all{std::move(all)} {}
  sorted_set_value all;
};
void release(field_deadlines* part);

/// Deadlines are in milliseconds of log time, and 0 means none. A field stays past its deadline until it is removed.
class hash_value {
public:
  static constexpr auto of = kind::hash;
  static constexpr std::uint16_t small_fields = 512;
  /// As in Redis. That is in the year 4199, and a score holds it exactly.
  static constexpr std::int64_t latest_deadline = (std::int64_t{1} << 46) - 1;

  field_map fields{small_fields}; ///< A field that may have a deadline is removed with `erase` below.

  [[nodiscard]] std::uint64_t size() const { return fields.size(); }
  [[nodiscard]] std::uint64_t sum() const { return fields.sum() + (deadlines_ ? 3 * deadlines_->all.sum() : 0); }
  [[nodiscard]] std::uint64_t live_bytes() const {
    return fields.row().live_bytes() + (deadlines_ ? 64 + deadlines_->all.live_bytes() : 0);
  }

  [[nodiscard]] bool has_deadlines() const { return static_cast<bool>(deadlines_); }
  [[nodiscard]] std::int64_t deadline(std::string_view field) const {
    return deadlines_ ? static_cast<std::int64_t>(deadlines_->all.score(field).value_or(0)) : 0;
  }
  [[nodiscard]] std::int64_t first_deadline() const { return deadlines_ ? deadline_at(0) : 0; }
  /// Returns the field with `first_deadline`, which must exist.
  [[nodiscard]] std::string_view first_expiring() const { return deadlines_->all.at(0).member; }
  /// Returns the deadline that leaves no field; 0 if some field has none.
  [[nodiscard]] std::int64_t final_deadline() const {
    return deadlines_ && deadlines_->all.size() == size() ? deadline_at(size() - 1) : 0;
  }
  /// Returns how many fields have a deadline before `time`.
  [[nodiscard]] std::uint64_t count_due(std::int64_t time) const {
    return deadlines_ ? deadlines_->all.first_from(static_cast<double>(time), false) : 0;
  }

  /// The field must exist. A deadline beyond `latest_deadline` becomes that.
  void set_deadline(generation now, std::string_view field, std::int64_t time);
  /// Removes a field with its deadline. Returns whether it was there.
  bool erase(generation now, std::string_view field);

  [[nodiscard]] std::string about() const {
    return (fields.is_small() ? "s" : "l") + (deadlines_ ? deadlines_->all.about() : "");
  }
  [[nodiscard]] static std::size_t rows_for(std::string_view about) { return about.size() == 2 ? 2 : 1; }
  [[nodiscard]] std::vector<sequence> rows() const;
  static hash_value from_rows(std::string_view about, std::vector<sequence> rows, generation now);

private:
  [[nodiscard]] std::int64_t deadline_at(std::uint64_t place) const {
    return static_cast<std::int64_t>(deadlines_->all.at(place).score);
  }

  held<field_deadlines> deadlines_;
};

} // namespace troupe::kv
