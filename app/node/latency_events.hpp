/// \file
/// LATENCY: the events that took longer than `latency-monitor-threshold`.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace troupe::resp {

/// The highest latency within one second.
struct latency_sample {
  std::int64_t at = 0; ///< Seconds since 1970.
  std::uint64_t milliseconds = 0;
};

struct latency_history {
  std::deque<latency_sample> samples; ///< The oldest first.
  std::uint64_t longest = 0;          ///< The all-time maximum, in milliseconds.
};

/// Latency samples by event name. The names are Redis's: `command`, `fast-command`.
class latency_events {
public:
  void add(std::string_view event, latency_sample sample);
  /// Drops the samples of `event`. Returns whether there were any.
  bool forget(std::string_view event);
  /// Drops all samples. Returns how many events had samples.
  std::size_t forget_all();
  [[nodiscard]] const std::map<std::string, latency_history, std::less<>>& all() const { return events_; }
  /// Returns the history of `event`; null if it has no samples.
  [[nodiscard]] const latency_history* find(std::string_view event) const;

private:
  std::map<std::string, latency_history, std::less<>> events_;
};

/// Returns the chart of LATENCY GRAPH: a bar for each sample, with its age below.
[[nodiscard]] std::string latency_graph(std::string_view event, const latency_history& history, std::int64_t now);

/// Returns the text of LATENCY DOCTOR.
[[nodiscard]] std::string latency_report(const latency_events& events, std::int64_t threshold);

} // namespace troupe::resp
