/// \file
/// Makes a durable file of zeros, at once or in steps. It gets its name only when it is whole.
#pragma once

#include "persistence/file_system.hpp"

#include <cstdint>
#include <memory>
#include <string>

namespace troupe {

/// Writes zeros over the bytes [`from`, `behind`). Syncs after each MiB, and at the end of the file, which has
/// `size_bytes`. `from` is a multiple of `file::write_back_bytes`. False if there is no space.
/// `target` makes direct writes from then on.
[[nodiscard]] bool write_zeros(file& target, std::uint64_t from, std::uint64_t behind, std::uint64_t size_bytes);

/// Creates the file `draft` with space for `size_bytes`. Null, and nothing is left, if there is no space.
[[nodiscard]] std::unique_ptr<file> create_draft(file_system& files, const std::string& draft,
                                                 std::uint64_t size_bytes);

/// Closes `target`, which may be null, and removes `draft` if it exists.
void discard_draft(file_system& files, const std::string& draft, std::unique_ptr<file> target);

/// A draft that is being zeroed. One thread at a time may use it. Its calls throw `io_error`, but not for a full disk.
class zero_file {
public:
  enum class state {
    unfinished,
    whole,   ///< Content and name are durable.
    no_room, ///< The draft is removed.
  };

  /// Sets space aside for a new file, as `path`.tmp. Null, and nothing is left, if there is no space.
  [[nodiscard]] static std::unique_ptr<zero_file> create(file_system& files, const std::string& path,
                                                         std::uint64_t size_bytes);

  /// Reuses the file at `draft`, which must have no other name that counts. Returns null if even that needs space.
  [[nodiscard]] static std::unique_ptr<zero_file> reuse(file_system& files, const std::string& draft,
                                                        const std::string& path, std::uint64_t size_bytes);

  /// Zeroes up to `bytes` more, rounded up to `file::write_back_bytes`. Only while it is unfinished.
  [[nodiscard]] state advance(std::uint64_t bytes);

  [[nodiscard]] std::uint64_t left_bytes() const { return size_bytes_ - zeroed_bytes_; }

  /// Zeroes the rest. False if there is no space.
  [[nodiscard]] bool finish() { return advance(size_bytes_) == state::whole; }

private:
  zero_file(file_system& files, std::string draft, std::string path, std::uint64_t size_bytes);

  file_system& files_;
  std::string draft_;
  std::string path_;
  std::uint64_t size_bytes_;
  std::uint64_t zeroed_bytes_ = 0;
  std::unique_ptr<file> target_; ///< One handle for all steps: another might not hear of a failed write.
};

} // namespace troupe
