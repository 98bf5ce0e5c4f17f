/// \file
/// All decisions of a sharded node beside Raft's: it connects router, movers, placer and the other nodes' reports.
#pragma once

#include "actors/shards/group/host.hpp"
#include "actors/shards/group/lag_watch.hpp"
#include "actors/shards/map/placement_rules.hpp"
#include "actors/shards/map/placer.hpp"
#include "actors/shards/migration/move_driver.hpp"
#include "actors/shards/recovery/repair_driver.hpp"
#include "actors/shards/routing/cluster_picture.hpp"
#include "actors/shards/routing/leader_choice.hpp"
#include "actors/shards/routing/relay_routes.hpp"
#include "messages/feature_level.hpp"
#include "messages/long_answers.hpp"
#include "messages/sighting.hpp"

#include <expected>

namespace troupe::sharding {

struct coordinator_options {
  peer_id self;
  std::uint64_t start = 0; ///< See `command_number::start`.
  shard_options shards;
  peer_options peer;
  gather_limits gather;
  move_limits moves;
};

/// The events of a coordinator, beside `shard_batch`, `shard_notice`, `budget_changed`, `link_sighting`, `level_state`,
/// `membership`, `transfer_order`, and the `evaluation_report` of a data group.
namespace event {

struct map_applied {
  std::shared_ptr<const shard_map> map;
};
struct holdings_applied {
  group_id group;
  holdings held;
};
/// This node's replica of a group, 0 included, has a new role. `term` is 0 unless it leads.
struct role_changed {
  group_id group;
  term_number term;
};
struct replica_described {
  group_id group;
  peer_state state;
};
struct replica_measured {
  group_id group;
  host_figures figures;
};
/// The answer to one of `output::local_queries`; nothing if the replica has stopped.
struct replica_answered {
  operation_tag tag;
  std::optional<std::string> answer;
};
struct replica_ended {
  group_id group;
};
struct frame_received {
  peer_id from;
  std::string_view bytes;
};
/// A large message is coming in, and the node's frames wait behind it.
struct link_busy {
  peer_id from;
};
struct batch_answered {
  std::uint64_t number;
  std::uint32_t offset;
  const answer_list& answers;
};
/// See messages/long_answers.hpp.
struct answer_piece {
  group_id group;
  std::string_view bytes;
};
struct batch_refused {
  std::uint64_t number;
  std::uint32_t offset;
  refusal why;
};
/// An operation that a thread of the embedding program has submitted.
struct called {
  operation_tag tag;
  shard_id shard;
  operation what;
  shared_bytes content;
  operation_kind kind = operation_kind::client;
};
/// Ends with one of `output::results`.
struct controller_asked : ask_controller {
  std::uint64_t asker;
  std::optional<member_change> member = {}; ///< The read is refused if this change would put shards at risk.
};
struct flush {};
struct tick {};
/// The node is about to stop, and hands over all its groups.
struct leave {};
/// Ends all operations.
struct stop {};

} // namespace event

class coordinator {
public:
  /// A query for this node's replica, whether or not it leads.
  struct local_query {
    group_id group;
    operation_tag tag;
    std::string content;
  };
  struct output : router_output {
    std::vector<local_query> local_queries;
    std::vector<group_id> whole_logs; ///< See `repair_driver::output`,
    std::optional<peer_id> removal;   ///< also for this.
    std::vector<status_exchange::frame> frames;
    std::vector<std::pair<group_id, hand_over>> hand_overs; ///< Group 0 too.
    std::vector<std::pair<std::uint64_t, shard_result>> results;
    std::vector<std::string> log;
    shard_news news;
    bool wants_descriptions = false; ///< `replica_described` and `replica_measured` are to follow for each replica.
    bool is_unknown_batch = false;   ///< The reply is not for this coordinator.
  };

  explicit coordinator(const coordinator_options& options);
  coordinator(const coordinator&) = delete;
  coordinator& operator=(const coordinator&) = delete;

  /// Operations and reports leave at the next `flush`.
  [[nodiscard]] output step(auto&& event, instant now) {
    now_ = now;
    handle(std::forward<decltype(event)>(event));
    return finish_step();
  }

  [[nodiscard]] bool wants_flush() const { return wants_flush_; }
  /// Returns when a `tick` is due.
  [[nodiscard]] instant deadline() const;
  [[nodiscard]] bool leads_data_groups() const;
  /// All later commands carry this level, which is in force.
  void raise_level(versioned_level level) { router_.set_level(level); }
  /// Returns where a `relay_table` begins to count.
  [[nodiscard]] std::uint64_t first_relayed_number() const;
  /// See `relay_routes::relay_for_operations`.
  [[nodiscard]] peer_id relay_to(peer_id node) const { return relays_.relay_for_operations(node); }
  /// Returns whether the group is given up. Its replica must then receive nothing from other nodes.
  [[nodiscard]] bool is_given_up(group_id group) const { return map_->is_given_up(group); }
  [[nodiscard]] const membership& roster() const { return roster_; }
  /// Returns group 0's state, with the disk and lease reads of all replicas. Theirs are up to a second old.
  /// It has the commits of deleted replicas. The caller adds those of the open ones.
  [[nodiscard]] peer_state node_state(peer_state root) const;

private:
  struct replica {
    term_number leading_term; ///< 0 unless it leads.
    std::map<shard_id, epoch_number> served;
    peer_state state;
    host_figures measured;
    replica_health health = replica_health::not_open; ///< Until it is described.
    lag_watch watch;
    std::set<peer_id> lagging;
  };
  /// What keeps a data group's operations waiting.
  struct delay {
    evaluation_report evaluation; ///< The newest.
    answer_joiner long_answer;
    instant piece_at; ///< When the last piece of that came.
  };
  struct controller_request {
    std::uint64_t asker = 0; ///< 0: a mover, or the placer.
    operation_tag mover_tag = {};
    std::optional<member_change> member = {};
    std::optional<shard_change> change = {}; ///< One that is planned. The request reads the map, or logs the plan.
    bool logs_plan = false;
  };

