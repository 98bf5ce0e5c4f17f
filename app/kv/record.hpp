/// \file
/// A key and what it stands for in one piece of memory, shared between a store and the views taken of it.
#pragma once

#include "app/kv/counted.hpp"
#include "app/kv/encoding.hpp"
#include "app/kv/key_use.hpp"
#include "app/kv/values.hpp"
#include "troupe/shared_bytes.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace troupe::kv {

/// Has the processor begin to load so many bytes. They need not all be there: a prefetch never faults.
inline void prefetch_bytes(const void* from, std::size_t bytes) {
  constexpr std::uintptr_t cache_line = 64;
  const auto first = reinterpret_cast<std::uintptr_t>(from);
  for (auto line = first / cache_line * cache_line; line < first + bytes; line += cache_line) {
    __builtin_prefetch(reinterpret_cast<const void*>(line)); // NOLINT(performance-no-int-to-ptr)
    asm volatile(""); // GCC drops loops and functions that only prefetch.
  }
}

/// What a record begins with. Behind it lie the deadline, if it `has_deadline`, then of a string `string_part`, else
/// the value itself, and at last the key and a string's bytes. A string that `is_short` has no `string_part`.
struct record_block : counted {
  record_block(generation now, kind what, bool has_deadline, std::uint32_t key_bytes)
      : counted{now}, key_bytes{key_bytes}, what{what}, has_deadline{has_deadline} {}
  struct short_sizes {
    std::uint16_t key_bytes;
    std::uint8_t value_bytes;
    std::uint8_t value_room;
  };
  union {
    std::uint32_t key_bytes;
    short_sizes sizes; ///< If it `is_short`.
  };
  kind what : 3;
  bool has_deadline : 1;         ///< There is room for one; most keys stay, and need none.
  bool is_raw : 1 = false;       ///< Of a string, see `record::is_raw`.
  bool has_outgrown : 1 = false; ///< Of a collection, see `record::has_outgrown`.
  bool is_short : 1 = false;     ///< A string with little room keeps no sum. It is computed when needed.
  /// The `use_stamp`. It changes also while the record is shared, and during a move two appliers may share it.
  /// Relaxed order suffices: no other data depends on it, and the halves of two stamps make a valid one.
  std::atomic<std::uint8_t> use_high{0};
  std::atomic<std::uint16_t> use_low{0};
};
static_assert(sizeof(record_block) == 16, "each key has one");
void release(record_block* block);

/// A handle to a key and its value; copies share them. Made and changed by the writer alone.
class record {
public:
  record() = default;
  /// A string. Keys and values are parts of log entries: far shorter than the 4 GiB that would fit.
  record(generation made, std::string_view key, std::string_view value);
  /// An empty list, set, sorted set, hash or stream.
  record(generation made, std::string_view key, kind what);

  [[nodiscard]] generation made() const { return block_->made; }
  [[nodiscard]] kind what() const { return block_->what; }
  [[nodiscard]] std::string_view key() const { return {bytes(), key_bytes()}; }
  /// In milliseconds of log time; 0: it stays.
  [[nodiscard]] std::int64_t deadline() const { return block_->has_deadline ? deadline_place() : 0; }
  /// Returns the first deadline of a hash's fields; 0 if it has none, or is no hash.
  [[nodiscard]] std::int64_t field_deadline() const {
    return what() == kind::hash ? as<hash_value>().first_deadline() : 0;
  }
  /// What it adds to the hash of the whole state, for its key's `key_hash`. See `entry_hash`.
  [[nodiscard]] std::uint64_t state_hash(std::uint64_t key_hash) const;
  /// Estimates its memory in constant time, with its place in a database. It follows from the content alone.
  /// Verdicts in logs depend on it, so a change of the estimate needs a feature level.
  [[nodiscard, gnu::always_inline]] std::uint64_t live_bytes() const {
    return bytes_beside_key + key_bytes() + (deadline() != 0 ? bytes_of_deadline + key_bytes() : 0)
        + (what() == kind::string ? string_bytes() : live_bytes_of_elements());
  }

  static constexpr std::uint64_t bytes_beside_key = 76;
  static constexpr std::uint64_t bytes_of_deadline = 20;

  [[nodiscard]] use_stamp use() const {
    return use_stamp{block_->use_high.load(std::memory_order_relaxed)} << 16
        | block_->use_low.load(std::memory_order_relaxed);
  }
  /// The record need not be writable.
  void set_use(use_stamp stamp) const {
    block_->use_high.store(static_cast<std::uint8_t>(stamp >> 16), std::memory_order_relaxed);
    block_->use_low.store(static_cast<std::uint16_t>(stamp), std::memory_order_relaxed);
  }

  /// Has the processor begin to load the record: its head, its key and a short value.
  void prefetch() const { prefetch_bytes(block_.get(), 192); }

