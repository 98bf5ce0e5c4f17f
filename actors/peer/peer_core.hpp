/// \file
/// All decisions of a peer: Raft, and what connects it with clients, applier, disk and replicators.
#pragma once

#include "actors/peer/policies/agenda_driver.hpp"
#include "actors/peer/policies/applier_watch.hpp"
#include "actors/peer/policies/apply_feed.hpp"
#include "actors/peer/policies/clock_warnings.hpp"
#include "actors/peer/policies/evaluations.hpp"
#include "actors/peer/policies/hash_schedule.hpp"
#include "actors/peer/policies/latency_meter.hpp"
#include "actors/peer/policies/snapshot_schedule.hpp"
#include "messages/founding.hpp"
#include "messages/long_answers.hpp"
#include "messages/program.hpp"

namespace troupe {

struct peer_core_parts {
  peer_id self;
  group_id group;
  recovered_members members;
  peer_options options;
  recovered_group recovered;
  bool has_state_views = false; ///< Its state machine can be asked for snapshots. Otherwise a service offers them.
  bool is_state_hashed = false; ///< Its state machine has a checksum of its state.
  level_options levels = {};
  session_id session = {};
  std::shared_ptr<const state_machine> machine = {}; ///< Decides which commands need evaluation. Null: none does.
  bool is_state_on_disk = false;
  bool snapshots_shorten_replay = false;      ///< Its store keeps snapshots, and a restart begins at the newest one.
  bool are_commands_resent = false;           ///< All senders try again after `no_leader`, as the routers of shards do.
  std::function<bool()> is_service_busy = {}; ///< Whether a service has work of any kind. Empty without a service.
  std::shared_ptr<const finished_index> finished = {}; ///< How far the applier has come within its work. May be null.
  bool keeps_elapsed_time = false;                     ///< See `log_clock::keep_elapsed_time`.
  bool is_named_alone = false; ///< Its node's settings name no other member, so an empty disk would found a cluster.
  bool is_paced = false;       ///< See `raft_state::is_paced`.
  std::shared_ptr<host_state> host = {}; ///< Null unless the peer runs on a host of groups.
};

/// That member is reached at a new address. The peer ignores members that have none.
struct member_introduced {
  peer_id id;
  actor_address address;
};

/// Ends with `change_ended`. Askers are counted from 1.
struct change_asked {
  std::uint64_t asker;
  change_request request;
};

/// Ends with `change_ended`, once the transfer has begun or is refused.
struct transfer_asked {
  std::uint64_t asker;
  hand_over request;
};

/// Ends with `level_reply`.
struct level_asked {
  std::uint64_t asker;
  feature_level level;
  bool only_waits = false;
};

/// `who` receives the replies of a submitted query. See `answer_queries::is_barrier`.
struct barrier_asked {
  awaiting who;
};

class peer_core {
public:
  peer_core(const peer_core_parts& parts, instant now);

  /// `event` is anything that has a `handle` below, or is an event of `raft`.
  template <class Event>
  [[nodiscard]] peer_output step(Event& event, instant now) {
    peer_.now = now;
    if (new_pause_ > duration::zero()) [[unlikely]]
      run_raft(raft_event::paused{std::exchange(new_pause_, {})});
    if (is_for_this_peer(event))
      handle(std::move(event));
    if constexpr (std::is_same_v<std::remove_const_t<Event>, append_reply>)
      if (is_only_passed_on())
        return std::exchange(peer_.out, {});
    return finish_step();
  }

  /// Takes back the actions of a step once they are executed, so that the next step needs no allocation.
  void reuse(std::vector<peer_action> actions) {
    actions.clear();
    if (actions.capacity() <= kept_actions && peer_.out.actions.empty())
      peer_.out.actions = std::move(actions);
  }

  /// Sets the wall clock for the next steps, in microseconds since 1970. It must have been read before `now`.
  void set_wall_time(std::int64_t wall, instant before, instant now) { raft_.set_wall_time(wall, before, now); }

  /// Sets the sum of the process's pauses for the next step. Without one, the peer goes by its own timer's delays.
  void set_pauses(std::optional<duration> sum) {
    new_pause_ += sum && pauses_ ? std::max(*sum - *pauses_, duration::zero()) : duration::zero();
    pauses_ = sum;
    measures_pauses_ = !sum;
  }

