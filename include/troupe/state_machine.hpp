/// \file
/// The interface that a replicated service implements.
#pragma once

#include "troupe/assert.hpp"
#include "troupe/detail/progress_mark.hpp"
#include "troupe/entry.hpp"
#include "troupe/shared_bytes.hpp"
#include "troupe/types.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

class agenda;
class evaluation_watch;

/// A committed command with what Raft knows about it. Equal on every replica, except for `is_awaited`.
/// A node's repeated commands never reach the state machine.
struct command {
  log_index index;
  term_number term;
  std::int64_t leader_time; ///< Log time, microseconds; see `entry_batch::leader_time`.
  std::string_view content; ///< Valid during the call only.
  /// The feature level at this place in the log. It is 1 before the first `level` entry, and never 0.
  feature_level level = 1;
  /// False if this node drops the answer: another node replies to the client, or the log is being replayed.
  /// The state machine may then add any answer, and skip work that changes nothing. The state must not depend on it.
  bool is_awaited = true;
  /// True if a timer of the `agenda` has fired. It shares the index of the entry that it precedes.
  bool is_timer = false;
  /// True if this replica of a shard keeps the answer only for a retry. The state must not depend on it.
  bool is_kept_for_retry = false;
  /// The program version in force at this place in the log.
  program_version version = 1;
};

/// Answers to a run of commands or queries, in order, in one buffer.
struct answer_list {
  std::string bytes;
  std::vector<std::uint32_t> ends; ///< Where each answer ends within `bytes`.

  /// Bytes that `share` has left where they are. They belong before byte `at` of `at(answer)`.
  struct shared_part {
    std::size_t answer = 0;
    std::size_t at = 0;
    shared_bytes bytes;
  };
  std::vector<shared_part> shared = {}; ///< In the order of their places.
  progress_mark progress = {};          ///< The applier sets it. So each answer shows that a long `apply` goes on.

  [[nodiscard]] std::size_t count() const { return ends.size(); }
  /// An answer without its shared parts.
  [[nodiscard]] std::string_view at(std::size_t i) const {
    auto begin = i == 0 ? 0u : ends[i - 1];
    return std::string_view{bytes}.substr(begin, ends[i] - begin);
  }
  /// Whether the gathered answers should be sent before more are added.
  [[nodiscard]] bool is_full() const { return size_bytes() >= full_bytes; }
  static constexpr std::size_t full_bytes = std::size_t{1} << 20;

  /// Closes the answer whose bytes were appended to `bytes`.
  void end_answer() {
    TROUPE_ASSERT(bytes.size() <= ~std::uint32_t{}, "answers of one list fit in 4 GiB");
    ends.push_back(static_cast<std::uint32_t>(bytes.size()));
    progress.note_finished(ends.size());
  }
  void add(std::string_view answer) {
    bytes += answer;
    end_answer();
  }

  /// Continues the open answer with large bytes, without copying them. Any thread may read and drop them later.
  /// Callers of a node or port get whole answers. An actor that submits batches itself reads `shared`, or `whole`.
  void share(shared_bytes part) {
    shared.push_back({count(), bytes.size() - (ends.empty() ? 0 : ends.back()), std::move(part)});
  }
  /// The shared parts of one answer.
  [[nodiscard]] std::span<const shared_part> shared_of(std::size_t i) const;
  /// Appends a copy of an answer, with its shared parts in their places.
  void append_whole(std::size_t i, std::string& out) const;
  /// A copy of all answers that shares nothing.
  [[nodiscard]] answer_list whole() const;
  /// Of all answers, shared parts included.
  [[nodiscard]] std::size_t size_bytes() const {
    auto sum = bytes.size();
    for (const auto& each : shared)
      sum += each.bytes.size();
    return sum;
  }
};

/// A state, piece by piece.
class chunk_source {
public:
  virtual ~chunk_source() = default;
  /// The next piece; an empty one is the end. Chunks of about a megabyte do well.
  [[nodiscard]] virtual std::string next_chunk() = 0;

  /// For `load` and `build`: the program version that was in force when the state was saved. It is in force again.
  program_version saved_version = 1;
  /// For `load` and `build`: the size of all chunks together; 0 if that is unknown.
  std::uint64_t expected_bytes = 0;
};

/// A view of the state that stays as it was while commands go on being applied. May be read on another thread than
/// the state machine's.
class state_view : public chunk_source {};

/// A view of a state small enough to be copied whole.
[[nodiscard]] std::unique_ptr<state_view> view_of(std::string state);

/// All chunks of a source, one behind the other, in one buffer.
[[nodiscard]] std::string read_all(chunk_source& chunks);

/// A state that was built beside the present one.
class built_state {
public:
  virtual ~built_state() = default;
  /// Replaces the current state in one step. Called at most once, in the same way as `apply`.
  virtual void take_place() = 0;
};

