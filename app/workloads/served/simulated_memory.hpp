/// \file
/// The limit of simulated nodes, and what their system counts.
#pragma once

#include "app/health/memory_report.hpp"
#include "app/kv/cluster_settings.hpp"
#include "app/node/memory_guard.hpp"
#include "troupe/dice.hpp"
#include "troupe/types.hpp"

#include <cstdint>
#include <map>
#include <utility>

namespace troupe::served {

/// Beside its data, a node uses other memory. That varies freely, far beyond the limit. All sizes are in bytes.
class simulated_memory {
public:
  static constexpr std::int64_t limit = std::int64_t{24} << 10;
  static constexpr std::int64_t margin = std::int64_t{4} << 10;
  /// No run reaches this limit.
  static constexpr std::int64_t lifted_limit = std::int64_t{64} << 20;
  /// What the system allows each process.
  static constexpr std::int64_t allowed = std::int64_t{4} << 30;

  /// With `has_shortages`, other memory sometimes leaves a node next to no headroom.
  simulated_memory(dice chance, kv::eviction_policy policy, bool has_shortages)
      : chance_{chance}, policy_{policy}, has_shortages_{has_shortages} {}

  [[nodiscard]] resp::system_memory measure(peer_id node);
  /// Takes a node's report, unless it is lost. Returns the recent reports of all other nodes.
  [[nodiscard]] std::map<peer_id, resp::memory_report> exchange(peer_id node, const resp::memory_report& report,
                                                                instant now);

  [[nodiscard]] kv::eviction_policy policy() const { return policy_; }
  [[nodiscard]] bool is_cache() const { return policy_ != kv::eviction_policy::noeviction; }
  [[nodiscard]] const resp::memory_report& last_report(peer_id node) { return last_reports_[node]; }
  /// From now on the others get this report of `node`, as if it replayed its log. It may be `nobody`.
  void replay(peer_id node, const resp::memory_report& old = {}) { replayed_ = {node, old}; }

  /// From now on, only this node is short of memory. It may be `nobody`.
  void squeeze(peer_id node);
  /// Returns whether some node has lacked headroom so far.
  [[nodiscard]] bool was_short() const { return was_short_; }

private:
  dice chance_;
  kv::eviction_policy policy_;
  bool has_shortages_;
  bool was_short_ = false;
  peer_id squeezed_;
  std::map<peer_id, std::int64_t> other_bytes_;
  std::map<peer_id, resp::memory_report> last_reports_;
  std::pair<peer_id, resp::memory_report> replayed_;
  std::map<peer_id, std::pair<instant, resp::memory_report>> reports_;
};

} // namespace troupe::served
