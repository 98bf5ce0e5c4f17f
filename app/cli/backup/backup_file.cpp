#include "app/cli/backup/backup_file.hpp"

#include "app/cli/options/shown.hpp"
#include "app/cli/standard_streams.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <string>
#include <utility>

namespace troupe::backup {

namespace {

constexpr int taken = -1; ///< In the place of an `errno`: there is a file of that name.

std::string remedy_for(int fault) {
  switch (fault) {
  case taken: return "is there already and is not overwritten; name another file";
  case ENOENT: return "its folder is not there; make that first, or name another file";
  case ENOSPC:
  case EDQUOT: return "there is no room left; name a file on another disk";
  case EWOULDBLOCK: return "another backup is being written there";
  default: return std::string{std::strerror(fault)} + "; name another file";
  }
}

std::string folder_of(const std::string& path) {
  const auto folder = std::filesystem::path{path}.parent_path().string();
  return folder.empty() ? "." : folder;
}

/// Makes the file's new name durable. Returns false if that has failed. Some file systems need and take no such sync.
bool sync_folder_of(const std::string& path, int file) {
  const int descriptor = ::open(folder_of(path).c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor < 0) // The user may write the folder, but not read it.
    return ::syncfs(file) == 0;
  const bool is_synced = ::fsync(descriptor) == 0 || errno == EINVAL;
  ::close(descriptor);
  return is_synced;
}

} // namespace

backup_file::backup_file(std::string path) : path_{std::move(path)} {
  if (is_stdout()) {
    descriptor_ = STDOUT_FILENO;
    trouble_ = why_stdout_damages_files();
    if (trouble_.empty())
      make_stdout_private();
    return;
  }
  struct stat found {};
  if (::lstat(path_.c_str(), &found) == 0) {
    fail(path_, taken);
    return;
  }
  const auto folder = folder_of(path_);
  descriptor_ = ::open(folder.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
  if (descriptor_ >= 0)
    return;
  // Not every file system has files without a name. One of an earlier run that was killed is written over.
  partial_ = path_ + ".partial";
  descriptor_ = ::open(partial_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
  if (descriptor_ < 0 || ::flock(descriptor_, LOCK_EX | LOCK_NB) != 0) {
    const auto fault = errno;
    if (descriptor_ >= 0)
      ::close(std::exchange(descriptor_, -1));
    partial_.clear(); // It is not this one's to remove.
    fail(path_, fault);
    return;
  }
  ::fchmod(descriptor_, 0600);
  static_cast<void>(rewind());
}

backup_file::~backup_file() {
  if (!partial_.empty())
    ::unlink(partial_.c_str());
  if (descriptor_ >= 0 && !is_stdout())
    ::close(descriptor_);
}

bool backup_file::fail(const std::string& path, int fault) {
  trouble_ = in_plain(path) + ": " + remedy_for(fault);
  return false;
}

bool backup_file::write(std::string_view bytes) {
  while (!bytes.empty()) {
    const auto written = ::write(descriptor_, bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR)
      return fail(is_stdout() ? "stdout" : path_, errno);
    bytes.remove_prefix(written < 0 ? 0 : static_cast<std::size_t>(written));
  }
  return true;
}

bool backup_file::rewind() {
  return !is_stdout() && ::ftruncate(descriptor_, 0) == 0 && ::lseek(descriptor_, 0, SEEK_SET) == 0;
}

bool backup_file::finish() {
  if (is_stdout()) // A pipe takes no sync.
    return ::fsync(descriptor_) == 0 || errno == EINVAL || errno == ENOTSUP || fail("stdout", errno);
  if (::fsync(descriptor_) != 0)
    return fail(path_, errno);
  // A link is refused if the name was taken meanwhile; where there are none, a look must do.
  const auto from = partial_.empty() ? "/proc/self/fd/" + std::to_string(descriptor_) : partial_;
  if (::linkat(AT_FDCWD, from.c_str(), AT_FDCWD, path_.c_str(), AT_SYMLINK_FOLLOW) != 0) {
    const auto fault = errno;
    struct stat found {};
    if (fault == EEXIST || ::lstat(path_.c_str(), &found) == 0)
      return fail(path_, taken);
    if (partial_.empty() || ::rename(partial_.c_str(), path_.c_str()) != 0)
      return fail(path_, partial_.empty() ? fault : errno);
    partial_.clear();
  }
  if (sync_folder_of(path_, descriptor_))
    return true;
  ::unlink(path_.c_str());
  trouble_ = in_plain(path_) + ": its folder cannot be synced; check that disk, or name a file on another";
  return false;
}

} // namespace troupe::backup
