/// \file
/// Says what a peer decides and why, in the words of the Raft paper.
#pragma once

#include "actors/peer/raft.hpp"
#include "troupe/message_codec.hpp"

#include <optional>
#include <string>
#include <vector>

namespace troupe::playing {

/// Returns a message with the fields of the paper's Figure 2.
[[nodiscard]] std::string in_papers_words(const peer_message& message);

/// Follows one life of one peer. The peer's log lines add elections and snapshots: see `event_in_words`.
class narrator {
public:
  explicit narrator(const raft& peer);

  /// The peer is about to handle `message`. Returns a caption, which may be empty.
  [[nodiscard]] std::string before(const raft& peer, const peer_message& message);
  /// The peer has handled any message.
  [[nodiscard]] std::vector<std::string> after(const raft& peer);

private:
  [[nodiscard]] std::string about_commit(const raft& peer);

  std::string name_;
  std::optional<peer_id> pre_candidate_; ///< Whose request it is handling.
  term_number term_;
  term_number led_term_; ///< 0 unless it leads.
  log_index last_;
  log_index commit_;
  log_position held_back_; ///< The last entry that was on a majority and not committed, with the leader's term.
  configuration members_;
};

} // namespace troupe::playing
