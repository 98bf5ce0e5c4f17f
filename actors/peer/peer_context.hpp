/// \file
/// What the parts of `peer_core` share: Raft, the time of the present step, and that step's output.
#pragma once

#include "actors/members/pending_changes.hpp"
#include "actors/peer/policies/level_agreement.hpp"
#include "actors/peer/policies/snapshot_orders.hpp"
#include "actors/peer/raft.hpp"
#include "actors/requests/overtime.hpp"
#include "messages/application.hpp"
#include "messages/timer_slack.hpp"
#include "troupe/batch_messages.hpp"

namespace troupe {

struct start_replicator {
  envelope about; ///< From the leader to the follower, in the leader's term.
  std::uint32_t incarnation;
  log_position probe_from;
  troupe::repair repair;
};
struct stop_replicator {
  peer_id follower;
};
/// Dropped if that follower has no replicator.
struct to_replicator {
  peer_id follower;
  std::variant<leader_news, append_reply, snapshot_reply, lost_request, entries_fetched, piece_fetched> message;
};
/// `deadline_due` is to come back with this epoch.
struct set_timer {
  duration after;
  std::uint64_t epoch;
  timer_slack slack = {};
};
struct change_ended {
  std::uint64_t asker;
  change_outcome outcome;
};
/// `level_promised` is to come back once this promise is durable.
struct make_promise {
  feature_level level;
};

/// The node cannot go on.
struct fatal_error {
  std::string words;
};

/// A `membership` reports a committed configuration. The actor sends a `flush` to the end of its own mailbox.
using peer_action =
    std::variant<peer_message, persist, read_log, snapshot_request, applier_request, client_reply, start_replicator,
                 stop_replicator, to_replicator, set_timer, raft_event::flush, membership, change_ended, make_promise,
                 level_reply, effects_due, fact, fatal_error, order_ended, campaign_report>;

struct peer_output {
  std::vector<peer_action> actions; ///< The actor executes them in this order.
  start_reply started = {};         ///< Answers `start`.
  start_all_reply started_all = {}; ///< Answers `start_all`.
};

/// Most snapshots of a state on disk omit that state. Followers are sent only the others, which are made on demand.
struct state_copies {
  bool is_state_on_disk = false;
  std::optional<snapshot_mark> newest = {};      ///< The newest snapshot since the start that includes the state.
  std::map<peer_id, fetch_entries> waiting = {}; ///< Replicators that need one.
};

struct peer_context {
  raft& core;
  const raft_state& state = core.state();
  instant now{};
  peer_output out = {};
  std::shared_ptr<const state_machine> machine = {}; ///< Only for `needs_evaluation`. May be null.
  bool has_too_many_effects = false;                 ///< See `peer_options::effect_bytes`.
  state_copies copies = {};
  bool are_commands_resent = false;                    ///< See `peer_core_parts`.
  std::function<bool()> is_service_busy = {};          ///< Likewise.
  std::shared_ptr<const finished_index> finished = {}; ///< Likewise.
  budget_share unapplied = {};                         ///< See `host_state`.

  /// Returns the time that an entry would get now, as far as this peer knows.
  /// After a restart of all nodes, log time is not set at first. This peer's wall clock stands in for it then.
  [[nodiscard]] std::int64_t log_time() const {
    const auto& clock = state.clock;
    const auto time = clock.stamp(state.log.last_time(), now);
    const bool is_unset = !clock.base() && clock.follows_wall(state.log.last_time());
    return is_unset ? std::max(time, state.wall_time + clock.clocks.shift() + clock.offset()) : time;
  }

  [[nodiscard]] apply_progress own_progress() const { return {state.backlog.waited(now), state.applied_at}; }

  void emit(auto action) {
    out.actions.reserve(4);
    out.actions.emplace_back(std::move(action));
  }
  void log(fact::weight how, const auto&... parts) { emit(fact::of(how, parts...)); }
};

} // namespace troupe
