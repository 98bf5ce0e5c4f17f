#include "app/cli/backup/mapped_file.hpp"

#include "app/cli/backup/rdb_reader.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>

namespace troupe::backup {

namespace {

/// Returns whether the folder has the manifest of an append-only file.
bool has_manifest(const std::filesystem::path& folder) {
  std::error_code failure;
  for (std::filesystem::directory_iterator each{folder, failure}, end; each != end; each.increment(failure))
    if (each->path().extension() == ".manifest")
      return true;
  return false;
}

std::string advice_for_folder(const std::filesystem::path& folder) {
  if (has_manifest(folder) || has_manifest(folder / "appendonlydir"))
    return "is a folder with an append-only file, so an RDB file in it may lack the newest writes; "
        + std::string{how_to_get_whole_file};
  return "is a folder; name the file in it";
}

} // namespace

mapped_file::mapped_file(const std::string& path) {
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  struct stat about {};
  if (file < 0 && path == "-") {
    trouble_ = "standard input cannot be read twice; write what comes from there to a file first";
  } else if (file < 0 || ::fstat(file, &about) != 0) {
    trouble_ = errno == ENOENT ? "there is no such file" : std::strerror(errno);
  } else if (!S_ISREG(about.st_mode)) {
    trouble_ = S_ISDIR(about.st_mode) ? advice_for_folder(path)
                                      : "is no file but a pipe or device; write what comes from there to a file first";
  } else if (about.st_size == 0) {
    trouble_ = "is empty";
  } else if (auto* const at = ::mmap(nullptr, static_cast<std::size_t>(about.st_size), PROT_READ, MAP_PRIVATE, file, 0);
             at == MAP_FAILED) {
    trouble_ = std::strerror(errno);
  } else {
    bytes_ = {static_cast<const char*>(at), static_cast<std::size_t>(about.st_size)};
    ::madvise(at, bytes_.size(), MADV_SEQUENTIAL);
  }
  if (file >= 0)
    ::close(file);
}

mapped_file::~mapped_file() {
  if (!bytes_.empty())
    ::munmap(const_cast<char*>(bytes_.data()), bytes_.size());
}

} // namespace troupe::backup
