#include "app/cli/sim/run_files.hpp"

#include <cerrno>
#include <cstring>
#include <fstream>
#include <iostream>

namespace troupe {

bool write_run_file(const std::string& path, const std::string& text) {
  errno = 0;
  std::ofstream file{path, std::ios::binary};
  if (file << text << std::flush)
    return true;
  const auto* cause = std::strerror(errno);
  std::cerr << "troupe sim: cannot write " << path << ": " << cause << '\n';
  return false;
}

void write_run_page(const std::string& path, const std::string& page, bool is_quiet) {
  if (write_run_file(path, page) && !is_quiet)
    std::cout << "diagram   " << path << " (open it in a browser)\n";
}

} // namespace troupe
