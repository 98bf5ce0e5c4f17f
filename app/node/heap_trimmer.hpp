/// \file
/// Returns malloc's free memory to the system, in steps.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace troupe::resp {

/// `malloc_trim` locks an arena while it releases all its free pages, and all clients would wait for that.
/// So the trimmer first borrows the large free blocks, and releases their pages a few at a time.
/// Call it on the thread that has allocated the data.
class heap_trimmer {
public:
  heap_trimmer() = default;
  heap_trimmer(const heap_trimmer&) = delete;
  heap_trimmer& operator=(const heap_trimmer&) = delete;
  ~heap_trimmer() { return_blocks(); }

  /// Releases up to 8 MiB, or ends the round. Returns whether another step is to follow.
  /// `needed_bytes` is an estimate of the memory in use.
  bool step(std::uint64_t needed_bytes);

  [[nodiscard]] std::size_t borrowed_blocks() const { return blocks_.size(); }

private:
  [[nodiscard]] bool borrow();
  void return_blocks();

  std::vector<void*> blocks_;
  std::size_t block_bytes_ = 0; ///< 0 between rounds.
};

/// Runs one round. Each step takes a slice of the calling thread's `drop_queue`.
void trim_heap_in_slices();

} // namespace troupe::resp
