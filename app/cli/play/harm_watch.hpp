/// \file
/// Finds the harm that a bug does: a second leader, a lost write or a stale read.
#pragma once

#include "actors/peer/raft.hpp"

#include <map>

namespace troupe::playing {

/// What the page marks.
struct harm {
  std::string words;
  std::string label; ///< For the node.
  peer_id node;
  log_position entry = {}; ///< The lost one, if any.
};

/// The simulator's checkers object to the first wrong step. The harm often comes later, so it is watched here.
class harm_watch {
public:
  /// Is due for each running peer, whenever any may have changed.
  void look_at(const raft& peer);
  /// A checker objects.
  void note_violation(const std::string& why);
  /// A node has answered a client.
  void note_answer(peer_id node);

  /// Returns the first harm of the run.
  [[nodiscard]] const std::optional<harm>& found() const { return found_; }

private:
  std::map<term_number, peer_id> leaders_;
  std::map<term_number, log_position> committed_; ///< The last entry that the leader of each term has committed.
  bool is_answer_stale_ = false;
  std::optional<harm> found_;
};

} // namespace troupe::playing
