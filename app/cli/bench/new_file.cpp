#include "app/cli/bench/new_file.hpp"

#include "app/cli/options/shown.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <system_error>

namespace troupe::bench {

namespace {

int make(const std::string& path) {
  return ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
}

std::string why(const std::string& path, int fault) {
  std::error_code ignored;
  const auto words = std::filesystem::is_directory(path, ignored) ? std::string{"is a folder; name a file in it"}
      : fault == EEXIST ? std::string{"is there already and is not overwritten; name another file"}
      : fault == ENOENT ? "its folder is not there; make that first, or name another file"
                        : std::string{std::strerror(fault)} + "; name another file";
  return in_plain(path) + ": " + words;
}

} // namespace

std::string why_no_new_file(const std::string& path) {
  const int file = make(path);
  if (file < 0)
    return why(path, errno);
  ::close(file);
  ::unlink(path.c_str());
  return {};
}

std::string write_new_file(const std::string& path, std::string_view text) {
  const int file = make(path);
  if (file < 0)
    return why(path, errno);
  while (!text.empty()) {
    const auto written = ::write(file, text.data(), text.size());
    if (written < 0 && errno != EINTR) {
      const auto fault = errno;
      ::close(file);
      ::unlink(path.c_str());
      return why(path, fault);
    }
    text.remove_prefix(written < 0 ? 0 : static_cast<std::size_t>(written));
  }
  if (::close(file) == 0)
    return {};
  const auto fault = errno;
  ::unlink(path.c_str());
  return why(path, fault);
}

} // namespace troupe::bench
