/// \file
/// What the kernel says of this process.
#pragma once

#include <unistd.h>

#include <chrono>
#include <cstddef>
#include <filesystem>
#include <fstream>
#include <iterator>

namespace troupe::testing {

inline std::size_t resident_bytes() {
  std::size_t total = 0;
  std::size_t resident = 0;
  std::ifstream{"/proc/self/statm"} >> total >> resident;
  return resident * static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
}

/// But for the ring of an event loop, which is made with the first bytes and stays.
inline std::size_t open_files() {
  std::size_t count = 0;
  std::error_code closed_meanwhile;
  for (const auto& each : std::filesystem::directory_iterator{"/proc/self/fd"})
    count += std::filesystem::read_symlink(each, closed_meanwhile) != "anon_inode:[io_uring]" ? 1 : 0;
  return count;
}

/// Whether a fact that is about to come true does so soon. For facts of the kernel, which sends no message.
template <class Fact>
bool becomes_true(Fact fact) {
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds{30};
  while (!fact())
    if (std::chrono::steady_clock::now() > until)
      return false;
    else
      ::usleep(1000);
  return true;
}

} // namespace troupe::testing
