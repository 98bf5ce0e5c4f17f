/// \file
/// A file of which a device may have lost sectors: what can be read of it, at once or a part at a time.
#pragma once

#include "persistence/file_system.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace troupe {

/// The bytes of a file from its beginning on.
struct readable_part {
  std::string bytes;
  /// Of the file.
  std::uint64_t size_bytes = 0;
  /// The device cannot read this byte, or one of the 4 KiB from here on: `bytes` ends before it. Nothing if all that
  /// was asked for is there.
  std::optional<std::uint64_t> unreadable_at = {};
};

/// Opens a file for reading. Returns null if the device has lost it as a whole.
[[nodiscard]] std::unique_ptr<file> open_if_readable(file_system& files, const std::string& path);

/// Reads a file, or its first `most_bytes`, up to the first block that the device cannot read (EIO).
[[nodiscard]] readable_part read_readable(file_system& files, const std::string& path,
                                          std::uint64_t most_bytes = ~std::uint64_t{0});

/// Reads all that is readable of a file. Unreadable blocks become zeros, which match no checksum.
/// So `bytes` has the file's size, also with `unreadable_at`.
[[nodiscard]] readable_part read_with_gaps(file_system& files, const std::string& path);

/// Reads a file that is needed whole. Throws `storage_error` if the device cannot read it.
[[nodiscard]] std::string read_needed(file_system& files, const std::string& path);

/// Is there no byte but 0?
[[nodiscard]] bool is_zero(std::string_view bytes);

/// A file that is read from front to back, some hundred KiB at a time: fresh memory for all of a segment would cost
/// more than reading it. Of one that the device cannot read as a whole, it has what is in front of the first bad block.
/// One that the device cannot even open is empty, and unreadable at 0.
class readable_file {
public:
  readable_file(file_system& files, const std::string& path);

  [[nodiscard]] std::uint64_t size_bytes() const { return size_bytes_; }
  /// As in `readable_part`, as far as is known: a bad block is found when it is to be read.
  [[nodiscard]] const std::optional<std::uint64_t>& unreadable_at() const { return unreadable_at_; }

  /// So many bytes from `offset` on; fewer only where what can be read ends. They stay until the next call of any
  /// member that is not const.
  [[nodiscard]] std::string_view at(std::uint64_t offset, std::uint64_t bytes);

  /// Forgets an unreadable block that ends at or before `offset`, so that reading can resume there.
  void resume_at(std::uint64_t offset);

  /// A copy of its first bytes, and what is known of the rest.
  [[nodiscard]] readable_part front(std::uint64_t bytes) {
    std::string copy{at(0, bytes)};
    return {std::move(copy), size_bytes_, unreadable_at_};
  }

  /// Is there no byte but 0 from `offset` to where what can be read ends?
  [[nodiscard]] bool is_zero_from(std::uint64_t offset) { return used_up_to(offset, true) == offset; }
  /// Where the last byte ends that is not 0; `offset` if there is none behind it.
  [[nodiscard]] std::uint64_t used_up_to(std::uint64_t offset) { return used_up_to(offset, false); }

private:
  [[nodiscard]] std::uint64_t used_up_to(std::uint64_t offset, bool stops_at_first);
  void load(std::uint64_t from, std::uint64_t to);

  std::unique_ptr<file> file_;
  std::uint64_t size_bytes_;
  std::optional<std::uint64_t> unreadable_at_;
  /// The `loaded_bytes_` from `loaded_at_` on are at the front of it.
  std::string buffer_;
  std::uint64_t loaded_at_ = 0;
  std::uint64_t loaded_bytes_ = 0;
};

} // namespace troupe
