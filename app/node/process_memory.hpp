/// \file
/// The memory and processor time of the process, as the system and the allocator report them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::resp {

/// All sizes are in bytes.
struct process_memory {
  std::uint64_t used = 0;     ///< Allocated by malloc and not yet freed.
  std::uint64_t held = 0;     ///< What malloc has obtained from the system.
  std::uint64_t resident = 0; ///< In memory, code and stacks included.
  std::uint64_t peak = 0;     ///< The highest resident size so far.
  std::uint64_t machine = 0;  ///< The machine's physical memory.
};

[[nodiscard]] process_memory read_process_memory();

/// What the process has mapped, in bytes.
struct mapped_memory {
  std::uint64_t all = 0; ///< `RLIMIT_AS` counts this.
  std::uint64_t resident = 0;
  std::uint64_t writable = 0; ///< Data and stacks, for comparison with `RLIMIT_DATA`.
};

[[nodiscard]] mapped_memory read_mapped_memory();

[[nodiscard]] std::uint64_t resident_bytes();

/// Returns the bytes that malloc has allocated, for comparison with `bound`. If a large resident size is below half
/// of `bound`, returns that size instead, which is faster.
[[nodiscard]] std::uint64_t memory_in_use(std::uint64_t bound);

/// Returns the bytes that malloc may allocate before the system ends the process or refuses.
/// That is the least of what its cgroups, its resource limits and the machine allow, in steps of 8 MiB.
[[nodiscard]] std::uint64_t memory_allowed();

/// Returns the bytes that malloc may still allocate, less a reserve: a 16th of `memory_allowed`, at most 64 MiB.
[[nodiscard]] std::uint64_t memory_left();

/// Returns a name such as `glibc-2.36`, or `libc` for other allocators.
[[nodiscard]] std::string allocator_name();

/// Releases malloc's unused memory to the system.
void give_back_memory();

/// Gives the system the whole pages within `unused`. They stay allocated, and their content is lost.
void give_back_pages(std::string_view unused);

/// Asks the system for no huge pages within `unused`. Clearing a fresh huge page can stop a thread for milliseconds.
void prefer_small_pages(std::string_view unused);

/// Returns malloc's report on its arenas, as XML.
[[nodiscard]] std::string allocator_report();

/// Seconds of processor time.
struct process_time {
  double system = 0;
  double user = 0;
};

[[nodiscard]] process_time read_process_time();

} // namespace troupe::resp
