#include "app/cli/recover/lock_holder.hpp"

#include <sys/stat.h>

#include <fstream>
#include <sstream>

namespace troupe {

std::optional<std::uint64_t> holder_in(std::istream& locks, std::uint64_t inode, std::uint64_t written_id) {
  const auto place = ":" + std::to_string(inode);
  for (std::string line; std::getline(locks, line);) {
    // 1: FLOCK  ADVISORY  WRITE 19525 fe:00:8898622 0 EOF
    std::istringstream words{line};
    std::string number, kind, manner, access, file;
    std::uint64_t process = 0;
    if (words >> number >> kind >> manner >> access >> process >> file && kind == "FLOCK" && access == "WRITE"
        && process == written_id && file.ends_with(place))
      return process;
  }
  return std::nullopt;
}

std::optional<std::uint64_t> user_of(const std::string& data_directory) {
  const auto path = data_directory + "/LOCK";
  struct stat facts {};
  std::uint64_t written_id = 0;
  if (::stat(path.c_str(), &facts) != 0 || !(std::ifstream{path} >> written_id))
    return std::nullopt;
  std::ifstream locks{"/proc/locks"};
  return holder_in(locks, facts.st_ino, written_id);
}

} // namespace troupe
