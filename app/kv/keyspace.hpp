/// \file
/// One database: keys, what they stand for, and until when.
#pragma once

#include "app/kv/channel_table.hpp"
#include "app/kv/cluster_notes.hpp"
#include "app/kv/cursor.hpp"
#include "app/kv/encoding.hpp"
#include "app/kv/hash.hpp"
#include "app/kv/key_log.hpp"
#include "app/kv/key_use.hpp"
#include "app/kv/record.hpp"
#include "app/kv/sequence.hpp"
#include "app/kv/trie.hpp"
#include "app/kv/watch_table.hpp"
#include "messages/memory_shortage.hpp"

#include <array>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe {
struct answer_list;
struct memory_account;
namespace commands {
class script_runner;
}
} // namespace troupe

namespace troupe::kv {

/// The last entry that was applied.
struct machine_clock {
  std::uint64_t index = 0;
  std::int64_t now = 0;    ///< The entry's log time minus `offset`, in milliseconds.
  std::int64_t offset = 0; ///< In microseconds. See `state_machine::time_offset`.

  /// Returns what `now` is at an entry of this log time.
  [[nodiscard]] std::int64_t at(std::int64_t log_time) const { return (log_time - offset) / 1000; }
  /// Returns `now` as if the time had never been set back.
  [[nodiscard]] std::uint64_t steady_now() const {
    return static_cast<std::uint64_t>(now) + static_cast<std::uint64_t>(offset / 1000);
  }
};

/// A limit of Troupe's own that has ended a command, before that changed anything.
enum class passed_limit : std::uint8_t {
  none,
  reply_size,
  reply_memory, ///< Of this node alone.
  other         ///< The command's error names it.
};

/// What holds for the command that is being executed. Nothing of it is replicated.
struct apply_context {
  std::int64_t asked_at = 0; ///< A query's time by the clock of the node that asks, in milliseconds. 0 for an entry.
  /// The query met a key that is due by that clock, and not yet by the log. Only an entry can decide whether it is
  /// gone.
  mutable bool is_in_doubt = false;
  unsigned level = 1; ///< The entry's `command::level`.
  /// For queries: see `kv::promised_level`.
  unsigned promised_level = 1;
  bool is_awaited = true; ///< The entry's `command::is_awaited`.
  encoding_limits limits; ///< Of this node, or of the node that the command comes from.
  /// The state depends on the reply, so every replica must build the same one.
  bool is_reply_replicated = false;
  /// Counts the work of a transaction's writes, as `call::spend` does. Null outside of one.
  std::uint64_t* transaction_work = nullptr;
  bool is_in_whole_transaction = false; ///< See `commands::runs_whole`.
  /// An uploaded argument of the command. If the command sets that very key and value, nothing is copied.
  const record* uploaded = nullptr;
  /// The answers of the query, if they may share large values. Its reply is written to their `bytes`.
  answer_list* sharing = nullptr;
  /// Executes the scripts of the entry. Null if it has none.
  commands::script_runner* scripts = nullptr;
  bool is_in_script = false; ///< Only at the leader, so nothing but a reply may depend on it.
  /// Takes the messages of the entry. Null if this replica has no node to deliver them.
  message_feed* feed = nullptr;
  /// Takes a shard's keyspace events in place of `feed`: channel and payload of each, as arguments.
  std::string* events = nullptr;
  /// Takes the keys that the entry reads and changes. Null unless the node has caching clients.
  key_log* keys = nullptr;
  bool is_shard = false; ///< A shard knows no subscribers, so its feed takes every message.
  /// Set by TROUPE IMPORT FUNCTION for the rest of its entry: whether that importer may change functions.
  std::optional<bool> importer_is_current = {};
  /// The account of the store's group, as it was before the entry. Null unless the group has limits.
  const memory_account* account = nullptr;
  /// No command of the entry may take `databases::live_bytes` beyond this.
  static constexpr std::uint64_t no_bound = ~std::uint64_t{};
  std::uint64_t most_live_bytes = no_bound;
  /// No command of the entry may hold more beside the store: see `call::require_scratch`.
  std::uint64_t most_scratch_bytes = no_bound;
  bool lacks_room = false; ///< One of these bounds has refused a command of the entry.
  /// The last command was refused for memory or for an import, and has changed nothing. Its caller resets this.
  bool is_refused = false;
  passed_limit passed = passed_limit::none; ///< Of the last command. Its caller resets this, too.
  /// Takes the size of the values in a reply, which then lacks them. Only a trial sets it.
  std::uint64_t* skipped_reply_bytes = nullptr;
  const memory_gauge* memory_before = nullptr; ///< Bounds the replies that only this replica builds.
  /// Takes the hits and misses of reads. Null: nobody counts them.
  read_log* reads = nullptr;
  bool is_tip = false; ///< A speculative state counts only the reads of scripts. The replica counts the others.
  bool is_kept_for_retry = false; ///< The entry's `command::is_kept_for_retry`.
  /// The arguments of a read that `keyspace::find` has yet to count as keys, and whether that uses them.
  std::span<const std::string_view> uncounted = {};
  bool is_read_a_use = false;
  bool is_no_touch = false; ///< The command is of a client with CLIENT NO-TOUCH.

