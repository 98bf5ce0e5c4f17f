// The program keeps large buffers in huge pages, and some of them for the next use.
//
// A value of 32 MiB is copied several times on its way to a disk, another node or a client. The kernel provides fresh
// memory in pages of 4 KiB, one fault each: on a virtual machine 32 MiB can take half a second, and heartbeats wait as
// long. In pages of 2 MiB it takes some milliseconds. Where the kernel has none to give, nothing changes.
#include "app/node/spare_memory.hpp"

#include <malloc.h>
#include <sys/mman.h>

#include <array>
#include <cstdint>
#include <cstdlib>
#include <mutex>
#include <new>
#include <utility>

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
// Sanitizers bring an allocator of their own.
#else

namespace {

constexpr std::size_t huge_page_bytes = std::size_t{2} << 20;
/// A buffer takes up to one page more than it needs, which must not be much of it.
constexpr std::size_t least_bytes = 4 * huge_page_bytes;

/// Buffers that were let go. The C library keeps smaller ones for the next use; from 32 MiB on it gives them back to
/// the kernel, which must clear them each time.
///
/// Any thread may come here, so there is a lock. Whoever holds it looks at five places, asks for no memory and takes no
/// other lock: nobody waits long, and nobody waits for himself.
class spare_buffers {
public:
  static constexpr std::size_t least_bytes = std::size_t{32} << 20;
  static constexpr std::size_t most_bytes = std::size_t{160} << 20; ///< Of all together.

  /// One that is large enough, and not much too large.
  void* take(std::size_t bytes) {
    if (bytes < least_bytes)
      return nullptr;
    const std::lock_guard guard{mutex_};
    for (auto& each : kept_)
      if (each.bytes >= bytes && each.bytes / 2 <= bytes) {
        kept_bytes_ -= each.bytes;
        each.bytes = 0;
        return each.place;
      }
    return nullptr;
  }

  /// Returns whether it is kept.
  bool keep(void* place, std::size_t bytes) {
    if (bytes < least_bytes)
      return false;
    const std::lock_guard guard{mutex_};
    if (kept_bytes_ + bytes > most_bytes)
      return false;
    for (auto& each : kept_)
      if (each.bytes == 0) {
        each = {place, bytes};
        kept_bytes_ += bytes;
        return true;
      }
    return false;
  }

  void free_all() {
    std::unique_lock guard{mutex_};
    const auto all = std::exchange(kept_, {});
    kept_bytes_ = 0;
    guard.unlock();
    for (const auto& each : all)
      if (each.bytes != 0)
        std::free(each.place);
  }

private:
  struct buffer {
    void* place = nullptr;
    std::size_t bytes = 0; ///< 0: there is none.
  };

  std::mutex mutex_;
  std::array<buffer, most_bytes / least_bytes> kept_;
  std::size_t kept_bytes_ = 0;
};

constinit spare_buffers spare;
[[maybe_unused]] const auto offered = troupe::resp::free_spare_buffers = [] { spare.free_all(); };

void* allocate(std::size_t bytes) {
  if (bytes < least_bytes || bytes > SIZE_MAX - huge_page_bytes)
    return std::malloc(bytes == 0 ? 1 : bytes);
  const auto whole = (bytes + huge_page_bytes - 1) / huge_page_bytes * huge_page_bytes;
  auto* place = spare.take(whole);
  if (place == nullptr)
    place = std::aligned_alloc(huge_page_bytes, whole);
  if (place != nullptr)
    ::madvise(place, whole, MADV_HUGEPAGE); // A wish: it may fail. A spare's last user may have wished otherwise.
  return place;
}

// The rare cases are apart, so that the usual ones save few registers.
[[gnu::noinline]] void* allocate_or_throw(std::size_t bytes) {
  for (;;) {
    if (auto* place = allocate(bytes))
      return place;
    const auto make_room = std::get_new_handler();
    if (make_room == nullptr)
      throw std::bad_alloc{};
    make_room();
  }
}

[[gnu::noinline]] void release_aligned(void* place) {
  if (place != nullptr && !spare.keep(place, ::malloc_usable_size(place)))
    std::free(place);
}

void release(void* place) {
  reinterpret_cast<std::uintptr_t>(place) % huge_page_bytes == 0 ? release_aligned(place) : std::free(place);
}

} // namespace

[[gnu::noinline]] void* operator new(std::size_t bytes) {
  auto* place = bytes != 0 && bytes < least_bytes ? std::malloc(bytes) : nullptr;
  return place != nullptr ? place : allocate_or_throw(bytes);
}

[[gnu::noinline]] void operator delete(void* place) noexcept {
  release(place);
}

[[gnu::noinline]] void operator delete(void* place, std::size_t) noexcept {
  release(place);
}

#endif
