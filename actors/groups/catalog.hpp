/// \file
/// The catalog: the state of a host's group 0. It names all groups, and what each disk has promised for each kind.
#pragma once

#include "messages/feature_level.hpp"
#include "messages/membership.hpp"
#include "troupe/groups.hpp"
#include "troupe/state_machine.hpp"

#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::groups {

struct catalog_entry {
  std::string kind;
  std::string name;
  membership members; ///< Committed in that group. Its log may have newer ones.
};

/// What one disk has published of one kind.
struct published_levels {
  node_levels levels;     ///< `promised` is durable on that disk.
  std::uint64_t boot = 0; ///< `supported` holds only for that start of its host.
  friend bool operator==(const published_levels&, const published_levels&) = default;
};

/// What a command has come to. A query has only the `version`.
struct catalog_answer {
  std::uint64_t version = 0; ///< A catalog of this version shows the command's effect.
  group_id group = {};
  std::string why_not = {};
};

[[nodiscard]] std::string encode(const catalog_answer& answer);
[[nodiscard]] catalog_answer decode_catalog_answer(std::string_view bytes);

/// Fails if no group can have that kind and name.
[[nodiscard]] std::expected<void, std::string> check_names(std::string_view kind, std::string_view name);

/// Each command is harmless to repeat, except that a `create` after a `remove` makes another group.
class catalog {
public:
  [[nodiscard]] static std::string create(const catalog_entry& founded);
  [[nodiscard]] static std::string remove(group_id id);
  [[nodiscard]] static std::string record_members(group_id id, const membership& members);
  [[nodiscard]] static std::string publish(const uuid& disk, std::string_view kind, const published_levels& levels);

  struct effect {
    catalog_answer answer;
    std::string kind = {}; ///< Of a `publish`.
  };
  /// Applies the command at that index of group 0's log.
  effect apply(log_index index, std::string_view command);

  /// The index of the last command.
  [[nodiscard]] std::uint64_t version() const { return version_; }
  [[nodiscard]] const std::map<group_id, catalog_entry>& groups() const { return groups_; }
  /// These three return null if there is none.
  [[nodiscard]] const catalog_entry* find(group_id id) const;
  [[nodiscard]] const group_id* find(std::string_view name) const;
  [[nodiscard]] const published_levels* find(const uuid& disk, const std::string& kind) const;
  /// Returns whether that group has existed, and is gone.
  [[nodiscard]] bool has_deleted(group_id id) const { return id <= last_group_ && !groups_.contains(id); }

  [[nodiscard]] std::string encode() const;
  /// Throws `std::runtime_error` for other bytes than those of `encode`.
  [[nodiscard]] static catalog decode(std::string_view bytes);

private:
  [[nodiscard]] catalog_answer add(catalog_entry founded);
  [[nodiscard]] catalog_answer erase(group_id id);

  std::uint64_t version_ = 0;
  group_id last_group_;
  std::map<group_id, catalog_entry> groups_;
  std::map<std::string, group_id, std::less<>> ids_;
  std::map<std::pair<std::string, uuid>, published_levels> levels_;
};

/// What group 0 has applied. The keeper repeats it on a catalog of its own, so no update copies all groups.
struct catalog_update {
  std::shared_ptr<catalog> loaded; ///< From a snapshot, or null.
  std::vector<std::pair<log_index, std::string>> commands = {};
};

/// Returns the state machine of group 0. Its answers are `catalog_answer`s.
[[nodiscard]] std::shared_ptr<state_machine> make_catalog_machine(std::function<void(catalog_update)> notify);

} // namespace troupe::groups
