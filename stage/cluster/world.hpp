/// \file
/// A whole cluster with its clients and all that befalls it: one seed, one run. It has one group, or many with shards.
///
/// Nodes are production's peers, logs, snapshots and recovery (node.hpp, directory_disk.hpp); between them lies a
/// network of packets; what goes wrong is a plan (fault.hpp); everything is watched (group_watch.hpp,
/// operation_ledger.hpp, the workload's own oracle). A run has two phases: in the first anything may go wrong and
/// nothing may be broken; in the second a connected quorum is healed, the rest stays as broken as it is, and the quorum
/// must elect, serve and agree in time.
#pragma once

#include "stage/checkers/clock_checker.hpp"
#include "stage/checkers/coverage.hpp"
#include "stage/checkers/operation_ledger.hpp"
#include "stage/checkers/session_checker.hpp"
#include "stage/cluster/clients.hpp"
#include "stage/cluster/damage.hpp"
#include "stage/cluster/effects.hpp"
#include "stage/cluster/faults.hpp"
#include "stage/cluster/group_watch.hpp"
#include "stage/cluster/host_reads.hpp"
#include "stage/cluster/identities.hpp"
#include "stage/cluster/inspector.hpp"
#include "stage/cluster/knobs.hpp"
#include "stage/cluster/levels.hpp"
#include "stage/cluster/members.hpp"
#include "stage/cluster/node.hpp"
#include "stage/cluster/past.hpp"
#include "stage/cluster/ports.hpp"
#include "stage/cluster/program.hpp"
#include "stage/cluster/progress_watch.hpp"
#include "stage/disk/directory_disk.hpp"
#include "stage/engine/runtime.hpp"
#include "stage/engine/trace_log.hpp"
#include "stage/network/links.hpp"
#include "stage/network/packet_network.hpp"
#include "stage/report/standing.hpp"
#include "stage/report/timeline.hpp"
#include "stage/scenario/fault.hpp"
#include "stage/shards/shard_operator.hpp"
#include "stage/shards/shard_watch.hpp"
#include "troupe/workload.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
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
};

/// It starts and ends the lives of nodes, and joins its parts. Each part has a reference to it.
class stage_world {
public:
  stage_world(std::uint64_t seed, world_options options, std::unique_ptr<workload> clients);
  ~stage_world();

  [[nodiscard]] const stage_knobs& knobs() const { return options_.knobs; }
  [[nodiscard]] bool is_sharded() const { return knobs().shards.has_value(); }
  [[nodiscard]] dice& chance() { return chance_; }
  [[nodiscard]] stage_runtime& runtime() { return runtime_; }
  [[nodiscard]] packet_network& network() { return network_; }
  [[nodiscard]] stage_links& links() { return links_; }
  [[nodiscard]] workload& asked() { return *workload_; }
  [[nodiscard]] operation_ledger& ledger() { return ledger_; }
  [[nodiscard]] coverage& marks() { return marks_; }
  [[nodiscard]] const coverage& marks() const { return marks_; }
  [[nodiscard]] trace_log& trace() { return trace_; }
  [[nodiscard]] stage_clients& clients() { return clients_; }
  [[nodiscard]] stage_faults& faults() { return faults_; }
  [[nodiscard]] stage_damage& damage() { return damage_; }
  [[nodiscard]] stage_identities& identities() { return identities_; }
  [[nodiscard]] stage_members& members() { return members_; }
  [[nodiscard]] stage_levels& levels() { return levels_; }
  [[nodiscard]] stage_effects& effects() { return effects_; }
  [[nodiscard]] stage_program& program() { return program_; }
  [[nodiscard]] stage_ports& ports() { return ports_; }
  [[nodiscard]] progress_watch& progress() { return progress_; }
  /// Both are idle unless the cluster is sharded.
  [[nodiscard]] shard_watch& shards() { return shards_; }
  [[nodiscard]] shard_operator& moves() { return moves_; }

  // Groups.
  /// The group must have been in the shard map, or be group 0.
  [[nodiscard]] group_watch& group(group_id id) { return *groups_.at(id); }
  /// Begins to watch a data group, unless it is watched already.
  void add_group(group_id id, const std::vector<group_member>& members);
  /// These three are of group 0.
  [[nodiscard]] safety_checker& checker() { return group(no_group).checker(); }
  [[nodiscard]] peer_id leader() { return group(no_group).leader(); }
  [[nodiscard]] std::uint64_t leader_changes() { return group(no_group).leader_changes(); }
  /// A node applies a command of group 0.
  void note_applied(peer_id id, const command& what);

  // Nodes.
  [[nodiscard]] std::uint64_t nodes() const { return knobs().nodes; }
  [[nodiscard]] std::vector<peer_id> ids() const;
  [[nodiscard]] stage_node& node(peer_id id) { return *at(id).node; }
  [[nodiscard]] directory_disk& files(peer_id id) { return *at(id).disk; }
  /// What a node would still know of group 0 if its power went now.
  [[nodiscard]] const durable_model& disk(peer_id id) const { return at(id).node->disk(); }
  /// Counts the node's starts.
  [[nodiscard]] std::uint64_t life(peer_id id) const { return at(id).life; }
  [[nodiscard]] instant started_at(peer_id id) const { return at(id).started; }
  [[nodiscard]] bool is_alive(peer_id id) const { return at(id).node->alive(); }
  /// Its disk keeps it from ever taking part again.
  [[nodiscard]] bool is_retired(peer_id id) const { return at(id).retired; }
  /// Whether it runs on what is left of a damaged log, and is not repaired yet (`hard_state::lost`).
  [[nodiscard]] bool has_loss(peer_id id) const;
  /// Nodes whose disks do not keep them from taking part, and will not at their next start.
  [[nodiscard]] std::vector<peer_id> able() const;
  [[nodiscard]] std::optional<peer_state> state(peer_id id) { return node(id).state(); }

