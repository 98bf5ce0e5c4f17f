#include "app/node/cgroups.hpp"

#include <unistd.h>

#include <fstream>
#include <string_view>

namespace troupe::resp {

namespace {

/// Lowers `bound` to the limits in `file` of the cgroup at `path`, and of those above it.
void lower_to_cgroups(resident_bound& bound, const std::string& root, std::string path, const char* file) {
  for (;; path.resize(path.rfind('/'))) {
    const auto cgroup = root + path;
    if (std::uint64_t bytes = 0; std::ifstream{cgroup + file} >> bytes && bytes < bound.bytes) // `max` is no number.
      bound = {bytes, cgroup};
    if (path.find('/') == std::string::npos)
      return;
  }
}

} // namespace

resident_bound read_resident_bound() {
  constexpr std::string_view version_1 = ":memory:";
  resident_bound bound;
  bound.bytes =
      static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES)) * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  std::ifstream own{"/proc/self/cgroup"};
  for (std::string line; std::getline(own, line);)
    if (line.starts_with("0::"))
      for (const auto* file : {"/memory.max", "/memory.high"})
        lower_to_cgroups(bound, "/sys/fs/cgroup", line.substr(3), file);
    else if (const auto at = line.find(version_1); at != std::string::npos)
      lower_to_cgroups(bound, "/sys/fs/cgroup/memory", line.substr(at + version_1.size()), "/memory.limit_in_bytes");
  return bound;
}

std::int64_t read_socket_bytes(const resident_bound& bound) {
  if (bound.cgroup.empty())
    return 0;
  std::ifstream figures{bound.cgroup + "/memory.stat"};
  std::int64_t bytes = 0;
  for (std::string name; figures >> name >> bytes;)
    if (name == "sock")
      return bytes;
  return 0;
}

} // namespace troupe::resp
