/// \file
/// How a leader reports a long evaluation to all nodes, and how they have it killed. Both travel as a
/// `forwarded::about_evaluation` (varints, messages/numbers.hpp):
///
///     is a kill | term | number | age in microseconds | is killed | phase | a report's label, if it has one
#pragma once

#include "troupe/raft_messages.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

/// Never renumbered.
enum class evaluation_phase : std::uint8_t {
  working = 0, ///< The applier does something that cannot be killed, or the result is not applied yet.
  running = 1, ///< It can be killed.
  stuck = 2,   ///< The leader has given up. No report follows.
  ended = 3,
};

/// All commands of the group wait for this evaluation.
struct evaluation_report {
  group_id group = {};
  peer_id leader = {};
  term_number term = {};
  std::uint64_t number = 0; ///< Rises from one evaluation to the next.
  duration age = {};
  bool is_killed = false;
  evaluation_phase phase = evaluation_phase::ended;
  std::string label = {}; ///< See `evaluation_watch::set_label`.

  [[nodiscard]] bool is_of_same(const evaluation_report& other) const {
    return group == other.group && term == other.term && number == other.number;
  }
  /// Becomes `next`, a report of the same group, and returns for how long waiting operations have paused meanwhile.
  /// Returns nothing, and stays as it is, if `next` is not newer.
  [[nodiscard]] std::optional<duration> follow(const evaluation_report& next);
};

/// Has the leader kill the evaluation that it has reported so. Its next report shows whether that has succeeded.
struct kill_evaluation {
  evaluation_report of;
};

/// Returns the message from the report's leader to the node `to`.
[[nodiscard]] forward make_forward(const evaluation_report& report, peer_id to);
/// Returns the message from the node `from` to the report's leader.
[[nodiscard]] forward make_forward(peer_id from, const kill_evaluation& order);

/// Each returns nothing unless `content`, which came with `about`, is such a message.
[[nodiscard]] std::optional<evaluation_report> decode_evaluation_report(const envelope& about,
                                                                        std::string_view content);
[[nodiscard]] std::optional<kill_evaluation> decode_kill_evaluation(const envelope& about, std::string_view content);

} // namespace troupe
