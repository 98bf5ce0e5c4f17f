/// \file
/// The candidate first asks whether it would be elected (pre-vote, thesis 9.6), and then for votes (paper §5.2).
#pragma once

#include "actors/peer/ballot.hpp"
#include "actors/peer/raft_state.hpp"

namespace troupe::role {

/// One object is one attempt: a pre-vote, or an election. `raft::become` makes a new one for the next attempt.
class candidate {
public:
  /// The votes so far in the present term.
  struct election {
    std::uint64_t round = 0;
    ballot votes;
    instant began_at;
  };

  /// A pre-vote that follows an election keeps that election `open`.
  candidate(raft_state& peer, bool is_pre_vote, election_cause cause, std::optional<election> open)
      : peer_{peer}, is_pre_vote_{is_pre_vote}, cause_{cause}, round_{++peer.vote_round}, open_{std::move(open)} {}

  [[nodiscard]] next_role start();
  [[nodiscard]] next_role handle(const vote_reply& reply);
  /// Called when another candidate requests this peer's vote.
  void note_rival(const request_vote& request);
  /// Called after each write that the disk has finished.
  [[nodiscard]] next_role note_durable();
  [[nodiscard]] next_role tick();
  [[nodiscard]] instant deadline() const { return asks_again_at_; }
  [[nodiscard]] bool is_pre_vote() const { return is_pre_vote_; }
  [[nodiscard]] const ballot& votes() const { return votes_; }
  /// The process has paused for so long. That makes no voter late.
  void postpone(duration by) {
    if (open_)
      open_->began_at += by;
  }
  /// Returns the election that a late vote could still win, if any.
  [[nodiscard]] std::optional<election> open_election() const {
    return is_pre_vote_ ? open_ : election{round_, votes_, began_at_};
  }

private:
  [[nodiscard]] next_role start_pre_vote();
  void ask_for_votes();
  [[nodiscard]] bool answers_this_attempt(const vote_reply& reply) const;
  [[nodiscard]] next_role count(peer_id voter, bool is_granted);
  [[nodiscard]] bool answers_open_election(const vote_reply& reply) const;
  [[nodiscard]] next_role count_late_vote(peer_id voter, bool is_granted);
  void part_from_rivals(duration late);

  raft_state& peer_;
  bool is_pre_vote_;
  election_cause cause_;
  std::uint64_t round_; ///< Names this attempt. Requests carry it, and replies echo it.
  ballot votes_; ///< Of this attempt alone. In an election, it has the peer's own vote only once that is durable.
  std::optional<election> open_; ///< Only in a pre-vote: the undecided election of the present term.
  instant began_at_ = peer_.now;
  instant asks_again_at_{};
};

} // namespace troupe::role
