/// \file
/// What the process takes up, as the system and its allocator tell it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::resp {

/// In bytes.
struct process_memory {
  std::uint64_t used = 0;     ///< Handed out by malloc and not given back.
  std::uint64_t held = 0;     ///< What malloc has from the system for that.
  std::uint64_t resident = 0; ///< In memory, code and stacks included.
  std::uint64_t peak = 0;     ///< The most that ever was in memory.
  std::uint64_t machine = 0;  ///< That the machine has.
};

[[nodiscard]] process_memory read_process_memory();

/// What malloc has handed out, for comparing it with `bound`: if far less than that is in memory this is told instead,
/// which takes less time.
[[nodiscard]] std::uint64_t memory_in_use(std::uint64_t bound);

/// `glibc-2.36`, or what stands in for it.
[[nodiscard]] std::string allocator_name();

/// Gives what malloc keeps and does not need back to the system.
void give_back_memory();

/// Gives the system the whole pages within `unused`. They stay allocated, and their content is lost.
void give_back_pages(std::string_view unused);

/// Asks the system for no huge pages within `unused`. Clearing a fresh one stops a thread for up to milliseconds.
void prefer_small_pages(std::string_view unused);

/// What malloc tells of its arenas, as XML.
[[nodiscard]] std::string allocator_report();

/// Seconds of processor time.
struct process_time {
  double system = 0;
  double user = 0;
};

[[nodiscard]] process_time read_process_time();

} // namespace troupe::resp
