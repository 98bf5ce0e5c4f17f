/// \file
/// What `troupe bench` tells when it is done, and in which words.
#pragma once

#include "app/cli/bench/measurement.hpp"
#include "app/cli/options/program_options.hpp"

#include <optional>
#include <string>

namespace troupe::bench {

struct result {
  const bench_settings& settings;
  const measurement& measured;
  std::uint64_t never_asked = 0; ///< Requests that were due and that no client had room for.
  bool ended_early = false;      ///< By the user.

  /// Whether as many requests were asked as were due, but for one in a hundred. True if no rate was wanted.
  [[nodiscard]] bool kept_rate() const;
};

/// A line for each thing that was measured, for people.
[[nodiscard]] std::string table_of(const result& of);

/// One line of JSON for programs; docs/reference/benchmarks.md lists its fields.
[[nodiscard]] std::string json_of(const result& of);

/// What did not go as asked, for the last line on stderr; nothing if all did.
[[nodiscard]] std::optional<std::string> complaint_about(const result& of);

/// "set", "get" or "mixed".
[[nodiscard]] std::string_view name_of(bench_workload which);

/// "set, 50 clients, pipeline 1, 100 bytes, 10000 keys, seed 1".
[[nodiscard]] std::string asked_words(const bench_settings& settings);

/// With so many digits behind the point, whatever the locale.
[[nodiscard]] std::string fixed(double number, int decimals);

/// "85.3 us", "1.25 ms", "2.5 s": three digits that say something, and the unit that suits them.
[[nodiscard]] std::string latency_words(duration latency);

} // namespace troupe::bench
