/// \file
/// Why a node holds up or refuses commands, apart from the faults of disks, links and leaders.
#pragma once

#include "troupe/types.hpp"

#include <cstdint>

namespace troupe::resp {

/// Health reports carry these numbers, so they never change.
enum class hold_cause : std::uint8_t {
  // States.
  all_paused = 0,    ///< By CLIENT PAUSE or DEBUG SLEEP.
  writes_paused = 1, ///< By CLIENT PAUSE WRITE.
  script = 2,        ///< A leader runs a long script.
  eviction = 3,      ///< Writers wait for free memory.
  delivery = 4,      ///< Publishers wait until the node has delivered its messages.
  unapplied = 5,     ///< The replica of the group `subject` has not applied a committed entry.
  unserved = 6,      ///< The shard `subject` does not serve, although its group has a leader.
  effects = 7,       ///< An embedding program does not acknowledge its effects.
  // Refusals. They count while they recur.
  leader_queue = 8,  ///< Too much waits at the leader, or on the way to it.
  node_queue = 9,    ///< Too many operations wait at the node.
  input = 10,        ///< Too much input of clients waits.
  script_queue = 11, ///< Scripts wait too long behind others.
  kept_replies = 12, ///< The replies of blocking commands take too much memory.
  memory = 13,       ///< A command, its reply or a script does not fit into memory.
  timeout = 14,      ///< No leader has replied in time.
};

/// A set of causes.
class hold_causes {
public:
  /// One more than the highest cause of this release.
  static constexpr std::uint8_t count = 15;

  void add(hold_cause cause, bool is_present = true) { bits_ |= is_present ? bit_of(cause) : 0; }
  void add(hold_causes others) { bits_ |= others.bits_; }
  [[nodiscard]] bool has(hold_cause cause) const { return (bits_ & bit_of(cause)) != 0; }

private:
  static std::uint32_t bit_of(hold_cause cause) { return 1U << static_cast<unsigned>(cause); }

  std::uint32_t bits_ = 0;
};

/// A cause that has lasted for some seconds.
struct lasting_hold {
  hold_cause cause{};
  std::uint64_t subject = 0;
  duration lasted{};
};

} // namespace troupe::resp
