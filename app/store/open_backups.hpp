/// \file
/// Backups that clients are reading.
#pragma once

#include "app/commands/rdb/rdb_writer.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::commands {

/// Beside the state, and no part of it: each node has its own. A backup that nobody asks for a piece of for a minute is
/// dropped, because what it shows stays in memory when it is changed.
class open_backups {
public:
  static constexpr std::size_t most = 4;
  static constexpr std::int64_t idle_milliseconds = 60'000;

  /// Carries out a query, which `backup_query` has made, and appends the reply. False if it makes no sense.
  [[nodiscard]] bool answer(std::string_view query, kv::databases& all, const users::user_table& users,
                            std::string& out);

  /// `now`: milliseconds since 1970, by the state's clock. Those of the nodes that ask may say something else.
  void drop_idle(std::int64_t now);
  [[nodiscard]] bool is_empty() const { return open_.empty(); }

private:
  struct backup {
    rdb_writer writer;
    std::uint64_t number = 0; ///< Of the piece that was given out last: it may be asked for again.
    std::string piece;
    std::int64_t used_at = 0;               ///< As the node said that asked.
    std::optional<std::int64_t> idle_since; ///< By the state's clock; nothing if it was used since the last look.
  };

  void begin(std::uint64_t name, kv::databases& all, const users::user_table& users, std::int64_t now,
             std::string& out);
  void read(std::uint64_t name, std::uint64_t number, std::int64_t now, std::string& out);

  std::map<std::uint64_t, std::unique_ptr<backup>> open_;
};

enum class backup_step : char { begin = 'b', read = 'r', end = 'e' };

/// What the state machine is asked: `name` is the backup's, drawn by who begins it; `number` the piece's, from 1 on;
/// `now` as above.
[[nodiscard]] std::string backup_query(backup_step step, std::uint64_t name, std::uint64_t number, std::int64_t now);

/// A name as clients see it, and back: 16 digits. 0 if it is none.
[[nodiscard]] std::string text_of_backup(std::uint64_t name);
[[nodiscard]] std::uint64_t backup_named(std::string_view text);

} // namespace troupe::commands
