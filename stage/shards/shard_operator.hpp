/// \file
/// The operator who moves shards at random, and the faults that follow the steps of a move.
#pragma once

#include "actors/shards/group/operations.hpp"
#include "troupe/shard_map.hpp"

#include <cstdint>
#include <map>
#include <vector>

namespace troupe {

class stage_world;

class shard_operator {
public:
  explicit shard_operator(stage_world& world) : world_{world} {}

  /// Asks for moves and rebalances until `end`.
  void begin(bool strikes_after_steps);
  void end() { is_moving_ = strikes_after_steps_ = false; }
  /// Asks the node `at`, which is alive, to move all shards off `id`, as `troupe member remove` does.
  void drain(peer_id id, peer_id at);
  /// A replica of `group` is the first to apply a step of a move.
  void note_step(group_id group, sharding::operation_kind step);

  /// Returns how often a fault has followed each step.
  [[nodiscard]] const std::map<sharding::operation_kind, std::uint64_t>& strikes() const { return strikes_; }

private:
  void ask_now_and_then();
  void ask(peer_id at, const shard_change& change);
  /// Returns about `percent` of the members that are to stay.
  [[nodiscard]] std::vector<peer_id> staying_nodes(unsigned percent);
  void strike_party(group_id group, sharding::operation_kind step);
  void crash_for_a_while(peer_id id);
  void delay_for_a_while(peer_id id);
  [[nodiscard]] duration up_to(std::uint64_t milliseconds);

  stage_world& world_;
  bool is_moving_ = false;
  bool strikes_after_steps_ = false;
  std::map<sharding::operation_kind, std::uint64_t> strikes_;
};

} // namespace troupe
