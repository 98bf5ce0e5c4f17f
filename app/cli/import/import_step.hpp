/// \file
/// What one log entry imports, and where that leaves the import.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

namespace troupe::importing {

/// Thrown when the import cannot be resumed. `words` name the cause.
struct must_begin_again {
  std::string words;
};

/// A place in a source's stream of writes.
struct source_position {
  std::string history;     ///< The source's replication id.
  std::int64_t offset = 0; ///< Of the last byte before this place.
  unsigned database = 0;   ///< The source does not repeat SELECT when a replica resumes.

  [[nodiscard]] std::string text() const {
    return history + ' ' + std::to_string(offset) + ' ' + std::to_string(database);
  }
  /// Reads what `text` wrote. Returns nothing for any other text.
  [[nodiscard]] static std::optional<source_position> parse(const std::string& text) {
    source_position found;
    std::istringstream in{text};
    return in >> found.history >> found.offset >> found.database ? std::optional{found} : std::nullopt;
  }
};

struct import_step {
  /// For each command on keys: its database, the number of its words, and the words.
  std::vector<std::string> words = {};
  /// FUNCTION commands. They are sent by themselves, and may run twice.
  std::vector<std::vector<std::string>> functions = {};
  std::size_t bytes = 0;
  std::uint64_t writes = 0;
  std::uint64_t scans = 0; ///< Commands that may walk whole values. They share the step's limit on work.

  void add(unsigned database, std::vector<std::string> command) {
    words.push_back(std::to_string(database));
    words.push_back(std::to_string(command.size()));
    for (auto& each : command)
      bytes += words.emplace_back(std::move(each)).size();
    ++writes;
  }
  void add_function(std::vector<std::string> command) {
    functions.push_back(std::move(command));
    ++writes;
  }
  void append(import_step other) {
    words.insert(words.end(), std::move_iterator{other.words.begin()}, std::move_iterator{other.words.end()});
    functions.insert(functions.end(), other.functions.begin(), other.functions.end());
    bytes += other.bytes;
    writes += other.writes;
    scans += other.scans;
  }

  /// Returns whether this step and `other` together are small enough for one entry.
  /// Two FUNCTION commands are too many: a late copy of the first could undo the second.
  [[nodiscard]] bool has_room_for(const import_step& other) const {
    return bytes + other.bytes <= std::size_t{256} << 10 && words.size() + other.words.size() <= 8000
        && scans + other.scans <= 16 && functions.size() + other.functions.size() <= 1;
  }
};

} // namespace troupe::importing
