/// \file
/// Decides who leads: preferred leaders, handovers, and an operator's transfers.
#pragma once

#include "actors/peer/raft_events.hpp"
#include "actors/shards/group/leadership.hpp"
#include "actors/shards/routing/cluster_picture.hpp"
#include "actors/shards/routing/relay_routes.hpp"

namespace troupe::sharding {

/// A group's first member asks to lead once it can serve, and the leader grants that.
class leader_choice {
public:
  struct facts {
    const shard_map& map;
    const membership& roster;
    const cluster_picture& picture;
    const relay_routes& relays;
  };
  struct output {
    std::vector<std::pair<group_id, hand_over>> hand_overs; ///< Group 0 too. The peer spaces those for `placement`.
    bool needs_report = false;
  };

  // The events, beside `transfer_order`.
  /// This node's replica of a group, 0 included, has a new role.
  struct role {
    group_id group;
    bool leads = false;
  };
  struct described {
    group_id group;
    const peer_state& state;
  };
  /// Another node wants to lead the group.
  struct asked {
    group_id group;
    peer_id by;
  };
  /// Comes once a second.
  struct round {};
  /// The node is about to stop, and hands over all its data groups.
  struct leave {};

  leader_choice(peer_id self, const timing& times) : self_{self}, times_{times} {}

  [[nodiscard]] output step(const auto& event, const facts& known, instant now) {
    now_ = now;
    handle(event, known);
    return std::exchange(out_, {});
  }

  /// Called when the group's replica has ended.
  void forget(group_id group) { replicas_.erase(group); }
  /// Fills in `wants_to_lead`, and which of the report's `replicas` are `unready`.
  void report(node_report& own);

private:
  struct replica {
    bool leads = false;
    readiness ready;
    instant yields_until{}; ///< An operator has chosen another leader, so it does not ask to lead until then.
  };

  void handle(role change, const facts& known);
  void handle(const described& event, const facts& known);
  void handle(asked request, const facts& known);
  void handle(round, const facts& known);
  void handle(leave, const facts& known);
  void handle(const transfer_order& order, const facts& known);

  peer_id self_;
  timing times_;
  std::map<group_id, replica> replicas_; ///< Of data groups.
  std::set<group_id> wanted_;            ///< The groups that this node asks for in its next report.
  bool leads_root_ = false;
  bool had_better_root_ = false; ///< In the last round, another node was better connected.
  bool is_leaving_ = false;
  instant now_{};
  output out_;
};

} // namespace troupe::sharding
