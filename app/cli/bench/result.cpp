#include "app/cli/bench/result.hpp"

#include "app/cli/options/shown.hpp"

#include <nlohmann/json.hpp>

#include <array>
#include <charconv>
#include <cmath>
#include <utility>

namespace troupe::bench {

namespace {

/// Rounded to thousandths: nanoseconds as microseconds, and seconds to the millisecond.
double thousandths(double number) {
  return std::round(number * 1000) / 1000;
}

double rounded_seconds(duration time) {
  return thousandths(std::chrono::duration<double>(time).count());
}

double rounded_microseconds(duration time) {
  return thousandths(std::chrono::duration<double, std::micro>(time).count());
}

std::string requests_words(std::uint64_t count) {
  return std::to_string(count) + (count == 1 ? " request" : " requests");
}

std::string line(std::string name, const std::string& value) {
  constexpr std::size_t column = 12;
  name.resize(std::max(column, name.size() + 1), ' ');
  return name + value + '\n';
}

} // namespace

bool result::kept_rate() const {
  const auto due = measured.latencies().count() + measured.errors().total() + never_asked;
  return never_asked * 100 <= due;
}

std::string_view name_of(bench_workload which) {
  switch (which) {
  case bench_workload::set: return "set";
  case bench_workload::get: return "get";
  case bench_workload::mixed: return "mixed";
  }
  return "";
}

std::string asked_words(const bench_settings& settings) {
  const auto clients = settings.clients == 1 ? " client, " : " clients, ";
  return std::string{name_of(settings.workload)} + ", " + std::to_string(settings.clients) + clients + "pipeline "
      + std::to_string(settings.pipeline) + ", values of " + std::to_string(settings.value_bytes) + " bytes, "
      + std::to_string(settings.keys) + " keys, seed " + std::to_string(settings.seed)
      + (settings.rate == 0 ? "" : ", " + std::to_string(settings.rate) + " requests/s wanted");
}

std::string fixed(double number, int decimals) {
  std::array<char, 400> text{};
  const auto end =
      std::to_chars(text.data(), text.data() + text.size(), number, std::chars_format::fixed, decimals).ptr;
  return {text.data(), end};
}

std::string latency_words(duration latency) {
  constexpr std::array<std::pair<double, std::string_view>, 3> units{{{1e9, " s"}, {1e6, " ms"}, {1e3, " us"}}};
  const auto nanoseconds = static_cast<double>(latency.count());
  for (const auto& [unit, name] : units) {
    if (nanoseconds < unit && unit > 1e3)
      continue;
    const auto amount = nanoseconds / unit;
    return fixed(amount, amount < 9.995 ? 2 : amount < 99.95 ? 1 : 0) + std::string{name};
  }
  return {};
}

std::string table_of(const result& of) {
  const auto& measured = of.measured;
  const auto& latencies = measured.latencies();
  const auto percentile = [&](std::uint64_t of_a_million) { return latency_words(latencies.at(of_a_million)); };
  auto text = line("server", to_string(of.settings.at)) + line("asked", asked_words(of.settings))
      + line("answered",
             requests_words(latencies.count()) + " in " + fixed(rounded_seconds(measured.lasted()), 1) + " s")
      + line("throughput", fixed(measured.per_second(), 0) + " requests/s");
  if (latencies.count() > 0)
    text += line("p50", percentile(500'000)) + line("p90", percentile(900'000)) + line("p99", percentile(990'000))
        + line("p99.9", percentile(999'000)) + line("max", latency_words(latencies.longest()));
  if (measured.missing() > 0)
    text += line("missing", std::to_string(measured.missing()) + " of the keys that were read were not there");
  if (of.never_asked > 0)
    text +=
        line("never asked", requests_words(of.never_asked) + " came due while no client was connected and had room");
  if (measured.errors().total() > 0)
    text += line("failed", requests_words(measured.errors().total()));
  for (const auto& [words, requests] : measured.errors().sorted())
    text += line("", std::to_string(requests) + " x " + in_plain(words, most_error_bytes));
  return text;
}

std::string json_of(const result& of) {
  const auto& measured = of.measured;
  const auto& settings = of.settings;
  const auto& latencies = measured.latencies();
  const auto percentile = [&](std::uint64_t of_a_million) { return rounded_microseconds(latencies.at(of_a_million)); };
  nlohmann::ordered_json all;
  all["at"] = to_string(settings.at);
  all["workload"] = name_of(settings.workload);
  all["clients"] = settings.clients;
  all["pipeline"] = settings.pipeline;
  all["value_bytes"] = settings.value_bytes;
  all["keys"] = settings.keys;
  all["seed"] = settings.seed;
  all["wanted_requests_per_s"] = nullptr;
  if (settings.rate > 0)
    all["wanted_requests_per_s"] = settings.rate;
  all["kept_rate"] = of.kept_rate();
  all["ended_early"] = of.ended_early;
  all["lasted_s"] = rounded_seconds(measured.lasted());
  all["answered_requests"] = latencies.count();
  all["requests_per_s"] = std::round(measured.per_second());
  all["latency_us"] = {{"mean", rounded_microseconds(latencies.mean())},
                       {"p50", percentile(500'000)},
                       {"p90", percentile(900'000)},
                       {"p99", percentile(990'000)},
                       {"p99_9", percentile(999'000)},
                       {"max", rounded_microseconds(latencies.longest())}};
  all["missing_keys"] = measured.missing();
  all["never_asked_requests"] = of.never_asked;
  all["failed_requests"] = measured.errors().total();
  auto errors = nlohmann::ordered_json::array();
  for (const auto& [words, requests] : measured.errors().sorted())
    errors.push_back({{"error", words}, {"requests", requests}});
  all["errors"] = std::move(errors);
  all["slice_s"] = rounded_seconds(measured.slice_length());
  auto slices = nlohmann::ordered_json::array();
  for (const auto& each : measured.slices())
    slices.push_back({{"end_s", rounded_seconds(each.end)},
                      {"answered_requests", each.answered},
                      {"p50_us", rounded_microseconds(each.median)},
                      {"p99_us", rounded_microseconds(each.p99)}});
  all["slices"] = std::move(slices);
  return all.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace);
}

std::optional<std::string> complaint_about(const result& of) {
  const auto& errors = of.measured.errors();
  if (errors.total() > 0) {
    const auto [words, requests] = errors.sorted().front();
    return requests_words(errors.total()) + " failed, " + std::to_string(requests) + " with: " + with_remedy(words);
  }
  if (!of.kept_rate())
    return std::to_string(of.settings.rate) + " requests/s were wanted, and " + fixed(of.measured.per_second(), 0)
        + " were reached: the others queued, and latencies tell of that queue"
          "; give a lower --rate, or more --clients or --pipeline if the server has time left";
  return std::nullopt;
}

} // namespace troupe::bench
