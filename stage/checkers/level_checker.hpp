/// \file
/// Checks the feature level of every applied command (I19).
#pragma once

#include "messages/membership.hpp"
#include "stage/engine/verdict.hpp"

#include <map>
#include <utility>

namespace troupe {

/// Fails the story if a node applies a level that a member has not promised, or if the level goes back.
class level_checker {
public:
  explicit level_checker(verdict& judge) : judge_{judge} {}

  /// That disk has made its promise durable.
  void promised(const uuid& disk, feature_level level);
  /// A node applies the command at `index`. `members` is the configuration at that index, with its disks.
  void applies(peer_id node, log_index index, feature_level level, const membership& members);

  /// Whether any node has applied a command at that level.
  [[nodiscard]] bool has_seen(feature_level level) const { return ranges_.contains(level); }

private:
  verdict& judge_;
  std::map<uuid, feature_level> promises_;
  std::map<feature_level, std::pair<log_index, log_index>> ranges_; ///< The first and the last command of each level.
};

} // namespace troupe
