/// \file
/// A whole cluster with its clients and all that befalls it: one seed, one run.
///
/// Nodes are production's peers, logs, snapshots and recovery (node.hpp, directory_disk.hpp); between them lies a
/// network of packets; what goes wrong is a plan (fault.hpp); everything is watched (safety_checker.hpp,
/// operation_ledger.hpp, the workload's own oracle). A run has two phases: in the first anything may go wrong and
/// nothing may be broken; in the second a connected quorum is healed, the rest stays as broken as it is, and the quorum
/// must elect, serve and agree in time.
#pragma once

#include "stage/checkers/agenda_checker.hpp"
#include "stage/checkers/clock_checker.hpp"
#include "stage/checkers/lease_checker.hpp"
#include "stage/checkers/session_checker.hpp"
#include "stage/cluster/clients.hpp"
#include "stage/checkers/coverage.hpp"
#include "stage/checkers/level_checker.hpp"
#include "stage/disk/directory_disk.hpp"
#include "stage/scenario/fault.hpp"
#include "stage/cluster/knobs.hpp"
#include "stage/network/links.hpp"
#include "stage/cluster/node.hpp"
#include "stage/checkers/operation_ledger.hpp"
#include "stage/network/packet_network.hpp"
#include "stage/cluster/past.hpp"
#include "stage/checkers/request_windows.hpp"
#include "stage/engine/runtime.hpp"
#include "stage/checkers/safety_checker.hpp"
#include "stage/report/standing.hpp"
#include "stage/report/timeline.hpp"
#include "stage/engine/trace_log.hpp"
#include "troupe/workload.hpp"

#include "actors/link/hello.hpp"
#include "actors/members/messages.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace troupe {

struct world_options {
  stage_knobs knobs;
  /// Records words, for a story.
  bool tells = false;
  /// After so many messages some node's snapshots are counted (I16), its bookkeeping is compared with disks (I7), and
  /// recovery is run on what a crash would leave of it (I17): that after more messages if the log it was last done with
  /// had more entries than that; 0: never.
  std::uint64_t crash_image_every = 1000;
  /// What the knobs' `gate_clients` come through; if empty, all submit to peers themselves.
  gate_maker gate = {};
};

class stage_world {
public:
  stage_world(std::uint64_t seed, world_options options, std::unique_ptr<workload> clients);
  ~stage_world();

  [[nodiscard]] stage_runtime& runtime() { return runtime_; }
  [[nodiscard]] packet_network& network() { return network_; }
  [[nodiscard]] operation_ledger& ledger() { return ledger_; }
  [[nodiscard]] safety_checker& checker() { return checker_; }
  [[nodiscard]] const coverage& marks() const { return marks_; }
  [[nodiscard]] trace_log& trace() { return trace_; }
  [[nodiscard]] std::uint64_t nodes() const { return options_.knobs.nodes; }

  /// Writes a history to a node's disk before its first life: its vote, and the terms of its entries, in order.
  void preload(peer_id id, const hard_state& vote, const std::vector<term_number>& entries);
  /// All nodes begin, and clients ask.
  void start_all();
  void start(peer_id id);
  /// The power of a node goes, if it is alive.
  void crash(peer_id id);
  /// Its process is killed, and its machine lives: the others see their connections with it closed, and are refused.
  void kill(peer_id id);
  [[nodiscard]] bool is_alive(peer_id id) const;
  /// Its disk keeps it from ever taking part again.
  [[nodiscard]] bool is_retired(peer_id id) const { return at(id).retired; }
  /// Whether it runs on what is left of a damaged log, and is not repaired yet (`hard_state::lost`).
  [[nodiscard]] bool has_loss(peer_id id) const { return at(id).node->disk().vote().lost != 0; }

