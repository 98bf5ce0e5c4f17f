/// \file
/// What the process's cgroups allow, and what the kernel charges to them beside the process's own pages.
#pragma once

#include <cstdint>
#include <string>

namespace troupe::resp {

/// The most resident bytes that the machine and the process's cgroups allow.
struct resident_bound {
  std::uint64_t bytes = 0;
  std::string cgroup; ///< The directory of the cgroup that sets it. Empty if the machine does.
};

[[nodiscard]] resident_bound read_resident_bound();

/// Returns the bytes of socket buffers that count towards `bound`. Only cgroups of version 2 count them.
[[nodiscard]] std::int64_t read_socket_bytes(const resident_bound& bound);

} // namespace troupe::resp
