// The settings of `troupe bench`.
#include "app/cli/options/checks.hpp"
#include "app/cli/options/security_tables.hpp"
#include "app/cli/options/settings.hpp"
#include "app/cli/options/value_kinds.hpp"

#include <algorithm>

namespace troupe {

namespace {

using namespace std::chrono_literals;

bench_settings& bench_of(program_options& options) {
  return std::get<bench_settings>(options);
}

/// Has a number without a unit be of this one: other tools for benchmarks take them so.
setting or_bare(setting base, std::string value_name, std::string unit, std::string_view unit_words) {
  base.value_name = std::move(value_name);
  base.accepted += "; a number alone is " + std::string{unit_words};
  base.take = [take = base.take, unit = std::move(unit)](program_options& options, std::string_view text) {
    const bool is_bare = !text.empty() && text.find_first_not_of("0123456789") == text.npos;
    return take(options, std::string{text} + (is_bare ? unit : ""));
  };
  return base;
}

bench_workload workload_named(std::string_view word) {
  return word == "set" ? bench_workload::set : word == "get" ? bench_workload::get : bench_workload::mixed;
}

} // namespace

std::vector<setting> bench_table() {
  const std::string section = "Settings";
  std::vector<setting> table;
  const auto add_count = [&](std::string name, std::string help, std::uint64_t fallback, std::uint64_t least,
                             std::uint64_t most, std::uint64_t bench_settings::*where) {
    table.push_back(a_count(named(std::move(name), section, std::move(help)), fallback, least, most,
                            [where](program_options& options) -> std::uint64_t& { return bench_of(options).*where; }));
  };

  auto at = an_endpoint(named("at", section, "The client address of the server to measure."), 1,
                        [](program_options& options) -> endpoint& { return bench_of(options).at; });
  at.required = true;
  table.push_back(std::move(at));
  table.push_back(a_choice(named("workload", section,
                                 "What to ask: SET alone, GET alone, or half of each, drawn by chance. Every request "
                                 "draws its key, too."),
                           {"set", "get", "mixed"}, "mixed", [](program_options& options, std::string_view word) {
                             bench_of(options).workload = workload_named(word);
                           }));
  add_count("clients", "How many connections ask at a time.", 50, 1, 10'000, &bench_settings::clients);
  add_count(
      "pipeline",
      "How many requests each of them sends at once. It waits until all are answered; with --rate, it has at most "
      "so many under way.",
      1, 1, 1000, &bench_settings::pipeline);
  table.push_back(
      or_bare(a_size(named("value-size", section, "How long the values are."), 100, 0, 512u << 20,
                     [](program_options& options) -> std::uint64_t& { return bench_of(options).value_bytes; }),
              "BYTES", "B", "bytes"));
  add_count("keys", "How many different keys there are. By default no more than hold 256 MiB of values.", 10'000, 1,
            1'000'000'000, &bench_settings::keys);
  table.push_back(or_bare(a_duration(named("duration", section, "How long to measure."), 10s, 100ms, 86400s,
                                     [](program_options& options) -> duration& { return bench_of(options).lasts; }),
                          "SECONDS", "s", "seconds"));
  auto rate = a_count(
      named("rate", section,
            "Requests per second, of all clients, sent at an even pace whatever the answers do. Latency "
            "then counts from when a request was due, so that the wait behind a slow answer shows. "
            "Without it, each client asks again as soon as it has its answers."),
      std::nullopt, 1, 10'000'000, [](program_options& options) -> std::uint64_t& { return bench_of(options).rate; });
  rate.required = false;
  table.push_back(std::move(rate));
  add_count("seed", "Decides keys and values: the same seed asks the same.", 1, 0, ~std::uint64_t{0},
            &bench_settings::seed);
  table.push_back(an_output<bench_settings>(section, "How to print the figures."));
  table.push_back(a_file(named("plot", section,
                               "Where to write a drawing (SVG): throughput and latency over time, and latency by "
                               "percentile. Nothing may be there yet."),
                         "/tmp/bench.svg",
                         [](program_options& options, std::string_view path) { bench_of(options).plot = path; }));
  table.push_back(a_duration(named("timeout", section, "How long to wait for connections, and for the last answers."),
                             5s, 1ms, 600s,
                             [](program_options& options) -> duration& { return bench_of(options).timeout; }));
  add_server_access(table);
  return table;
}

void derive(bench_settings& bench, std::vector<resolved_value>& values) {
  constexpr std::uint64_t most_bytes = 256u << 20;
  const auto keys =
      std::find_if(values.begin(), values.end(), [](const auto& each) { return each.of->name == "keys"; });
  if (keys->from != source::fallback || bench.value_bytes * bench.keys <= most_bytes)
    return;
  bench.keys = std::max<std::uint64_t>(1, most_bytes / bench.value_bytes);
  keys->text = std::to_string(bench.keys);
}

} // namespace troupe
