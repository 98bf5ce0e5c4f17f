/// \file
/// The file that `troupe recover --to-backup` writes, for a cluster with or without shards.
#pragma once

#include "app/cli/backup/backup_file.hpp"
#include "app/cli/backup/joined_rdb.hpp"
#include "app/cli/options/shown.hpp"
#include "app/cli/progress_line.hpp"
#include "app/store/store.hpp"

#include <cstdint>
#include <iostream>
#include <stdexcept>
#include <string>

namespace troupe {

/// Every call throws `std::runtime_error` if the file cannot be written.
class recovered_backup {
public:
  explicit recovered_backup(const std::string& path) : path_{path}, file_{path} { require(file_.trouble().empty()); }

  /// Adds the users, functions, settings and keys of group 0. Call this first.
  void add_root(kv::store& store) {
    if (store.state().all.shared().notes.last_import().is_following)
      std::cerr << "warning: an import was under way, so the backup may lack keys of its source\n";
    warn_of_skipped_scripts(store);
    add(commands::rdb_writer{store.state().all, *store.state().users});
  }

  /// Adds the keys of a shard.
  void add_shard(kv::store& store) {
    warn_of_skipped_scripts(store);
    add(commands::rdb_writer::of_shard(store.state().all));
    ++shards_;
  }

  /// Makes the file durable, and prints the next step.
  void finish() {
    require(joined_.end(keys_) && file_.finish());
    std::cerr
        << "backup of " << keys_ << (keys_ == 1 ? " key" : " keys")
        << (shards_ > 0 ? " in " + std::to_string(shards_) + " shards" : "") << ": " << in_plain(path_, 400) << ", "
        << size_in_words(joined_.bytes())
        << "\nFound a new cluster, fill it with troupe restore --at, and never start the old nodes again.\n"
           "The file has the old users. If none of them can log in, first give the new cluster an administrator.\n";
  }

private:
  static void warn_of_skipped_scripts(kv::store& store) {
    commands::store_statistics found;
    store.add_statistics(found);
    if (found.skipped_scripts != 0)
      std::cerr << "warning: this disk's state differs from its leader's, so the backup lacks the writes of "
                << found.skipped_scripts << " scripts; another node's disk may have them\n";
  }

  void add(commands::rdb_writer writer) {
    keys_ += writer.keys();
    require(joined_.add(writer));
  }

  void require(bool is_written) const {
    if (!is_written)
      throw std::runtime_error{"no backup was made: " + file_.trouble()};
  }

  std::string path_;
  backup::backup_file file_;
  backup::joined_rdb joined_{file_};
  std::uint64_t keys_ = 0;
  std::uint64_t shards_ = 0;
};

} // namespace troupe
