/// \file
/// T1: within a term, log time jumps only to a time that the clocks of two nodes have reached.
#pragma once

#include "troupe/raft_messages.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace troupe {

/// All times are microseconds by which something is ahead of the true time. Every group here has several voters.
class clock_checker {
public:
  /// A node's wall clock was read.
  void note_clock(peer_id node, std::int64_t ahead);
  /// A leader sends `request` at the true time `now`. Returns the broken promise, if any.
  [[nodiscard]] std::optional<std::string> check(const append_entries& request, std::int64_t now);

private:
  std::map<peer_id, std::int64_t> highest_clocks_;
  std::map<std::pair<group_id, term_number>, std::int64_t> highest_log_times_;
  std::map<group_id, std::int64_t> highest_offsets_;
};

} // namespace troupe
