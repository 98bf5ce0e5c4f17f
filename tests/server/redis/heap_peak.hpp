/// \file
/// Measures the heap exactly, by standing between the test program and the C library's allocator.
#pragma once

#include <cstdint>
#include <functional>

namespace troupe::testing {

/// Returns by how many bytes the calling thread's heap grows at most while `work` runs; 0 under a sanitizer.
[[nodiscard]] std::uint64_t heap_peak_of(const std::function<void()>& work);

} // namespace troupe::testing
