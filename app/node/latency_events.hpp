/// \file
/// LATENCY: when something took longer than `latency-monitor-threshold`.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace troupe::resp {

/// The longest of one second.
struct latency_sample {
  std::int64_t at = 0; ///< Seconds since 1970.
  std::uint64_t milliseconds = 0;
};

struct latency_history {
  std::deque<latency_sample> samples; ///< The oldest first.
  std::uint64_t longest = 0;          ///< Milliseconds, of all that there ever were.
};

/// What is sampled has a name, as in Redis: `command`, `fast-command`.
class latency_events {
public:
  void add(std::string_view event, latency_sample sample);
  /// Forgets one; returns whether there was any.
  bool forget(std::string_view event);
  /// Forgets all; returns how many there were.
  std::size_t forget_all();
  [[nodiscard]] const std::map<std::string, latency_history, std::less<>>& all() const { return events_; }
  /// Null if nothing was sampled.
  [[nodiscard]] const latency_history* find(std::string_view event) const;

private:
  std::map<std::string, latency_history, std::less<>> events_;
};

/// The chart of LATENCY GRAPH: a bar for each sample, with its age below.
[[nodiscard]] std::string latency_graph(std::string_view event, const latency_history& history, std::int64_t now);

/// What LATENCY DOCTOR says.
[[nodiscard]] std::string latency_report(const latency_events& events, std::int64_t threshold);

} // namespace troupe::resp
