/// \file
/// Troupe's own log: a `storage` of append-only segments, shared by all groups of a node.
///
/// Start reading at record.hpp (the bytes), then segment.hpp (the files), recovery.hpp (what is believed after a
/// crash), hint_file.hpp (what was durable), log_tail.hpp (where the log goes on), group_log.hpp (the index in memory),
/// segment_supply.hpp (room, and the lack of it), copy_rules.hpp (how a shared log shrinks) and vote_file.hpp
/// (terms and votes).
#pragma once

#include "messages/group_forgetter.hpp"
#include "messages/sync_reporter.hpp"
#include "persistence/copy_step.hpp"
#include "persistence/file_system.hpp"
#include "persistence/group_list.hpp"
#include "persistence/group_log.hpp"
#include "persistence/hint_file.hpp"
#include "persistence/live_records.hpp"
#include "persistence/log_tail.hpp"
#include "persistence/record.hpp"
#include "persistence/record_reader.hpp"
#include "persistence/recovery.hpp"
#include "persistence/segment.hpp"
#include "persistence/segment_supply.hpp"
#include "persistence/snapshot_store.hpp"
#include "persistence/vote_file.hpp"
#include "troupe/storage.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

namespace troupe {

/// How a log is laid out, and whose it is.
struct log_options {
  /// Bytes of a segment file, header included; from 4 KiB to 1 GiB. A batch that does not fit gets a larger segment of
  /// its own. Segments of other sizes that are there already stay as they are.
  std::size_t segment_bytes = std::size_t{64} << 20;
  /// Write zeros to a segment before it is used: a sync in a prewritten file moves no metadata and is about a third
  /// faster. Off, room is only set aside.
  bool prewrite = true;
  /// Written into every file, and compared when they are opened.
  disk_identity identity;
  /// There was a log before: if it is missing now, that is damage.
  bool must_exist = false;
  /// Others can repair it: a log in which bits went bad is cut behind its last good record, once `hard_state::lost` is
  /// durable, instead of being refused (loss.hpp). What only an operator can have done, and can undo, is refused all
  /// the same.
  bool may_lose = false;
  /// No zeros are written while syncs average this size: they would cost more than they gain.
  std::uint64_t large_sync_bytes = std::uint64_t{16} << 10;
  /// With so many free bytes on its disk, the log `has_ample_space`. 0: never.
  std::uint64_t ample_bytes = 0;
  /// Called once if the file system refuses direct writes.
  std::function<void()> on_cached_writes = {};
  /// The files outside the log's directory that a start needs. If there are any, the log `checks_files`.
  std::vector<std::string> needed_files = {};
  /// If set, a start forgets all other groups, and a damaged or missing snapshot fails only its own group.
  /// List a group durably before its first write, and unlist it durably before `forget`. Never list it again.
  /// A log that has forgotten a group needs a list at every start.
  group_list listed_groups = {};
};

/// The log of all groups of a node.
///
/// Durability: see `storage`. Per `submit` the log costs one sync, however many writes, groups and entries there
/// are; a changed term or vote costs one of the vote file more (again one for all groups); the last submit into a
/// segment costs that segment's, the next one's header and the hint's. Terms and votes are durable before any entry
/// written after them reaches the log file, so no log ever holds an entry of a term its peer has forgotten.
///
/// A full disk is a state: see `is_full`. Writes for which there is no segment are held, in order, with nothing of the
/// first one that has no room on the disk, until a chore has found room; terms and votes are durable all the same.
/// Where a write into room that was set aside finds none (blocks shared with a copy), or a sync does (quotas, NFS),
/// all that is not durable yet is held, and written again later: nothing of it is told before.
///
/// A prefix of the log goes when no group needs it any more, segment by segment. With several groups, chores copy the
/// records that keep old segments forward (copy_rules.hpp).
///
/// Errors: `io_error` and `storage_error`. After any of them from `write`, `sync` or `submit` the object refuses all
/// further work: what the disk holds is then unknown, and only a recovery from scratch may find out.
///
/// Memory: 24 bytes per entry batch in the log, 16 per change of term, about 300 per group, and 48 per
/// segment that holds entries of a group. No payloads, except those of one step of copying.
class log_storage final : public storage, public sync_reporter, public group_forgetter {
public:
  /// Makes the log if the directory has none, else recovers it. Throws `storage_error` if what is there cannot be
  /// trusted or belongs to someone else: then nothing was changed on the disk. `files` must outlive this and everything
  /// it hands out.
  log_storage(file_system& files, std::string directory, log_options options);
  /// Notes durably how far the log goes.
  ~log_storage() override;

