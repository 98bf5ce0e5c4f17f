#include "app/cli/bench/axis.hpp"

#include <algorithm>
#include <array>
#include <cmath>

namespace troupe::bench {

namespace {

constexpr std::array round_digits{1.0, 2.0, 5.0};
constexpr std::size_t most_marks = 7;
/// Sums of steps are not exact.
constexpr double tolerance = 1e-9;

double power_below(double value) {
  return std::pow(10, std::floor(std::log10(value) + tolerance));
}

/// The smallest round step with which a span takes so many steps at most.
double step_for(double span, double steps) {
  const auto power = power_below(span / steps);
  for (const auto digit : round_digits)
    if (digit * power * steps >= span * (1 - tolerance))
      return digit * power;
  return 10 * power;
}

} // namespace

double axis::place(double value) const {
  const auto inside = std::clamp(value, low, high);
  const auto part = by_powers ? std::log10(inside / low) / std::log10(high / low) : (inside - low) / (high - low);
  return from + part * (to - from);
}

std::vector<double> axis::marks() const {
  std::vector<double> all;
  if (!by_powers) {
    const auto step = step_for(high - low, most_marks - 1);
    const auto last = std::llround(std::floor(high / step + tolerance));
    for (auto each = std::llround(std::ceil(low / step - tolerance)); each <= last; ++each)
      all.push_back(static_cast<double>(each) * step);
    return all;
  }
  for (auto power = power_below(low); power <= high * (1 + tolerance); power *= 10)
    for (const auto digit : round_digits)
      if (digit * power >= low * (1 - tolerance) && digit * power <= high * (1 + tolerance))
        all.push_back(digit * power);
  if (all.size() > most_marks)
    std::erase_if(all, [](double each) { return std::abs(each / power_below(each) - 1) > 0.5; });
  return all;
}

axis from_zero(double highest, double from, double to) {
  const auto span = std::max(highest, 1e-6);
  const auto step = step_for(span, 4);
  return {0, std::ceil(span / step - tolerance) * step, from, to, false};
}

axis by_powers(double lowest, double highest, double from, double to) {
  const auto below = [](double value) {
    const auto power = power_below(value);
    const auto digit = value / power;
    return (digit >= 5 ? 5 : digit >= 2 ? 2 : 1) * power;
  };
  const auto low = below(lowest);
  const auto last = below(highest);
  const auto digit = std::round(last / power_below(last));
  // The round value behind the last one.
  return {low, last * (digit == 2 ? 2.5 : 2), from, to, true};
}

} // namespace troupe::bench
