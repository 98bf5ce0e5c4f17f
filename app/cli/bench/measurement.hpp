/// \file
/// What a run of `troupe bench` has measured. No clock: every call brings the time.
#pragma once

#include "app/cli/bench/error_counts.hpp"
#include "app/cli/bench/latency_histogram.hpp"

#include <vector>

namespace troupe::bench {

/// A part of the run, for the plot and the progress.
struct time_slice {
  duration end{}; ///< Since the run began.
  std::uint64_t answered = 0;
  duration median{};
  duration p99{};
};

/// Counts what became of requests, in all and by slices of the time.
class measurement {
public:
  /// The slices suit a run that is meant to last so long.
  measurement(instant begin, duration planned);

  /// So many requests were answered now, each after so long.
  void add_answers(instant now, duration latency, std::uint64_t requests = 1);
  /// Of the answers: a key was not there.
  void add_missing() { ++missing_; }
  void add_errors(std::string_view words, std::uint64_t requests = 1) { errors_.add(words, requests); }
  /// Closes the slices that have passed.
  void pass_to(instant now);
  /// Closes the run, which had `stopped` asking by then.
  void finish(instant stopped);

  [[nodiscard]] const latency_histogram& latencies() const { return all_; } ///< Whole once it is finished.
  /// Also while it runs.
  [[nodiscard]] std::uint64_t answered() const { return all_.count() + slice_.count(); }
  [[nodiscard]] std::uint64_t missing() const { return missing_; }
  [[nodiscard]] const error_counts& errors() const { return errors_; }
  /// Those that were whole, or the only one.
  [[nodiscard]] const std::vector<time_slice>& slices() const { return slices_; }
  [[nodiscard]] duration slice_length() const { return slice_length_; }
  /// From the begin until asking stopped, or until the last answer.
  [[nodiscard]] duration lasted() const { return lasted_; }
  [[nodiscard]] double per_second() const;

private:
  void close_slice(duration end);

  instant begin_;
  duration slice_length_;
  instant slice_end_;
  instant last_answer_;
  duration lasted_{};
  latency_histogram slice_; ///< Of the slice that is open.
  latency_histogram all_;   ///< Of those that are closed.
  std::uint64_t missing_ = 0;
  error_counts errors_;
  std::vector<time_slice> slices_;
};

} // namespace troupe::bench
