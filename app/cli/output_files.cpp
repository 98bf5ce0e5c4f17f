#include "app/cli/output_files.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>

namespace troupe {

namespace {

/// The path of the regular file that a descriptor writes to; empty if it is none, or has no name any more.
std::string path_of_output(int descriptor) {
  struct stat open {};
  struct stat named {};
  if (::fstat(descriptor, &open) != 0 || !S_ISREG(open.st_mode))
    return {};
  std::error_code fault;
  const auto path = std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(descriptor), fault).string();
  const bool is_there = !fault && ::stat(path.c_str(), &named) == 0;
  return is_there && named.st_dev == open.st_dev && named.st_ino == open.st_ino ? path : std::string{};
}

/// Whether `descriptor` writes to the end of the file at `path` from now on.
bool move_output(int descriptor, const std::string& path) {
  struct stat old {};
  const auto mode = ::fstat(descriptor, &old) == 0 ? old.st_mode & 0777 : 0644;
  const int file = ::open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, mode);
  if (file < 0)
    return false;
  const bool is_moved = ::dup2(file, descriptor) >= 0;
  const int fault = errno;
  ::close(file);
  errno = fault;
  return is_moved;
}

} // namespace

output_files::output_files() {
  for (const int descriptor : {STDOUT_FILENO, STDERR_FILENO})
    if (auto path = path_of_output(descriptor); !path.empty())
      outputs_.push_back({descriptor, std::move(path)});
}

output_files::reopened output_files::reopen() const {
  reopened result;
  const auto note = [](std::vector<std::string>& into, const std::string& words) {
    if (std::find(into.begin(), into.end(), words) == into.end()) // Both may go to one file.
      into.push_back(words);
  };
  for (const auto& each : outputs_)
    if (move_output(each.descriptor, each.path))
      note(result.paths, each.path);
    else
      note(result.wrong, each.path + ": " + std::strerror(errno));
  return result;
}

} // namespace troupe
