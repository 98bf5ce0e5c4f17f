#include "app/cli/bench/bench_command.hpp"

#include "app/cli/bench/load.hpp"
#include "app/cli/bench/new_file.hpp"
#include "app/cli/bench/plot.hpp"
#include "app/cli/bench/result.hpp"
#include "app/cli/bench/server.hpp"
#include "app/cli/options/shown.hpp"
#include "app/cli/progress_line.hpp"
#include "app/cli/stop_signals.hpp"

#include <sys/resource.h>

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <iostream>
#include <optional>
#include <utility>

namespace troupe {

namespace {

using namespace bench;
using namespace std::chrono_literals;

/// Longer ones are written one at a time by each client: many at once can be more than a server holds.
constexpr std::uint64_t longest_value_in_pipeline = 4096;

exit_code refuse(exit_code code, const std::string& words) {
  std::cerr << "troupe bench: " << words << '\n';
  return code;
}

/// Each client is an open file. Says what is wrong if there may not be so many.
std::optional<std::string> allow_files_for(std::uint64_t clients) {
  constexpr std::uint64_t others = 32;
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  if (limit.rlim_cur >= clients + others)
    return std::nullopt;
  if (limit.rlim_max < clients + others)
    return "clients: " + std::to_string(clients) + " clients need as many open files, and this process may have "
        + std::to_string(limit.rlim_max) + "; give fewer --clients, or raise `ulimit -n`";
  limit.rlim_cur = clients + others;
  ::setrlimit(RLIMIT_NOFILE, &limit);
  return std::nullopt;
}

std::string progress_words(duration since, duration of, const measurement& so_far) {
  auto text = fixed(std::chrono::duration<double>(since).count(), 1) + " of "
      + fixed(std::chrono::duration<double>(of).count(), 1) + " s";
  if (!so_far.slices().empty()) {
    const auto& last = so_far.slices().back();
    const auto slice = std::chrono::duration<double>(so_far.slice_length()).count();
    text += ", " + fixed(static_cast<double>(last.answered) / slice, 0) + " requests/s, p99 " + latency_words(last.p99);
  }
  if (so_far.errors().total() > 0)
    text += ", " + std::to_string(so_far.errors().total()) + " failed";
  return text;
}

/// Plays the parts of a run, one after the other.
class bench_run {
public:
  bench_run(const bench_settings& settings, const server_address& server)
      : settings_{settings}, asks_{settings}, load_{server, settings, asks_} {}

  exit_code play() {
    if (const auto why = load_.connect(); !why.empty())
      return refuse(exit_code::failed, to_string(settings_.at) + ": " + with_remedy(why));
    // One SET shows whether the server takes any. Whoever reads wants all keys to be there.
    auto wrong = write_keys(1);
    if (!wrong && !is_read_only_ && settings_.workload != bench_workload::set)
      wrong = write_keys(settings_.keys);
    progress_.clear();
    if (wrong)
      return refuse(exit_code::failed, *wrong);
    if (is_stopped_)
      return refuse(exit_code::failed, "stopped before anything was measured");
    const auto begin = std::chrono::steady_clock::now();
    const auto measured = load_.run({.lasts = settings_.lasts, .rate = settings_.rate, .pipeline = settings_.pipeline},
                                    [&](instant now, const measurement& so_far) {
                                      progress_.show(now, progress_words(now - begin, settings_.lasts, so_far));
                                      return goes_on();
                                    });
    progress_.clear();
    return tell({settings_, measured, load_.never_asked(), is_stopped_});
  }

private:
  bool goes_on() {
    if (!is_stopped_ && signals_.wait_for(duration::zero())) {
      is_stopped_ = true;
      signals_.let_go(); // The next one ends the process.
    }
    return !is_stopped_;
  }

  /// Writes the first so many. Says what is wrong if the server refuses, or is silent for too long.
  std::optional<std::string> write_keys(std::uint64_t count) {
    std::uint64_t written = 0;
    auto written_at = std::chrono::steady_clock::now();
    const auto watch = [&](instant now, const measurement& so_far) {
      if (std::exchange(written, so_far.answered()) != so_far.answered())
        written_at = now;
      if (count > 1)
        progress_.show(now, "writing keys: " + std::to_string(written) + " of " + std::to_string(count));
      return goes_on() && now - written_at < settings_.timeout;
    };
    const auto pipeline = settings_.value_bytes <= longest_value_in_pipeline ? load::always_possible : 1;
    const auto errors =
        load_.run({.writes_all_keys = true, .most = count, .pipeline = pipeline}, watch).errors().sorted();
    if (errors.empty())
      return std::nullopt;
    const auto& why = errors.front().first;
    is_read_only_ = why.starts_with("READONLY") && settings_.workload == bench_workload::get;
    if (is_read_only_)
      return std::nullopt; // What is there can be read.
    return to_string(settings_.at) + ": the server took no key: " + with_remedy(why);
  }

  exit_code tell(const result& found) {
    std::cout << (settings_.output == output_format::json ? json_of(found) + '\n' : table_of(found)) << std::flush;
    auto code = exit_code::ok;
    if (!settings_.plot.empty())
      if (const auto wrong = write_new_file(settings_.plot, plot_of(found)); !wrong.empty())
        code = refuse(exit_code::failed, "plot: " + wrong);
    if (const auto complaint = complaint_about(found))
      code = refuse(exit_code::failed, *complaint);
    if (const auto why = load_.trouble(); !why.empty())
      code = refuse(exit_code::unreachable, to_string(settings_.at) + ": " + in_plain(why));
    return code;
  }

  const bench_settings& settings_;
  stop_signals signals_;
  requests asks_;
  load load_;
  progress_line progress_;
  bool is_stopped_ = false;
  bool is_read_only_ = false;
};

/// Empty if the drawing can be written there. A viewer would not open SVG under the name of another format.
std::string why_no_plot(const std::string& path) {
  auto ending = std::filesystem::path{path}.extension().string();
  std::ranges::transform(ending, ending.begin(), [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
  for (const auto* other : {".png", ".jpg", ".jpeg", ".gif", ".webp", ".pdf"})
    if (ending == other)
      return "the drawing is SVG; give a name that ends in .svg";
  return why_no_new_file(path);
}

} // namespace

exit_code run_bench(const bench_settings& settings) {
  if (const auto wrong = allow_files_for(settings.clients))
    return refuse(exit_code::usage, *wrong);
  if (!settings.plot.empty())
    if (const auto wrong = why_no_plot(settings.plot); !wrong.empty())
      return refuse(exit_code::usage, "plot: " + wrong);
  const auto found = find_server(settings);
  if (const auto* none = std::get_if<no_server>(&found))
    return refuse(none->code, to_string(settings.at) + ": " + none->why);
  const auto& server = std::get<found_server>(found);
  if (!server.remark.empty())
    std::cerr << "troupe bench: " << server.remark << '\n';
  return bench_run{settings, server.address}.play();
}

} // namespace troupe