  /// Of a string: whether a part of it was written to since it was set as a whole. Redis keeps such a one in another
  /// way, and OBJECT ENCODING tells it. No snapshot does, as in Redis.
  [[nodiscard]] bool is_raw() const { return block_->is_raw; }
  /// Of a string.
  [[nodiscard]] std::string_view value() const { return {bytes() + key_bytes(), string_bytes()}; }
  /// The same bytes for any thread, for as long as it likes. While they are held, a write to the string copies it.
  [[nodiscard]] shared_bytes shared_value() const;
  /// Whether no trie, view or reply holds it. Then none ever will, since only an owner can add one.
  [[nodiscard]] bool is_only_owner() const;
  /// Of any other kind: `T` is the one of values.hpp or stream.hpp that goes with `what`.
  template <class T>
  [[nodiscard]] const T& as() const {
    return *reinterpret_cast<const T*>(part());
  }
  /// The same, to be written to. The record must be `writable`.
  template <class T>
  [[nodiscard]] T& change() {
    return *reinterpret_cast<T*>(part());
  }
  /// Of a collection: whether it was ever beyond a limit of this node (encoding.hpp) when it was written to. Redis then
  /// keeps it in another form, also if it shrinks. Replicas may differ in it, and no snapshot tells it.
  [[nodiscard]] bool has_outgrown() const { return block_->has_outgrown; }
  void note_limits(const encoding_limits& limits) {
    block_->has_outgrown = block_->has_outgrown || is_beyond(limits, *this);
  }
  /// How many items a value has that is no string.
  [[nodiscard]] std::uint64_t size() const;

  /// Makes it one of generation `now`, if it is not: a view may show it as it was.
  void make_writable(generation now);
  /// The first deadline moves the record: nobody may have opened its value.
  void set_deadline(generation now, std::int64_t deadline);
  /// Gives the key another string, which stays. In place if the record is a string of generation `now` and has room,
  /// but not much too much.
  void assign(generation now, std::string_view value);
  /// Adds to a string, in time that the suffix's size decides, not the value's: a record that has to move makes room
  /// for an eighth more, at least. (It also moves once per generation.)
  void append(generation now, std::string_view suffix);
  /// Adds to a string that no trie has yet, in place whatever its generation. If it must move, it gets `room` bytes.
  /// Another thread may hold it, and read the views of `key` and `value` that were taken before.
  void extend(generation now, std::string_view suffix, std::size_t room);
  /// Writes over a part of a string, which grows if it must, with zeros up to there. Like `append`, in time that the
  /// change decides.
  void write(generation now, std::size_t at, std::string_view part);
  /// The same value under another key. It shares its parts: this record must go.
  [[nodiscard]] record renamed(generation now, std::string_view key) const;
  /// The same value under another key, sharing nothing.
  [[nodiscard]] record copied(generation now, std::string_view key) const;

private:
  friend void release(record_block* block);

  struct string_part {
    std::uint64_t sum; ///< The value's `words_sum`.
    std::uint32_t value_bytes;
    std::uint32_t value_room;
  };

  [[nodiscard]] std::uint64_t live_bytes_of_elements() const;
  [[nodiscard]] static std::size_t part_bytes(kind what);
  static held<record_block> make(generation now, kind what, std::string_view key, std::size_t value_room,
                                 bool has_deadline = false);
  [[nodiscard]] record with_room(generation now, std::string_view key, std::size_t value_room,
                                 bool gets_deadline = false) const;

  [[nodiscard]] bool is_value_writable(generation now) const;
  void write_in_room(std::size_t at, std::string_view part);
  void set_string_bytes(std::size_t size);
  [[nodiscard]] std::uint64_t string_sum() const;

  [[nodiscard]] std::int64_t& deadline_place() const { return *reinterpret_cast<std::int64_t*>(block_.get() + 1); }
  [[nodiscard]] char* part() const {
    return reinterpret_cast<char*>(block_.get() + 1) + (block_->has_deadline ? sizeof(std::int64_t) : 0);
  }
  [[nodiscard]] std::size_t key_bytes() const { return block_->is_short ? block_->sizes.key_bytes : block_->key_bytes; }
  [[nodiscard]] std::size_t value_bytes() const { return what() == kind::string ? string_bytes() : 0; }
  [[nodiscard]] std::size_t string_bytes() const {
    return block_->is_short ? block_->sizes.value_bytes : string().value_bytes;
  }
  [[nodiscard]] std::size_t string_room() const {
    return block_->is_short ? block_->sizes.value_room : string().value_room;
  }
  [[nodiscard]] string_part& string() const { return *reinterpret_cast<string_part*>(part()); }
  [[nodiscard]] char* bytes() const {
    if (block_->is_short)
      return part();
    return part() + (what() == kind::string ? sizeof(string_part) : part_bytes(what()));
  }

  held<record_block> block_;
};

} // namespace troupe::kv
