/// \file
/// What one log entry imports, and where that leaves the import.
#pragma once

#include "actors/link/endpoint.hpp"
#include "app/cli/backup/key_commands.hpp"
#include "app/commands/rdb/import.hpp"
#include "app/protocol/slots.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

namespace troupe::importing {

/// Thrown when the import cannot be resumed. `words` name the cause.
struct must_begin_again {
  std::string words;
};

/// A place in a source's stream of writes.
struct source_position {
  std::string history;                ///< The source's replication id.
  std::int64_t offset = 0;            ///< Of the last byte before this place.
  unsigned database = 0;              ///< The source does not repeat SELECT when a replica resumes.
  bool is_of_master = false;          ///< The import has followed a master, so no replica can tell that it is complete.
  std::vector<endpoint> servers = {}; ///< Its replicas and earlier masters. If there are any, the source is last.

  friend bool operator==(const source_position&, const source_position&) = default;
};

/// A store's positions, by `source_master::name`. It keeps them as text, with a line for each.
/// A sign before the offset stands for `is_of_master`. Earlier releases read that as the same number.
/// Each of its `servers` comes before it, as `replica 0 0 HOST:PORT`. Release 0.4 reads that as an unknown master.
using position_list = std::map<std::string, source_position>;

[[nodiscard]] inline std::string text_of(const position_list& positions) {
  std::ostringstream out;
  for (const auto& [name, each] : positions) {
    for (const auto& server : each.servers)
      out << "replica 0 0 " << to_string(server) << '\n';
    out << each.history << (each.is_of_master && each.offset >= 0 ? " +" : " ") << each.offset << ' ' << each.database
        << (name.empty() ? "" : ' ' + name + '\n');
  }
  return out.str();
}

[[nodiscard]] inline position_list positions_in(const std::string& text) {
  position_list all;
  std::istringstream in{text};
  for (source_position found; in >> found.history >> std::ws;) {
    found.is_of_master = in.peek() == '+' || in.peek() == '-';
    if (!(in >> found.offset >> found.database))
      break;
    std::string name;
    in >> name;
    if (name == "replica") // Release 0.4 writes those lines back after the master's, which has no name.
      return {{"", found}};
    if (found.history != "replica")
      all[name] = std::exchange(found, {});
    else if (const auto replica = parse_endpoint(name))
      found.servers.push_back(*replica);
  }
  return all;
}

/// What the cluster accepts.
struct import_limits : backup::key_commands::target {
  bool is_sharded = false;
  std::size_t masters = 1; ///< Of the source.

  /// Returns how many bytes the commands of one step may have. The step's own words take the rest.
  [[nodiscard]] std::size_t step_bytes() const {
    return std::max(command_bytes(), 2 * (384 + 128 * masters)) - (384 + 128 * masters);
  }
};

struct imported_command {
  unsigned database = 0;
  backup::words words;
  std::optional<slot_number> slot = {}; ///< Nothing: it concerns all keys.
  std::int64_t offset = 0;              ///< The place before it. A store whose position is behind that has it already.
};

struct import_step {
  std::vector<imported_command> on_keys = {};
  /// FUNCTION commands. They are sent by themselves, and may run twice.
  std::vector<imported_command> functions = {};
  std::size_t words = 0; ///< Of the commands on keys. Each goes behind its database and its number of words.
  std::size_t bytes = 0;
  std::uint64_t writes = 0;
  std::uint64_t work = 0; ///< An estimate of what its commands spend: see `call::spend`.

  void add(imported_command command) {
    words += 2 + command.words.size();
    bytes += std::to_string(command.database).size() + std::to_string(command.words.size()).size();
    for (const auto& each : command.words)
      bytes += each.size();
    on_keys.push_back(std::move(command));
    ++writes;
  }

  void add_function(backup::words command, std::int64_t offset = 0) {
    functions.push_back({0, std::move(command), {}, offset});
    ++writes;
  }

  void append(import_step other) {
    on_keys.insert(on_keys.end(), std::move_iterator{other.on_keys.begin()}, std::move_iterator{other.on_keys.end()});
    words += other.words;
    functions.insert(functions.end(), other.functions.begin(), other.functions.end());
    bytes += other.bytes;
    writes += other.writes;
    work += other.work;
  }

  /// Returns whether the cluster accepts this step and `other` as one entry.
  [[nodiscard]] bool may_join(const import_step& other, const import_limits& limits) const {
    return bytes + other.bytes <= limits.step_bytes() && words + other.words <= most_words
        && work + other.work <= commands::most_import_work;
  }

  /// Returns whether that entry would also be small.
  /// Two FUNCTION commands are too many: a late copy of the first could undo the second.
  [[nodiscard]] bool has_room_for(const import_step& other, const import_limits& limits) const {
    return may_join(other, limits) && bytes + other.bytes <= std::size_t{256} << 10 && words + other.words <= 8000
        && functions.size() + other.functions.size() <= 1;
  }

  /// A little below the default of `--max-args`.
  static constexpr std::size_t most_words = (std::size_t{1} << 20) - 16;
};

} // namespace troupe::importing
