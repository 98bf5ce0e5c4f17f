/// \file
/// The map under the store: views of it cost nothing to take and stay as they were.
#pragma once

#include "app/kv/hash.hpp"
#include "app/kv/record.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::kv {

struct trie_node;

/// A trie as it was at one moment. Any thread may hold, read and drop it, while the trie goes on on its own; parts that
/// have changed since are freed with the last view that shows them, by whoever drops that.
struct trie_view {
  std::shared_ptr<const trie_node> root;
  std::size_t count;
  std::uint64_t state_hash;
};

enum class fork_kind : std::uint8_t {
  lasting, ///< Both sides may be written to.
  trial,   ///< The origin keeps its generation. While the fork lives, it may be changed only in a later one.
};

/// Strings by keys, in a trie over the bits of their `key_hash`, from the highest down. Its order, by hash and then by
/// key, and its shape follow from what it holds, not from how that came about.
///
/// Written by one thread. What a view shows is never written again: a node or record that is older than the last
/// view is copied, and the copy written to (path copying). Which are older, their generation says, so no reference
/// count is looked at, and nothing is copied twice between two views.
class trie {
public:
  trie();

  /// Has each write stamp its record from now on. `meter` must outlive the trie's last write.
  void stamp_with(use_meter& meter) { meter_ = &meter; }

  /// The string that `key` stands for, valid until the next change.
  [[nodiscard]] std::optional<std::string_view> find(std::string_view key) const;
  /// What `key` stands for, whatever it is; `hash` is its `key_hash`. Null if there is nothing; valid until the next
  /// change.
  [[nodiscard]] const record* find_record(std::string_view key, std::uint64_t hash) const;
  /// Sets a string that stays.
  void put(std::string_view key, std::string_view value) { put(key, key_hash(key), value); }
  void put(std::string_view key, std::uint64_t hash, std::string_view value);
  /// Puts a record there, in the place of what there was. It must be a string, or of this generation.
  void put_record(record made, std::uint64_t hash);
  /// Of a key that is there.
  void set_deadline(std::string_view key, std::uint64_t hash, std::int64_t deadline);

  /// Gives out a value that is no string to be written to, an empty one if there is none. Until it is closed the state
  /// hash lacks it, and the key stays.
  [[nodiscard]] record open(std::string_view key, std::uint64_t hash, kind what);
  void close(const record& opened, std::uint64_t hash);
  /// Adds to the value of `key`, which is empty if it was not there. Takes as long as the suffix warrants, on average.
  void append(std::string_view key, std::string_view suffix) { append(key, key_hash(key), suffix); }
  void append(std::string_view key, std::uint64_t hash, std::string_view suffix);
  /// Writes over a part of a string; see `record::write`.
  void write(std::string_view key, std::uint64_t hash, std::size_t at, std::string_view part);
  /// Says whether it was there.
  bool erase(std::string_view key) { return erase(key, key_hash(key)); }
  bool erase(std::string_view key, std::uint64_t hash);
  void clear();

  /// Calls `see(hash, record, shares_hash)` in order of hashes from the first that is not less than `from`, until it
  /// returns false. `shares_hash`: the record before had the same.
  using seen = bool (*)(void* who, std::uint64_t hash, const record& each, bool shares_hash);
  template <class F>
  void walk_from(std::uint64_t from, F see) const {
    walk_from(from, &see, [](void* who, std::uint64_t hash, const record& each, bool shares_hash) {
      return static_cast<bool>((*static_cast<F*>(who))(hash, each, shares_hash));
    });
  }

  [[nodiscard]] std::size_t size() const;
  /// Returns the sum of `record::live_bytes`, without a value that is open.
  [[nodiscard]] std::uint64_t live_bytes() const { return live_bytes_; }

  /// A checksum of keys and values: the sum, modulo 2^64, of each entry's `entry_hash`. So it is at hand at any time,
  /// whatever the order in which entries came.
  ///
  /// Two states that differ in one entry's value only, within 8 bytes at multiples of 8, never have the same; any other
  /// two with a chance of 2^-64, for what bugs and broken memory do. It is no guard against somebody who seeks two
  /// states with the same sum.
  [[nodiscard]] std::uint64_t state_hash() const { return state_hash_; }

  /// What is made or written to now is of this generation.
  [[nodiscard]] generation now() const { return now_; }

  /// In constant time. The next write to each part of the trie copies that part, once.
  [[nodiscard]] trie_view view();
  /// Likewise returns a copy that may be written to. It shares only parts that are older than its generation.
  [[nodiscard]] trie fork(fork_kind of_kind = fork_kind::lasting);

private:
  friend class trie_prefetch;

  void walk_from(std::uint64_t from, void* who, seen see) const;

  template <class Make, class How>
  void change(std::string_view key, std::uint64_t hash, const Make& make, const How& how);

  generation now_ = 0; // Before the root, which is made in it.
  std::shared_ptr<trie_node> root_;
  use_meter* meter_ = nullptr;
  std::uint64_t state_hash_ = 0;
  std::uint64_t live_bytes_ = 0;
};

/// Brings the records of several keys into the processor's cache. One lookup waits for memory at each level of a large
/// trie. These go down together, a level at a time, so that their waits overlap. Changes nothing.
class trie_prefetch {
public:
  static constexpr std::size_t most_keys = 32;

  /// A trie with fewer than `least_entries` is taken to be in the cache.
  explicit trie_prefetch(std::size_t least_entries = 1024) : least_entries_{least_entries} {}

  /// Keys beyond `most_keys` are ignored. `in` must not change before `run`.
  void add(const trie& in, std::string_view key);
  void add(const trie& in, std::uint64_t hash);
  void run();

private:
  struct lookup {
    const trie_node* node; ///< Null: the key is not there.
    std::uint64_t hash;
  };
  std::array<lookup, most_keys> lookups_;
  std::size_t count_ = 0;
  std::size_t least_entries_;
};

/// Walks a view in the trie's order.
class trie_walk {
public:
  /// `root` must outlive the walk.
  explicit trie_walk(const trie_node& root);
  /// Nothing at the end.
  [[nodiscard]] const record* next();

private:
  std::vector<std::pair<const trie_node*, std::size_t>> path_; // Each node with what comes next in it.
};

/// How many nodes a trie is made of; walks all of them.
[[nodiscard]] std::size_t count_nodes(const trie_node& root);

} // namespace troupe::kv