/// Whether the log names a request as begun. See `evaluation::wants_mark`.
enum class request_mark : std::uint8_t {
  impossible, ///< The request has no number, so nobody sends it again.
  missing,
  own,     ///< This leader has committed a mark.
  earlier, ///< An earlier leader has, and never answered. Refuse the request if it may have crashed that leader.
};

/// What one call of `state_machine::evaluate` may take.
struct evaluation_limits {
  duration time;     ///< `peer_options::evaluation_limit`.
  std::size_t bytes; ///< Of `evaluation::content`. The log does not take a longer one.
  /// An earlier leader got this request, and never answered. Refuse it if it may have crashed that leader.
  bool is_resent = false;
  /// Takes the place of `bytes` for a result that `may_split`.
  std::size_t split_bytes = 0;
  request_mark mark = request_mark::impossible;
  /// The request has waited too long behind others. Refuse it at once. Only with `peer_options::has_long_evaluations`.
  bool is_overdue = false;
  /// Null without that option. Valid during the call only.
  evaluation_watch* watch = nullptr;
};

/// The result of `state_machine::evaluate`.
struct evaluation {
  std::string content; ///< The command that the log carries in the request's place.
  /// The fork is not in the state that applying `content` would have left. It is dropped, and made anew.
  bool has_spoiled_fork = false;

  // Set these two only if the request's level is 3 or more. They add entries to the log, so the index in a
  // `start_reply` may be too low.

  /// A long `content` may go through the log in pieces. `apply` gets it whole, with the request's index and time.
  bool may_split = false;
  /// The request's mark is `missing`, and the fork is unchanged. The leader commits one, and evaluates it again.
  bool wants_mark = false;
};

/// Where a state on disk stands. See `state_machine::store_checkpoint`.
struct state_checkpoint {
  log_index index;        ///< The state holds all entries up to here, and no later one.
  std::string node_state; ///< The node's own bytes for that index: feature level, sessions, effects and timers.
};

/// How large a state is. See `state_machine::measure_state`.
struct state_size {
  std::uint64_t bytes = 0; ///< About the memory that it takes.
  std::uint64_t keys = 0;  ///< Or whatever items the state consists of.
  friend bool operator==(const state_size&, const state_size&) = default;
};

/// See `state_machine::find_unknown_tags`.
struct unknown_tags {
  std::set<std::string> of_timers;
  std::set<std::string> of_effects;
};

/// A deterministic state machine (paper §2). Called by one applier only, one call at a time, in log order: it needs no
/// lock. The calling thread may change: see `applier_mode`. The same commands must give the same state and the same
/// answers everywhere: no clock, no randomness, no iteration order of hashes.
class state_machine {
public:
  virtual ~state_machine() = default;

  /// Applies `commands` in order, adds exactly one answer for each, and returns how many it has applied: at least one.
  /// It may stop early, and should when `answers.is_full()`; the rest is handed to it again. The entries are durable on
  /// a quorum. If it throws, the node stops with the exception's text.
  [[nodiscard]] virtual std::size_t apply(std::span<const command> commands, answer_list& answers) = 0;

  /// Answers one query from the state as it is, changing nothing: adds exactly one answer. Linearizable: the caller has
  /// made sure that the state is fresh enough. If it throws, the query is refused, and the node logs the text.
  virtual void query(std::string_view content, answer_list& answers) = 0;

  /// Opens a view of the state for a snapshot. Must be quick, whatever the size of the state: commands wait. (A
  /// small state may be copied: `view_of`.)
  [[nodiscard]] virtual std::unique_ptr<state_view> save() = 0;

  /// Replaces the state by the one that `chunks` describes: all of it, or, if it throws, none. A state machine whose
  /// state takes long to build overrides `build` as well.
  virtual void load(chunk_source& chunks) = 0;

  /// Builds a second state from `chunks`. Runs on another thread while the current state serves, so it must not touch
  /// that state. Throws if the chunks are invalid. The default gathers the chunks, and passes them to `load` in
  /// `take_place`. When the node stops meanwhile, `next_chunk` throws, and `take_place` does not follow.
  [[nodiscard]] virtual std::unique_ptr<built_state> build(chunk_source& chunks);

  /// A checksum of the state. It must be quick, and equal for equal states whatever their history. Replicas compare
  /// checksums at agreed log indices, and one that differs stops. Return nothing if there is no checksum.
  [[nodiscard]] virtual std::optional<std::uint64_t> state_hash() const { return std::nullopt; }

  /// A hint: `query` will probably be called with these next. A large state can have the processor load what they need
  /// all at once. Must change nothing; the views are valid during the call only.
  virtual void prefetch_queries(std::span<const std::string_view> /*contents*/) const {}

