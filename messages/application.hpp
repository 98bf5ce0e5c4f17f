/// \file
/// What a peer says to its applier, and hears.
#pragma once

#include "messages/effects.hpp"
#include "messages/node_sessions.hpp"
#include "messages/program_version.hpp"
#include "troupe/client_messages.hpp"
#include "troupe/storage.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace troupe {

/// A checksum of the state as it is after the entry at `index`: an entry of kind `state_hash`, which everyone passes.
struct hashed_place {
  log_index index;
  std::uint64_t hash = 0;
  friend bool operator==(const hashed_place&, const hashed_place&) = default;
};

/// What an entry of kind `state_hash` says: the leader's hash at an earlier such entry; index 0 if it has none.
[[nodiscard]] std::string encode(const hashed_place& place);
[[nodiscard]] std::optional<hashed_place> decode_hashed_place(std::string_view content);

/// The content of an entry of kind `time_offset`: the new offset in microseconds, as a little-endian u64.
[[nodiscard]] std::string encode_time_offset(std::int64_t offset);
[[nodiscard]] std::optional<std::int64_t> decode_time_offset(std::string_view content);

/// From the applier to its peer: answers to awaited commands of one batch, from the number `first` on.
struct session_answers {
  std::uint64_t first = 0;
  answer_list answers;
};

/// Reported after each `apply_entries` and `load_snapshot`.
struct applied {
  group_id group;
  log_index up_to;
  std::size_t bytes = 0;
  /// The newest place where the state was hashed.
  std::optional<hashed_place> hashed = {};
  versioned_level level = 1; ///< In force at `up_to`.
  /// The state machine's, if it has one. The peer decides whether the level allows raising it.
  std::optional<std::int64_t> time_offset = {};
  std::shared_ptr<const agenda_report> agenda = {}; ///< Null if the state machine has no agenda.
  duration took{};                                  ///< The time that applying these entries took.
  /// By `state_machine::measure_state`. Only in a report without entries, which follows a visit.
  std::optional<std::uint64_t> state_bytes = {};
  std::optional<session_answers> answers = {}; ///< The last ones of these entries, which need no message of their own.
  duration hashing_took{};                     ///< The part of `took` that `state_machine::state_hash` took.
  std::optional<std::int64_t> clock_offset = {}; ///< See `log_offsets::clock`.
  bool awaits_up_to_date = false; ///< The applier needs `apply_entries::up_to_date`, even if no entries come.
  std::uint64_t id_floor = 0;     ///< See `log_offsets::id_floor`.
};

/// The applier has finished some work. Entries that no `applied` reports yet show in its `finished_index`.
struct applier_progress {
  bool answers_probe = false; ///< It has reached the `applier_probe`.
};

/// An actor, as a core holds it. Only actors look inside (actors/answering.hpp).
using actor_address = std::shared_ptr<const struct actor_mailbox>;

/// Who awaits the answers to a run of operations: a client of this process, or a follower that has forwarded them.
struct awaiting {
  actor_address address;
  std::uint64_t number = 0; ///< Of the batch, as its sender counts.
  std::uint32_t count = 0;
  envelope about = {};      ///< Of the `forward_reply`, if it is a follower.
  std::uint32_t offset = 0; ///< Of the run's first operation within its batch.
  log_index first = {};     ///< Commands only: the run's place in the log,
  term_number term = {};    ///< and the term it was accepted in.
  instant deadline{};       ///< A command that is not committed by then is uncertain, and a query is refused.
  duration overtime{};      ///< The part of a command's wait that the progress of others has added to `deadline`.
  std::uint8_t refused_if_full = 0; ///< For the `forward_reply`.

  [[nodiscard]] bool is_forwarded() const { return about.to != nobody; }
};

/// That the batch is accepted; or answers from `who.offset` on; or the refusal of all from there on.
struct client_reply {
  awaiting who;
  std::variant<std::monostate, answer_list, refusal> what = {};
};

/// The commands of this node's session that have no answer yet: those from the number `first` on.
struct awaited_commands {
  session_id id;
  std::uint64_t first = 0;
};

/// The next committed entries. There are none only after `applied::awaits_up_to_date`.
struct apply_entries {
  std::vector<entry_batch> batches;
  std::vector<awaiting> waiting; ///< In order of index.
  awaited_commands own = {};
  /// An index that covered all commits at some moment since the start, and since the last `load_snapshot`; or 0.
  log_index up_to_date = {};
};

/// Queries, to be answered once `at` is applied.
struct answer_queries {
  log_index at;
  awaiting who;
  entry_block block;
  std::int64_t log_time = 0; ///< By this node's clock. Timers that are due by then fire first.
  bool is_barrier = false;   ///< The applier itself answers, with the index that the service has handled, as a u64.
};

/// The state is to be that snapshot's from here on.
struct load_snapshot {
  snapshot_mark what;
};

/// Answered by `state_view_taken`.
struct take_state_view {
  bool omits_state = false; ///< Only the node's own part is wanted, because the state is on disk.
  bool is_urgent = false;   ///< It overtakes the entries that wait, because those may take long.
};

/// A leader's block with requests, and the place that it will have in the log. Answered by `evaluation_begun`, and then
/// by `entries_evaluated`.
struct evaluate_entries {
  std::uint64_t epoch = 0;              ///< While it stays the same, the log has taken all earlier results.
  std::vector<entry_batch> uncommitted; ///< The log behind the last `apply_entries`.
  entry_block block;
  log_position first;
  std::int64_t leader_time = 0;
  duration time_limit{};
  std::size_t proposal_bytes = 0;
  bool is_resent = false; ///< See `session_header`.
  std::size_t piece_bytes = std::size_t{1} << 20;
  bool is_overdue = false;
  std::shared_ptr<evaluation_watch> watch = {};
  bool marks_whole_block = false; ///< Otherwise a mark covers no later request.
  std::uint64_t number = 0;       ///< Rises with each of these messages.
};

/// The applier has caught up, and calls `state_machine::evaluate` next.
struct evaluation_begun {};

/// The state machine has changed the label of its `evaluation_watch`.
struct evaluation_labelled {
  std::uint64_t number = 0; ///< Of the `evaluate_entries`.
  std::string label;
};

/// What is to enter the log. Empty if the applier has dropped the work.
struct entries_evaluated {
  entry_block block; ///< Replaces as many of the block's first entries.
  /// Single entries behind it: a mark; or pieces, and the command that replaces their request.
  std::vector<entry_block> more = {};
  /// Nothing was evaluated, because the first request can run only once the log before it is applied.
  bool is_early = false;
};

/// Empty work, which queues behind all other work. Answered by `applier_progress`.
struct applier_probe {};

using applier_request =
    std::variant<apply_entries, answer_queries, load_snapshot, take_state_view, evaluate_entries, applier_probe>;

/// An applier's timers: its next turn has come, or a query or the tip has waited long.
struct apply_due {};

/// The disk worker has freed the view of an abandoned snapshot.
struct view_released {};
struct held_due {};
/// The applier looks again whether its service is busy.
struct service_look_due {};
/// The applier has lost a message to its service, and has waited in vain for the end of that service.
struct lost_message_due {};

} // namespace troupe
