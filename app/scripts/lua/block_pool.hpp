/// \file
/// Keeps the small blocks that one Lua state has freed, for its next allocations.
#pragma once

#include <algorithm>
#include <array>
#include <cstdlib>
#include <cstring>
#include <utility>

namespace troupe::scripts {

/// Lua's collector frees hundreds of blocks at once. The C library's fast cache holds only seven of each size.
class block_pool {
public:
  /// The pool keeps no more than this.
  static constexpr std::size_t most_bytes = std::size_t{256} << 10;

  block_pool() = default;
  block_pool(const block_pool&) = delete;
  block_pool& operator=(const block_pool&) = delete;
  ~block_pool() {
    for (auto* first : free_)
      while (first != nullptr)
        std::free(std::exchange(first, next_of(first)));
  }

  /// Allocates, resizes or frees a block, as a `lua_Alloc` does.
  [[nodiscard]] void* resize(void* block, std::size_t old_bytes, std::size_t bytes) {
    if (bytes > largest_block)
      return std::realloc(block, bytes);
    void* moved = nullptr;
    if (bytes > 0) {
      if (old_bytes > largest_block)
        return std::realloc(block, size_of(class_of(bytes)));
      moved = take(class_of(bytes));
      if (moved == nullptr)
        return bytes <= old_bytes ? block : nullptr; // Lua expects that shrinking never fails.
      if (block != nullptr)
        std::memcpy(moved, block, std::min(bytes, old_bytes));
    }
    if (block != nullptr)
      release(block, old_bytes);
    return moved;
  }

  /// Returns the size of the blocks that it keeps.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

private:
  // These sizes fill the C library's chunks, so rounding up to them costs no memory.
  static constexpr std::size_t largest_block = 248;
  static std::size_t class_of(std::size_t bytes) { return (std::max<std::size_t>(bytes, 24) + 7) / 16; }
  static std::size_t size_of(std::size_t size_class) { return 16 * size_class + 8; }
  static void*& next_of(void* block) { return *static_cast<void**>(block); }

  void* take(std::size_t size_class) {
    auto*& first = free_[size_class];
    if (first == nullptr)
      return std::malloc(size_of(size_class));
    bytes_ -= size_of(size_class);
    return std::exchange(first, next_of(first));
  }

  void release(void* block, std::size_t bytes) {
    if (bytes > largest_block || bytes_ + largest_block > most_bytes)
      return std::free(block);
    bytes_ += size_of(class_of(bytes));
    next_of(block) = std::exchange(free_[class_of(bytes)], block);
  }

  std::array<void*, largest_block / 16 + 1> free_{}; ///< A list for each size class.
  std::size_t bytes_ = 0;
};

} // namespace troupe::scripts
