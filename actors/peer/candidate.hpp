/// \file
/// The candidate first asks whether it would be elected (pre-vote, thesis 9.6), and then for votes (paper §5.2).
#pragma once

#include "actors/peer/ballot.hpp"
#include "actors/peer/raft_state.hpp"

namespace troupe::role {

class candidate {
public:
  /// The votes so far in the present term.
  struct election {
    std::uint64_t round = 0;
    ballot votes;
  };

  /// A pre-vote that follows an election keeps that election `open`.
  candidate(raft_state& peer, bool is_pre_vote, election_cause cause, std::optional<election> open)
      : peer_{peer}, is_pre_vote_{is_pre_vote}, cause_{cause}, round_{++peer.vote_round}, open_{std::move(open)} {}

  [[nodiscard]] next_role start();
  [[nodiscard]] next_role handle(const vote_reply& reply);
  /// Called when another candidate requests this peer's vote.
  void note_rival(const request_vote& request);
  [[nodiscard]] next_role note_durable();
  [[nodiscard]] next_role tick();
  [[nodiscard]] instant deadline() const { return asks_again_at_; }
  [[nodiscard]] bool is_pre_vote() const { return is_pre_vote_; }
  [[nodiscard]] const ballot& votes() const { return votes_; }
  /// Returns the election that a late vote could still win, if any.
  [[nodiscard]] std::optional<election> open_election() const {
    return is_pre_vote_ ? open_ : election{round_, votes_};
  }

private:
  void ask_for_votes();
  [[nodiscard]] next_role count(peer_id voter, bool is_granted);

  raft_state& peer_;
  bool is_pre_vote_;
  election_cause cause_;
  std::uint64_t round_;
  ballot votes_;
  std::optional<election> open_;
  instant began_at_ = peer_.now;
  instant asks_again_at_{};
};

} // namespace troupe::role
