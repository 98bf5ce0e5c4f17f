/// \file
/// The Raft groups that a `group_host` makes while it runs. Includes no CAF. See docs/develop/groups.md.
#pragma once

#include "troupe/members.hpp"
#include "troupe/types.hpp"

#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <vector>

namespace troupe {

/// A cluster has at most so many groups at a time.
inline constexpr std::size_t most_groups = 4096;
/// A group's name has 1 to so many bytes, of any value.
inline constexpr std::size_t longest_group_name = 255;
/// A kind has 1 to so many lower-case letters, digits, `-` and `_`.
inline constexpr std::size_t longest_group_kind = 64;

struct group_spec {
  /// Says which program runs the group. All groups of a kind have the same service or state, and the same versions.
  std::string kind;
  std::string name;             ///< No two groups have the same at a time.
  std::vector<peer_id> members; ///< The hosts that found the group, each with a vote.
};

/// Of `create`, `find` and `remove`. After `unknown`, make the same call again.
struct group_result {
  change_result::kind what = change_result::kind::not_done;
  std::string why = {}; ///< Unless it is done.
  /// The rest is set if `create` or `find` is done. An id is never used again, so a reused name is another group.
  group_id id = {};
  std::string kind = {};
  std::vector<peer_id> members = {}; ///< The catalog learns of a change soon after the group has committed it.

  [[nodiscard]] bool is_done() const { return what == change_result::kind::done; }
};

/// This host has a replica of the group, durably. The program should now make its peer, node or replicated actor.
struct group_arrived {
  group_id id;
  std::string kind;
  std::string name;
};

/// This host no longer runs the group. The program should destroy what it has made for it.
/// The message comes once the replica's code has returned, so that destructor does not wait for a command.
/// A new group of the same name may arrive first. So a program keeps its replicas by `id`.
struct group_left {
  enum class reason : std::uint8_t {
    deleted, ///< The group is gone, and so are its data here.
    moved,   ///< This host is no member any more, and its data are gone.
    failed,  ///< The data stay. The program may make the group again, also after a restart.
  };

  group_id id;
  std::string kind;
  std::string name;
  reason why = reason::deleted;
  std::string words = {}; ///< What has happened; one line.
};

/// This host has no replica of that group. It may have been deleted or moved just now.
class no_such_group : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

} // namespace troupe
