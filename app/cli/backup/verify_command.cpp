// `troupe backup --verify`: a whole restore, into memory. Of an embedded cluster's backup it checks the checksums.
#include "app/cli/backup/backup_command.hpp"
#include "app/cli/backup/file_advice.hpp"
#include "app/cli/backup/mapped_file.hpp"
#include "app/cli/backup/store_loader.hpp"
#include "app/commands/rdb/rdb_writer.hpp"

#include <filesystem>
#include <iostream>

namespace troupe {

namespace {

exit_code verify_embedded_backup(const std::string& path, backup_kind kind) try {
  const auto last = check_backup(*real_file_system(), path, kind);
  std::cout << in_plain(path, 400) << " is whole: a " << (kind == backup_kind::node ? "node" : "durable peer")
            << "'s backup as of entry " << last.value() << ", for " << file_advice::restore_call_of(kind) << '\n';
  return exit_code::ok;
} catch (const std::runtime_error& wrong) {
  std::cerr << "troupe backup: " << in_plain(wrong.what(), 800) << ". It begins as a file for "
            << file_advice::restore_call_of(kind) << '\n';
  return exit_code::failed;
}

} // namespace

exit_code verify_backup(const std::string& path) {
  backup::store_loader loaded;
  const auto refuse = [&](exit_code code, const std::string& why) {
    loaded.progress.clear();
    std::cerr << "troupe backup: " << in_plain(path, 400) << ": " << why << '\n';
    return code;
  };
  const backup::mapped_file file{path};
  // An empty file is a damaged backup, and not a wrong argument.
  if (std::error_code failure; !file.trouble().empty())
    return refuse(std::filesystem::file_size(path, failure) == 0 ? exit_code::failed : exit_code::usage,
                  file.trouble());
  if (const auto kind = backup_kind_of(file.bytes()))
    return verify_embedded_backup(path, *kind);
  try {
    loaded.load(file.bytes(), false);
  } catch (const backup::unreadable& wrong) {
    return refuse(exit_code::failed, wrong.what());
  }
  if (commands::is_taken_during_import(file.bytes()))
    std::cerr << "troupe backup: this backup was taken during an import, so it may lack keys of the source\n";
  for (const auto& each : loaded.left_out)
    std::cerr << "troupe backup: " << each << '\n';
  std::cout << in_plain(path, 400) << " restores; keys: " << loaded.keys << ", expired by now: " << loaded.expired
            << ", users: " << loaded.user_count << ", libraries of functions: " << loaded.library_count << '\n';
  return exit_code::ok;
}

} // namespace troupe