  /// Writes a history to a node's disk before its first life: its vote, and the terms of its entries, in order.
  void preload(peer_id id, const hard_state& vote, const std::vector<term_number>& entries);
  /// All nodes begin, and clients ask.
  void start_all();
  void start(peer_id id);
  /// The power of a node goes, if it is alive.
  void crash(peer_id id) { stop(id, true); }
  /// Its process is killed, and its machine lives: the others see their connections with it closed, and are refused.
  void kill(peer_id id);
  /// It ends, and stays down until `give_new_disk`.
  void retire(peer_id id, sometimes mark, const std::string& why);
  /// The node must be down.
  void give_new_disk(peer_id id);

  /// Has a fault befall now, and end when its time is over.
  void strike(const fault& f) { faults_.strike(f); }
  /// The second phase: fails the run if a promise of liveness is broken (liveness.hpp).
  void demand_liveness();

  // Time.
  /// Microseconds since 1970, by a node's wall clock.
  [[nodiscard]] std::int64_t wall_time(peer_id id);
  [[nodiscard]] std::int64_t true_time();
  [[nodiscard]] clock_checker& clocks() { return clocks_; }
  /// The longest election timeout of any node.
  [[nodiscard]] duration slowest_timeout() const;
  /// The longest time that one entry takes to a follower and back, without faults.
  [[nodiscard]] duration time_per_entry() const { return knobs().latency.most + 2 * way_quality{}.most_delay; }

  // The story.
  trace_event* note(trace_event::kind what, peer_id node, const std::function<std::string()>& words,
                    term_number term = {});
  /// A line of the log of whoever is playing.
  void overhear(std::string_view line);
  /// How each node stands in group 0, as its disk and what it has said and done show.
  [[nodiscard]] std::vector<node_standing> standings();
  /// Whose doing the broken promise is, if one is: who was playing, or was looked at; else nobody.
  [[nodiscard]] peer_id at_fault() const;

private:
  struct world_node {
    directory_disk* disk = nullptr;
    std::unique_ptr<stage_node> node;
    std::uint64_t life = 0;
    instant started{};
    bool retired = false;
  };

  [[nodiscard]] world_node& at(peer_id id) { return nodes_[id.value() - 1]; }
  [[nodiscard]] const world_node& at(peer_id id) const { return nodes_[id.value() - 1]; }
  [[nodiscard]] duration now() { return runtime_.now() - runtime_.started_at(); }

  [[nodiscard]] client_surroundings surroundings_of_clients();
  [[nodiscard]] link_surroundings surroundings_of_links();
  [[nodiscard]] identity_surroundings surroundings_of_identities();
  void watch_network();
  void watch_root();
  void watch_replicators();
  void add_node(peer_id id);
  [[nodiscard]] std::shared_ptr<state_machine> make_machine(peer_id id);
  /// Returns whether the node has started.
  [[nodiscard]] bool try_start(peer_id id, const level_parts& levels);
  void stop(peer_id id, bool loses_power);
  [[nodiscard]] instant lease_time(peer_id id);
  void note_message(trace_event::kind what, std::uint64_t number, const peer_message& message);
  void note_write(peer_id id, const log_write& write);

  world_options options_;
  std::unique_ptr<workload> workload_;
  dice chance_;
  stage_runtime runtime_;
  packet_network network_;
  stage_links links_;
  session_checker sessions_{runtime_.judge()};
  clock_checker clocks_;
  operation_ledger ledger_;
  trace_log trace_;
  coverage marks_;
  std::map<group_id, std::unique_ptr<group_watch>> groups_;
  std::vector<world_node> nodes_;
  bool prepares_ = false; ///< What is written is a past that the run begins with.

  stage_faults faults_{*this};
  stage_damage damage_{*this};
  stage_identities identities_{surroundings_of_identities()};
  stage_members members_{*this};
  stage_levels levels_{*this};
  stage_effects effects_{*this};
  stage_program program_{*this};
  stage_ports ports_{*this};
  stage_host_reads host_reads_{*this};
  stage_inspector inspector_{*this};
  progress_watch progress_{*this};
  shard_watch shards_{*this};
  shard_operator moves_{*this};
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
  /// In a sharded run, faults that the plan lacks follow some steps of moves.
  bool strikes_after_steps = false;
};

using workload_maker = std::function<std::unique_ptr<workload>(const stage_knobs& knobs)>;

/// Plays whatever `story` does with a world. Never throws for a broken promise: it is in the result.
[[nodiscard]] run_result play(std::uint64_t seed, const world_options& options, const workload_maker& clients,
                              const std::function<void(stage_world& world)>& story);

/// The story of a run: both of its phases.
void play_phases(stage_world& world, const run_options& options);

/// Plays one run. Never throws for a broken promise: it is in the result.
[[nodiscard]] run_result play(std::uint64_t seed, const run_options& options, const workload_maker& clients);

} // namespace troupe