  /// Returns its shares of its host's budgets. No step may follow.
  void leave_host();

  /// See `commit_notices`.
  void set_host_busy(bool is_busy) { raft_.set_host_busy(is_busy && state_.group != group_id{}); }

  /// Keeps the label for the next report of its evaluation. That has no output, so it needs no step.
  void note_label(evaluation_labelled event) { evaluations_.handle(std::move(event)); }

  /// Keeps only the newest MiB of the durable log in memory. The window then grows again.
  void shed_log_window() { raft_.trim_log(raft::small_window_bytes); }

  [[nodiscard]] peer_state describe(instant now) const;
  [[nodiscard]] const raft& its_raft() const { return raft_; }
  [[nodiscard]] bool is_stopped() const { return raft_.is_stopped(); }

  [[nodiscard]] peer_news news(instant now) const;
  struct news_key {
    peer_id leader;
    term_number term;
    const char* role = nullptr; ///< Each role has one literal.
    std::uint64_t reports = 0;  ///< Of members and of evaluations.
    std::uint64_t cluster_id = 0;
    std::uint64_t id_floor = 0;
    level_state levels;
    disk_fault fault = disk_fault::none;
    bool lacks_room = false;
    bool is_lagging = false;
    bool is_hung = false;
    friend bool operator==(const news_key&, const news_key&) = default;
  };
  /// Returns a value that changes when `news` does, and is cheap enough for each step.
  [[nodiscard]] news_key key_of_news(instant now) const;

private:
  /// Links carry the messages of every group.
  template <class Event>
  [[nodiscard]] bool is_for_this_peer(const Event& event) const {
    if constexpr (std::is_constructible_v<peer_message, Event>)
      return event.about.group == state_.group && event.about.to == state_.self && others_.contains(event.about.from);
    return true;
  }

  static constexpr std::size_t kept_actions = 16;

  void handle(const auto& event) { run_raft(event); }
  void handle(raft_event::begin event);
  void handle(raft_event::stop event);
  void handle(raft_event::flush event);
  void handle(const deadline_due& timer);
  void handle(const persisted& report);
  void handle(const member_introduced& member);
  void handle(const link_sighting& seen);
  void handle(const linked_members& linked);
  void handle(transfer_asked asked);
  void handle(change_asked&& asked);
  void handle(const founding_news& news) { waits_for_ = news.waits_for; }
  void handle(const ticket_shown& joiner);

  void handle(const level_report& report) { run_levels(report); }
  void handle(level_promised durable) { run_levels(durable); }
  void handle(version_hold hold) { run_levels(hold); }
  void handle(level_asked asked);

  void handle(client_batch&& batch);
  void handle(barrier_asked asked);
  void handle(session_answers&& answers) { session_.handle(std::move(answers)); }
  void handle(const start& request) { peer_.out.started = requests_.handle(request); }
  void handle(const start_all& request) { peer_.out.started_all = requests_.handle(request); }
  void handle(keep_operations event) { requests_.handle(event); }
  void handle(const forward& request);
  void answer_change(const awaiting& who, std::string_view request);
  void handle(forward_reply&& reply);

  void handle(const append_reply& reply);
  void handle(const snapshot_reply& reply);
  void handle(const lost_request& lost);
  void handle(const fetch_entries& request) { feed_.handle(request); }
  void handle(const log_read& read) { feed_.handle(read); }
  void handle(applied report);
  void handle(const applier_progress& report) {
    applier_watch_.handle(report);
    if (!report.answers_probe)
      requests_.note_progress();
  }
  void propose_due_hash();
  void handle(evaluation_begun event) { evaluations_.handle(event); }
  void handle(entries_evaluated&& result) { evaluations_.handle(std::move(result)); }
  void watch_evaluations(duration late);
  void watch_applier(duration late);
  void report_evaluation();
  void advance_evaluations();
  void handle(const kill_evaluation& order);
  void receive_about_evaluation(const envelope& about, std::string_view content);
  void note_evaluation(const evaluation_report& report);
  void handle(courier_ready event) { agenda_.handle(event); }
  void handle(effect_done done) { agenda_.handle(done); }
  void handle(const signs_of_life& signs) { agenda_.handle(signs); }

