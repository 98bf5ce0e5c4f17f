/// \file
/// The operator who raises the feature level, and what links and disks do for it.
#pragma once

#include "actors/node.hpp"
#include "stage/checkers/level_checker.hpp"

#include <memory>
#include <optional>
#include <vector>

namespace troupe {

class stage_world;

class stage_levels {
public:
  explicit stage_levels(stage_world& world);

  /// Returns the levels of the life that the node is about to begin.
  [[nodiscard]] level_parts at_start(peer_id id);
  /// The node has a new disk.
  void forget_promise(peer_id id) { of(id).promised = 1; }
  /// From now on, the links report the other nodes' levels.
  void begin_reports();
  /// Requests the highest feature level at a node. The reply appears in the result, unless the node crashes first.
  std::shared_ptr<std::optional<level_outcome>> request(peer_id id);
  /// Checks the level of a command of group 0 that a node applies (I19).
  void check(peer_id id, const command& what);

private:
  struct node_record {
    feature_level promised = 1; ///< By its disk, even if a fault has undone that.
  };

  [[nodiscard]] node_record& of(peer_id id) { return nodes_[id.value() - 1]; }
  void store_promise_later(peer_id id, feature_level level);
  void report();

  stage_world& world_;
  level_checker checker_;
  std::vector<node_record> nodes_;
  promise_keeper promises_; ///< For all nodes.
  bool is_reporting_ = false;
};

} // namespace troupe
