#include "app/cli/import/spool.hpp"

#include "app/cli/backup/given_up.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>

namespace troupe::importing {

spool::spool() {
  const auto* given = std::getenv("TMPDIR");
  folder_ = given != nullptr && *given != '\0' ? given : "/var/tmp";
  auto name = folder_ + "/troupe-import-XXXXXX";
  descriptor_ = ::mkostemp(name.data(), O_CLOEXEC);
  if (descriptor_ < 0)
    fail();
  ::unlink(name.c_str());
}

spool::~spool() {
  ::close(descriptor_);
}

void spool::fail() const {
  const std::string cause = std::strerror(errno);
  throw backup::given_up{exit_code::failed,
                         in_plain(folder_) + ": " + cause + "; set TMPDIR to a folder with room for the source's data"};
}

void spool::append(std::string_view bytes) {
  while (!bytes.empty()) {
    const auto written = ::pwrite(descriptor_, bytes.data(), bytes.size(), static_cast<off_t>(end_));
    if (written < 0)
      fail();
    end_ += static_cast<std::uint64_t>(written);
    bytes.remove_prefix(static_cast<std::size_t>(written));
  }
}

std::string spool::take() {
  constexpr std::uint64_t freed_at_once = std::uint64_t{16} << 20;
  std::string bytes(std::min(size(), std::uint64_t{256} << 10), '\0');
  const auto got = ::pread(descriptor_, bytes.data(), bytes.size(), static_cast<off_t>(begin_));
  if (got < 0)
    fail();
  bytes.resize(static_cast<std::size_t>(got));
  begin_ += bytes.size();
  if (begin_ == end_) {
    freed_ = begin_ = end_ = 0; // The next bytes overwrite the old ones.
  } else if (begin_ - freed_ >= freed_at_once) {
    ::fallocate(descriptor_, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, static_cast<off_t>(begin_));
    freed_ = begin_;
  }
  return bytes;
}

} // namespace troupe::importing
