/// \file
/// Applies committed entries and answers queries, in the order of their arrival.
#pragma once

#include "actors/applier/call_size.hpp"
#include "actors/applier/checkpoints.hpp"
#include "actors/applier/drop_pace.hpp"
#include "actors/applier/effect_queue.hpp"
#include "actors/applier/held_reads.hpp"
#include "actors/applier/part_builder.hpp"
#include "actors/applier/service_feed.hpp"
#include "actors/applier/speculation_policy.hpp"
#include "actors/applier/speculative_state.hpp"
#include "actors/applier/state_hashes.hpp"
#include "actors/applier/tag_check.hpp"
#include "actors/applier/view_guard.hpp"
#include "actors/applier/workload.hpp"
#include "actors/support/fifo.hpp"
#include "actors/support/reused_vectors.hpp"
#include "messages/application.hpp"
#include "messages/machine_visit.hpp"
#include "messages/program_version.hpp"
#include "messages/snapshots.hpp"

namespace troupe {

/// The applier does the next portion of its work. Only this event calls the state machine.
struct work_on {};
/// The service has handled all that it was sent.
struct service_done {};

struct applier_output {
  std::vector<client_reply> replies;
  std::vector<
      std::variant<applied, state_view_taken, session_answers, evaluation_begun, entries_evaluated, applier_progress>>
      to_peer;
  bool probes_service = false;      ///< The actor answers the peer's probe, once the service is known not to hang.
  std::optional<build_state> build; ///< The disk worker answers with `state_built`.
  std::shared_ptr<built_state> old_state;     ///< To be freed elsewhere, because that takes time.
  std::optional<service_delivery> to_service; ///< `service_done` is to follow.
  std::vector<visit_machines> visits;         ///< The finished visits, in order of arrival.
  bool yields = false;                        ///< The applier yields its thread until `apply_due`.
  std::optional<instant> held_due_at;         ///< When to send `held_due`.
  std::string failure;                        ///< The log cannot be applied, and the node must end.
  std::optional<effect_news> effects;         ///< The reply to `ask_effects`.
  std::optional<std::string> thrown;          ///< A query has thrown this text.
  std::set<std::string> unknown_effects;      ///< The tags of pending effects that the program does not know.

  /// Empties it for the next step, and keeps the memory of what each command needs.
  void clear() {
    clear_all(replies, to_peer, visits);
    build.reset();
    old_state.reset();
    to_service.reset();
    held_due_at.reset();
    failure.clear();
    effects.reset();
    thrown.reset();
    if (!unknown_effects.empty())
      unknown_effects.clear();
    probes_service = yields = false;
  }
};

class applier_core {
public:
  /// Without `machine` a service holds the state. At most `max_held` batches of queries wait for their index.
  /// The applier fails at an entry or snapshot above the level `supported`. A state on disk comes with `on_disk`.
  applier_core(peer_id self, group_id group, std::shared_ptr<state_machine> machine, std::size_t max_held,
               versioned_level supported, std::optional<checkpoints> on_disk = {});
  applier_core(const applier_core&) = delete;
  applier_core& operator=(const applier_core&) = delete;

  /// The next step overwrites the output.
  template <class Event>
  [[nodiscard]] applier_output& step(Event event, instant now) {
    now_ = now;
    out_.clear();
    if (!has_work())
      time_slice_ = {now, 0};
    const drop_queue::scope slice{drops_.queue()};
    handle(std::move(event));
    return out_;
  }

  /// Notes that the last `work_on`, which returned `out`, has ended at `now`. Sets the times in its `applied`.
  void note_end(applier_output& out, instant now);

  /// Returns whether `work_on` is due.
  [[nodiscard]] bool has_work() const {
    return (!work_.empty() || drops_.is_freeing()) && waits_for_ == wait::nothing && !views_.awaits_release();
  }

  /// See `view_guard::set_sender`. `view_released` is to follow each call.
  void set_release_sender(view_guard::release_sender send) { views_.set_sender(std::move(send)); }

  /// The applier neither hashes the state nor checks a logged hash.
  void ignore_hashes() { hashes_.ignore(); }

  /// Queries that are `grace` past their deadline are refused instead of executed. Nobody awaits them any more.
  void drop_overdue_queries(duration grace) { query_grace_ = grace; }

  /// Refuses further reads while so many bytes of them wait for entries.
  void limit_held_bytes(std::size_t most) { held_.limit_bytes(most); }

  /// The applier reports progress within long work. It sizes its calls so that each ends well within `limit`.
  void report_progress(duration limit);

  /// `finished` is to show how far the state machine or service has come, also within a call.
  void share_progress(std::shared_ptr<finished_index> finished) { finished_ = std::move(finished); }

private:
  using entries = entries_workload<awaiting>;
  using queries = query_workload<awaiting>;
  struct goal_known {}; ///< Stands for an `apply_entries` without entries.
  using work = std::variant<entries, queries, load_snapshot, take_state_view, evaluation_workload, answer_queries,
                            visit_machines, applier_probe, goal_known>;
  /// Why the work stands still. No work runs during a wait, so one value suffices.
  enum class wait : std::uint8_t {
    nothing,
    time_slice, ///< Other actors have the thread, until `apply_due`.
    service,    ///< A delivery is under way, until `service_done`.
    snapshot,   ///< The disk worker builds the snapshot's state, until `state_built`.
    part,       ///< The next command needs a part of the state, until a `state_built` with `is_part`.
    shutdown,   ///< The applier has failed, and the node must end.
  };

