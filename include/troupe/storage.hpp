/// \file
/// The storage interface of a peer. Implement it to replace Troupe's own log.
#pragma once

#include "troupe/disk_fault.hpp"
#include "troupe/entry.hpp"
#include "troupe/types.hpp"

#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

/// Where a log begins. A snapshot replaces all entries up to and including this position (paper §7).
struct log_start {
  /// The last entry that is forgotten; index 0, term 0: none is.
  log_position before;
  /// Log time of that entry; see `entry_batch::leader_time`.
  std::int64_t time = 0;
  /// Snapshots below this index are not needed any more. Never above `before.index` plus what the log still has, and
  /// never above the newest snapshot.
  log_index oldest_snapshot;
  friend bool operator==(const log_start&, const log_start&) = default;
};

/// Identifies a snapshot. The store does not interpret its content.
struct snapshot_mark {
  /// The last entry whose effect is in it.
  log_position at;
  /// Log time of that entry.
  std::int64_t time = 0;
  std::uint64_t size_bytes = 0; ///< Of the content.
  friend bool operator==(const snapshot_mark&, const snapshot_mark&) = default;
};

/// One write of one group. Its parts take effect together in this order: hard state, start, truncation, entries.
struct log_write {
  group_id group;
  std::optional<hard_state> vote;
  /// Entries from here on are void; never at or below the commit index.
  std::optional<log_index> truncate_from;
  /// Consecutive, beginning after the (truncated) log's last entry.
  std::vector<entry_batch> append;
  /// The store drops all entries up to this position. If the log has no entry of that term at that index, the store
  /// drops every entry. The log continues after the position, which never moves back. A snapshot that covers the
  /// dropped entries is already durable.
  std::optional<log_start> start = {};
};

/// A run of entries of one term: where it begins.
struct term_run {
  log_index first;
  term_number term;
  friend bool operator==(const term_run&, const term_run&) = default;
};

/// What a store remembers of a group.
struct recovered_group {
  hard_state vote;
  log_start start;
  /// Snapshots that were read back intact, oldest first. None is below `start.oldest_snapshot`, unless there is no
  /// other. After a power loss during installation, the newest may lie beyond the log or differ from it in term.
  std::vector<snapshot_mark> snapshots;
  /// Terms of the whole log behind `start`, run by run, in order; empty for an empty log.
  std::vector<term_run> terms;
  /// `start.before.index` for an empty log.
  log_index last;
  /// The newest entries, consecutive up to `last`, about as many bytes as asked for; older ones come by `plan_read`.
  std::vector<entry_batch> tail;
  /// Optional: the index of each entry of the kind `configuration`. Further indices do no harm.
  /// Without it, a start reads all entries behind the newest snapshot to find those.
  std::optional<std::vector<log_index>> configurations = {};
};

/// Which entries to read back.
struct log_range {
  group_id group;
  log_index first;
  log_index last; ///< Included.
  std::size_t max_bytes;
};

/// Reads entries; may run on another thread than the store's. Returns consecutive batches from `first` on, at least one
/// entry, up to about `max_bytes`. Throws if the entries cannot be read back intact.
using read_plan = std::function<std::vector<entry_batch>()>;

/// Work off the write path, such as preparing the next segment; may run on another thread than the store's. Throws if
/// it fails.
using chore = std::function<void()>;

/// A snapshot that is being written. Used by one thread at a time, not the store's. Override `append`, and either
/// `finish` or, to avoid blocking a thread, `finish_later`.
class snapshot_sink {
public:
  /// Destroying an unfinished sink leaves nothing of the snapshot. Destroying it during `finish_later` leaves either
  /// nothing or the whole snapshot.
  virtual ~snapshot_sink() = default;

  /// Adds to the content. Throws if it fails; `out_of_space` if for lack of room.
  virtual void append(std::string_view bytes) = 0;

  /// Makes the snapshot durable, and only then visible to `recover` and `plan_snapshot_read`. Nothing may be appended
  /// afterwards. Throws as `append` does.
  virtual void finish();

  /// Gets the result: null if the snapshot is durable, else what `finish` would have thrown.
  using finished = std::function<void(std::exception_ptr failure)>;

  /// Like `finish`, but may return early. Calls `done` once, on any thread, or throws. A peer always calls this one.
  /// The default calls `finish` and then `done`.
  virtual void finish_later(finished done);

  /// The free space where the snapshot is written; 0 if that is unknown. A copy of a state on disk leaves some of it.
  [[nodiscard]] virtual std::uint64_t free_bytes() { return 0; }
};

