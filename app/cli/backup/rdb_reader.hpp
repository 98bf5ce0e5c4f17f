/// \file
/// Reads the files that Redis, Valkey and `troupe backup` keep their databases in.
#pragma once

#include "app/commands/rdb/dump_values.hpp"
#include "app/commands/rdb/rdb_marks.hpp"
#include "app/users/user_table.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::backup {

/// Says, for people, what is wrong with a file.
struct unreadable : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// The advice for whoever names an append-only file or its directory.
inline constexpr std::string_view how_to_get_whole_file =
    "for a file with all keys, run `redis-cli --rdb dump.rdb` against the Redis that has loaded them, and restore that";

/// A key, without its value.
struct rdb_key {
  unsigned database = 0;
  std::int64_t deadline = 0; ///< In milliseconds since 1970; 0: it stays.
  std::string name;

  /// `now` is in milliseconds since 1970.
  [[nodiscard]] bool has_expired(std::int64_t now) const { return deadline != 0 && deadline <= now; }
  /// Names the key and its database, for a message.
  [[nodiscard]] std::string in_words() const;
};

/// Walks the keys of an RDB file, whichever version wrote it. It also keeps settings, users and functions.
/// Every function throws `unreadable` for what is damaged, or unknown to Troupe.
class rdb_reader {
public:
  /// `file`: all of it; must outlive this object.
  explicit rdb_reader(std::string_view file);

  /// Returns nothing at the end. Skips the value of the previous key, if that was not read.
  [[nodiscard]] std::optional<rdb_key> next();

  /// Reads the present key's value, and returns its last part. Each call starts at the value's beginning.
  /// The parts have an empty key. A collection may be empty, and Redis skips such a key.
  [[nodiscard]] kv::record read_value(const commands::dump::splitting& split);

  /// Verifies the checksum, once `next` has reached the end. Returns a sentence for each thing that was left out.
  [[nodiscard]] std::vector<std::string> finish() const;

  /// How much of the file was read.
  [[nodiscard]] std::size_t read_bytes() const { return file_.size() - rest_.size(); }
  /// The users that it has met so far; null if none.
  [[nodiscard]] const users::shared_table& saved_users() const { return users_; }
  /// The replicated settings that it has met so far, by name. `kv::cluster_settings::set` accepts each.
  [[nodiscard]] const std::map<std::string, std::string>& saved_settings() const { return settings_; }
  /// The code of each library of functions that it has met so far.
  [[nodiscard]] const std::vector<std::string>& libraries() const { return libraries_; }
  /// The database that is selected in the stream of writes which follows a master's file.
  [[nodiscard]] unsigned stream_database() const { return stream_database_; }

private:
  void read_mark(commands::rdb_mark mark, commands::dump::reader& from);
  void read_remark(commands::dump::reader& from);
  void check_form() const;
  [[nodiscard]] bool has_checksum() const;
  /// Throws `why`, unless the checksum shows that damage is the cause.
  [[noreturn]] void refuse(const std::string& why) const;

  std::string_view file_;
  std::string_view rest_;
  rdb_key key_;
  std::uint8_t form_ = 0;  ///< Of the present value.
  std::string_view value_; ///< The file from the present value on.
  bool is_value_unread_ = false;
  users::shared_table users_;
  std::vector<std::string> libraries_;
  std::map<std::string, std::string> settings_;
  std::vector<std::string> unknown_settings_;
  unsigned stream_database_ = 0;
  bool has_old_functions_ = false;
};

} // namespace troupe::backup
