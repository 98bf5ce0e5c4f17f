/// \file
/// What goes wrong below the storage seam. Thrown inside persistence only; whoever catches one ends the node.
#pragma once

#include "troupe/disk_fault.hpp"

#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>

namespace troupe {

/// What an operator is told where nothing can be undone. An older copy is the one thing that must not be put back: it
/// has forgotten votes and entries that the others count on.
[[nodiscard]] inline std::string keep_the_directory() {
  return "Nothing of the log was changed. Keep the directory, and put back what was moved or changed, if anything "
         "was; an older copy of it is no remedy, for it lacks what was promised since";
}

/// A call of the operating system failed. `what()` reads "cannot sync /a/b: Input/output error".
class io_error : public std::runtime_error {
public:
  /// `operation` is a verb with what belongs to it ("read", "write 512 bytes at 4096 of"); `number` is an errno value.
  io_error(std::string operation, std::string path, int number);
  /// For a caller that knows more of the `fault` than `number` shows.
  io_error(std::string operation, std::string path, int number, disk_fault fault);

  [[nodiscard]] const std::string& operation() const { return operation_; }
  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] int number() const { return number_; }
  /// Is the disk, or what the user may have of it, full?
  [[nodiscard]] bool is_lack_of_room() const;
  /// Returns what the disk or the process lacks; `none` for any other error.
  [[nodiscard]] disk_fault fault() const { return fault_; }
  /// Returns whether a running node tries again later: it has a `fault`, or a file was deleted under it.
  /// It must not end then, because its memory may hold the last copy.
  [[nodiscard]] bool can_wait() const;
  /// Returns whether a read failed because the device or the file system has lost the data.
  [[nodiscard]] bool is_unreadable() const;

private:
  std::string operation_;
  std::string path_;
  int number_;
  disk_fault fault_;
};

/// Like `errno`: the fault for which `if_room` last returned false on this thread. Its reader resets it.
[[nodiscard]] disk_fault& last_disk_fault();

/// Does it. False if it failed with an error that `can_wait`; other errors are thrown.
template <class Call>
[[nodiscard]] bool if_room(Call call) {
  try {
    call();
  } catch (const io_error& failure) {
    if (!failure.can_wait())
      throw;
    last_disk_fault() = failure.fault();
    return false;
  }
  return true;
}

/// Like `if_room`, for a call that may be left undone.
template <class Call>
void unless_full(Call call) {
  static_cast<void>(if_room(call));
}

/// Makes the call. Returns false if the device has lost what the call needs; other errors are thrown.
template <class Call>
[[nodiscard]] bool if_readable(Call call) {
  try {
    call();
  } catch (const io_error& failure) {
    if (!failure.is_unreadable())
      throw;
    return false;
  }
  return true;
}

/// What a `storage_error` says about what lies on the disk.
enum class damage {
  none,    ///< Sound as far as it was read, but not to be used: somebody else's, in use, or of a newer format.
  corrupt, ///< Something that was durable is lost, or is not what was written.
  suspect, ///< No crash leaves it like this, and nothing tells whether what is bad had been durable.
};

/// Records of the log, by their lsn (log sequence number: 1, 2, 3 ... over all groups and segments); both included.
struct lsn_range {
  std::uint64_t first = 0;
  std::uint64_t last = 0;
  friend bool operator==(const lsn_range&, const lsn_range&) = default;
};

/// What lies on the disk cannot be trusted, or is not ours. `what()` names the file, the place in it, the reason and,
/// where there is one, the remedy. Nothing was changed on the disk.
class storage_error : public std::runtime_error {
public:
  /// `remedy`: sentences on what the operator can do, where the reason does not say it. They hold if this ends the
  /// node.
  storage_error(std::string file, std::optional<std::uint64_t> offset, std::string reason,
                damage kind = damage::corrupt, std::optional<lsn_range> records = {}, const std::string& remedy = {});
  storage_error(std::string file, std::uint64_t offset, std::string reason, damage kind = damage::corrupt,
                std::optional<lsn_range> records = {}, const std::string& remedy = {});
  storage_error(std::string file, std::string reason, damage kind = damage::corrupt,
                std::optional<lsn_range> records = {}, const std::string& remedy = {});

  [[nodiscard]] const std::string& file() const { return file_; }
  /// Byte offset within the file; nothing if the whole file or directory is meant.
  [[nodiscard]] std::optional<std::uint64_t> offset() const { return offset_; }
  /// What is wrong, without the remedy.
  [[nodiscard]] const std::string& reason() const { return reason_; }
  /// The reason, and the remedy if there is one.
  [[nodiscard]] const std::string& why() const { return why_; }
  [[nodiscard]] damage kind() const { return kind_; }
  /// The records that are bad or missing, as far as that is known; nothing if it is about something else.
  [[nodiscard]] const std::optional<lsn_range>& records() const { return records_; }

private:
  std::string file_;
  std::optional<std::uint64_t> offset_;
  std::string reason_;
  std::string why_;
  damage kind_;
  std::optional<lsn_range> records_;
};

/// Somebody else has deleted a snapshot that the log has not outgrown.
class deleted_snapshot : public storage_error {
public:
  using storage_error::storage_error;
};

} // namespace troupe
