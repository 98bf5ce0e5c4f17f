/// \file
/// The memory and processor time of the process, as the system and the allocator report them.
#pragma once

#include "app/node/cgroups.hpp"
#include "app/node/memory_guard.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::resp {

/// All sizes are in bytes.
struct process_memory {
  std::uint64_t used = 0;     ///< An estimate of what is allocated.
  std::uint64_t held = 0;     ///< Resident without the mapped files, and at least `used`.
  std::uint64_t resident = 0; ///< In memory, code and stacks included.
  std::uint64_t peak = 0;     ///< The highest resident size so far.
  std::uint64_t machine = 0;  ///< The machine's physical memory.
};

/// `counted_bytes` are the data and buffers that the node knows of. Asking malloc would visit each of its free blocks.
[[nodiscard]] process_memory read_process_memory(std::uint64_t counted_bytes);

/// What the process has mapped, in bytes.
struct mapped_memory {
  std::uint64_t all = 0; ///< `RLIMIT_AS` counts this.
  std::uint64_t resident = 0;
  std::uint64_t of_files = 0; ///< The part of `resident` that is page cache.
  std::uint64_t writable = 0; ///< Data and stacks, for comparison with `RLIMIT_DATA`.
};

[[nodiscard]] mapped_memory read_mapped_memory();

[[nodiscard]] std::uint64_t resident_bytes();

/// Returns what a new thread maps for its stack.
[[nodiscard]] std::int64_t thread_stack_bytes();

/// Compares the resident size and the sockets with `bound`, and the mapped size with the resource limits.
[[nodiscard]] system_memory read_system_memory(const resident_bound& bound = read_resident_bound());

/// The process's `memory_gauge`.
[[nodiscard]] std::uint64_t memory_before(shortage stage);

/// Under a resource limit, makes all threads share one arena. The limit counts each arena's free memory, too.
/// Call it before any thread starts.
void fit_allocator_to_limits();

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
