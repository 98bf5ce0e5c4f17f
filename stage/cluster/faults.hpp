/// \file
/// What a plan has befall nodes, their disks and the ways between them. Faults may overlap.
#pragma once

#include "stage/engine/runtime.hpp"
#include "stage/scenario/fault.hpp"

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace troupe {

class stage_world;

class stage_faults {
public:
  /// Each `unsigned` counts the present faults of one kind.
  struct node_faults {
    unsigned downs = 0; ///< Those that keep it from being started.
    unsigned pauses = 0;
    unsigned slow_applies = 0;
    unsigned stalls = 0;
    unsigned fills = 0;
    unsigned failing_syncs = 0;
    unsigned downgrades = 0;
    duration command_delay{};
    duration clock_ahead{};  ///< Its wall clock.
    instant held_up_until{}; ///< By a disk that hung, or a pause.
    instant hit_until{};     ///< When a fault of its process or disk last ended.
    instant paused_at{};
    duration paused_for{};            ///< In all pauses that are over.
    std::uint64_t failed_in = 0;      ///< The life in which a sync has failed.
    bool has_ended = false;           ///< Itself, for that.
    caf::strong_actor_ptr slow_actor; ///< What `slow_apply` holds: the applier, or in a sharded node any actor.
  };

  explicit stage_faults(stage_world& world);

  /// Begins a fault now, and ends it when its time is over.
  void strike(const fault& f);
  /// Begins all faults of a plan at their times, counted from now.
  void follow(const fault_plan& plan);
  /// Ends faults that have begun, now.
  void end(const std::function<bool(const fault&)>& which);
  /// Ends all faults at nodes of `core` and between them. The rest stays as it is, cut off from the core in one
  /// direction at least.
  void heal(const std::set<peer_id>& core);
  /// Ends the node's pauses, and lets its slow actor run.
  void wake(peer_id id);

  /// Crashes a node, which stays down until as many calls of `come_up`.
  void go_down(peer_id id);
  void come_up(peer_id id);
  /// The same after a while, unless all faults are healed before.
  void come_up_after(duration delay, peer_id id);

  /// A life of the node has begun.
  void welcome(peer_id id);
  void release_slow_actor(peer_id id);
  /// Fails the run unless a sync of the node has failed.
  void node_ends_itself(peer_id id, const std::string& why);

  /// From now on, each client's command takes so long at each node.
  void set_command_cost(duration cost) { command_cost_ = cost; }
  /// The next client's command takes so much longer at that node.
  void delay_next_command(peer_id id, duration delay) { of(id).command_delay = delay; }
  /// A node applies a client's command.
  void spend_on_command();

  /// Returns the faults that are in effect, by the order in which they began.
  [[nodiscard]] const std::map<std::uint64_t, fault>& present() const { return present_; }
  [[nodiscard]] const node_faults& at(peer_id id) const { return nodes_[id.value() - 1]; }
  /// Returns since when the node runs without a fault of its process or disk; `instant::max()` if it does not.
  [[nodiscard]] instant calm_since(peer_id id) const;

private:
  [[nodiscard]] node_faults& of(peer_id id) { return nodes_[id.value() - 1]; }
  [[nodiscard]] bool exists(peer_id id) const { return id.value() <= nodes_.size(); }
  void befall(const fault& f);
  void begin_fault(const fault& f);
  void end_fault(const fault& f);
  void cut(const fault& f, bool is_cut);
  void cut(peer_id from, peer_id to, bool is_cut);
  void go_down_killed(peer_id id);
  void hold_slow_actor(peer_id id);

  stage_world& world_;
  stage_runtime& runtime_;
  std::vector<node_faults> nodes_;
  std::map<std::pair<peer_id, peer_id>, unsigned> cuts_;
  unsigned bad_networks_ = 0;
  duration command_cost_{};
  std::map<std::uint64_t, fault> present_;
  std::uint64_t last_number_ = 0;
  std::uint64_t epoch_ = 0; ///< Faults of an earlier one neither begin nor end any more.
};

} // namespace troupe
