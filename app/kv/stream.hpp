/// \file
/// Streams: entries in the order of their ids, and groups of consumers that share the work on them.
#pragma once

#include "app/kv/sequence.hpp"
#include "app/kv/values.hpp"

#include <array>
#include <compare>
#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::kv {

struct stream_id {
  std::uint64_t ms = 0; ///< Since 1970, if the server chose it.
  std::uint64_t seq = 0;
  auto
  operator<=>(const stream_id&) const = default; // NOLINT(modernize-use-nullptr): there is none; clang-tidy 14 errs.
};

inline constexpr stream_id greatest_id{std::numeric_limits<std::uint64_t>::max(),
                                       std::numeric_limits<std::uint64_t>::max()};

/// The id next to one; nothing if there is none.
[[nodiscard]] std::optional<stream_id> id_after(stream_id id);
[[nodiscard]] std::optional<stream_id> id_before(stream_id id);

/// A stream. Texts that it gives out are valid until its next change.
///
/// Groups and consumers have numbers, which are never used again; by them their parts are found.
class stream_value {
public:
  static constexpr auto of = kind::stream;

  struct entry {
    stream_id id;
    std::string_view parts; ///< Fields and values by turns, for `command_reader`.
  };
  struct group {
    std::string_view name;
    stream_id last;                   ///< The last entry that was delivered to it.
    std::optional<std::int64_t> read; ///< How many entries there were up to that one; nothing if it is not known.
    std::uint64_t number = 0;         ///< 0: a new one.
  };
  struct consumer {
    std::string_view name;
    std::int64_t seen = 0;    ///< When it was last heard of.
    std::uint64_t number = 0; ///< 0: a new one.
    /// When it last received or claimed an entry; -1: never. Nothing: at `seen`, as always below feature level 3.
    std::optional<std::int64_t> active = {};
  };
  /// An entry that a consumer was given and has not acknowledged. The entry itself may be gone.
  struct delivery {
    stream_id id;
    std::uint64_t consumer = 0;
    std::int64_t time = 0;
    std::uint64_t count = 0;
  };

  stream_id last;             ///< New entries have greater ones.
  stream_id greatest_deleted; ///< Of the entries that were deleted one by one.
  std::uint64_t added = 0;    ///< Entries there ever were.

  [[nodiscard]] std::uint64_t size() const { return rows_[entries].size(); }
  [[nodiscard]] std::uint64_t sum() const;
  [[nodiscard]] std::uint64_t live_bytes() const {
    std::uint64_t bytes = 0;
    for (const auto& each : rows_)
      bytes += each.live_bytes();
    return bytes;
  }

  // Entries.
  [[nodiscard]] entry at(std::uint64_t place) const { return entry_of(rows_[entries].at(place)); }
  /// The place of the first entry that does not come before this id.
  [[nodiscard]] std::uint64_t first_from(stream_id id) const;
  [[nodiscard]] std::optional<entry> find(stream_id id) const;
  /// Calls `see(entry)` from a place on, forwards or backwards, until it returns false.
  template <class F>
  void walk(std::uint64_t from, F see) const {
    rows_[entries].walk(from, [&](std::string_view item) { return static_cast<bool>(see(entry_of(item))); });
  }
  template <class F>
  void walk_back(std::uint64_t from, F see) const {
    rows_[entries].walk_back(from, [&](std::string_view item) { return static_cast<bool>(see(entry_of(item))); });
  }
  /// Adds an entry with an id greater than `last`, of fields and values by turns.
  /// `block_entries` is that of `cluster_settings`.
  void add(generation now, stream_id id, std::span<const std::string_view> parts, std::uint64_t block_entries = 100);
  /// Adds an entry at any place, or replaces the one with this id. `last` never falls.
  void insert(generation now, stream_id id, std::span<const std::string_view> parts);
  /// Says whether it was there.
  bool erase(generation now, stream_id id);
  void erase_first(generation now, std::uint64_t count);
  /// Redis keeps entries in blocks, and where it may leave some more than asked it removes only whole ones. So that the
  /// same ones stay here: how many entries the whole blocks among the first `most` hold, or those before an id.
  [[nodiscard]] std::uint64_t in_whole_blocks(std::uint64_t most) const;
  [[nodiscard]] std::uint64_t in_whole_blocks_before(stream_id id) const;
  [[nodiscard]] std::uint64_t blocks() const { return rows_[block_starts].size(); }
  /// Returns the id that the block at `place` began with.
  [[nodiscard]] stream_id block_at(std::uint64_t place) const { return entry_of(rows_[block_starts].at(place)).id; }
  /// Calls `see(stream_id)` with the id that each block began with.
  template <class F>
  void walk_blocks(F see) const {
    rows_[block_starts].walk(0, [&](std::string_view item) { return see(entry_of(item).id), true; });
  }

