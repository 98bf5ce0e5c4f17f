/// \file
/// Tests that repeat for seeds or sizes play a sample, unless FULL_TESTS is set. `script/test seeds cycles` sets it.
#pragma once

#include <cstdlib>

namespace troupe::testing {

/// Returns `full` if FULL_TESTS is set, and otherwise `sample`.
template <class T>
[[nodiscard]] T sample_or_full(T sample, T full) {
  return std::getenv("FULL_TESTS") != nullptr ? full : sample;
}

} // namespace troupe::testing
