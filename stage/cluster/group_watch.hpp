/// \file
/// Watches one Raft group: it feeds the group's own checkers, follows who leads, and counts rare states.
#pragma once

#include "stage/checkers/lease_checker.hpp"
#include "stage/checkers/pair_read_checker.hpp"
#include "stage/checkers/request_windows.hpp"
#include "stage/checkers/safety_checker.hpp"
#include "troupe/state_machine.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

namespace troupe {

class stage_world;

/// A follower that lacks more entries than this is catching up.
inline constexpr std::uint64_t most_entries_behind = 50;

class group_watch {
public:
  /// What the messages of a member show.
  struct replica {
    log_index told_commit; ///< In this life, sent or received.
    log_index applied;     ///< In this life.
    log_index acknowledged;
    instant led_until{};
    instant caught_up_at{};                     ///< When it last made progress from far behind.
    std::map<peer_id, instant> followed_until;  ///< By leader: when that last received its reply.
    std::map<peer_id, std::uint64_t> passed_on; ///< By leader: the latest message with operations that has arrived.
    std::uint64_t overtaken = 0;                ///< Such messages that arrived behind later ones.
  };

  group_watch(stage_world& world, group_id id, const membership& founders);
  /// Watches a node that is no founder.
  void add_spare(peer_id id);

  /// Called when a node sends a message, before it is encoded.
  void leaves(const peer_message& message);
  /// It has passed the codec.
  void is_sent(const peer_message& message);
  void arrives(std::uint64_t number, const peer_message& message);

  /// A life of a replica begins. With `keeps_leases`, the promises of its earlier lives still bind it.
  void begins(peer_id id, bool keeps_leases);
  void applies(peer_id id, const command& what);
  /// The node has sent or written what only the leader of that term does.
  void note_leader(peer_id id, term_number term);
  /// Both precede the end of a life.
  void is_killed(peer_id id);
  void crashes(peer_id id);

  [[nodiscard]] safety_checker& checker() { return checker_; }
  [[nodiscard]] const membership& founders() const { return founders_; }
  [[nodiscard]] replica& at(peer_id id) { return replicas_.at(id); }
  /// Returns who leads the highest term that anybody alive leads; `nobody` if nobody does.
  [[nodiscard]] peer_id leader() const;
  /// Returns how often somebody has begun to lead.
  [[nodiscard]] std::uint64_t leader_changes() const { return leaders_.size(); }
  /// Returns the highest term that has had a leader.
  [[nodiscard]] term_number last_term() const { return leaders_.empty() ? term_number{} : leaders_.rbegin()->first; }
  /// Returns whether the node's present life has won that term, and has not been seen to step down in it.
  [[nodiscard]] bool has_risen(peer_id id, term_number term) const;
  /// Returns whether the node is alive and has won its term, while another has won a later one.
  [[nodiscard]] bool is_deposed(peer_id id) const;

private:
  struct leadership {
    peer_id leader;
    std::uint64_t life = 0; ///< 0 once it has stepped down.
  };

  [[nodiscard]] const durable_model& disk(peer_id id) const { return *disks_.at(id); }
  [[nodiscard]] bool has_won_its_term(peer_id id) const;
  void observe(const peer_message& message);
  void note_reply(const append_reply& reply);

  stage_world& world_;
  group_id id_;
  membership founders_;
  safety_checker checker_;
  lease_checker leases_;
  pair_read_checker pair_reads_;
  request_windows windows_;
  std::map<peer_id, const durable_model*> disks_;
  std::map<peer_id, replica> replicas_;
  std::map<term_number, leadership> leaders_;
  std::optional<instant> leader_killed_at_;
  std::set<std::pair<peer_id, std::uint64_t>> questions_; ///< How much of a snapshot is there already?
};

} // namespace troupe