  void handle(const take_snapshot& offer);
  void handle(const ask_read_index& request);
  void handle(const order_snapshot& order) { snapshots_.handle(order); }
  void handle(view_returned event) { snapshots_.handle(event); }
  void handle(state_view_taken&& taken) { snapshots_.handle(std::move(taken)); }
  void handle(const snapshot_written& report);
  void handle(const snapshot_checked& report) { compact(snapshots_.handle(report)); }
  void handle(const fetch_piece& request) { snapshots_.handle(request); }
  void handle(const piece_read& read);

  /// What the caller of a frequent step reads of its output.
  struct raft_result {
    std::optional<refusal> refused;
    bool is_for_replicator = false;
  };
  raft_result run_raft(const auto& event) { return pass_on(raft_.step(event, peer_.now)); }
  /// The same, with a copy of the whole output.
  raft_output ask_raft(const auto& event) {
    auto out = raft_.step(event, peer_.now);
    pass_on(out);
    return out;
  }
  void run_levels(const auto& event) { pass_on(levels_.step(event, level_context(), peer_.now)); }
  void check_caught_up();
  void tick_levels();
  void start_session();
  [[nodiscard]] level_agreement::context level_context() const;
  void pass_on(const level_agreement::output& out);
  raft_result pass_on(raft_output& out);
  void pass_on(leader_news& news);
  void pass_on(const pending_changes::output& out);
  [[nodiscard]] const level_state& levels() const { return levels_.state(); }
  [[nodiscard]] const char* role_name() const;
  [[nodiscard]] bool lacks_room(instant now) const;
  /// Returns whether the step has only passed a reply to its replicator. Such a step changes no policy's input.
  [[nodiscard]] bool is_only_passed_on() const;
  [[nodiscard]] peer_output finish_step();
  [[nodiscard]] timer_slack slack_of_timer(duration after) const;
  void match_replicators();
  void note_contact(peer_id follower);
  void compact(snapshot_schedule::compaction plan);
  void ask_for_changes();

  raft raft_;
  const raft_state& state_ = raft_.state();
  peer_context peer_;
  client_requests requests_{peer_};
  node_session session_;
  answer_joiner long_answer_;
  apply_feed feed_{peer_, requests_, session_};
  evaluations evaluations_{peer_};
  applier_watch applier_watch_{peer_};
  agenda_driver agenda_{peer_};
  snapshot_schedule snapshots_;
  std::map<peer_id, actor_address> others_;
  std::map<peer_id, std::pair<term_number, std::uint32_t>> replicators_; ///< Each one's term and incarnation.

  hash_schedule hashes_;

  bool is_named_alone_;
  pending_changes changes_;
  /// An asker's forwards have this number plus its count.
  std::uint64_t change_numbers_ = requests_.start_of(number_range::changes_of_members);
  instant changes_due_{};
  std::optional<std::uint64_t> reported_version_; ///< The version of the last configuration that was emitted.
  std::uint64_t members_reported_ = 0;            ///< How often that configuration was emitted.

  evaluation_report evaluation_;       ///< The newest report of this group.
  std::uint64_t evaluation_count_ = 0; ///< Counts those reports.
  std::uint64_t id_floor_ = 0;         ///< See `peer_news::id_floor`.

  level_agreement levels_;
  session_start session_start_;
  clock_warnings clock_warnings_;
  latency_meter latencies_;

  instant logs_offer_at_{};        ///< When the next early offer of a snapshot may be logged.
  std::string waits_for_;          ///< Why its cluster is not founded yet.
  std::optional<duration> pauses_; ///< See `set_pauses` for these three.
  duration new_pause_{};
  bool measures_pauses_ = false;
  bool is_lagging_; ///< See `peer_news::is_lagging`.
  std::optional<log_index> caught_up_at_;
  bool is_flush_due_ = false;
  instant timer_due_ = instant::max();
  std::uint64_t timer_epoch_ = 0;
};

} // namespace troupe
