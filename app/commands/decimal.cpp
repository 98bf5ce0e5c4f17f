#include "app/commands/decimal.hpp"

#include "messages/features.hpp"

#include <cctype>
#include <cerrno>
#include <cfloat>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <utility>

namespace troupe::commands {

namespace {

constexpr int precision_bits = 64;
static_assert(LDBL_MANT_DIG >= precision_bits, "replicas agree only where sums are at least as precise as on x86");
constexpr std::size_t most_characters = 5 * 1024 - 1; ///< Redis takes longer ones for no numbers.

long double rounded(long double value) {
  if constexpr (LDBL_MANT_DIG > precision_bits) {
    int exponent = 0;
    const auto fraction = std::frexp(value, &exponent);
    return std::ldexp(std::rint(std::ldexp(fraction, precision_bits)), exponent - precision_bits);
  }
  return value;
}

/// Rounded once: where sums are more precise than on x86, what would fall below the end of one leaves a mark there.
long double sum_of(long double one, long double other) {
  if constexpr (LDBL_MANT_DIG > precision_bits) {
    if (std::fabs(one) < std::fabs(other))
      std::swap(one, other);
    if (other != 0 && std::isfinite(one)) {
      int exponent = 0;
      static_cast<void>(std::frexp(one, &exponent));
      const auto unit = std::ldexp(1.0L, exponent - 100);
      const auto whole = std::trunc(other / unit) * unit;
      if (whole != other)
        other = whole + std::copysign(unit / 2, other);
    }
  }
  return rounded(one + other);
}

std::optional<long double> number_of(std::string_view text) {
  const std::string whole{text.substr(0, most_characters + 1)};
  if (whole.empty() || whole.size() > most_characters || std::isspace(static_cast<unsigned char>(whole.front()))
      || whole.find('\0') != std::string::npos)
    return std::nullopt;
  char* end = nullptr;
  errno = 0;
  const auto value = std::strtold(whole.c_str(), &end);
  const bool overflows = errno == ERANGE && (std::isinf(value) || value == 0);
  if (*end != '\0' || overflows || std::isnan(value))
    return std::nullopt;
  return rounded(value);
}

} // namespace

std::string decimal_sum(std::string_view old, std::string_view delta, std::string_view bad_old) {
  const auto first = number_of(old);
  if (!first)
    call::refuse(bad_old);
  const auto second = number_of(delta);
  if (!second)
    call::refuse(not_a_float);
  const auto sum = sum_of(*first, *second);
  if (std::isnan(sum) || std::isinf(sum))
    call::refuse("ERR increment would produce NaN or Infinity");
  std::string text(5000, '\0'); // The largest has 4,933 digits before the point.
  text.resize(static_cast<std::size_t>(std::snprintf(text.data(), text.size(), "%.17Lf", sum)));
  text.erase(text.find_last_not_of('0') + 1);
  if (text.back() == '.')
    text.pop_back();
  return text == "-0" ? "0" : text;
}

void require_finite(std::string_view text) {
  const auto number = number_of(text);
  if (!number)
    call::refuse(not_a_float);
  if (std::isinf(*number))
    call::refuse("ERR value is NaN or Infinity");
}

std::int64_t timeout_of(const call& c, std::size_t i) {
  const auto seconds = number_of(c[i]);
  if (!seconds)
    call::refuse("ERR timeout is not a float or out of range");
  const auto milliseconds = std::ceil(rounded(*seconds * 1000));
  if (milliseconds >= 0x1p63L && c.has_level(feature::redis_7_2))
    call::refuse(timeout_out_of_range);
  // Redis 7.0 says the same of what is too large.
  if (milliseconds < 0 || milliseconds >= 0x1p63L)
    call::refuse("ERR timeout is negative");
  return static_cast<std::int64_t>(milliseconds);
}

} // namespace troupe::commands
