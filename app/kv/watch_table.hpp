/// \file
/// The keys that clients watch. See docs/decisions/0035-exact-watch.md.
#pragma once

#include "app/kv/sequence.hpp"
#include "app/kv/trie.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::kv {

/// Names a key of any length.
struct key_id {
  unsigned database = 0;
  std::uint64_t hash = 0; ///< Its `key_hash`.
};

/// Each row proves that a key has not changed since some entry. A change removes the row.
/// Without a row, `shared_state::changed_at` decides. So a row may go at any time, and no change is missed.
class watch_table {
public:
  /// A row lapses so many milliseconds after the last WATCH of its key.
  static constexpr std::uint64_t row_life = 3'600'000;

  /// Adds a watcher at the entry `index`. `time` is in milliseconds, and never falls.
  /// If the key has no row and the table has `most_rows`, the row that would lapse first makes room.
  void add(key_id key, std::uint64_t index, std::uint64_t time, std::uint64_t most_rows);
  /// Removes the watcher that was added at `index`. The row goes with its last watcher.
  void release(key_id key, std::uint64_t index);
  /// The key has changed.
  void erase(key_id key);
  /// Removes up to `most` rows that have lapsed by `time`.
  void lapse(std::uint64_t time, std::uint64_t most);

  /// Returns whether a row proves that the key has not changed behind the entry `index`.
  [[nodiscard]] bool is_unchanged(key_id key, std::uint64_t index) const;
  [[nodiscard]] bool contains(key_id key) const { return find(name_of(key)).has_value(); }
  /// Returns the hashes of one database's keys. Walks all rows.
  [[nodiscard]] std::vector<std::uint64_t> hashes_in(unsigned database) const;
  [[nodiscard]] bool is_empty() const { return by_time_.is_empty(); }
  [[nodiscard]] std::size_t size() const { return rows_.size(); }

  /// Returns 0 if the table is empty.
  [[nodiscard]] std::uint64_t state_hash() const { return 13 * rows_.state_hash(); }
  [[nodiscard]] trie_view view() { return rows_.view(); }
  /// Adds a row of that view. Returns false if it is malformed.
  [[nodiscard]] bool read_row(std::string_view name, std::string_view bytes);
  /// See `trie::fork`.
  [[nodiscard]] watch_table fork(fork_kind of_kind = fork_kind::lasting);

private:
  struct row {
    std::uint64_t since = 0; ///< The entry that made the row.
    std::uint64_t watchers = 0;
    std::uint64_t time = 0; ///< Of the last WATCH.
  };

  [[nodiscard]] static std::string name_of(key_id key);
  [[nodiscard]] static row row_of(std::string_view bytes);
  [[nodiscard]] std::optional<row> find(std::string_view name) const;
  void put(std::string_view name, const row& one);
  [[nodiscard]] std::uint64_t place_of(std::string_view name, std::uint64_t time) const;
  void enqueue(std::string_view name, std::uint64_t time);
  void remove(std::string_view name, std::uint64_t place);
  void remove_oldest();

  trie rows_;        ///< By name, which is u8 database, u64 hash. Each has u64 since, watchers and time.
  sequence by_time_; ///< For each row: u64 time, and its name.
};

} // namespace troupe::kv