  [[nodiscard]] bool needs_reply() const { return is_awaited || is_reply_replicated; }
};

/// What all databases share: the clock, their counts, and which entry changed what.
struct shared_state {
  machine_clock clock;
  apply_context context;
  use_meter meter;
  channel_table channels;
  cluster_notes notes;
  bool is_full = false;       ///< Commands that may take memory are refused. It holds for a whole entry.
  std::uint64_t expiring = 0; ///< Keys with a deadline, and hashes whose fields have one, in all databases.
  std::uint64_t expired_keys = 0;
  std::uint64_t evicted_keys = 0; ///< Since the node last asked.
  std::uint64_t changes = 0;      ///< Keys written to, as `rdb_changes_since_last_save` counts them.

  watch_table watches;
  /// The last entry that changed any key of a bucket. It decides about a watched key that has no row in `watches`.
  /// Several keys share one, so a transaction may then fail for no reason. It never succeeds against a change.
  static constexpr std::size_t buckets = std::size_t{1} << 12;
  std::array<std::uint64_t, buckets> changed_at{};

  [[nodiscard]] static std::size_t bucket_of(unsigned database, std::uint64_t key_hash) {
    return (key_hash + database * 0x9e3779b97f4a7c15) >> 52;
  }

  /// The keys that clients wait for, each with its database; and how many of them a bucket has.
  std::set<std::pair<unsigned, std::string>> awaited_keys;
  std::array<std::uint32_t, buckets> awaited{};
  /// How many clients wait for a value of each kind, whatever its key.
  std::array<std::uint64_t, 6> waiting{};
  struct touched_key {
    unsigned database;
    std::string key;
  };
  /// Keys of such buckets that have come to stand for a value of a kind that somebody waits for, and streams that were
  /// written to or are gone: in the order of the changes. Whoever serves those clients empties it.
  std::vector<touched_key> touched;
};

template <class T>
class opened;

/// Whether a change fails the transactions that watch its key. A hidden one does not even invalidate it.
enum class for_watchers : std::uint8_t { is_hidden, is_ignored, counts };

/// The keys of one database. A key is gone as soon as the log's time is past its deadline, whether or not it was
/// removed yet; only entries move that time, so all replicas agree. No key expires during an import.
class keyspace {
public:
  /// `shared` must outlive it.
  keyspace(shared_state& shared, unsigned number) : shared_{&shared}, number_{number} {
    keys_.stamp_with(shared.meter);
  }

  /// Keys held, those that are past their deadline and not removed yet included.
  [[nodiscard]] std::uint64_t size() const { return keys_.size(); }
  [[nodiscard]] std::uint64_t state_hash() const { return keys_.state_hash(); }
  /// Returns the sum of `record::live_bytes`.
  [[nodiscard]] std::uint64_t live_bytes() const { return keys_.live_bytes(); }
  /// How many have a deadline.
  [[nodiscard]] std::uint64_t expiring() const { return deadlines_.size(); }
  /// Returns whether any key or field has a deadline.
  [[nodiscard]] bool has_deadlines() const { return !deadlines_.is_empty() || !field_deadlines_.is_empty(); }
  /// The next deadline of a key or field; 0 if there is none.
  [[nodiscard]] std::int64_t next_deadline() const;
  /// Returns the key at `place` in the order of deadlines. `place` must be below `expiring()`.
  [[nodiscard]] std::string_view expiring_key(std::uint64_t place) const;
  /// Returns the mean of all deadlines; 0 if there is none.
  [[nodiscard]] std::int64_t mean_deadline() const {
    return expiring() == 0 ? 0 : static_cast<std::int64_t>(deadline_sum_ / expiring());
  }

