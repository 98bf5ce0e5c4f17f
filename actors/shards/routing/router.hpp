/// \file
/// Takes a node's operations to the groups that serve their shards.
#pragma once

#include "actors/shards/routing/group_session.hpp"
#include "actors/shards/routing/leader_probe.hpp"
#include "actors/shards/routing/stale_reads.hpp"
#include "actors/shards/routing/wait_budget.hpp"
#include "messages/features.hpp"
#include "messages/program_version.hpp"

#include <algorithm>

namespace troupe::sharding {

struct router_options {
  std::uint32_t shards = 0;
  command_number sender;          ///< This node and its start.
  std::uint64_t first_number = 0; ///< Of batches. Drawn at each start, so that no reply to an earlier one fits.
  group_session_limits sessions;
  std::size_t operation_bytes = 0; ///< A larger operation is refused.
  std::size_t waiting_bytes = 0;   ///< For each group session, and as the `wait_budget` of held operations.
};

struct router_output {
  std::vector<transmission> sends;
  std::array<shard_outcomes, 3> outcomes; ///< By `origin`.
};

/// Four rules keep each shard's order:
///
/// 1. An operation goes only in an epoch that a leader has reported.
/// 2. After a refusal for its epoch, or a report of a higher one, the shard's new operations are held.
/// 3. Once all of the old epoch has ended and a higher one is known, the refused operations go, and then the held ones.
/// 4. A command whose outcome is unknown is retried only at the same group, in the same epoch.
///
/// For example, commands A and B are under way to group 1 when their shard moves to group 2. Command C is held.
/// Group 1 answers A, and refuses B for its epoch. Only then do B and C go to group 2, in that order.
class router final : private group_session::listener {
public:
  explicit router(const router_options& options);

  /// Takes an operation of the kind `client`.
  void submit(routed_operation next);
  /// Takes such a query for the node's own replica of its group. If that cannot answer, the query goes to the leader.
  void submit_stale(routed_operation query, duration max_age);
  /// Sends all unanswered stale queries to their leaders. Call it when a replica has ended.
  void recall_stale();
  /// Takes a step of a move. Only a caller that awaits each step may use it: no bound applies.
  void submit(group_id group, routed_operation step);

  /// `leader` is `nobody` if none is known. Call it again if that leader's term or link is new.
  void set_leader(group_id group, peer_id leader);
  /// Records where a shard is served. Returns whether the epoch is new.
  bool set_epoch(shard_id shard, group_id group, epoch_number epoch);
  /// All later commands carry this level of group 0 to their shards.
  void set_level(versioned_level level) { level_ = higher_of(level_, level); }
  /// Called when the group was deleted. Its operations end by their deadlines.
  void forget(group_id group);

  /// Both return false if the batch is not the router's, or no longer.
  bool receive(std::uint64_t number, std::uint32_t offset, const answer_list& answers, instant now);
  bool receive(std::uint64_t number, std::uint32_t offset, refusal why, instant now);

  /// The group's leader has been busy for so long. The held operations of its shards pause too, and those of `moving`.
  void postpone(group_id group, duration by, const std::set<shard_id>& moving = {});
  /// Notes the progress of this node's replica of the group.
  void note_progress(group_id group, const apply_progress& replica, instant now);
  /// Ends what is overdue; with `instant::max()`, everything.
  void tick(instant now);
  /// Sends what may go now.
  void flush(instant now);
  [[nodiscard]] instant deadline(instant now) const;
  [[nodiscard]] router_output take_output() { return std::exchange(out_, {}); }

  /// Returns the group of the shard's highest known epoch.
  [[nodiscard]] group_id group_of(shard_id shard) const { return routes_[shard].group; }

private:
  struct channel {
    group_session commands;
    group_session queries;
    peer_id leader = {};
    std::size_t unreceipted_bytes = 0; ///< Of replies that the group keeps until the next command.
    leader_probe probe = {};

    [[nodiscard]] group_session& of(operation what) { return what == operation::command ? commands : queries; }
  };

  struct route {
    group_id group;
    epoch_number epoch = 0;      ///< The highest that is known.
    epoch_number sent_epoch = 0; ///< That of the operations under way.
    channel* sent_to = nullptr;  ///< Null while operations are held.
    std::size_t under_way = 0;
    std::vector<routed_operation> refused;
    std::vector<routed_operation> held;
  };

  [[nodiscard]] channel& channel_of(group_id group);
  [[nodiscard]] bool may_lose(const channel& to) const { return to.leader != options_.sender.node; }
  bool receive_at_session(std::uint64_t number, const auto& receive);
  [[nodiscard]] duration probe_interval() const;
  [[nodiscard]] instant probe_due(const channel& to) const;
  void send_probe(group_id group, channel& to, instant now);
  void receive_stale(std::uint64_t number, const answer_list& answers);
  /// `answer` is missing for a refusal.
  bool end_probe(std::uint64_t number, std::optional<std::string_view> answer, instant now);
  void answered(routed_operation&& done, verdict what, std::string_view answer,
                group_session::shared_parts shared) override;
  void refused(routed_operation&& done, refusal why) override;
  void hold(std::vector<routed_operation>& line, routed_operation next);
  void send(route& by, routed_operation next);
  void end(routed_operation& done, std::optional<refusal> why, std::string_view answer = {},
           group_session::shared_parts shared = {});
  void resume(shard_id shard);

  router_options options_;
  std::vector<route> routes_;
  std::map<group_id, channel> channels_;
  stale_reads stale_;
  std::set<shard_id> holding_; ///< The shards that have refused or held operations.
  versioned_level level_ = feature::shards;
  /// The node serves an embedding program. Its machine may hang, so only an applier's progress moves a deadline.
  bool has_callers_ = false;
  wait_budget held_; ///< Each shard has its own account.
  instant now_;      ///< Of the last `flush`.
  instant held_due_ = instant::max();
  instant answered_at_ = instant::min(); ///< When another node last sent answers.
  std::uint64_t last_number_ = options_.first_number;
  router_output out_;
};

} // namespace troupe::sharding