  /// A state machine that keeps wall time can have it set back, when a wrong clock has left log time ahead. Its time is
  /// then `command::leader_time` minus this offset, in microseconds. The offset is replicated state, and begins at 0.
  /// Return nothing if the time cannot be set back.
  [[nodiscard]] virtual std::optional<std::int64_t> time_offset() const { return std::nullopt; }

  /// Raises `time_offset` to `offset` at the entry `at`, which has no content. Called like `apply`, from feature level
  /// 2 on. It may do a bounded part of the work, and keep the old offset. The leader then appends another such entry,
  /// and takes no commands meanwhile.
  virtual void set_time_back(const command& /*at*/, std::int64_t /*offset*/) {}

  /// Returns whether a command is a *request*: it is not deterministic, so the leader evaluates it once, and logs the
  /// result. Must depend on `content` alone: any thread calls it at any time.
  /// It must be quick, because the event loop calls it for each command.
  /// If the leader gives up on a request, `apply` gets the request itself. It should answer with an error.
  [[nodiscard]] virtual bool needs_evaluation(std::string_view /*content*/) const { return false; }

  /// Returns a copy of the state machine, whose changes affect nothing else. Needed only for requests. The leader
  /// applies uncommitted entries to it, and drops their answers. Called like `apply`, about ten times a second at most.
  /// A state of 256 KiB or more, by `measure_state`, is forked for each request while that takes little of the time.
  [[nodiscard]] virtual std::unique_ptr<state_machine> fork() { return nullptr; }

  /// Called on a fork that has applied all entries before `request`. Returns the command for the log, and applies it to
  /// the fork with the request's index and time. It may use clocks and randomness. Its result may never be committed.
  /// After twice `limits.time` the leader gives up and hands over. Ten seconds later its node stops.
  /// With `limits.watch`, only the time since the last pulse counts for that.
  [[nodiscard]] virtual evaluation evaluate(const command& request, const evaluation_limits& /*limits*/) {
    return {std::string{request.content}, true};
  }

  /// A state machine with effects or timers returns its `agenda` (agenda.hpp), always the same one. A fork has a copy.
  [[nodiscard]] virtual agenda* effects_and_timers() { return nullptr; }

  /// Names the kinds of pending timers and effects that this program does not know. Called like `apply`, after a start
  /// or a leader's snapshot. If it still names a timer once the node has caught up, the node stops. It logs an effect.
  [[nodiscard]] virtual unknown_tags find_unknown_tags() const { return {}; }

  /// A state machine that keeps its state on disk returns the checkpoint of that state, or an empty one if it is new.
  /// The node asks only at its start, and applies only later entries. It calls `save` only for a follower or a backup.
  [[nodiscard]] virtual std::optional<state_checkpoint> stored_checkpoint() { return std::nullopt; }

  /// Ends a transaction of a state on disk. All changes since the last call must reach the disk together with
  /// `checkpoint`, or not at all. With `must_sync` they are durable when it returns. Otherwise a crash may undo the
  /// newest transactions. Called like `apply`, after a run of entries or a loaded snapshot, and right before `save`.
  virtual void store_checkpoint(const state_checkpoint& /*checkpoint*/, bool /*must_sync*/) {}

  /// For a shard. Returns the present state as one that was built for `other`, a new machine of the same factory.
  /// Both share its memory, and changes to either leave the other as it is, on any thread. Called like `apply`, and
  /// must be quick. With null, a node that is in both groups of a move holds the shard three times for a while.
  [[nodiscard]] virtual std::unique_ptr<built_state> share_state(state_machine& /*other*/) { return nullptr; }

  /// Returns the size of the state, in constant time. A sharded node asks each shard once a second, like `query`.
  /// The cluster shows the sizes, and places shards by them. With the default, all shards count as equally large.
  [[nodiscard]] virtual state_size measure_state() const { return {}; }

  /// Returns the highest program version that this state machine knows. Above 1 it needs feature level 3.
  /// A new state is at version 1. At each version it must apply, save and hash exactly as that version's program did.
  [[nodiscard]] virtual program_version highest_program_version() const { return 1; }

  /// Converts the state to `at.version`, which is one above the present one. Called like `apply`, at the same entry on
  /// all replicas, once every member supports that version. `at` has no content.
  virtual void switch_program_version(const command& /*at*/) {}

  /// Returns the version that brings a command or query. Before that, a `node` refuses it as `refusal::not_ready`.
  /// Must depend on `content` alone: any thread calls it at any time.
  [[nodiscard]] virtual program_version needed_program_version(std::string_view /*content*/) const { return 1; }

  /// Describes what `save` writes at a version, with a checksum of each field's type. Snapshots record that, and load
  /// only if their list begins this one. Empty: nothing is checked. Any thread calls it at any time.
  [[nodiscard]] virtual std::vector<std::uint64_t> saved_layout(program_version) const { return {}; }
};

} // namespace troupe
