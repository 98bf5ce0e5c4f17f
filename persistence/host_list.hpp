/// \file
/// The file `groups/list` of a `group_host`: which replicas its log holds, and which versions it has promised.
///
/// A start forgets all groups that the list lacks. So damage must never look like a write that a crash has cut off.
/// Changes are appended, and count once both headers cover them. docs/internals/disk-format.md has the format.
#pragma once

#include "messages/membership.hpp"
#include "messages/program_version.hpp"
#include "persistence/file_system.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace troupe {

struct listed_replica {
  std::string kind;
  std::string name;
  membership members; ///< Committed when it was listed. The group's log has the later ones.
  friend bool operator==(const listed_replica&, const listed_replica&) = default;
};

struct host_list_content {
  /// The newest catalog that has changed this list. An older one could bring back a replica that is deleted.
  std::uint64_t catalog_version = 0;
  std::map<group_id, listed_replica> replicas = {};
  std::map<std::string, versioned_level> promises = {}; ///< By kind.

  /// Returns all groups that the host's log may hold, with that of the catalog.
  [[nodiscard]] std::set<group_id> groups() const;
  friend bool operator==(const host_list_content&, const host_list_content&) = default;
};

struct host_list_change {
  host_list_content added;
  std::vector<group_id> removed = {};
};

/// Every call may throw `io_error`, and `storage_error` for damage.
class host_list {
public:
  /// Reads the list, and makes what it has read durable. Creates it unless it `must_exist`.
  host_list(file_system& files, const std::string& data_directory, bool must_exist);

  [[nodiscard]] const host_list_content& content() const { return content_; }

  /// Makes a change durable, at a cost that does not grow with the list. After a throw, `content` is unchanged.
  /// The next start may still find that change. A change that only removes seldom needs any space.
  void write(const host_list_change& change);

  /// Reads the list, and changes nothing.
  [[nodiscard]] static host_list_content read(file_system& files, const std::string& data_directory);

private:
  /// What a header says.
  struct extent {
    std::uint64_t bytes = 0;
    std::uint32_t checksum = 0;
    friend bool operator==(const extent&, const extent&) = default;
  };
  struct reading;

  [[nodiscard]] static reading read_file(file_system& files, const std::string& path);
  [[nodiscard]] static std::string header_of(const extent& changes);
  void write_changes(std::uint64_t offset, std::string_view bytes, const extent& all);
  void rewrite(host_list_content next);

  file_system& files_;
  std::string path_;
  host_list_content content_;
  extent written_;
  std::uint64_t capacity_ = 0; ///< For changes.
  bool is_in_doubt_ = false;   ///< A write has failed, so the next one replaces the file.
};

} // namespace troupe