  /// Whether the greatest deleted id lies behind the first entry there is, and not before this id.
  [[nodiscard]] bool has_gap_from(stream_id id) const;
  /// How many entries there ever were up to this id; nothing if it is not known.
  [[nodiscard]] std::optional<std::int64_t> added_up_to(stream_id id) const;

  // Groups, in the order of their names.
  [[nodiscard]] std::uint64_t group_count() const { return count_of(names, 0); }
  [[nodiscard]] std::optional<group> find_group(std::string_view name) const;
  /// `place` is below `group_count`.
  [[nodiscard]] group nth_group(std::uint64_t place) const { return group_at(number_of(rows_[names].at(place))); }
  template <class F>
  void walk_groups(F see) const {
    walk_part(names, 0, {}, [&](std::string_view item) { return see(group_at(number_of(item))), true; });
  }
  /// Changes it, or adds it, which gives it a number.
  void put_group(generation now, group& changed);
  /// Removes it with all that it has.
  void erase_group(generation now, std::uint64_t number);

  // Consumers of a group, in the order of their names.
  [[nodiscard]] std::uint64_t consumer_count(std::uint64_t group) const { return count_of(names, group); }
  [[nodiscard]] std::optional<consumer> find_consumer(std::uint64_t group, std::string_view name) const;
  [[nodiscard]] consumer consumer_at(std::uint64_t number) const;
  /// `place` is below `consumer_count`.
  [[nodiscard]] consumer nth_consumer(std::uint64_t group, std::uint64_t place) const {
    return consumer_at(number_of(rows_[names].at(first_of(names, group) + place)));
  }
  template <class F>
  void walk_consumers(std::uint64_t group, F see) const {
    walk_part(names, group, {}, [&](std::string_view item) { return see(consumer_at(number_of(item))), true; });
  }
  void put_consumer(generation now, std::uint64_t group, consumer& changed);
  /// Removes it with all deliveries to it.
  void erase_consumer(generation now, std::uint64_t group, std::uint64_t number);

  // Deliveries, in the order of their ids.
  [[nodiscard]] std::uint64_t delivery_count(std::uint64_t group) const { return count_of(deliveries, group); }
  [[nodiscard]] std::uint64_t held_count(std::uint64_t consumer) const { return count_of(held_ids, consumer); }
  [[nodiscard]] std::optional<delivery> find_delivery(std::uint64_t group, stream_id id) const;
  /// Of those of a group the one at a place that there is.
  [[nodiscard]] delivery delivery_at(std::uint64_t group, std::uint64_t place) const {
    return delivery_of(rows_[deliveries].at(first_of(deliveries, group) + place));
  }
  /// Calls `see(delivery)` with those of a group from an id on, until it returns false.
  template <class F>
  void walk_deliveries(std::uint64_t group, stream_id from, F see) const {
    walk_part(deliveries, group, from,
              [&](std::string_view item) { return static_cast<bool>(see(delivery_of(item))); });
  }
  /// The same with those to one of its consumers.
  template <class F>
  void walk_held(std::uint64_t group, std::uint64_t consumer, stream_id from, F see) const {
    walk_part(held_ids, consumer, from, [&](std::string_view item) {
      const auto found = find_delivery(group, held_id_of(item));
      return !found || static_cast<bool>(see(*found));
    });
  }
  /// Adds it, or changes the one with this id, whomever it was to.
  void put_delivery(generation now, std::uint64_t group, const delivery& changed);
  /// Says whether it was there.
  bool erase_delivery(generation now, std::uint64_t group, stream_id id);

