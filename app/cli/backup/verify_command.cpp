// `troupe backup --verify`: a whole restore, into memory.
#include "app/cli/backup/backup_command.hpp"
#include "app/cli/backup/mapped_file.hpp"
#include "app/cli/backup/store_loader.hpp"

#include <iostream>

namespace troupe {

exit_code verify_backup(const std::string& path) {
  backup::store_loader loaded;
  const auto refuse = [&](exit_code code, const std::string& why) {
    loaded.progress.clear();
    std::cerr << "troupe backup: " << in_plain(path, 400) << ": " << why << '\n';
    return code;
  };
  const backup::mapped_file file{path};
  if (!file.trouble().empty())
    return refuse(exit_code::usage, file.trouble());
  try {
    loaded.load(file.bytes(), false);
  } catch (const backup::unreadable& wrong) {
    return refuse(exit_code::failed, wrong.what());
  }
  for (const auto& each : loaded.left_out)
    std::cerr << "troupe backup: " << each << '\n';
  std::cout << in_plain(path, 400) << " restores; keys: " << loaded.keys << ", expired by now: " << loaded.expired
            << ", users: " << loaded.user_count << ", libraries of functions: " << loaded.library_count << '\n';
  return exit_code::ok;
}

} // namespace troupe
