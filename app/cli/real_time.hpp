/// \file
/// The machine's clock, for tools that run no actors and are never simulated.
#pragma once

#include "troupe/types.hpp"

#include <chrono>

namespace troupe {

inline instant now() {
  return std::chrono::steady_clock::now();
}

} // namespace troupe
