#include "app/health/metric.hpp"

#include <spdlog/fmt/fmt.h>

namespace troupe::resp {

namespace {

double in_seconds(std::int64_t microseconds) {
  return static_cast<double>(microseconds) / 1e6;
}

std::int64_t sum_in_microseconds(const duration_histogram& times) {
  return times.sum / std::chrono::microseconds{1};
}

std::string in_base_unit(std::int64_t value, metric::unit_kind unit) {
  if (unit == metric::plain)
    return std::to_string(value);
  return fmt::format("{}", in_seconds(unit == metric::milliseconds ? value * 1000 : value));
}

/// `label` is empty, or like `group="1"`.
void append_histogram(std::string& out, std::string_view name, const std::string& label,
                      const duration_histogram& times) {
  const auto before_bound = label.empty() ? label : label + ',';
  const auto alone = label.empty() ? label : '{' + label + '}';
  std::uint64_t count = 0;
  for (std::size_t i = 0; i < times.counts.size(); ++i) {
    const auto& bounds = duration_histogram::bounds_us;
    const auto bound = i < bounds.size() ? in_base_unit(bounds[i], metric::microseconds) : "+Inf";
    out += fmt::format("troupe_{}_bucket{{{}le=\"{}\"}} {}\n", name, before_bound, bound, count += times.counts[i]);
  }
  out += fmt::format("troupe_{0}_sum{1} {2}\ntroupe_{0}_count{1} {3}\n", name, alone,
                     in_seconds(sum_in_microseconds(times)), count);
}

} // namespace

void append_for_info(std::string& out, const metric& each) {
  const auto field = each.name;
  const auto& value = each.value.is;
  if (const auto* number = std::get_if<std::int64_t>(&value))
    out += each.unit == metric::cpu_time ? fmt::format("{}:{:.6f}\r\n", field, in_seconds(*number))
                                         : fmt::format("{}:{}\r\n", field, *number);
  else if (const auto* times = std::get_if<const duration_histogram*>(&value))
    out += fmt::format("{0}_count:{1}\r\n{0}_sum_us:{2}\r\n", field, (*times)->count(), sum_in_microseconds(**times));
}

void append_for_prometheus(std::string& out, const metric& each) {
  const auto& value = each.value.is;
  const auto* times = std::get_if<const duration_histogram*>(&value);
  const auto* many_times = std::get_if<labelled_histograms>(&value);
  const bool is_histogram = times != nullptr || many_times != nullptr;
  const auto* type = is_histogram ? "histogram" : each.name.ends_with("_total") ? "counter" : "gauge";
  out += fmt::format("# HELP troupe_{0} {1}\n# TYPE troupe_{0} {2}\n", each.name, each.help, type);
  if (times != nullptr)
    append_histogram(out, each.name, {}, **times);
  else if (many_times != nullptr)
    for (const auto& [label, one] : many_times->values)
      append_histogram(out, each.name, fmt::format("{}=\"{}\"", many_times->label, label), *one);
  else if (const auto* number = std::get_if<std::int64_t>(&value))
    out += fmt::format("troupe_{} {}\n", each.name, in_base_unit(*number, each.unit));
  else if (const auto* many = std::get_if<labelled_values>(&value))
    for (const auto& [label, one] : many->values)
      out += fmt::format("troupe_{}{{{}=\"{}\"}} {}\n", each.name, many->label, label, in_base_unit(one, each.unit));
}

} // namespace troupe::resp
