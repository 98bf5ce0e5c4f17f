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

/// Follows one life of one peer. It describes what the peer has done, so it is also right about a peer with a bug.
class narrator {
public:
  /// The peer is about to handle a message. `message` is set if that comes from another peer.
  void before(const raft& peer, std::optional<peer_message> message);
  /// The peer logs a line meanwhile.
  void note_line(std::string_view line) { lines_.emplace_back(line); }
  /// The peer has handled the message. Returns captions, in the order in which the code acts.
  [[nodiscard]] std::vector<std::string> after(const raft& peer);

private:
  template <class Message>
  [[nodiscard]] const Message* handled() const {
    return message_ ? std::get_if<Message>(&*message_) : nullptr;
  }

  // Each returns the words behind the node's name, or nothing.
  [[nodiscard]] std::string about_term(const raft_state& state) const;
  [[nodiscard]] std::string about_line(const raft_state& state, std::string_view line) const;
  [[nodiscard]] std::string about_vote(const raft& peer, const request_vote& request) const;
  [[nodiscard]] std::string about_request(const raft& peer) const;
  [[nodiscard]] std::string about_own_commit(const raft& peer);
  [[nodiscard]] std::string about_own_entries(const raft_state& state) const;

  std::optional<peer_message> message_;
  std::vector<std::string> lines_;
  std::string append_words_; ///< What the peer is about to do with an AppendEntries.
  bool has_conflict_ = false;
  instant heard_leader_at_;
  log_position held_back_; ///< The last entry that was on a majority and not committed, with the leader's term.

  // The peer before the message.
  hard_state vote_;
  bool was_leader_ = false;
  log_index last_;
  log_index commit_;
  configuration members_;
  std::size_t held_messages_ = 0;
  std::uint64_t dropped_replies_ = 0;
};

} // namespace troupe::playing
