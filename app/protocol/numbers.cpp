#include "app/protocol/numbers.hpp"

#include <cctype>
#include <cerrno>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <cstdlib>

namespace troupe::commands {

std::string text_of(double value) {
  if (std::isinf(value))
    return value > 0 ? "inf" : "-inf";
  char text[32];
  const auto size = std::snprintf(text, sizeof text, "%.17g", value);
  return {text, static_cast<std::size_t>(size)};
}

std::string plain_text_of(double value) {
  const bool is_whole = std::fabs(value) <= 0x1p62 && value == std::trunc(value);
  return is_whole ? std::to_string(static_cast<std::int64_t>(value)) : text_of(value);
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