  /// Returns whether a key or field with this deadline is gone. A query may be in doubt afterwards.
  [[nodiscard]] bool is_due(std::int64_t deadline) const {
    if (deadline == 0 || shared_->notes.is_importing())
      return false;
    shared_->context.is_in_doubt = shared_->context.is_in_doubt || shared_->context.asked_at > deadline;
    return shared_->clock.now > deadline;
  }
  /// Returns the value of a field; nothing if it is missing or due.
  [[nodiscard]] std::optional<std::string_view> find_field(const hash_value* hash, std::string_view field) const;

  /// What the key stands for; null if it stands for nothing. Valid until the next change.
  [[nodiscard]] const record* find(std::string_view key) const;

  /// Sets a string that stays.
  void put(std::string_view key, std::string_view value);
  /// Sets a string and leaves the deadline as it is.
  void put_in_place(std::string_view key, std::string_view value);
  /// Adds to a string, or sets it; the deadline stays.
  void append(std::string_view key, std::string_view suffix);
  /// Writes over a part of a string, or makes one, with zeros before it; the deadline stays.
  void write(std::string_view key, std::size_t at, std::string_view part);
  /// Puts a record there, with its deadline, as if the key had been removed before.
  void put_record(record made);
  /// The same; but who waits for a key that stood for something is not served, as in Redis. Only who reads a stream
  /// that was there hears of it.
  void overwrite(record made);
  /// Says whether it was there.
  bool erase(std::string_view key);
  /// Removes a key that is there, with the event `evicted`. `key` must not point into the store.
  void evict(std::string_view key);
  /// Counts a use of the key with this hash, if it is there. Ignores the bits of `sample_database_mask`.
  void note_use(std::uint64_t hash) const;
  /// Of a key that is there; 0: it stays.
  void set_deadline(std::string_view key, std::int64_t deadline);
  /// An equal record that shares nothing, with its deadline, under any key and for any database.
  [[nodiscard]] record copy_of(const record& from, std::string_view key) const;

  /// Adds a key of a snapshot, which must be new. It counts as no change. `list_deadlines` must follow the last one.
  void load(record made, std::uint64_t hash) { keys_.put_record(std::move(made), hash); }
  /// Lists the deadlines of the loaded keys and their fields. Meanwhile it takes 16 more bytes for each.
  void list_deadlines();

  /// Gives out a value that is no string, to be changed; an empty one if there is none. See `opened`.
  template <class T>
  [[nodiscard]] opened<T> open(std::string_view key) {
    return {*this, key};
  }

  /// Publishes a keyspace event, if `notify-keyspace-events` has its class.
  void notify(event_flags of_class, std::string_view event, std::string_view key) const {
    if (notifies(of_class)) [[unlikely]]
      publish_event(event, key);
  }

  void clear();
  void remove_if_due(std::string_view key) { static_cast<void>(prepare(key)); }
  /// Registers a watcher of the key with this hash. See `watch_table::add`.
  void watch(std::uint64_t hash, std::uint64_t most_rows);
  /// Removes up to `most` keys and fields that are past their deadline, the earliest first. Returns how many.
  std::uint64_t expire(std::uint64_t most);
  void swap_with(keyspace& other);

  /// Calls `see(record)` for keys in the order of their hashes from `cursor` on, at least `count` of them, and returns
  /// the next cursor; 0 at the end. What is there all the while is seen.
  template <class F>
  [[nodiscard]] std::uint64_t scan(std::uint64_t cursor, std::uint64_t count, F see,
                                   cursor_form form = cursor_form::whole_hash) const {
    std::uint64_t next = 0;
    std::uint64_t last = 0;
    std::uint64_t seen = 0;
    keys_.walk_from(hash_at(form, cursor), [&](std::uint64_t hash, const record& each, bool) {
      next = seen < count ? 0 : cursor_between(form, last, hash);
      if (next != 0)
        return false;
      last = hash;
      ++seen;
      if (!is_due(each))
        see(each);
      return true;
    });
    return next;
  }