  /// Adds the entries, groups, consumers and deliveries of `part`, which replace those of the same id or name.
  /// Counters and last ids never fall, so merging a part twice changes nothing. The size of `part` decides the time.
  void merge(generation now, const stream_value& part);

  [[nodiscard]] std::string about() const;
  [[nodiscard]] static std::size_t rows_for(std::string_view) { return row_count; }
  [[nodiscard]] std::vector<sequence> rows() const { return {rows_.begin(), rows_.end()}; }
  static stream_value from_rows(std::string_view about, std::vector<sequence> rows, generation now);

private:
  /// What the items of each row are: a key, by which they are in order, and the rest. Snapshots have them.
  enum row : std::uint8_t {
    entries,      ///< id | fields and values
    block_starts, ///< id of the first entry | what is known of the block
    names,        ///< owner, name | number. Groups have no owner: 0. That of a consumer is its group.
    members,      ///< number | what is known of the group or consumer
    deliveries,   ///< group, id | consumer, time, count
    held_ids,     ///< consumer, id |
    row_count
  };
  static constexpr std::size_t head_numbers = 6;

  [[nodiscard]] static entry entry_of(std::string_view item);
  [[nodiscard]] static std::uint64_t number_of(std::string_view name_item);
  [[nodiscard]] static delivery delivery_of(std::string_view item);
  [[nodiscard]] static stream_id held_id_of(std::string_view item);
  [[nodiscard]] group group_at(std::uint64_t number) const;

  [[nodiscard]] std::array<std::uint64_t, head_numbers> head() const;

  /// Where the item with a key is, or would be.
  struct spot {
    std::uint64_t place;
    bool is_there;
  };
  [[nodiscard]] std::uint64_t place_of(row in, std::string_view key) const;
  [[nodiscard]] spot spot_of(row in, std::string_view key) const;
  /// What stands behind the key; nothing if it is not there.
  [[nodiscard]] std::optional<std::string_view> rest_of(row in, std::string_view key) const;
  /// Of the items whose first 8 bytes are this number.
  [[nodiscard]] std::uint64_t first_of(row in, std::uint64_t owner, stream_id from = {}) const;
  [[nodiscard]] std::uint64_t count_of(row in, std::uint64_t owner) const;
  template <class F>
  void walk_part(row in, std::uint64_t owner, stream_id from, F see) const {
    rows_[in].walk(first_of(in, owner, from),
                   [&](std::string_view item) { return ordered_at(item) == owner && static_cast<bool>(see(item)); });
  }

  // All changes of rows are made by these, which keep the checksum.
  void put_at(generation now, row in, spot at, std::string_view item);
  void put(generation now, row in, std::string_view key, std::string_view rest);
  void erase_at(generation now, row in, std::uint64_t place, std::uint64_t count);
  bool erase_key(generation now, row in, std::string_view key);

  std::uint64_t put_name(generation now, std::uint64_t owner, std::string_view name);
  [[nodiscard]] std::uint64_t block_of(stream_id id) const;
  [[nodiscard]] std::uint64_t before_block(std::uint64_t place) const;
  void note_in_block(generation now, stream_id id, std::span<const std::string_view> parts,
                     std::uint64_t block_entries);
  void insert_item(generation now, std::string_view item);
  void merge_groups(generation now, const stream_value& part);

  std::array<sequence, row_count> rows_;
  std::uint64_t numbers_ = 0; ///< The last number that a group or consumer was given.
  std::uint64_t sum_ = 0;     ///< Of all items.
};

} // namespace troupe::kv