  void handle(shard_batch&& batch);
  void handle(event::called&& call);
  void handle(const event::batch_answered& reply);
  void handle(const event::batch_refused& reply);
  void handle(const event::answer_piece& piece);
  void handle(const evaluation_report& report);
  void handle(const event::controller_asked& asked);
  void handle(const event::frame_received& frame);
  void handle(const event::map_applied& applied);
  void handle(const event::holdings_applied& applied);
  void handle(const event::replica_described& described);
  void handle(const event::replica_measured& measured);
  void handle(event::role_changed change);
  void handle(event::replica_ended end);
  void handle(const shard_notice& notice);
  void send_notice(peer_id to, const std::string& bytes);
  [[nodiscard]] bool has_readable_replica(group_id group) const;
  void handle(const membership& roster);
  void handle(const transfer_order& order);
  void handle(event::link_busy link);
  void handle(const link_sighting& seen);
  void handle(budget_changed change);
  void handle(const level_state& levels);
  void handle(const event::replica_answered& reply) { answer_mover(reply.tag, reply.answer); }
  void handle(event::flush);
  void handle(event::tick);
  void handle(event::leave);
  void handle(event::stop);

  [[nodiscard]] output finish_step();
  [[nodiscard]] bool leads(group_id group) const;
  [[nodiscard]] bool has_caught_up(const peer_state& state) const;
  [[nodiscard]] bool is_behind() const;
  void report();
  void send_frame(status_exchange::frame next);
  void receive_frame(peer_id origin, std::string_view bytes);
  void follow_relays();
  void submit(routed_operation next);
  void submit_paced(instant until);
  void step_leaders(const auto& event);
  void step_moves(const auto& event);
  [[nodiscard]] std::string why_not_now(const shard_change& change, const std::set<peer_id>& absent) const;
  [[nodiscard]] cluster_facts facts() const { return picture_.facts(*map_, roster_); }
  [[nodiscard]] bool is_planned(const shard_change& change) const;
  /// Returns the controller's command for a change of `map`, or the result of one that is refused.
  [[nodiscard]] std::expected<std::string, std::string> command_for(const shard_change& change,
                                                                    const shard_map& map) const;
  void answer_asker(controller_request request, std::string_view answer);
  void place_groups();
  void send_to_controller(operation what, std::string_view content, const controller_request& by);
  /// Sends a request of a mover or a salvager. The tag's `client` is the shard.
  void submit_step(operation_tag tag, mover::request step);
  [[nodiscard]] shard_result result_of(const controller_request& request, std::string_view answer) const;
  void answer_mover(operation_tag tag, std::optional<std::string_view> answer);
  void ask_for_repair(std::uint64_t asker, const shard_change& change);
  [[nodiscard]] repair_facts facts_for_repairs() const;
  [[nodiscard]] repair_driver::own_replicas own_replicas() const;
  void execute(repair_driver::output orders);

  coordinator_options options_;
  router router_;
  cluster_picture picture_{options_.self, options_.shards.shards, router_};
  status_exchange exchange_{options_.start};
  relay_routes relays_{options_.self};
  write_pacer pacer_{options_.peer.client_deadline / 3, options_.gather.waiting_bytes};
  placer placer_{options_.shards};
  obstacle repair_obstacle_;
  repair_driver repairs_{options_.self};
  level_state levels_;
  membership roster_;
  std::shared_ptr<const shard_map> map_;
  std::map<group_id, replica> replicas_; ///< Of data groups.
  duration_histogram ended_syncs_;       ///< Of deleted replicas, so that the node's counts never fall.
  duration_histogram ended_commits_;
  std::uint64_t ended_lease_reads_ = 0;
  std::map<group_id, delay> delays_;
  std::map<std::uint64_t, controller_request> controller_requests_;
  std::vector<transmission> root_sends_; ///< For group 0, of the present step.
  std::uint64_t last_request_;
  leader_choice leaders_{options_.self, options_.peer.times};
  move_driver moves_{options_.moves, last_request_};
  bool leads_root_ = false;
  budget_changed budget_;
  bool was_behind_ = true; ///< By the last report.
  bool is_report_due_ = false;
  std::map<peer_id, std::string> joined_notices_; ///< They go at the next flush.
  bool wants_flush_ = false;
  instant round_due_{};
  instant now_{};
  output out_;
};

} // namespace troupe::sharding
