/// \file
/// Plays the simulator's faults on a sharded cluster. Faults may overlap.
#pragma once

#include "stage/scenario/fault.hpp"
#include "stage/shards/sharded_cluster.hpp"

namespace troupe {

class sharded_faults {
public:
  sharded_faults(sharded_cluster& cluster, std::uint64_t nodes) : cluster_{cluster}, nodes_{nodes} {}

  /// Returns the kinds that `strike` takes.
  [[nodiscard]] static std::set<fault_kind> kinds();

  /// Begins a fault now, and ends it when it has lasted. `slow_apply` stops any one actor, and not only an applier.
  void strike(const fault& f);
  /// Ends all faults. Later ones do nothing.
  void heal();
  /// Starts the nodes that no fault keeps down, and sets ways, disks and clocks as the present faults demand.
  void enforce();

  [[nodiscard]] const std::map<fault_kind, std::uint64_t>& counts() const { return counts_; }

private:
  void begin(const fault& f);
  void end(std::uint64_t number);
  void enforce_at(peer_id id);
  [[nodiscard]] bool has(fault_kind what, peer_id id) const;

  sharded_cluster& cluster_;
  std::uint64_t nodes_;
  std::map<std::uint64_t, fault> present_; ///< By number.
  std::uint64_t last_number_ = 0;
  std::map<fault_kind, std::uint64_t> counts_;
  bool is_healed_ = false;
};

} // namespace troupe