/// A snapshot that is read. Used by one thread at a time, not the store's. Stays readable when the snapshot is removed
/// meanwhile.
class snapshot_reader {
public:
  virtual ~snapshot_reader() = default;
  [[nodiscard]] virtual const snapshot_mark& mark() const = 0;

  /// The content from `offset` on: `max_bytes` (at least one), fewer only at the end. Throws if it does not read back
  /// intact: what this returns can be trusted.
  [[nodiscard]] virtual std::string read(std::uint64_t offset, std::size_t max_bytes) = 0;
};

/// Opens a snapshot for writing. Run it on another thread than the store's, while the store exists.
using snapshot_write_plan = std::function<std::unique_ptr<snapshot_sink>()>;

/// Opens a snapshot for reading, likewise. Throws if it is not there, or its head cannot be trusted.
using snapshot_read_plan = std::function<std::unique_ptr<snapshot_reader>()>;

/// The disk is full. This is not fatal: the write can be retried. In a store, only snapshot sinks throw it.
class out_of_space : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
  out_of_space(const std::string& what, disk_fault why) : std::runtime_error{what}, cause{why} {}

  disk_fault cause = disk_fault::no_space;
};

/// A durable store for the logs of one or more groups. Every call comes from one thread (the persister's).
///
/// Durability: once `submit` calls `done`, those writes and all earlier ones survive a crash of process or machine. A
/// store that cannot ensure this throws without calling `done`. The node then ends.
class storage {
public:
  virtual ~storage() = default;

  /// What the store holds of `group`, with at most about `tail_bytes` of its newest entries.
  [[nodiscard]] virtual recovered_group recover(group_id group, std::size_t tail_bytes) = 0;

  /// Makes `writes` durable, all at the cost of one sync, and then calls `done` once. May return before that, and call
  /// `done` from any thread; the caller does not submit again before.
  virtual void submit(std::vector<log_write> writes, std::function<void()> done) = 0;

  /// A way to read back part of what was submitted.
  [[nodiscard]] virtual read_plan plan_read(const log_range& range) = 0;

  /// The next chore, if one is due. The persister asks after each submit, and twice a second while the store is full.
  /// After it gets a chore, it asks again only after `chore_done`. While the log is in light use, it then waits up to
  /// 50 ms before it asks. So long work disturbs writes less if it is split into short chores. After a restart it
  /// may wait up to a second before it first asks. It never holds back a chore that it has got.
  [[nodiscard]] virtual std::optional<chore> next_chore() { return std::nullopt; }
  virtual void chore_done() {}

  /// Whether this store keeps snapshots. If not, logs only grow, and the rest of this is never called.
  [[nodiscard]] virtual bool keeps_snapshots() const { return false; }

  /// A plan that writes a snapshot of `group` at `at`, whose size is not set yet. It replaces an existing one there.
  /// Several groups may write at once, each one snapshot at a time.
  [[nodiscard]] virtual snapshot_write_plan plan_snapshot(group_id group, const snapshot_mark& at);

  /// A way to read the group's snapshot at `index`.
  [[nodiscard]] virtual snapshot_read_plan plan_snapshot_read(group_id group, log_index index);

  /// Whether the disk is too full for more commands. Submitted writes are kept, but may not complete until there is
  /// room. Votes in them are durable even so. The persister asks after each completion and chore.
  [[nodiscard]] virtual bool is_full() const { return false; }

  /// Called once per pause, after some milliseconds without a submit under way. May return work for another thread,
  /// like a chore, that nobody waits for.
  [[nodiscard]] virtual std::optional<chore> when_idle() { return std::nullopt; }

  /// Whether a log of four times the usual length would easily fit. If so, peers take snapshots more rarely under heavy
  /// load. The persister asks after each completion, so it must not block.
  [[nodiscard]] virtual bool has_ample_space() const { return false; }

  /// The free space that the log has seen last; 0 if that is unknown. A leader keeps no more log than that for a slow
  /// follower. The persister asks after each completion, so it must not block.
  [[nodiscard]] virtual std::uint64_t recent_free_bytes() const { return 0; }

  /// The cause, while the store `is_full`.
  [[nodiscard]] virtual disk_fault why_full() const { return disk_fault::no_space; }

  /// Whether the persister is to call `find_missing_file` each second.
  [[nodiscard]] virtual bool checks_files() const { return false; }

  /// Returns the path of a deleted file that the next start needs. The disk then counts as full until the node ends.
  [[nodiscard]] virtual std::optional<std::string> find_missing_file() { return std::nullopt; }
};

} // namespace troupe
