/// \file
/// From a seed to a run: knobs and plan are drawn, the run is played, and the plan of one that fails is made small.
#pragma once

#include "stage/cluster/world.hpp"

#include <functional>
#include <optional>
#include <set>
#include <string>

namespace troupe {

struct simulation_options {
  /// 0: three or five, by the seed; with shards four or five.
  std::uint64_t nodes = 0;
  /// The workload must then be a `node_workload` with shards.
  bool sharded = false;
  /// Of the first phase, virtual.
  duration lasts = std::chrono::seconds{60};
  double faults_per_second = 1.5;
  std::set<fault_kind> faults;
  /// As production's defaults have them, rather than drawn.
  bool plain_knobs = false;
  std::uint64_t crash_image_every = 1000;
  /// In so many runs of 100 nodes have wall clocks, if `faults` are of all kinds; in all, if `clock` was chosen among
  /// some; else in none.
  unsigned wall_clock_percent = 0;
  /// So many runs of 100 are served: see `stage_knobs::is_served`.
  unsigned served_percent = 0;
  /// So many runs of 100 that are not served end with a lasting condition; all do, if `faults` are only some kinds.
  /// The condition is one of `slow-disk`, `slow-apply`, `way` and `put-back`, as far as `faults` has them.
  unsigned lasting_percent = 0;
};

/// What a seed stands for.
[[nodiscard]] run_options plan_run(std::uint64_t seed, const simulation_options& options);

/// The hash of some runs and one more.
[[nodiscard]] inline std::uint64_t add_trace(std::uint64_t before, std::uint64_t run) {
  return (before ^ run) * 0x9e3779b97f4a7c15ull;
}

/// What of a violation must be the same for it to be the same one: its words without numbers.
[[nodiscard]] std::string kind_of_violation(const std::string& words);

/// A plan with as few faults as can be found by which the same violation comes about; each fault is as short, and as
/// early in the run, as it was. Plays at most `most_runs` runs; `progress` hears after each how many faults are left,
/// and how many runs were played.
///
/// Delta debugging (Zeller and Hildebrandt 2002).
[[nodiscard]] fault_plan shrink(std::uint64_t seed, const run_options& failing, const std::string& violation,
                                const workload_maker& clients, unsigned most_runs,
                                const std::function<void(std::size_t faults_left, unsigned runs)>& progress = {});

} // namespace troupe
