#include "app/protocol/numbers.hpp"

#include "app/protocol/short_decimal.hpp"

#include <cctype>
#include <cerrno>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <cstdlib>

namespace troupe::commands {

namespace {

bool is_plain_integer(double value) {
  return std::fabs(value) <= 0x1p62 && value == std::trunc(value);
}

/// Chooses between plain and scientific notation as Redis 7.2 does.
std::string notation_of(short_decimal number) {
  auto text = std::to_string(number.digits);
  const auto magnitude = number.exponent + static_cast<int>(text.size()) - 1;
  const auto places = static_cast<std::size_t>(std::abs(number.exponent));
  if (number.exponent >= 0 && places < 8)
    return text.append(places, '0');
  if (number.exponent < 0 && (places < 7 || std::abs(magnitude) < 4))
    return magnitude >= 0 ? text.insert(text.size() - places, 1, '.')
                          : std::string{"0."}.append(places - text.size(), '0').append(text);
  if (text.size() > 1)
    text.insert(1, 1, '.');
  return text.append(magnitude < 0 ? "e" : "e+").append(std::to_string(magnitude));
}

} // namespace

std::string text_of(double value) {
  if (std::isinf(value))
    return value > 0 ? "inf" : "-inf";
  char text[32];
  const auto size = std::snprintf(text, sizeof text, "%.17g", value);
  return {text, static_cast<std::size_t>(size)};
}

std::string plain_text_of(double value) {
  return is_plain_integer(value) ? std::to_string(static_cast<std::int64_t>(value)) : text_of(value);
}

std::string short_text_of(double value) {
  if (is_plain_integer(value) || !std::isfinite(value))
    return plain_text_of(value);
  return std::string{value < 0 ? "-" : ""}.append(notation_of(short_decimal_of(std::fabs(value))));
}

std::optional<double> real_of(std::string_view text) {
  const std::string whole{text};
  if (whole.empty() || std::isspace(static_cast<unsigned char>(whole.front())) || whole.find('\0') != std::string::npos)
    return std::nullopt;
  char* end = nullptr;
  errno = 0;
  const auto value = std::strtod(whole.c_str(), &end);
  const bool overflows = errno == ERANGE && (std::isinf(value) || value == 0);
  if (*end != '\0' || overflows || std::isnan(value))
    return std::nullopt;
  return value;
}

} // namespace troupe::commands
