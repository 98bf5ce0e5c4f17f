/// \file
/// Makes one RDB file of what `rdb_writer`s give: first group 0's part, and in a sharded cluster then each shard's.
#pragma once

#include "app/cli/backup/backup_file.hpp"
#include "app/cli/backup/backup_label.hpp"
#include "app/commands/rdb/dump_bytes.hpp"
#include "app/commands/rdb/rdb_marks.hpp"
#include "app/commands/rdb/rdb_writer.hpp"

#include <algorithm>

namespace troupe::backup {

/// Each call returns false if the file has `trouble`.
class joined_rdb {
public:
  explicit joined_rdb(backup_file& file) : file_{file} {}

  /// `part` is all that one `rdb_writer` has given.
  [[nodiscard]] bool add(std::string_view part) {
    return write(part.substr(0, part.size() - commands::rdb_writer::end_bytes));
  }

  /// Continues a part. Its last bytes are held back, since they may be its end mark and checksum.
  [[nodiscard]] bool add_piece(std::string_view piece) {
    held_ += piece;
    const auto sure = held_.size() - std::min(held_.size(), commands::rdb_writer::end_bytes);
    const bool is_written = write(std::string_view{held_}.substr(0, sure));
    held_.erase(0, sure);
    return is_written;
  }

  /// Adds all that `writer` gives, a piece at a time.
  [[nodiscard]] bool add(commands::rdb_writer& writer) {
    for (auto piece = writer.next(); !piece.empty(); piece = writer.next())
      if (!add_piece(piece))
        return false;
    held_.clear();
    return true;
  }

  [[nodiscard]] bool end(std::uint64_t keys) {
    if (!write(remark_of_keys(keys) + static_cast<char>(commands::rdb_mark::end)))
      return false;
    std::string checksum;
    commands::dump::append_number(checksum, checksum_, sizeof checksum_);
    return write(checksum);
  }

  /// See `backup_file::rewind`.
  [[nodiscard]] bool rewind() {
    held_.clear();
    checksum_ = bytes_ = 0;
    return file_.rewind();
  }

  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

private:
  bool write(std::string_view bytes) {
    checksum_ = commands::dump::checksum(bytes, checksum_);
    bytes_ += bytes.size();
    return file_.write(bytes);
  }

  backup_file& file_;
  std::string held_;
  std::uint64_t checksum_ = 0;
  std::uint64_t bytes_ = 0;
};

} // namespace troupe::backup
