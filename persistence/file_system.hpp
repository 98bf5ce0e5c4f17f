/// \file
/// What persistence asks of an operating system: the seam below Troupe's log. The real one is in
/// real_file_system.cpp; the simulator has one in memory that loses power.
///
/// What is durable when: bytes after `sync_data` of their file; names (created, renamed, removed)
/// after `sync_directory` of the directory they are in. Nothing else is, whatever a file system happens to do.
///
/// Errors: every call throws `io_error`. Interrupted and short transfers are continued inside; any other failure of a
/// write or a sync is thrown and never retried, because after it nobody knows what the disk holds.
#pragma once

#include "persistence/errors.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

/// How to open a file.
enum class open_mode {
  read,   ///< Must exist; only read.
  update, ///< Must exist; read and written.
  /// A new, empty file, to be read and written, by its owner only (mode 0600). What has the name already loses it, and
  /// is untouched under its other names.
  create,
};

/// An open file. Closed when destroyed. One handle belongs to one thread; several handles of one file may be used by
/// several threads as long as they do not write where another reads.
class file {
public:
  virtual ~file() = default;

  /// Parts that one call of the operating system takes. Between two calls a sector can reach the disk half written.
  static constexpr std::size_t most_parts = 1024;

  /// Reads up to `into.size()` bytes; fewer only at the end of the file. Returns how many.
  [[nodiscard]] virtual std::size_t read_at(std::uint64_t offset, std::span<char> into) = 0;

  /// Writes all parts, one behind the other, as one gathered write if they are at most `most_parts`. Extends the file
  /// where it must. Not durable yet.
  virtual void write_at(std::uint64_t offset, std::span<const std::string_view> parts) = 0;

  /// Writes one run of bytes.
  void write_at(std::uint64_t offset, std::string_view bytes) { write_at(offset, std::span{&bytes, 1}); }

  /// Offset, length and address of a direct write are multiples of this.
  static constexpr std::size_t direct_block_bytes = 4096;

  /// Lets later writes of this handle bypass the page cache (`O_DIRECT`). They must be aligned, and the handle must not
  /// read any more. If the file system refuses, now or at a write, the handle falls back to the cache.
  virtual void use_direct_writes() {}
  [[nodiscard]] virtual bool has_direct_writes() const { return false; }

  /// Sets room aside up to `size_bytes`, so that writes up to there do not fail for lack of it; what was not written
  /// reads as zeros, and is not slower to sync than it must be. Extends the file. Throws `io_error`, with ENOSPC if
  /// there is no room; then nothing has changed that matters.
  virtual void allocate(std::uint64_t size_bytes) = 0;

  /// Does overwriting what is there need no new room? It does where blocks are shared with a copy of the file, and where
  /// the file system writes elsewhere whatever is overwritten. Looked up, not remembered.
  [[nodiscard]] virtual bool is_overwritten_in_place() { return true; }

  /// Makes everything written through any handle of this file durable, its length included.
  virtual void sync_data() = 0;

  /// Background work calls `write_back` after so many bytes. A group commit then waits behind no more of them.
  static constexpr std::size_t write_back_bytes = std::size_t{128} << 10;

  /// Waits until the device has taken the earlier parts, and starts to write this one, where the system can.
  /// Makes nothing durable. A failure counts as one of `sync_data`, which may not report it again.
  virtual void write_back(std::uint64_t /*offset*/, std::uint64_t /*bytes*/) {}

  [[nodiscard]] virtual std::uint64_t size() const = 0;
  [[nodiscard]] virtual const std::string& path() const = 0;

  /// Returns false if `path` leads to another file than this one, or to none.
  [[nodiscard]] virtual bool has_name(const std::string& /*path*/) const { return true; }
};

/// A lock on a path, held until destroyed or until its process ends, however it ends.
class file_lock {
public:
  virtual ~file_lock() = default;
};

/// Files and their names. Its calls may come from several threads at once, about different files.
class file_system {
public:
  virtual ~file_system() = default;

  [[nodiscard]] virtual std::unique_ptr<file> open(const std::string& path, open_mode mode) = 0;

  /// Gives a file another name in one step, taking the place of what had it.
  virtual void rename(const std::string& from, const std::string& to) = 0;

  /// Removes a file's name. With a slash at its end, `path` is an empty directory.
  virtual void remove(const std::string& path) = 0;

  /// The same for background work. Frees the blocks of large files in steps, so that a group commit waits behind
  /// little. Whoever has a file open, or has another name for it, still reads all of it.
  virtual void remove_in_steps(std::span<const std::string> paths) {
    for (const auto& each : paths)
      remove(each);
  }

  /// Names in a directory, sorted, without the path.
  [[nodiscard]] virtual std::vector<std::string> list(const std::string& directory) = 0;

  [[nodiscard]] virtual bool exists(const std::string& path) = 0;

  /// Returns the size of a file; 0 if it is missing. The real file system needs no descriptor for that.
  [[nodiscard]] virtual std::uint64_t size_of(const std::string& path) {
    return exists(path) ? open(path, open_mode::read)->size() : 0;
  }

  /// Returns how many bytes are free for this user where `path` lies; 0 if that is unknown.
  [[nodiscard]] virtual std::uint64_t free_bytes(const std::string& /*path*/) { return 0; }

  /// Returns whether both paths exist, and are known to lie on one file system.
  [[nodiscard]] virtual bool share_volume(const std::string& /*one*/, const std::string& /*other*/) { return false; }

  /// Makes the directory and those above it that are missing, for their owner only (mode 0700). They are durable when
  /// this returns. So are those that existed, as far as this user may sync them.
  virtual void make_directories(const std::string& path) = 0;

  /// Makes the names in a directory durable.
  virtual void sync_directory(const std::string& path) = 0;

  /// Locks a path, making the file if it is missing; it then holds the id of the locking process. Nothing if another
  /// process, or another part of this one, holds the lock.
  [[nodiscard]] virtual std::unique_ptr<file_lock> lock(const std::string& path) = 0;
};

/// The operating system's own files.
[[nodiscard]] std::unique_ptr<file_system> real_file_system();

/// Reads a whole file.
[[nodiscard]] std::string read_whole(file_system& files, const std::string& path);

/// Puts `bytes` at `path` in one durable step: whoever looks, after any crash, finds all of the old or all of the new.
/// Writes `path`.tmp, syncs it, renames it and syncs the directory. If there is no room, nothing is left of that file.
void replace_durably(file_system& files, const std::string& path, std::string_view bytes);

/// Calls `replace` if `target` cannot be overwritten in place, and then opens its path again. Returns whether it did.
/// A file that only shares its blocks stays if there is no room. One with an unreadable block must be replaced: the
/// system reads a block before it writes a part of it.
[[nodiscard]] bool renew(file_system& files, std::unique_ptr<file>& target, bool has_unreadable_block,
                         const std::function<void()>& replace);

/// Syncs a file that a start relies on. After `cp` or `rsync`, it may be in the page cache alone.
void sync_file(file_system& files, const std::string& path);

/// Removes a file that nobody needs, if it exists. It stays if even that needs room.
void discard_file(file_system& files, const std::string& path);

/// The directory a path is in; "." if it names none.
[[nodiscard]] std::string directory_of(const std::string& path);

} // namespace troupe
