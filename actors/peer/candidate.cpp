#include "actors/peer/candidate.hpp"

#include "messages/mutant_names.hpp"

namespace troupe::role {

next_role candidate::start() {
  if (!is_pre_vote_) {
    ++peer_.counters.elections_started;
    peer_.vote = {peer_.term().next(), TROUPE_MUTANT(own_vote_not_recorded) ? nobody : peer_.self, peer_.vote.lost};
  }
  if (is_pre_vote_ && cause_ == election_cause::death) {
    // The peer keeps its leader and its timer, so nothing is lost if that leader is alive after all.
    peer_.info("event=pre_vote term=", peer_.term(), " dead_leader=", peer_.leader);
  } else {
    peer_.info(is_pre_vote_ ? "event=pre_vote term=" : "event=election term=", peer_.term());
    peer_.set_leader(nobody);
    peer_.timer.restart(peer_.now);
  }
  const auto next = is_pre_vote_ ? count(peer_.self, true) : next_role{};
  ask_for_votes();
  return next;
}

// A candidate's own vote counts once it is durable, like any other vote.
next_role candidate::note_durable() {
  if (votes_.has_answered(peer_.self) || !peer_.disk.is_durable(peer_.vote))
    return {};
  const auto next = count(peer_.self, true);
  ask_for_votes();
  return next;
}

// A candidate requests votes only once its own is durable. A pre-vote promises nothing, so it waits for no write.
void candidate::ask_for_votes() {
  const auto heartbeat = peer_.options.times.heartbeat;
  asks_again_at_ = peer_.now + (cause_ == election_cause::death ? std::min(leader_watch::pace, heartbeat) : heartbeat);
  request_vote request;
  request.round = round_;
  request.pre_vote = is_pre_vote_;
  request.transfer = cause_ == election_cause::handover;
  request.last_log = peer_.log.last_position();
  for (const auto id : peer_.members().members())
    if (votes_.has_answered(peer_.self) && peer_.members().is_voter(id) && !votes_.has_answered(id)) {
      request.about = {peer_.group, peer_.self, id, is_pre_vote_ ? peer_.term().next() : peer_.term()};
      peer_.disk.send(request, is_pre_vote_ ? rests_on::nothing() : rests_on::term_and_vote());
    }
}

// A vote is cast in the candidate's term. A pre-vote is answered in whatever term the voter has.
//
// A vote that comes during the next pre-vote still counts, because the term is the same. For example, the voter's sync
// takes 2 s, and the candidate's timer fires after 1 s. Without this rule, every vote would come too late.
next_role candidate::handle(const vote_reply& reply) {
  const auto from = reply.about.from;
  const bool counts = peer_.members().is_voter(from) && peer_.history.hears(from) && !peer_.rolled_back.contains(from);
  if (counts && open_ && !reply.pre_vote && reply.round == open_->round && reply.about.term == peer_.term()
      && !TROUPE_MUTANT(late_votes_dropped)) {
    open_->votes.record(from, reply.granted);
    return open_->votes.is_won(peer_.members()) ? next_role{next_role::leader, cause_} : next_role{};
  }
  const bool is_current =
      reply.pre_vote == is_pre_vote_ && reply.round == round_ && (is_pre_vote_ || reply.about.term == peer_.term());
  if (is_current && peer_.clock.has_wall())
    peer_.clock.clocks.note(from, reply.wall_time, began_at_, peer_.now);
  if ((is_current && counts) || TROUPE_MUTANT(counts_stale_votes))
    return count(from, reply.granted);
  ++peer_.counters.stale_replies_dropped;
  return {};
}

// Two candidates of one term may have split the votes. The one that the other would elect retries early.
// It first waits for the remaining voters, as long again as its election has taken.
void candidate::note_rival(const request_vote& request) {
  if (is_pre_vote_ || request.pre_vote || request.about.term != peer_.term() || TROUPE_MUTANT(equal_timeouts))
    return;
  const auto own = peer_.log.last_position();
  if (own > request.last_log || (own == request.last_log && peer_.self < request.about.from))
    peer_.timer.hasten(peer_.now + leader_watch::pace + (peer_.now - began_at_));
}

next_role candidate::count(peer_id voter, bool is_granted) {
  votes_.record(voter, is_granted);
  if (!votes_.is_won(peer_.members()))
    return {};
  return {is_pre_vote_ ? next_role::candidate : next_role::leader, cause_};
}

next_role candidate::tick() {
  if (peer_.now < asks_again_at_)
    return {};
  // Those voters may have noticed the leader's death since, or their promise of a read lease may have ended.
  if (((is_pre_vote_ && cause_ == election_cause::death) || peer_.may_promise())
      && !TROUPE_MUTANT(no_retry_of_refused_votes))
    votes_.forget_refusals();
  ask_for_votes();
  return {};
}

} // namespace troupe::role
