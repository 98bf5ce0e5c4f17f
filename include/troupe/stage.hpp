/// \file
/// The simulator, for state machines of your own: whole clusters on a virtual clock, with everything going wrong.
///
/// Each seed is one run of a cluster with your state machine and your workload's clients. It uses the same peers, logs,
/// snapshots and recovery as a `node`. Network and disks are simulated, all in one thread. The first phase injects
/// faults and checks safety. The second heals a connected quorum, which must elect, serve and agree in time. Link to
/// `troupe::stage`; docs/develop/simulator.md has an example.
#pragma once

#include "troupe/types.hpp"
#include "troupe/workload.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace troupe {

/// The simulator's options: what to run, and what to do with a violation.
struct stage_options {
  std::uint64_t first_seed = 1;
  /// How many consecutive seeds to run. Stops at the first violation.
  std::uint64_t seeds = 100;
  /// Virtual length of each run's first phase. The second adds about half a minute.
  duration lasts = std::chrono::seconds{60};
  /// 1 to 9; 0: three or five, by the seed.
  std::uint64_t nodes = 0;
  /// What may go wrong, separated by commas, as `troupe sim --help` names it: `all`, `none`, families, single faults.
  std::string faults = "all";
  double faults_per_second = 1.5;
  /// Uses a `node`'s default bounds and timeouts instead of drawing them from the seed. A snapshot is then due every
  /// million commands, so in practice never.
  bool plain_knobs = false;
  /// A file with one fault per line, used for every seed instead of random faults. Empty: no file.
  std::string plan_file;
  /// Looks for a smaller plan with the same violation: up to 300 more runs.
  bool shrinks = true;
  /// Where a violation's plan, trace and diagram are written; empty: nowhere.
  std::string directory = ".";
  /// Called after each seed with the number of seeds done. If empty, progress goes to stderr every two seconds.
  std::function<void(std::uint64_t done)> progress;
};

/// A violation that the simulator found, and how to reproduce it.
struct stage_finding {
  std::uint64_t seed = 0;
  std::string violation; ///< One line.
  duration at{};         ///< Its virtual time in the first failing run.
  /// Whether a replay reproduced the violation. If not, the run depends on more than its seed: look for clocks,
  /// randomness, addresses, or state left by earlier runs. The fields below describe the replay.
  bool comes_again = false;
  std::string told_violation;   ///< The replay's violation. Numbers may differ with fewer faults.
  duration told_at{};           ///< When.
  std::string plan;             ///< The faults that are left, a line each.
  std::size_t faults = 0;       ///< How many these are.
  std::size_t faults_drawn = 0; ///< How many there were before.
  std::string story;            ///< The trace, one event per line.
  std::string end_of_story;     ///< The last lines, for a terminal.
  std::string diagram;          ///< A page for a browser.
  std::string plan_file, story_file, diagram_file;
};

/// What a simulation came to.
struct stage_outcome {
  std::uint64_t seeds = 0; ///< Played, the failing one included.
  double virtual_seconds = 0;
  std::uint64_t answered = 0;  ///< Operations with an answer.
  std::uint64_t refused = 0;   ///< Certainly not carried out.
  std::uint64_t uncertain = 0; ///< Their clients were told so, or lost their node.
  /// A hash of all events: equal for equal options and programs.
  std::uint64_t trace = 0;
  std::optional<stage_finding> found;
};

/// Runs seeds until one finds a violation, and reports it. `clients` makes a new workload for each run.
///
/// No node or peer may run in the process meanwhile. The library logs nothing: the simulated nodes' log lines go into
/// the trace. Throws `std::invalid_argument` for bad options, and `std::runtime_error` if a file cannot be written.
[[nodiscard]] stage_outcome simulate(const std::function<std::unique_ptr<workload>()>& clients,
                                     const stage_options& options = {});

/// A summary for a terminal. For a violation it includes the end of the trace and the names of the files.
[[nodiscard]] std::string to_string(const stage_outcome& outcome);

/// The trace of the first seed, with or without a violation.
[[nodiscard]] std::string tell_first_seed(const std::function<std::unique_ptr<workload>()>& clients,
                                          const stage_options& options = {});

} // namespace troupe
