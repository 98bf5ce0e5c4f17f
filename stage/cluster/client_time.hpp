/// \file
/// Times that clients' requests carry.
#pragma once

#include <cstdint>

namespace troupe {

/// A workload whose requests carry the time of the node that is asked.
class tells_time {
public:
  virtual ~tells_time() = default;
  /// Whatever is asked next is asked at this time: milliseconds since 1970.
  virtual void set_time(std::int64_t milliseconds) = 0;
};

} // namespace troupe
