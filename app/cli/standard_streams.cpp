#include "app/cli/standard_streams.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <iostream>

namespace troupe {

bool flush_stdout() {
  if (!std::cout.flush() || std::fflush(stdout) != 0 || std::ferror(stdout) != 0)
    return false;
  const int copy = ::dup(STDOUT_FILENO); // NFS reports a full disk only when a descriptor is closed.
  return copy < 0 || ::close(copy) == 0;
}

std::string_view why_stdout_damages_files() {
  if (::isatty(STDOUT_FILENO) != 0)
    return "stdout is a terminal, which changes bytes; name a file, or redirect it. Use docker, kubectl and ssh "
           "without -t";
  struct stat out {};
  struct stat errors {};
  if (::fstat(STDOUT_FILENO, &out) != 0 || S_ISCHR(out.st_mode))
    return {};
  if (::fstat(STDERR_FILENO, &errors) == 0 && out.st_dev == errors.st_dev && out.st_ino == errors.st_ino)
    return "stdout is also stderr, so messages would get into the file; leave out 2>&1, or name a file";
  if (S_ISREG(out.st_mode) && out.st_size > 0 && (::fcntl(STDOUT_FILENO, F_GETFL) & O_APPEND) != 0)
    return "stdout appends to a file that is not empty; name a new file";
  return {};
}

// The file may belong to another user, as under sudo. A backup must still be made then.
void make_stdout_private() {
  struct stat out {};
  if (::fstat(STDOUT_FILENO, &out) != 0 || !S_ISREG(out.st_mode) || (out.st_mode & 077) == 0
      || ::fchmod(STDOUT_FILENO, 0600) == 0)
    return;
  const std::string_view cause = std::strerror(errno);
  std::cerr << "troupe: warning: other users have access to the file of stdout, and its mode cannot be changed ("
            << cause << "); run chmod 600 on it, and use umask 077 next time\n";
}

bool is_stdout_discarded() {
  struct stat out {};
  struct stat null {};
  return ::fstat(STDOUT_FILENO, &out) == 0 && ::stat("/dev/null", &null) == 0 && S_ISCHR(out.st_mode)
      && out.st_rdev == null.st_rdev;
}

} // namespace troupe
