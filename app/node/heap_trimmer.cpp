#include "app/node/heap_trimmer.hpp"

#include "app/node/process_memory.hpp"
#include "app/node/spare_memory.hpp"
#include "messages/drop_queue.hpp"

#include <sys/resource.h>

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <utility>

namespace troupe::resp {

namespace {

constexpr std::size_t large_borrowed_block = std::size_t{1} << 20;
constexpr std::size_t small_borrowed_block = std::size_t{16} << 10;
constexpr std::size_t trim_step_bytes = std::size_t{8} << 20;
constexpr std::size_t most_blocks_per_step = 64;

/// Returns a figure that rises when malloc takes more memory from the system.
std::uint64_t sum_of_mappings() {
  const auto mapped = read_mapped_memory();
  return mapped.all + mapped.writable;
}

// A resource limit counts borrowed blocks, and writers cannot use them. So a burst during a round could end the node.
bool is_near_resource_limit() {
  const auto exceeds_half = [](auto resource, std::uint64_t bytes) {
    rlimit limit{};
    return ::getrlimit(resource, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY && bytes > limit.rlim_cur / 2;
  };
  const auto mapped = read_mapped_memory();
  return exceeds_half(RLIMIT_AS, mapped.all) || exceeds_half(RLIMIT_DATA, mapped.writable);
}

void queue_next_step(const std::shared_ptr<heap_trimmer>& trimmer) {
  drop_queue::drop([trimmer] {
    drop_queue::spend(drop_queue::slice_work);
    if (trimmer->step(0))
      queue_next_step(trimmer);
  });
}

} // namespace

void trim_heap_in_slices() {
  queue_next_step(std::make_shared<heap_trimmer>());
}

bool heap_trimmer::step(std::uint64_t needed_bytes) {
  if (block_bytes_ == 0) {
    if (free_spare_buffers != nullptr)
      free_spare_buffers();
    if (resident_bytes() < needed_bytes + trim_step_bytes)
      return false;
    block_bytes_ = large_borrowed_block;
  }
  // malloc may hand out blocks first whose pages an earlier round has released. So a round takes all of them.
  if (is_near_resource_limit())
    block_bytes_ = 0;
  else if (!borrow())
    block_bytes_ /= 4;
  if (block_bytes_ >= small_borrowed_block)
    return true;
  give_back_memory();
  return_blocks();
  return false;
}

/// Returns false once malloc has no free block of that size left.
bool heap_trimmer::borrow() {
  const auto before = sum_of_mappings();
  for (auto left = std::min(trim_step_bytes / block_bytes_, most_blocks_per_step); left > 0; --left) {
    auto& block = blocks_.emplace_back();
    block = std::malloc(block_bytes_);
    if (block == nullptr)
      return false;
    give_back_pages({static_cast<const char*>(block), block_bytes_});
  }
  return sum_of_mappings() <= before;
}

void heap_trimmer::return_blocks() {
  for (auto* block : std::exchange(blocks_, {}))
    std::free(block);
  block_bytes_ = 0;
}

} // namespace troupe::resp
