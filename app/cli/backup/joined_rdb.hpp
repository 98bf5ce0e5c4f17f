/// \file
/// Makes one RDB file of a sharded cluster's parts: first that of group 0, and then each shard's.
#pragma once

#include "app/cli/backup/backup_file.hpp"
#include "app/commands/rdb/dump_bytes.hpp"
#include "app/commands/rdb/rdb_marks.hpp"
#include "app/commands/rdb/rdb_writer.hpp"

namespace troupe::backup {

/// Each call returns false if the file has `trouble`.
class joined_rdb {
public:
  explicit joined_rdb(backup_file& file) : file_{file} {}

  /// `part` is all that one `rdb_writer` has given.
  [[nodiscard]] bool add(std::string_view part) {
    return write(part.substr(0, part.size() - commands::rdb_writer::end_bytes));
  }

  [[nodiscard]] bool end() {
    if (!write(std::string(1, static_cast<char>(commands::rdb_mark::end))))
      return false;
    std::string checksum;
    commands::dump::append_number(checksum, checksum_, sizeof checksum_);
    return write(checksum);
  }

  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

private:
  bool write(std::string_view bytes) {
    checksum_ = commands::dump::checksum(bytes, checksum_);
    bytes_ += bytes.size();
    return file_.write(bytes);
  }

  backup_file& file_;
  std::uint64_t checksum_ = 0;
  std::uint64_t bytes_ = 0;
};

} // namespace troupe::backup
