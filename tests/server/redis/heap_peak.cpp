#include "tests/server/redis/heap_peak.hpp"

#include <malloc.h>

#include <algorithm>
#include <cstddef>

namespace {

thread_local bool is_measuring = false;
thread_local std::int64_t grown_bytes = 0;
thread_local std::int64_t peak_bytes = 0;

} // namespace

#ifndef __SANITIZE_ADDRESS__

namespace {

void* count_block(void* block, std::int64_t sign) {
  if (is_measuring && block != nullptr) {
    grown_bytes += sign * static_cast<std::int64_t>(malloc_usable_size(block));
    peak_bytes = std::max(peak_bytes, grown_bytes);
  }
  return block;
}

} // namespace

// The names are the C library's.
// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming,readability-inconsistent-declaration-parameter-name)
extern "C" {

void* __libc_malloc(std::size_t bytes);
void* __libc_calloc(std::size_t count, std::size_t bytes);
void* __libc_realloc(void* block, std::size_t bytes);
void* __libc_memalign(std::size_t alignment, std::size_t bytes);
void __libc_free(void* block);

void* malloc(std::size_t bytes) noexcept {
  return count_block(__libc_malloc(bytes), 1);
}

void* calloc(std::size_t count, std::size_t bytes) noexcept {
  return count_block(__libc_calloc(count, bytes), 1);
}

void* realloc(void* block, std::size_t bytes) noexcept {
  return count_block(__libc_realloc(count_block(block, -1), bytes), 1);
}

void* aligned_alloc(std::size_t alignment, std::size_t bytes) noexcept {
  return count_block(__libc_memalign(alignment, bytes), 1);
}

void free(void* block) noexcept {
  __libc_free(count_block(block, -1));
}
}
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming,readability-inconsistent-declaration-parameter-name)

#endif

namespace troupe::testing {

std::uint64_t heap_peak_of(const std::function<void()>& work) {
  grown_bytes = peak_bytes = 0;
  is_measuring = true;
  work();
  is_measuring = false;
  return static_cast<std::uint64_t>(peak_bytes);
}

} // namespace troupe::testing
