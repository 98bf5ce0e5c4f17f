/// \file
/// Slows the writers of a moving shard until its copy has caught up. The mover sets the pace, and each node keeps it.
#pragma once

#include "actors/shards/routing/routed.hpp"

#include <deque>
#include <map>
#include <optional>
#include <vector>

namespace troupe::sharding {

/// By shard: the bytes of commands that each node may send per second.
using shard_paces = std::map<shard_id, std::uint64_t>;

/// Derives the pace of one move from its backlog: the recorded commands that no part has yet.
///
/// While the view travels, a long backlog may grow by a quarter of what is moved. Afterwards it must shrink by half of
/// what is moved. It must not grow at all once it exceeds the node's budget. Each 250 ms that miss this halve the pace.
class pace_control {
public:
  pace_control(std::uint64_t long_backlog_bytes, instant began)
      : long_backlog_bytes_{long_backlog_bytes}, began_{began}, window_{began} {}

  /// The target has accepted a part. `budget` is the memory that this node has left; nothing if it has no limit.
  void note_part(part_kind kind, std::uint64_t bytes, std::uint64_t backlog_bytes, std::optional<std::uint64_t> budget,
                 instant now);

  /// Returns the bytes per second for each node; 0 if writers are not slowed.
  [[nodiscard]] std::uint64_t pace() const { return pace_; }
  [[nodiscard]] std::uint64_t moved_bytes() const { return moved_bytes_; }
  /// Returns whether the built copy has come no closer for five seconds.
  [[nodiscard]] bool is_stuck(instant now) const;

private:
  struct mark {
    instant at;
    std::uint64_t backlog_bytes = 0;
    std::uint64_t moved_bytes = 0;
  };

  void adjust(part_kind kind, const mark& present, bool lacks_room);
  void slow_down(instant now);
  [[nodiscard]] std::uint64_t bytes_per_second(instant now) const;

  std::uint64_t long_backlog_bytes_;
  instant began_;
  mark window_;
  std::optional<mark> shortest_; ///< The shortest backlog since the copy was built.
  std::uint64_t moved_bytes_ = 0;
  std::uint64_t pace_ = 0;
};

/// Delays this node's commands for the shards that have a pace. It keeps their order, and refuses none.
class write_pacer {
public:
  /// A command waits for `longest_delay` at most, and not behind more than `most_bytes`.
  write_pacer(duration longest_delay, std::size_t most_bytes)
      : longest_delay_{longest_delay}, most_bytes_{most_bytes} {}

  /// Takes all paces that `node` has reported. They lapse unless it repeats them.
  void follow(peer_id node, const shard_paces& paces, instant now);
  /// Returns whether the operation must go through `add`.
  [[nodiscard]] bool delays(const routed_operation& next) const {
    return !lines_.empty() && next.what == operation::command && lines_.contains(next.header.shard);
  }
  void add(routed_operation next, instant now);
  /// Returns the commands that may go now; with `instant::max()`, all.
  [[nodiscard]] std::vector<routed_operation> take_due(instant now);
  /// Returns when `take_due` is due.
  [[nodiscard]] instant deadline() const;

private:
  struct line {
    peer_id set_by;
    std::uint64_t pace = 1;
    instant lapses_at;
    instant next_at;
    std::size_t bytes = 0;
    std::deque<std::pair<instant, routed_operation>> waiting; ///< Each with the end of its longest delay.
  };

  [[nodiscard]] instant due_at(const line& of) const;

  duration longest_delay_;
  std::size_t most_bytes_;
  std::map<shard_id, line> lines_;
};

} // namespace troupe::sharding
