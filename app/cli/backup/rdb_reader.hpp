/// \file
/// Reads the files that Redis, Valkey and `troupe backup` keep their databases in.
#pragma once

#include "app/commands/rdb/dump_values.hpp"
#include "app/users/user_table.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

namespace troupe::backup {

/// Says, for people, what is wrong with a file.
struct unreadable : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// A key with its value.
struct rdb_key {
  unsigned database = 0;
  std::int64_t deadline = 0; ///< In milliseconds since 1970; 0: it stays.
  commands::dump::form how{};
  std::string_view written; ///< The value as it stands in the file, without its form.
  kv::record value;         ///< With its key.
};

/// Walks the keys of an RDB file, whichever version wrote it. All that a server keeps beside keys is passed over.
class rdb_reader {
public:
  /// `file`: all of it; must outlive this and what it gives. Throws `unreadable` if it is no RDB file.
  explicit rdb_reader(std::string_view file);

  /// Nothing at the end. Throws `unreadable` for what is damaged, or unknown to Troupe.
  [[nodiscard]] std::optional<rdb_key> next();

  /// How much of the file was read.
  [[nodiscard]] std::size_t read_bytes() const { return file_.size() - rest_.size(); }
  /// Whether it has functions (scripts that the server keeps), which Troupe does not.
  [[nodiscard]] bool has_functions() const { return has_functions_; }
  /// The users that it has met so far; null if none.
  [[nodiscard]] const users::shared_table& saved_users() const { return users_; }

private:
  std::string_view file_;
  std::string_view rest_;
  unsigned database_ = 0;
  users::shared_table users_;
  bool has_functions_ = false;
};

/// Says what is wrong if the checksum at the end of the file is not that of its bytes; nothing if it is, or was not
/// counted. `tell` hears now and then how many bytes were looked at.
template <class F>
[[nodiscard]] std::optional<std::string> damage_of(std::string_view file, F tell) {
  constexpr std::size_t sum_bytes = 8;
  constexpr std::size_t step = std::size_t{8} << 20;
  if (file.size() < sum_bytes)
    return "it is too short";
  if (file.substr(5, 4) < "0005")
    return std::nullopt; // Redis before 2.6 wrote none.
  const auto body = file.substr(0, file.size() - sum_bytes);
  const auto wanted = commands::dump::number_at(file, body.size(), sum_bytes);
  if (wanted == 0)
    return std::nullopt;
  std::uint64_t sum = 0;
  for (std::size_t at = 0; at < body.size(); at += step) {
    sum = commands::dump::checksum(body.substr(at, step), sum);
    tell(at);
  }
  if (sum != wanted)
    return "its checksum is wrong: it was cut short or damaged; take another copy";
  return std::nullopt;
}

} // namespace troupe::backup