  /// Has a fault befall now, and end when its time is over.
  void strike(const fault& f);
  /// Ends faults that have befallen, now.
  void end_faults(const std::function<bool(const fault&)>& which);
  /// The faults that are in effect, by the order in which they began.
  [[nodiscard]] const std::map<std::uint64_t, fault>& present_faults() const { return present_faults_; }
  /// Has all faults of a plan befall at their times, counted from now.
  void follow(const fault_plan& plan);

  /// Requests the highest feature level at a node. The reply appears in the result, unless the node crashes first.
  std::shared_ptr<std::optional<level_outcome>> request_level(peer_id id);

  /// Who asks.
  [[nodiscard]] stage_clients& clients() { return clients_; }

  /// Ends all faults: at nodes of `core` and between them. The rest stays as it is, cut off from the core in one
  /// direction at least.
  void heal(const std::set<peer_id>& core);
  /// Nodes whose disks do not keep them from taking part, and will not at their next start.
  [[nodiscard]] std::vector<peer_id> able() const;
  /// Who leads the highest term that anybody alive leads; `nobody` if nobody does.
  [[nodiscard]] peer_id leader();
  [[nodiscard]] std::optional<peer_state> state(peer_id id);
  /// Microseconds since 1970, by a node's wall clock.
  [[nodiscard]] std::int64_t wall_time(peer_id id);
  [[nodiscard]] std::int64_t true_time();
  /// What a node would still know if its power went now.
  [[nodiscard]] const durable_model& disk(peer_id id) const { return at(id).node->disk(); }
  /// How each node stands, as its disk and what it has said and done show.
  [[nodiscard]] std::vector<node_standing> standings();
  /// Whose doing the broken promise is, if one is: who was playing, or was looked at; else nobody.
  [[nodiscard]] peer_id at_fault() const { return looked_at_ != nobody ? looked_at_ : runtime_.player(); }
  /// A line of the log of whoever is playing, for the story.
  void overhear(std::string_view line);
  /// How often somebody has begun to lead.
  [[nodiscard]] std::uint64_t leader_changes() const { return leader_changes_; }

  /// A quorum is there first, and must have a leader soon, whatever its logs are (L1); then the others begin, too.
  void demand_leader_of_first_quorum();
  /// The second phase: fails the run if a promise of liveness is broken (L1 to L5, L7).
  void demand_liveness();

private:
  struct world_node {
    directory_disk* disk = nullptr;
    std::unique_ptr<stage_node> node;
    acquaintances book; ///< Whom it has met; durable.
    std::uint64_t life = 0;
    bool retired = false;
    std::uint64_t lost = 0; ///< The last loss of its log that it declared.
    bool doomed = false;    ///< A fault has done to its disk what may keep it from taking part: until `excuse_ends`.
    unsigned lies = 0;      ///< Faults that have its disk lie about syncs.
    bool lied = false;      ///< It has lied since the last start that was weighed.
    unsigned pauses = 0;
    unsigned slow_applies = 0;
    unsigned stalls = 0;
    instant started{};
    instant held_up_until{}; ///< By a disk that hung, or a pause.
    instant led_until{};
    instant paused_at{};
    duration paused_for{}; ///< In all pauses that are over.
    unsigned fills = 0;
    unsigned failing_syncs = 0;
    std::uint64_t failed_in = 0; ///< The life that was told of a failed sync.
    bool has_ended = false;      ///< Itself, for that.
    unsigned downs = 0;          ///< Faults that keep it from being started.
    std::uint64_t backup_boot = 0;
    duration clock_ahead{};   ///< Its wall clock.
    bool is_impostor = false; ///< Its disk is not the one that its peers have met: wiped, or an older copy.
    std::optional<link_identity> identity;
    std::optional<link_identity> in_last_life;  ///< Who it was before its last crash.
    std::map<peer_id, std::uint64_t> passed_on; ///< By leader: the latest message with operations that has arrived.
    std::uint64_t overtaken = 0;                ///< Such messages that arrived behind later ones.
    log_index told_commit;                      ///< In this life, sent or heard.
    log_index applied;                          ///< In this life.
    membership members;                         ///< As its links know them; durable.
    std::string ticket;                         ///< Until they name its disk; durable.
    members_listener links;                     ///< Of this life.
    unsigned downgrades = 0;                    ///< Faults that make it support only feature level 1.
    bool has_promised = false;                  ///< Its disk has, even if a fault has undone that.
    std::map<peer_id, level_report> level_reports; ///< The last ones that its peer got, in this life.
  };

