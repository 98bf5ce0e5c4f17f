#include "app/node/latency_events.hpp"

#include <algorithm>
#include <vector>

namespace troupe::resp {

namespace {

constexpr std::size_t most_samples = 160;
constexpr std::size_t graph_columns = 80;
constexpr std::uint64_t graph_rows = 4;

/// Formats an age in the largest unit that fits.
std::string age_of(std::int64_t seconds) {
  if (seconds < 60)
    return std::to_string(seconds) + "s";
  if (seconds < 3600)
    return std::to_string(seconds / 60) + "m";
  if (seconds < 86'400)
    return std::to_string(seconds / 3600) + "h";
  return std::to_string(seconds / 86'400) + "d";
}

} // namespace

void latency_events::add(std::string_view event, latency_sample sample) {
  auto at = events_.find(event);
  if (at == events_.end())
    at = events_.emplace(event, latency_history{}).first;
  auto& [samples, longest] = at->second;
  longest = std::max(longest, sample.milliseconds);
  if (!samples.empty() && samples.back().at == sample.at) {
    samples.back().milliseconds = std::max(samples.back().milliseconds, sample.milliseconds);
    return;
  }
  samples.push_back(sample);
  if (samples.size() > most_samples)
    samples.pop_front();
}

bool latency_events::forget(std::string_view event) {
  const auto at = events_.find(event);
  if (at == events_.end())
    return false;
  events_.erase(at);
  return true;
}

std::size_t latency_events::forget_all() {
  const auto count = events_.size();
  events_.clear();
  return count;
}

const latency_history* latency_events::find(std::string_view event) const {
  const auto at = events_.find(event);
  return at == events_.end() ? nullptr : &at->second;
}

std::string latency_graph(std::string_view event, const latency_history& history, std::int64_t now) {
  const auto& all = history.samples;
  const auto shown = std::vector<latency_sample>(
      all.end() - static_cast<std::ptrdiff_t>(std::min(all.size(), graph_columns)), all.end());
  const auto by_length = [](const auto& a, const auto& b) { return a.milliseconds < b.milliseconds; };
  const auto [low, high] = std::minmax_element(shown.begin(), shown.end(), by_length);
  auto text = std::string{event} + " - high " + std::to_string(high->milliseconds) + " ms, low "
      + std::to_string(low->milliseconds) + " ms (all time high " + std::to_string(history.longest) + " ms)\n"
      + std::string(graph_columns, '-') + "\n";
  const auto span = std::max<std::uint64_t>(high->milliseconds - low->milliseconds, 1);
  for (auto row = graph_rows; row-- > 0;) {
    for (const auto& each : shown) {
      const auto height = (each.milliseconds - low->milliseconds) * (graph_rows - 1) / span;
      text += height == row ? (row == 0 ? '_' : '#') : height > row ? '|' : ' ';
    }
    text += "\n";
  }
  text += "\n";
  auto ages = std::vector<std::string>{};
  std::size_t longest = 0;
  for (const auto& each : shown) {
    ages.push_back(age_of(std::max<std::int64_t>(now - each.at, 0)));
    longest = std::max(longest, ages.back().size());
  }
  for (std::size_t row = 0; row < longest; ++row) {
    for (const auto& age : ages)
      text += row < age.size() ? age[row] : ' ';
    text += "\n";
  }
  return text;
}

std::string latency_report(const latency_events& events, std::int64_t threshold) {
  if (threshold == 0)
    return "Latency is not sampled. CONFIG SET latency-monitor-threshold <milliseconds> begins it.\n";
  if (events.all().empty())
    return "Nothing took longer than latency-monitor-threshold (" + std::to_string(threshold) + " ms).\n";
  auto text = std::string{"Longer than latency-monitor-threshold (" + std::to_string(threshold) + " ms) took:\n\n"};
  for (const auto& [event, history] : events.all()) {
    std::uint64_t sum = 0;
    for (const auto& each : history.samples)
      sum += each.milliseconds;
    text += event + ": in " + std::to_string(history.samples.size()) + " seconds, on average "
        + std::to_string(sum / history.samples.size()) + " ms, at most " + std::to_string(history.longest) + " ms\n";
  }
  return text
      + "\nSLOWLOG GET shows which commands these were. A write waits until the disks of a majority have it: look at "
        "the "
        "disks (raft_longest_pause_us of INFO raft) and at the network first.\n";
}

} // namespace troupe::resp
