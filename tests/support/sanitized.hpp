/// \file
/// A sanitizer's allocator maps terabytes and holds freed memory back. So tests can neither limit nor bound memory.
#pragma once

#include <cstdlib>

namespace troupe::testing {

/// Returns whether the nodes run with the address sanitizer: in the preset `asan`, or in `script/soak sanitized`.
[[nodiscard]] inline bool is_sanitized() {
#ifdef __SANITIZE_ADDRESS__
  return true;
#else
  return std::getenv("SANITIZED_NODES") != nullptr;
#endif
}

} // namespace troupe::testing
