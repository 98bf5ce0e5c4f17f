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

/// Each node has its own open backups, outside the replicated state. A backup that is not read for a minute is dropped,
/// because it keeps old values in memory.
class open_backups {
public:
  static constexpr std::size_t most = 4;
  static constexpr std::int64_t idle_milliseconds = 60'000;

  /// Executes a query made by `backup_query`, and appends the reply. Returns false if the query is malformed.
  [[nodiscard]] bool answer(std::string_view query, kv::databases& all, const users::user_table& users,
                            std::string& out);

  /// `now` is in milliseconds since 1970, by the state's clock. The clocks of the asking nodes may differ.
  void drop_idle(std::int64_t now);
  void drop_all() { open_.clear(); }
  /// The state's clock has gone back by `step` milliseconds.
  void set_time_back(std::int64_t step) {
    for (auto& [name, one] : open_)
      if (one->idle_since)
        *one->idle_since -= step;
  }
  [[nodiscard]] bool is_empty() const { return open_.empty(); }

private:
  struct backup {
    rdb_writer writer;
    std::uint64_t number = 0; ///< The number of the last piece returned, which may be requested again.
    std::string piece;
    std::int64_t used_at = 0;               ///< By the asking node's clock.
    std::optional<std::int64_t> idle_since; ///< By the state's clock; unset if read since the last `drop_idle`.
  };

  void begin(std::uint64_t name, kv::databases& all, const users::user_table& users, std::int64_t now,
             std::string& out);
  void read(std::uint64_t name, std::uint64_t number, std::int64_t now, std::string& out);

  std::map<std::uint64_t, std::unique_ptr<backup>> open_;
};

enum class backup_step : char { begin = 'b', read = 'r', end = 'e' };

/// Returns a backup query for the state machine. The node that begins a backup draws its `name`. `number` counts pieces
/// from 1; at `begin`, 1 leaves the users out. `now` is in milliseconds since 1970, by the asking node's clock.
[[nodiscard]] std::string backup_query(backup_step step, std::uint64_t name, std::uint64_t number, std::int64_t now);

/// Convert a backup's name to the 16 hex digits that clients see, and back. `backup_named` returns 0 for invalid text.
[[nodiscard]] std::string text_of_backup(std::uint64_t name);
[[nodiscard]] std::uint64_t backup_named(std::string_view text);

} // namespace troupe::commands