  /// What the operator wants of a node.
  struct wish {
    unsigned removals = 0; ///< Faults that keep it out.
    bool is_to_be_replaced = false;
    std::string secret;                                    ///< Of the ticket that was asked for last.
    std::shared_ptr<std::optional<change_outcome>> answer; ///< Null: nothing is asked.
    instant asks_again{};
  };

  [[nodiscard]] world_node& at(peer_id id) { return nodes_[id.value() - 1]; }
  [[nodiscard]] const world_node& at(peer_id id) const { return nodes_[id.value() - 1]; }
  [[nodiscard]] bool exists(peer_id id) const { return id != nobody && id.value() <= nodes_.size(); }
  [[nodiscard]] std::vector<peer_id> ids() const;
  [[nodiscard]] duration now() { return runtime_.now() - runtime_.started_at(); }

  trace_event* note(trace_event::kind what, peer_id node, const std::function<std::string()>& words,
                    term_number term = {});
  [[nodiscard]] instant lease_time(peer_id id);
  void observe(const peer_message& message);
  void note_leader(peer_id id, term_number term);
  void note_write(peer_id id, const log_write& write);
  void retire(peer_id id, sometimes mark, const std::string& why);
  [[nodiscard]] bool believes(peer_id from, peer_id to);
  void wear_out(peer_id impostor);
  void hear_late(peer_id from, peer_id to);
  [[nodiscard]] bool all_have_seen_later(peer_id id, std::uint64_t boot) const;
  void check_now_and_then();
  void check_crash_image(peer_id id);
  [[nodiscard]] bool excuse_ends(peer_id id, const recovered_group& image) const;
  void check_snapshots(peer_id id);
  void check_bookkeeping(peer_id id);
  void node_ended(peer_id id, std::uint64_t life, const std::string& why);

  // Members (world_members.cpp).
  void tell_members(peer_id id);
  void hear_members(peer_id id, const membership& members);
  void adopt_members_at(peer_id id, const membership& members);
  void begin_change(const fault& f);
  void operate();
  void pursue(peer_id id);
  [[nodiscard]] std::optional<change_request::kind> next_request(peer_id id);
  void join_anew(peer_id id, const membership& members);
  void restore();
  void check_members(peer_id id);
  void demand_all_members();

  // The feature level (world_levels.cpp).
  [[nodiscard]] level_parts levels_at_start(peer_id id);
  void store_promise_later(peer_id id, feature_level level);
  void report_levels();
  void report_levels(peer_id from, peer_id to);
  void restart_killed(peer_id id);
  void check_level(peer_id id, const command& what);

  // Effects and timers (world_agenda.cpp).
  void watch_agendas();
  void start_courier(peer_id id);
  [[nodiscard]] bool receive_effect(const effect& one);
  void demand_effects_and_timers(duration slowest);

  void befall(const fault& f);
  void begin_fault(const fault& f);
  void end_fault(const fault& f);
  void cut(peer_id from, peer_id to, bool is_cut);
  void begin_lying(peer_id id);
  void end_lying(peer_id id);
  [[nodiscard]] bool survives_lie(peer_id id);
  void go_down(peer_id id);
  void go_down_killed(peer_id id);
  void come_up(peer_id id);

