/// \file
/// Runs this node's movers, and clears what closed moves have left.
#pragma once

#include "actors/shards/group/host.hpp"
#include "actors/shards/migration/mover.hpp"
#include "actors/shards/routing/cluster_picture.hpp"

namespace troupe::sharding {

/// Depends only on the shard map and this node's replicas. So a move is completed or cancelled after any crash.
class move_driver {
public:
  struct facts {
    const shard_map& map;
    const cluster_picture& picture;
    std::optional<std::uint64_t> budget; ///< See `mover::set_free_memory`.
  };
  struct output {
    /// A tag's `client` is the shard. Nobody awaits the answer if its `sequence` is 0.
    std::vector<std::pair<operation_tag, mover::request>> requests;
    std::vector<std::string> log;
    bool needs_report = false;
  };

  /// This node's replica of a data group has begun or ended a term as leader.
  struct role {
    group_id group;
    bool leads = false;
  };
  struct map_changed {};
  struct answered {
    operation_tag tag;
    std::optional<std::string_view> answer; ///< Nothing if the request was refused.
  };
  struct tick {};
  /// Comes once a second.
  struct round {};

  /// `first_number` must be far from that of any other node, and of any other start.
  move_driver(const move_limits& limits, std::uint64_t first_number) : limits_{limits}, last_number_{first_number} {}

  [[nodiscard]] output step(const auto& event, const facts& known, instant now) {
    now_ = now;
    handle(event, known);
    return std::exchange(out_, {});
  }

  void note_holdings(group_id group, const holdings& held) { replicas_[group].held = held; }
  /// Called when the group's replica has ended.
  void forget(group_id group) { replicas_.erase(group); }
  void stop() { movers_.clear(); }

  /// Returns whether a shard is leaving the group. A handover would cancel that move.
  [[nodiscard]] bool is_moving_from(group_id group) const;
  /// Fills in `paces` and `last_cancelled`, and raises `sizes` to what movers await a reservation for.
  void report(node_report& own, instant now) const;
  /// Returns when a `tick` is due.
  [[nodiscard]] instant deadline() const;

private:
  struct replica {
    bool leads = false;
    holdings held;
  };
  struct running_move {
    mover core;
    std::uint64_t request = 0; ///< The number of the request whose answer the mover awaits.
  };

  void handle(role change, const facts& known);
  void handle(map_changed, const facts& known) { match_movers(known); }
  void handle(const answered& reply, const facts& known);
  void handle(tick, const facts& known);
  void handle(round, const facts& known);

  [[nodiscard]] bool leads(group_id group) const { return replicas_.contains(group) && replicas_.at(group).leads; }
  /// Returns null unless this node's replica of the source has applied the move's `release`.
  [[nodiscard]] const holdings::departure* release_of(shard_id shard, const shard_move& move) const;
  /// Returns whether this node needs a mover for the move.
  [[nodiscard]] bool drives(shard_id shard, const shard_move& move, const shard_map& map) const;
  void match_movers(const facts& known);
  void run(shard_id shard, const auto& event, const facts& known);
  void cancel_orphans(group_id group, const holdings& held);
  void discard_copies(group_id group, const holdings& held, const shard_map& map);
  void send_unawaited(group_id group, operation_kind kind, shard_id shard, std::uint64_t move);

  move_limits limits_;
  std::uint64_t last_number_; ///< Of attempts and requests.
  std::map<group_id, replica> replicas_;
  std::map<shard_id, running_move> movers_;
  std::optional<cancelled_move> last_cancelled_;
  instant cancelled_at_{};
  instant now_{};
  output out_;
};

} // namespace troupe::sharding
