#include "app/cli/progress_line.hpp"

#include <unistd.h>

#include <array>
#include <chrono>
#include <cstdio>
#include <iostream>

namespace troupe {

progress_line::progress_line() : is_terminal_{::isatty(STDERR_FILENO) != 0} {}

void progress_line::show(instant now, const std::string& words) {
  if (!is_terminal_ || now - shown_ < std::chrono::milliseconds{250})
    return;
  shown_ = now;
  std::cerr << "\r\x1b[K" << words << std::flush;
}

void progress_line::clear() const {
  if (is_terminal_)
    std::cerr << "\r\x1b[K" << std::flush;
}

std::string size_in_words(std::uint64_t bytes) {
  constexpr std::array units{"KiB", "MiB", "GiB", "TiB"};
  if (bytes < 1024)
    return std::to_string(bytes) + " bytes";
  auto size = static_cast<double>(bytes) / 1024;
  std::size_t unit = 0;
  for (; size >= 1024 && unit + 1 < units.size(); ++unit)
    size /= 1024;
  char text[32];
  std::snprintf(text, sizeof text, "%.1f %s", size, units[unit]);
  return text;
}

} // namespace troupe
