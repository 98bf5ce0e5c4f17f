/// \file
/// Numbers as Redis reads and writes them. The same on every machine.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::commands {

/// With 17 significant digits, as `%.17g` writes it; `inf` and `-inf`.
[[nodiscard]] std::string text_of(double value);

/// Reads what strtod reads as a whole: decimal, exponents, hexadecimal, `inf`; nothing for blanks before it, for
/// not-a-number, and for what is out of range.
[[nodiscard]] std::optional<double> real_of(std::string_view text);
/// As Redis keeps the scores of small sorted sets: whole numbers up to 2^62 as such, with all their digits.
[[nodiscard]] std::string plain_text_of(double value);
/// The same in Redis 7.2, which writes other numbers with few digits: `0.1`.
[[nodiscard]] std::string short_text_of(double value);

} // namespace troupe::commands