  [[nodiscard]] generation now() const { return keys_.now(); }
  [[nodiscard]] trie_view view() { return keys_.view(); }
  /// Takes the keys of `other`, and shares them with it. See `trie::fork`.
  void fork_from(keyspace& other, fork_kind of_kind) {
    keys_ = other.keys_.fork(of_kind);
    keys_.stamp_with(shared_->meter);
    deadlines_ = other.deadlines_;
    field_deadlines_ = other.field_deadlines_;
    deadline_sum_ = other.deadline_sum_;
  }
  [[nodiscard]] const trie& keys() const { return keys_; }

private:
  template <class T>
  friend class opened;

  [[nodiscard]] bool is_due(const record& of) const {
    return is_due(of.deadline()) || (of.what() == kind::hash && is_due(of.as<hash_value>().final_deadline()));
  }
  [[nodiscard]] bool notifies(event_flags of_class) const {
    return ((shared_->channels.settings().events | shared_->notes.reports().events) & of_class) != 0;
  }
  void count_read(std::string_view key, std::uint64_t hash, const record* found) const;
  void publish_event(std::string_view event, std::string_view key) const;
  /// Like `prepare`, for a write that makes the key if it is missing.
  std::uint64_t prepare_value(std::string_view key) {
    const auto hash = prepare(key);
    if (notifies(event_class::new_key) && keys_.find_record(key, hash) == nullptr) [[unlikely]]
      publish_event("new", key);
    return hash;
  }
  /// The hash of a key that is about to be written to; one that is due is removed first.
  std::uint64_t prepare(std::string_view key);
  /// The same for all keys with this hash. Returns whether any of them is still there.
  bool prepare_hash(std::uint64_t hash);
  void note_change(std::string_view key, std::uint64_t hash, for_watchers change = for_watchers::counts);
  void signal(std::string_view key, std::uint64_t hash, kind what);
  void signal_awaited(bool only_streams);
  void end_value(std::string_view key, std::uint64_t hash);
  void put_string(std::string_view key, std::uint64_t hash, std::string_view value);
  void place(record made, std::uint64_t hash);
  /// Everything under the names of `keys` changes here.
  void note_whole_change(keyspace& keys);
  void end_watches_of(keyspace& keys);
  void add_deadline(std::int64_t deadline, std::string_view key);
  void drop_deadline(const record* of);
  /// The first deadline of a hash's fields changes. 0: it has none.
  void move_field_deadline(std::string_view key, std::int64_t from, std::int64_t to);
  std::uint64_t expire_fields(const std::string& key, std::uint64_t most);
  bool remove(std::string_view key, std::uint64_t hash);
  void close(record& changed, std::uint64_t hash, bool is_new, std::int64_t field_deadline, for_watchers change);

  shared_state* shared_;
  unsigned number_;
  trie keys_;
  sequence deadlines_;       ///< Each the time and the key.
  sequence field_deadlines_; ///< Likewise, for each hash with a `record::field_deadline`.
  unsigned __int128 deadline_sum_ = 0;
};

/// A value that is being changed. Its end puts it back; one that is empty then is gone, with its key.
template <class T>
class opened {
public:
  opened(keyspace& space, std::string_view key, for_watchers change = for_watchers::counts)
      : space_{&space}, hash_{space.prepare_value(key)}, record_{space.keys_.open(key, hash_, T::of)},
        field_deadline_{record_.field_deadline()}, is_new_{record_.template as<T>().size() == 0}, change_{change} {}
  opened(const opened&) = delete;
  opened& operator=(const opened&) = delete;
  ~opened() { space_->close(record_, hash_, is_new_, field_deadline_, change_); }

  T* operator->() { return &record_.template change<T>(); }
  T& operator*() { return record_.template change<T>(); }
  /// What its changes are of.
  [[nodiscard]] generation now() const { return space_->now(); }

private:
  keyspace* space_;
  std::uint64_t hash_;
  record record_;
  std::int64_t field_deadline_; ///< As the keyspace has listed it.
  bool is_new_;
  for_watchers change_;
};

} // namespace troupe::kv
