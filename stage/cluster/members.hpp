/// \file
/// The operator who changes the members of group 0, and the record of what is committed.
#pragma once

#include "actors/members/messages.hpp"
#include "stage/cluster/knobs.hpp"
#include "stage/scenario/fault.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace troupe {

class stage_world;

/// Returns the first members of group 0, without their disks.
[[nodiscard]] membership founders_of(const stage_knobs& knobs);

class stage_members {
public:
  explicit stage_members(stage_world& world);

  /// All nodes have started. Returns the founders with their disks.
  const membership& found();
  /// A peer has committed these members.
  void note_committed(const membership& members);

  /// Begins one of the faults of members. The operator then asks until it is done.
  void begin_change(const fault& f);
  /// From now on, the operator also replaces each retired node.
  void begin_operating();
  void end_removal(peer_id id) { --wishes_[id].removals; }
  /// Heals all faults, replaces each ruined disk, and fails the run unless every node is a voter again in time (L8).
  void demand_all();

  [[nodiscard]] const membership& founders() const { return committed_.at(0); }
  /// Returns the newest members that any peer has committed.
  [[nodiscard]] const membership& committed() const { return committed_.rbegin()->second; }
  [[nodiscard]] instant committed_at() const { return committed_at_; }
  /// Returns whether the operator has ever been asked to change members.
  [[nodiscard]] bool has_begun() const { return !wishes_.empty(); }
  /// Returns whether the operator wants the node removed.
  [[nodiscard]] bool is_leaving(peer_id id) const {
    return is_spare(id) || (wishes_.contains(id) && wishes_.at(id).removals > 0);
  }
  [[nodiscard]] bool is_spare(peer_id id) const;
  /// The operator adds a spare or removed node, with a new disk.
  void add(peer_id id);

private:
  /// What the operator wants of a node.
  struct wish {
    unsigned removals = 0; ///< Faults that keep it out.
    bool is_to_be_replaced = false;
    std::string secret;                                    ///< Of the ticket that was asked for last.
    std::shared_ptr<std::optional<change_outcome>> answer; ///< Null: nothing is asked.
    instant asks_again{};
  };

  void operate();
  void pursue(peer_id id);
  [[nodiscard]] std::optional<change_request::kind> next_request(peer_id id);
  void join_anew(peer_id id, const membership& members);
  void restore();
  void check(peer_id id);

  stage_world& world_;
  std::set<peer_id> added_;
  std::map<peer_id, wish> wishes_;                ///< Empty until members are changed.
  std::map<std::uint64_t, membership> committed_; ///< By version.
  instant committed_at_{};
  std::set<std::string> refused_tickets_; ///< Hashes of those whose change was not done.
};

} // namespace troupe
