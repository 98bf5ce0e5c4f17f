/// \file
/// The memory of simulated nodes that have a limit.
#pragma once

#include "app/health/memory_report.hpp"
#include "app/kv/cluster_settings.hpp"
#include "app/store/store_statistics.hpp"
#include "troupe/dice.hpp"
#include "troupe/types.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

namespace troupe::served {

/// A node uses a base, a varying amount, and the live bytes of its stores. All sizes are in bytes.
/// Each measurement checks I38: the live bytes stay within the limit and the margin.
class simulated_memory {
public:
  static constexpr std::uint64_t base = std::uint64_t{16} << 10;
  static constexpr std::uint64_t room = std::uint64_t{24} << 10;
  static constexpr std::uint64_t margin = std::uint64_t{4} << 10;

  /// `fail` reports a violation.
  simulated_memory(dice chance, std::uint64_t nodes, bool is_sharded, std::function<void(const std::string&)> fail)
      : chance_{chance}, nodes_{nodes}, is_sharded_{is_sharded}, fail_{std::move(fail)} {}

  /// Returns what the node uses.
  [[nodiscard]] std::uint64_t measure(peer_id node, const commands::store_statistics& stores);
  /// Takes a node's report, unless it is lost. Returns the recent reports of all other nodes.
  [[nodiscard]] std::map<peer_id, resp::memory_report> exchange(peer_id node, const resp::memory_report& report,
                                                                instant now);

  /// Returns whether some replica has applied limits. Before that, nothing bounds a pipeline.
  [[nodiscard]] bool has_limits() const { return has_limits_; }
  /// From now on, every node measures no memory at all.
  void relieve() { is_relieved_ = true; }

  /// The nodes start with this policy. Call it before the first one does.
  void evict_by(kv::eviction_policy policy) { policy_ = policy; }
  [[nodiscard]] kv::eviction_policy policy() const { return policy_; }
  /// From now on, every node uses this much beside its base and its keys.
  void squeeze(std::uint64_t bytes) { squeezed_ = bytes; }
  /// Returns what the node has last measured.
  [[nodiscard]] std::uint64_t live_bytes(peer_id node) { return live_bytes_[node]; }

private:
  dice chance_;
  std::uint64_t nodes_;
  bool is_sharded_;
  std::function<void(const std::string&)> fail_;
  std::map<peer_id, std::uint64_t> varying_;
  std::map<peer_id, std::pair<instant, resp::memory_report>> reports_;
  std::map<peer_id, std::uint64_t> live_bytes_;
  kv::eviction_policy policy_ = kv::eviction_policy::noeviction;
  std::uint64_t squeezed_ = 0;
  bool has_limits_ = false;
  bool is_relieved_ = false;
};

} // namespace troupe::served