  /// Throws `storage_error` if the group lacks a snapshot that its log needs. The group then keeps all its data.
  [[nodiscard]] recovered_group recover(group_id group, std::size_t tail_bytes) override;

  /// Needs `log_options::listed_groups`. Writes nothing: after a crash, the list has the same effect.
  /// A plan for the group throws `storage_error` from now on. So it does for a new group, until `recover` or a write.
  void forget(group_id group) override;

  /// `write`, `sync` and then `done`, all before it returns; if writes are held, `done` comes within a `chore_done`.
  void submit(std::vector<log_write> writes, std::function<void()> done) override;

  /// Hands `writes` to the file system. What it wrote is durable after the next `sync`. Syncs by itself in two cases
  /// only: terms and votes before log records that follow them, and a segment that is left for the next.
  void write(std::vector<log_write> writes);

  /// Reports the syncs that `write` and `chore_done` make by themselves.
  void report_syncs_to(std::function<void()> report) override { report_sync_ = std::move(report); }

  /// Makes everything written durable.
  void sync();

  [[nodiscard]] read_plan plan_read(const log_range& range) override;

  /// Prepares the next segment once the current one is a quarter full, and the reserve; takes segments out of the log
  /// that no group needs; removes snapshots that a durable start has declared outdated; syncs the hint after so many
  /// syncs of the log. Reads the records that are to be copied forward.
  [[nodiscard]] std::optional<chore> next_chore() override;
  /// Writes and syncs the copies that the chore has read. Goes on with the writes that are held, if there is room now.
  void chore_done() override;

  /// No spare can be made for lack of room and the current segment is half full, or the reserve is not whole. Until
  /// both are there again.
  [[nodiscard]] bool is_full() const override;
  [[nodiscard]] disk_fault why_full() const override { return fault_; }

  [[nodiscard]] bool checks_files() const override { return !options_.needed_files.empty(); }
  /// Looks for the segments, the votes, the hint, each group's snapshot, and `log_options::needed_files`.
  /// With `log_options::listed_groups` it skips the snapshots, since a missing one must not stop the other groups.
  /// A file also counts as missing if it was emptied, or replaced while the log writes to it.
  [[nodiscard]] std::optional<std::string> find_missing_file() override;

  /// Measured whenever a segment is added.
  [[nodiscard]] bool has_ample_space() const override {
    return options_.ample_bytes != 0 && free_bytes_ >= options_.ample_bytes;
  }
  [[nodiscard]] std::uint64_t recent_free_bytes() const override { return free_bytes_; }

  /// Are writes held for lack of room? They are neither durable nor readable yet, and nothing more may be written.
  /// Copies may be held, too. The next write then waits behind them.
  [[nodiscard]] bool is_holding() const {
    return next_write_ < unwritten_.size() || tail_.has_pending() || votes_.has_pending();
  }

  /// Syncs the hint.
  [[nodiscard]] std::optional<chore> when_idle() override;

  [[nodiscard]] bool keeps_snapshots() const override { return true; }
  [[nodiscard]] snapshot_write_plan plan_snapshot(group_id group, const snapshot_mark& at) override;
  [[nodiscard]] snapshot_read_plan plan_snapshot_read(group_id group, log_index index) override;

  /// What recovery found and did. Worth a line in the log of the node; more if `cut` is set or a snapshot is damaged.
  [[nodiscard]] const recovery_report& report() const { return report_; }

  /// Groups that have a vote, an entry or a start, in no particular order.
  [[nodiscard]] std::vector<group_id> groups() const;

private:
  log_storage(file_system& files, std::string directory, log_options options, recovered_log log);

