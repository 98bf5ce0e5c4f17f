/// \file
/// L10: a store serves during faults, at each node that has long been in touch with a working majority of its groups.
/// README.md lists the exemptions.
#pragma once

#include "stage/cluster/client_surroundings.hpp"

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

namespace troupe {

class stage_world;

/// It only observes the clients without a gate, so it changes no run.
class progress_watch {
public:
  explicit progress_watch(stage_world& world) : world_{world} {}

  void answered(const direct_operation& one);
  void refused(const direct_operation& one, refusal why);
  /// While it is suspended, refusals do not count.
  void suspend(bool is_suspended) { is_suspended_ = is_suspended; }

  /// Returns for how long a node's operations on a store may all fail, though its majorities work.
  [[nodiscard]] duration settling_time() const;
  /// Returns how many operations on shards were refused.
  [[nodiscard]] std::uint64_t refused_by_shards() const { return refused_by_shards_; }
  /// Returns when each store that has been asked has last answered an operation of each kind.
  [[nodiscard]] const auto& last_answers() const { return last_answers_; }

private:
  using store_and_kind = std::pair<store_number, operation>;

  /// Returns whether nothing since `since` excuses the store at that node.
  [[nodiscard]] bool must_serve(store_number store, peer_id at, instant since) const;
  [[nodiscard]] bool works(peer_id id, instant since) const;
  [[nodiscard]] bool are_connected(const std::vector<peer_id>& nodes, instant since) const;
  /// Returns whether one way between the two has been cut since then, and the other one cut or calm.
  [[nodiscard]] bool is_cut(peer_id one, peer_id other, instant since) const;
  /// Returns whether exactly one link among the nodes is cut, and each data group has a majority that it spares.
  [[nodiscard]] bool survives_cut(const std::vector<peer_id>& nodes, const std::vector<group_id>& groups,
                                  instant since) const;
  [[nodiscard]] bool has_majority(const std::vector<peer_id>& nodes, group_id group) const;
  [[nodiscard]] bool is_settled_majority(const std::vector<peer_id>& nodes, group_id group, instant since) const;

  stage_world& world_;
  /// The operations that have failed since the last answer, by node.
  std::map<std::pair<peer_id, store_and_kind>, std::vector<direct_operation>> failures_;
  std::map<store_and_kind, instant> last_answers_;
  std::uint64_t refused_by_shards_ = 0;
  instant counts_at_{}; ///< When coverage is counted next.
  bool is_suspended_ = false;
};

} // namespace troupe