  void handle(apply_entries request);
  void handle(answer_queries request);
  void handle(load_snapshot request);
  void handle(take_state_view request);
  void handle(evaluate_entries request) { work_.emplace_back(evaluation_workload{std::move(request)}); }
  void handle(visit_machines request) { work_.emplace_back(std::move(request)); }
  void handle(applier_probe probe) { work_.emplace_back(probe); }
  void handle(ask_effects request);
  void report_effects();
  void handle(state_built built);
  void receive_part(std::shared_ptr<built_state> part);
  void handle(service_done);
  void handle(apply_due) { waits_for_ = wait::nothing; }
  void handle(view_released) { views_.note_released(); }
  void handle(held_due);
  void handle(work_on);
  void handle(stop_peer);

  void advance(entries& batch);
  [[nodiscard]] bool execute_next(entries& batch);
  void apply_commands(entries& batch);
  /// Returns false if the applier has failed.
  bool check_tags(log_index applied);
  /// Returns the index up to which the state machine had applied the log before this start.
  [[nodiscard]] log_index resumed() const { return on_disk_ ? on_disk_->start().at.index : log_index{}; }
  void skip_resumed(entries& batch);
  void store_checkpoint(bool must_sync);
  void advance(queries& batch);
  void advance(answer_queries& request);
  void pass_time(const entries& batch);
  [[nodiscard]] applied report_applied(std::size_t bytes) const;
  [[nodiscard]] std::shared_ptr<const agenda_report> report_agenda() const;
  void advance(const load_snapshot& request);
  void advance(take_state_view request);
  void advance(evaluation_workload& block);
  void advance(visit_machines& request);
  void advance(applier_probe);
  void advance(goal_known);
  /// Returns whether work of one of these kinds waits. From the back, it passes each item of a long queue only once.
  template <class... Kinds>
  [[nodiscard]] bool has_waiting() const {
    return std::any_of(work_.rbegin(), work_.rend(),
                       [](const work& each) { return (std::holds_alternative<Kinds>(each) || ...); });
  }
  void drop_old_fork();
  void wake_at(instant due);
  void answer(answered_portion<awaiting> portion, bool is_of_replica = false);
  void execute(const entry_view& entry);
  void open_header(const entry_view& entry);
  void note_mark(const entry_view& entry);
  [[nodiscard]] const entry_batch& batch_of(const entry_view& entry) const;
  /// Returns a command without content at that entry.
  [[nodiscard]] command place_of(const entry_view& entry) const;
  [[nodiscard]] bool is_about_to_apply(log_index index) const;
  void acknowledge_effects(const entry_view& entry);
  void raise_level(const entry_view& entry);
  void set_time_back(const entry_view& entry);
  void set_offset(const entry_view& entry);
  void fail(std::string why);
  void fail_to_read(const entry_view& entry, const char* what);
  void deliver(service_delivery next);
  void finish_front();
  void abandon_front(refusal for_queries);
  bool skip_to_newest_snapshot();

  group_id group_;
  std::shared_ptr<service_feed> service_; ///< Null without a service.
  std::shared_ptr<state_machine> machine_;
  agenda* agenda_ = machine_->effects_and_timers();                                 ///< May be null.
  const part_builder* builder_ = dynamic_cast<const part_builder*>(machine_.get()); ///< May be null.
  log_index timed_;                     ///< The agenda has the time of this entry.
  std::optional<effect_queue> watched_; ///< Set by the first `ask_effects`.
  bool are_effects_awaited_ = false;
  held_reads held_;
  versioned_level supported_;
  std::optional<checkpoints> on_disk_;
  versioned_level level_ = 1; ///< In force after the last entry that was executed.
  session_table sessions_;
  log_offsets offsets_;
  command_pieces pieces_; ///< No snapshot or checkpoint is taken while there are any.
  awaited_commands own_;
  std::optional<speculative_state> speculative_; ///< Set only at a leader that has just evaluated requests.
  speculation_policy speculation_;
  bool keeps_fork_ = false; ///< The speculative state outlives the next entries.
  view_guard views_;
  drop_pace drops_;
  fifo<work> work_;
  entries::room spare_room_;
  wait waits_for_ = wait::nothing;
  state_built built_; ///< For the snapshot at the front of `work_`.
  log_index applied_;
  term_number applied_term_;
  std::shared_ptr<finished_index> finished_ = std::make_shared<finished_index>();
  std::uint64_t state_bytes_ = 0; ///< The state's size, as last reported to the peer.
  bool was_applying_ = false;     ///< The last `work_on` has worked on entries.
  duration applying_{};           ///< Spent on entries since the last `applied`.
  state_hashes hashes_;
  tag_check tags_;
  std::optional<duration> query_grace_;
  call_size command_calls_;
  call_size query_calls_;
  std::size_t called_with_ = 0; ///< The commands or queries of the last `work_on`.
  bool reports_progress_ = false;
  duration unreported_work_{};
  bool is_held_timer_set_ = false;
  struct {
    instant began;
    std::size_t answer_bytes;
  } time_slice_{}; ///< The work done since the applier last yielded its thread.
  instant now_{};
  applier_output out_;
};

} // namespace troupe
