/// \file
/// Chooses each shard's newest copy among what is left of the data groups.
///
/// A log that was left behind may end in entries that were never committed. So a count of commands proves nothing.
/// A record of a move does, even in such a tail, because each step follows the commit of the step before it:
///
/// * Group 0 numbers a move only when the shard's previous move has ended.
/// * A copy is sealed only after the source's freeze, and activated only after its release.
///
/// So the newest copy is that of the highest move, and within one move that of the latest step.
#pragma once

#include "actors/shards/group/host.hpp"

#include <compare>
#include <vector>

namespace troupe::sharding {

class newest_copies {
public:
  explicit newest_copies(std::uint32_t shards) : shards_(shards) {}

  /// `replayed` has applied the group's most up-to-date log to its end. Call it once for each group.
  void add(group_id group, const host& replayed);

  /// Returns the group with the newest copy; `no_group` if nothing is left of the shard.
  [[nodiscard]] group_id holder_of(shard_id shard) const { return shards_.at(shard).holder; }
  /// Returns whether the shard has no copy, or the logs or `map` prove that a newer one has existed.
  /// Otherwise it has all acknowledged writes, if the logs of group 0 and the groups in use have all committed entries.
  [[nodiscard]] bool is_outdated(shard_id shard, const shard_map& map) const;

private:
  /// What a copy is within its move, oldest first.
  enum class standing : std::uint8_t { partial, source, sealed, cancelled, activated };

  struct rank {
    std::uint64_t move = 0;
    standing within = standing::partial;
    // NOLINTNEXTLINE(modernize-use-nullptr): the compiler's own comparison with 0.
    friend std::strong_ordering operator<=>(const rank&, const rank&) = default;
  };

  struct choice {
    group_id holder;
    rank best;
    std::uint64_t released = 0; ///< The highest move in which a source has released its copy.
  };

  [[nodiscard]] static standing standing_of(move_phase phase);

  std::vector<choice> shards_;
};

} // namespace troupe::sharding