  [[nodiscard]] std::set<peer_id> draw_quorum(std::vector<peer_id> candidates);
  [[nodiscard]] duration slowest_timeout() const;
  [[nodiscard]] duration time_for_backlog(const std::set<peer_id>& core) const;
  void await_leader(const std::set<peer_id>& core, const std::string& what);
  void demand_calm_links(duration slowest);
  void demand_repair(const std::set<peer_id>& core, duration slowest);
  void demand_quiet_return(const std::set<peer_id>& core, duration slowest);
  [[noreturn]] void fail(const std::string& what);

  world_options options_;
  std::unique_ptr<workload> workload_;
  dice chance_;
  stage_runtime runtime_;
  packet_network network_;
  stage_links links_;
  safety_checker checker_;
  level_checker levels_{runtime_.judge()};
  session_checker sessions_{runtime_.judge()};
  agenda_checker agendas_{runtime_.judge()};
  clock_checker clocks_;
  lease_checker leases_;
  request_windows windows_;
  operation_ledger ledger_;
  trace_log trace_;
  coverage marks_;
  std::vector<world_node> nodes_;
  std::map<std::pair<peer_id, peer_id>, unsigned> cuts_;
  std::map<std::pair<std::uint64_t, std::uint64_t>, bool> belief_;
  std::map<peer_id, wish> wishes_;                       ///< Empty until members are changed.
  std::map<std::uint64_t, membership> committed_members_; ///< As peers have said, by version.
  std::set<std::string> refused_tickets_;                 ///< Hashes of those whose change was not done.
  promise_keeper promises_;                               ///< For all nodes.
  bool are_levels_reported_ = false;                      ///< From the first request on.
  unsigned bad_networks_ = 0;
  bool has_agenda_ = false;    ///< The workload's state machine.
  caf::actor effect_receiver_; ///< For all nodes.
  instant receiver_down_until_{};
  bool is_receiver_healed_ = false;
  std::map<std::uint64_t, fault> present_faults_; ///< By the order in which they befell.
  std::uint64_t fault_number_ = 0;
  std::uint64_t fault_epoch_ = 0; ///< Faults of an earlier one neither begin nor end any more.

  std::map<term_number, peer_id> leaders_;
  std::map<term_number, std::uint64_t> led_in_; ///< In which of the leader's lives.
  std::uint64_t leader_changes_ = 0;
  std::optional<instant> leader_killed_at_;
  peer_id looked_at_;           ///< Whose crash image is being judged.
  std::uint64_t image_due_ = 0; ///< In messages. Later where logs are long, for each look reads a whole one.
  bool prepares_ = false;       ///< What is written is a past that the run begins with.

  std::set<std::pair<peer_id, std::uint64_t>> questions_; ///< How much of a snapshot is there already?
  stage_clients clients_;
};

/// What a run came to.
struct run_result {
  std::optional<std::string> violation;
  duration virtual_time{};
  std::uint64_t steps = 0;
  std::uint64_t messages = 0;
  std::uint64_t hash = 0;
  operation_tally operations;
  coverage marks;
  // If it was told:
  std::vector<trace_event> events;
  timeline changes;
  std::vector<std::string> details;     ///< What is known of the violation beyond its words.
  std::vector<node_standing> standings; ///< When it ended.
};

struct run_options {
  world_options world;
  /// What is on the disks when the run begins; nothing if empty.
  std::vector<node_past> pasts;
  fault_plan plan;
  /// Of the first phase.
  duration lasts = std::chrono::seconds{60};
  bool demands_liveness = true;
};

using workload_maker = std::function<std::unique_ptr<workload>(const stage_knobs& knobs)>;

/// Plays whatever `story` does with a world. Never throws for a broken promise: it is in the result.
[[nodiscard]] run_result play(std::uint64_t seed, const world_options& options, const workload_maker& clients,
                              const std::function<void(stage_world& world)>& story);

/// Plays one run. Never throws for a broken promise: it is in the result.
[[nodiscard]] run_result play(std::uint64_t seed, const run_options& options, const workload_maker& clients);

} // namespace troupe
