#include "app/cli/sim/run_files.hpp"

#include <cerrno>
#include <cstring>
#include <fstream>
#include <iostream>

namespace troupe {

bool write_run_file(const std::string& path, const std::string& text) {
  errno = 0;
  std::ofstream file{path, std::ios::binary};
  file << text;
  file.close();
  if (file)
    return true;
  const auto* cause = std::strerror(errno);
  std::cerr << "troupe sim: cannot write " << path << ": " << cause << '\n';
  return false;
}

bool write_run_page(const std::string& path, const std::string& page, bool is_quiet) {
  const bool is_written = write_run_file(path, page);
  if (is_written && !is_quiet)
    std::cout << "diagram   " << path << " (open it in a browser)\n";
  return is_written;
}

} // namespace troupe
