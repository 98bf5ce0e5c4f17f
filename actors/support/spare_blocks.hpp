/// \file
/// The memory of messages that a loop has handled, for its next ones.
#pragma once

#include <array>
#include <cstddef>
#include <new>
#include <utility>

namespace troupe {

/// A turn with a thousand groups frees far more messages than the allocator caches for a thread.
/// All blocks come from `operator new`, so any thread may free one. Only the thread that holds the loop uses its
/// spares.
class spare_blocks {
public:
  explicit spare_blocks(std::size_t most_bytes) : room_{is_sanitized ? 0 : most_bytes} {}
  ~spare_blocks() {
    for (auto* next : first_)
      while (next != nullptr)
        ::operator delete(std::exchange(next, next->next));
  }
  spare_blocks(const spare_blocks&) = delete;
  spare_blocks& operator=(const spare_blocks&) = delete;

  /// Those of the loop that this thread holds now, or null.
  static inline thread_local spare_blocks* here = nullptr;

  [[nodiscard]] static void* allocate(std::size_t bytes) {
    const auto kind = kind_of(bytes);
    if (kind >= kinds || here == nullptr || here->first_[kind] == nullptr)
      return ::operator new(kind < kinds ? size_of(kind) : bytes);
    here->room_ += size_of(kind);
    return std::exchange(here->first_[kind], here->first_[kind]->next);
  }

  static void free(void* memory, std::size_t bytes) {
    const auto kind = kind_of(bytes);
    if (kind >= kinds || here == nullptr || here->room_ < size_of(kind))
      return ::operator delete(memory);
    here->room_ -= size_of(kind);
    here->first_[kind] = new (memory) block{here->first_[kind]};
  }

private:
  struct block {
    block* next;
  };

#ifdef __SANITIZE_ADDRESS__
  static constexpr bool is_sanitized = true; // A spare block would hide a use after its message's end.
#else
  static constexpr bool is_sanitized = false;
#endif
  static constexpr std::size_t step_bytes = 256;
  static constexpr std::size_t kinds = 2;

  [[nodiscard]] static std::size_t kind_of(std::size_t bytes) {
    return (bytes - 1) / step_bytes;
  }
  [[nodiscard]] static std::size_t size_of(std::size_t kind) {
    return (kind + 1) * step_bytes;
  }

  std::array<block*, kinds> first_{};
  std::size_t room_;
};

} // namespace troupe
