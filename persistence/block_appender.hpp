/// \file
/// Appends to a file of zeros in whole blocks, as direct writes require.
///
/// For example, the file is used up to offset 5000, and 100 bytes follow. The block at 4096 is then written again: its
/// 904 old bytes, the 100 new ones, and zeros. The old bytes do not change, so a torn write cannot harm them.
#pragma once

#include "persistence/file_system.hpp"

#include <array>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

/// Its calls throw `io_error`. After one for lack of space, `rewind` comes next.
class block_appender {
public:
  /// One write has at most this size, which bounds the buffer.
  static constexpr std::size_t most_bytes = std::size_t{1} << 20;

  /// Appends from `offset` on. All before that must be durable. The file's size is a multiple of the block size.
  block_appender(std::unique_ptr<file> target, std::uint64_t offset);

  /// Writes `parts`. They are not durable yet.
  void append(std::span<const std::string_view> parts);
  /// Makes all appended bytes durable.
  void sync();
  /// Goes back to where the last successful `sync` ended.
  void rewind();

  [[nodiscard]] bool has_direct_writes() const { return file_->has_direct_writes(); }
  [[nodiscard]] bool has_name(const std::string& path) const { return file_->has_name(path); }

private:
  struct alignas(file::direct_block_bytes) block {
    std::array<char, file::direct_block_bytes> bytes;
  };

  void write_buffer();
  [[nodiscard]] char* buffer() { return static_cast<char*>(static_cast<void*>(blocks_.data())); }

  std::unique_ptr<file> file_;
  std::vector<block> blocks_{1};
  std::uint64_t buffer_at_ = 0; ///< The file offset of `blocks_`.
  std::size_t used_ = 0;        ///< Between calls, the buffer holds only the used part of the last block.
  std::uint64_t synced_at_;     ///< `buffer_at_` at the last sync,
  std::string synced_bytes_;    ///< and what the buffer held then.
};

} // namespace troupe
