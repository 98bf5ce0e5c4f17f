/// \file
/// One row of a list of metrics, and its forms for Prometheus and INFO.
#pragma once

#include "app/health/status.hpp"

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
  /// What `value` counts. Prometheus always gets times in seconds.
  enum unit_kind : std::uint8_t {
    plain,
    milliseconds,
    microseconds, ///< A `duration` counts these.
    cpu_time,     ///< Microseconds, which INFO shows as seconds.
  };

  std::string_view name; ///< For Prometheus, or the field in INFO.
  std::string_view help;
  metric_value value;
  unit_kind unit = plain;
};

template <class Source>
struct metric_spec {
  /// For Prometheus, behind `troupe_`. A counter's ends in `_total`.
  std::string_view name;
  /// `SECTION:FIELD` in INFO. Empty for labelled values: INFO has Redis's forms for those.
  /// A histogram has the fields `FIELD_count` and `FIELD_sum_us`.
  std::string_view info;
  std::string_view help;
  metric_value (*read)(const Source&);
  metric::unit_kind unit = metric::plain;
};

/// Returns the metrics that an embedded node has, too.
[[nodiscard]] std::span<const metric_spec<node_status>> node_metrics();

void append_for_info(std::string& out, const metric& each);
void append_for_prometheus(std::string& out, const metric& each);

/// Appends the INFO lines of the rows in `section`.
void append_info_rows(std::string& out, std::string_view section, const auto& rows, const auto& source) {
  for (const auto& each : rows)
    if (each.info.substr(0, each.info.find(':')) == section)
      append_for_info(out, {each.info.substr(section.size() + 1), each.help, each.read(source), each.unit});
}

[[nodiscard]] std::string prometheus_text(const auto& rows, const auto& source) {
  std::string out;
  for (const auto& each : rows)
    append_for_prometheus(out, {each.name, each.help, each.read(source), each.unit});
  return out;
}

} // namespace troupe::resp