  void judge(recovered_log& log);
  void judge_snapshots();
  [[nodiscard]] bool is_without_beginning(group_id group) const;
  void tidy_snapshots();
  void begin_anew();
  [[nodiscard]] log_start start_of(group_id group) const;
  void create();
  void sync_segments(const recovered_log& log);
  void adopt(recovered_log log);
  [[nodiscard]] bool save_votes();
  void write_records();
  [[nodiscard]] bool write_parts(log_write& write);
  [[nodiscard]] bool begin(group_id group, const log_start& start);
  [[nodiscard]] bool truncate(group_id group, log_index from);
  [[nodiscard]] bool append(group_id group, const entry_batch& batch);
  void repeat_starts();
  void add_start(group_id group, const log_start& start, bool voids);
  void note_group(group_id group);
  void require_listed(group_id group) const;
  [[nodiscard]] bool has_several_groups() const;
  [[nodiscard]] bool make_room(std::uint64_t record_bytes);
  [[nodiscard]] bool flush();
  [[nodiscard]] bool sync_segment();
  [[nodiscard]] bool note_segment();
  [[nodiscard]] bool roll(std::uint64_t record_bytes);
  [[nodiscard]] segment_header next_header(std::uint32_t number, std::uint64_t size_bytes) const;
  void enter(const segment_header& header, std::unique_ptr<file> segment);
  [[nodiscard]] std::shared_ptr<copy_step> plan_copies();
  [[nodiscard]] bool is_short_of_room() const { return supply_.lacks_room() || is_holding(); }
  [[nodiscard]] bool has_room_to_copy(std::uint32_t segment) const;
  void write_copies();
  void relocate_copies();
  [[nodiscard]] std::optional<chore> retire_prefix();
  void look_after_leaving();
  [[nodiscard]] std::optional<std::string> find_missing_segment();
  [[nodiscard]] std::uint32_t oldest_needed() const;
  [[nodiscard]] log_hint hint() const;
  [[nodiscard]] resolved_read resolve(const log_range& range) const;
  [[nodiscard]] resolved_read resolve(const log_range& range, const std::vector<record_place>& places) const;
  void check_usable() const;
  void report_sync() const;
  void take_fault(disk_fault& found);

  file_system& files_;
  std::string directory_;
  log_options options_; ///< Its list follows the groups that come and go.
  vote_file votes_;
  snapshot_store snapshots_;
  segment_supply supply_;
  std::optional<hint_file> hint_;
  recovery_report report_;
  std::unordered_map<group_id, group_log> groups_;
  live_records live_; ///< Of `groups_`.
  /// Where the log goes on.
  log_tail tail_;
  /// From the first of the log to the one it goes on in.
  std::map<std::uint32_t, std::shared_ptr<segment_in_use>> segments_;
  /// Segments from this one on may have been written since their headers were last checked.
  std::uint32_t first_unchecked_ = 0;
  /// The last loss that the log was cut for, as far as the hint may know.
  std::uint64_t cut_for_ = 0;
  /// Where groups begin anew of whose log nothing is left that is one.
  std::map<group_id, log_start> beginnings_;
  /// A start was written: segments may have become free.
  bool may_retire_ = true;
  /// Segments were added or removed, or records have left the index: copying may have become due.
  bool may_copy_ = true;
  /// What the running chore reads.
  std::shared_ptr<copy_step> copy_step_;
  /// Copies in the log that are not durable yet. The tail points into them, and the index still to their originals.
  std::vector<record_copy> unsynced_copies_;
  /// Segments from `first` on that have left the log. A chore removes their names, and says so.
  struct leaving_segments {
    std::uint32_t first;
    bool are_gone;
  };
  std::shared_ptr<leaving_segments> leaving_;
  /// Writes not yet in the log, from `next_write_` on, and of that one the batches from `next_batch_` on. None between
  /// two calls, unless they are held.
  std::vector<log_write> unwritten_;
  std::size_t next_write_ = 0;
  std::size_t next_batch_ = 0;
  /// Writes in the log that are not durable yet: should a sync find no room, their bytes are written again.
  std::vector<std::vector<log_write>> unsynced_;
  /// The hint does not know the segment yet that the log goes on in: until it does, no record is written there.
  bool is_segment_unnoted_ = false;
  /// Of a submit that is held.
  std::function<void()> done_;
  std::function<void()> report_sync_;
  /// Groups with snapshots that a start written, but not synced yet, has no use for: those below the index.
  std::unordered_map<group_id, log_index> outdated_;
  /// Work that may be done now, since what it rests on is durable.
  std::vector<chore> removals_;
  /// The running chore owns these. It leaves those that found no room to the next chore.
  std::shared_ptr<std::vector<chore>> removals_under_way_ = std::make_shared<std::vector<chore>>();
  /// What the disk lacked at the last failed call, and what the running chore has met.
  disk_fault fault_ = disk_fault::no_space;
  std::shared_ptr<disk_fault> fault_of_chore_ = std::make_shared<disk_fault>();
  bool chore_running_ = false;
  std::uint64_t free_bytes_ = 0; ///< When the last segment began.
  bool failed_ = false;
};

} // namespace troupe
