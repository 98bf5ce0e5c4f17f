/// \file
/// Everything about a cluster that a run may vary, small values included: bounds that are never met hide what happens
/// at them.
#pragma once

#include "actors/shards/shard_actor.hpp"
#include "stage/disk/delayed_storage.hpp"
#include "troupe/dice.hpp"
#include "troupe/peer_options.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace troupe {

enum class lasting_kind : std::uint8_t {
  slow_syncs,
  frozen_applier,
  freezing_appliers,
  hung_query,
  thin_link,
  rollback,
  clones,
  // These are healthy programs (healthy.hpp).
  long_import,
  slow_handlers,
  busy_appliers,
  equally_slow_disks
};

/// What stays wrong or slow in the last phase of a run (lasting.hpp).
struct lasting_condition {
  lasting_kind what = lasting_kind::slow_syncs;
  std::uint64_t seed = 0; ///< Decides its details.
};

[[nodiscard]] std::string to_string(const lasting_condition& condition);

struct stage_knobs {
  std::uint64_t nodes = 3;
  /// The first so many nodes vote in group 0, and the others learn. 0: all vote.
  std::uint64_t voters = 0;
  /// The last so many nodes are no members, and stay down until a scenario adds them.
  std::uint64_t spares = 0;
  peer_options peers;
  /// Makes the cluster sharded. The workload adds the factory (node_workload.hpp).
  std::optional<sharding::setup> shards;
  /// The nodes of a sharded cluster take so many zones in turn. 0: they have none.
  std::uint64_t zones = 0;
  /// The feature level that all nodes want from their start, and the highest that they support.
  feature_level wanted_level = 1;
  feature_level supported_level = highest_feature_level;
  /// Of each node: how fast its clock runs, in percent. A peer reads its clock only for spans, so one that runs fast is
  /// one with shorter times.
  std::vector<unsigned> clock_percent;
  /// How fast the clock runs by which a leader counts its read lease, in percent of its followers' clocks.
  unsigned lease_clock_percent = 100;
  std::size_t segment_bytes = 64 << 10;
  sync_latency latency;
  unsigned clients = 4;
  /// They do not submit to peers themselves, but come through gates. The workload is to be a `client_gate` then.
  bool is_served = false;
  /// Operations of all clients together, per second.
  double operations_per_second = 50;
  /// Operations that a client submits together, at most.
  unsigned most_in_a_batch = 1;
  unsigned read_percent = 30;
  std::size_t value_bytes = 16;
  /// Nodes know what time it is, and faults set their clocks wrong. Without it log time begins at 0.
  bool wall_clocks = false;
  /// Few are fought over, many make a state of some size.
  unsigned keys = 6;
  /// After the faults, one member must catch up from far away (far_member.hpp).
  bool has_far_member = false;
  /// Not for served runs.
  std::optional<lasting_condition> lasting;

  /// The options of one node, as its clock has them.
  [[nodiscard]] peer_options options_of(peer_id node) const;
};

/// The defaults of production, but for a log that is cut into small segments.
[[nodiscard]] stage_knobs plain_knobs(std::uint64_t nodes);

/// Each knob for itself; one run in two has bounds so small that all are met.
[[nodiscard]] stage_knobs draw_knobs(dice& chance, std::uint64_t nodes);

/// Makes the knobs those of a sharded cluster, with a load and times that keep a run cheap.
void add_shard_knobs(dice& chance, stage_knobs& knobs);

/// Gives a sharded cluster zones, repairs within a run's time, and the feature level for both.
void add_zone_knobs(stage_knobs& knobs, std::uint64_t zones, duration repair_after);

/// One line: what differs from production.
[[nodiscard]] std::string to_string(const stage_knobs& knobs);

} // namespace troupe
