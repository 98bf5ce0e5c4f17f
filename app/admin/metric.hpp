/// \file
/// One row of the list of metrics.
#pragma once

#include "app/admin/metrics.hpp"

#include <concepts>
#include <cstdint>
#include <span>
#include <variant>
#include <vector>

namespace troupe::resp {

/// One value for each value of a label. Those are the program's own words and numbers, so they need no escaping.
struct labelled_values {
  std::string_view label;
  std::vector<std::pair<std::string, std::int64_t>> values = {};
};

/// One histogram for each value of a label.
struct labelled_histograms {
  std::string_view label;
  std::vector<std::pair<std::string, const duration_histogram*>> values = {};
};

/// What a metric is now. `monostate`: it has no value at this node, and is left out.
struct metric_value {
  metric_value() = default;
  metric_value(std::integral auto number) : is{static_cast<std::int64_t>(number)} {}
  metric_value(duration span) : is{span / std::chrono::microseconds{1}} {}
  metric_value(const duration_histogram& times) : is{&times} {}
  metric_value(labelled_values many) : is{std::move(many)} {}
  metric_value(labelled_histograms many) : is{std::move(many)} {}
  template <class T>
  metric_value(const std::optional<T>& known) : metric_value{known ? metric_value{*known} : metric_value{}} {}

  std::variant<std::monostate, std::int64_t, const duration_histogram*, labelled_values, labelled_histograms> is;
};

struct metric {
  /// What `read` counts. Prometheus always gets times in seconds.
  enum unit_kind : std::uint8_t {
    plain,
    milliseconds,
    microseconds, ///< A `duration` counts these.
    cpu_time,     ///< Microseconds, which INFO shows as seconds.
  };

  /// For Prometheus, behind `troupe_`. A counter's ends in `_total`.
  std::string_view name;
  /// `SECTION:FIELD` in INFO. Empty for labelled values: INFO has Redis's forms for those.
  /// A histogram has the fields `FIELD_count` and `FIELD_sum_us`.
  std::string_view info;
  std::string_view help;
  metric_value (*read)(const metric_source&);
  unit_kind unit = plain;
};

[[nodiscard]] std::span<const metric> all_metrics();

} // namespace troupe::resp
