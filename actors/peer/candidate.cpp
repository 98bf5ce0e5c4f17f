#include "actors/peer/candidate.hpp"

#include "messages/mutant_names.hpp"

namespace troupe::role {

// A candidate raises its term, votes for itself, restarts its timer, and asks the others for their votes (§5.2).
next_role candidate::start() {
  if (is_pre_vote_)
    return start_pre_vote();
  ++peer_.counters.elections_started;
  peer_.vote.current_term = peer_.term().next();
  peer_.vote.voted_for = peer_.self;
  if (TROUPE_MUTANT(own_vote_not_recorded))
    peer_.vote.voted_for = nobody;
  peer_.info("event=election term=", peer_.term());
  peer_.set_leader(nobody);
  peer_.timer.restart(peer_.now);
  ask_for_votes();
  return {};
}

// A pre-vote asks whether a majority would vote for this peer, and raises no term (thesis 9.6).
//
// For example, node 3 is cut off in term 5, and times out 20 times. Without pre-votes, it would return in term 25,
// and its first reply would depose a healthy leader. With them, it returns in term 5.
next_role candidate::start_pre_vote() {
  if (cause_ == election_cause::death) {
    // The peer keeps its leader and its timer, so nothing is lost if that leader is alive after all.
    peer_.info("event=pre_vote term=", peer_.term(), " dead_leader=", peer_.leader);
  } else {
    peer_.info("event=pre_vote term=", peer_.term());
    peer_.set_leader(nobody);
    peer_.timer.restart(peer_.now);
  }
  const auto next = count(peer_.self, true); // A pre-vote promises nothing, so it waits for no write.
  ask_for_votes();
  return next;
}

// A candidate's own vote counts once it is durable, like any other vote.
// Otherwise it could win, lose power, and then vote for a rival in the same term.
next_role candidate::note_durable() {
  if (votes_.has_answered(peer_.self) || !peer_.disk.is_durable(peer_.vote))
    return {};
  const auto next = count(peer_.self, true);
  ask_for_votes();
  return next;
}

// Sends RequestVote to each voter that has not answered. Messages may be lost, so `tick` repeats this (§5.1).
void candidate::ask_for_votes() {
  const auto heartbeat = peer_.options.times.heartbeat;
  // Thousands of groups may have lost their majority at once. So these ask ever more seldom.
  const auto pace = peer_.is_paced ? std::max(leader_watch::pace, peer_.now - began_at_) : leader_watch::pace;
  asks_again_at_ = peer_.now + (cause_ == election_cause::death ? std::min(pace, heartbeat) : heartbeat);
  if (!votes_.has_answered(peer_.self))
    return; // Its own vote is not durable yet. `note_durable` asks then.
  request_vote request;
  request.round = round_;
  request.pre_vote = is_pre_vote_;
  request.transfer = cause_ == election_cause::handover;
  request.last_log = peer_.log.last_position();
  const auto term = is_pre_vote_ ? peer_.term().next() : peer_.term();
  const auto needs = is_pre_vote_ ? rests_on::nothing() : rests_on::term_and_vote();
  for (const auto id : peer_.members().members())
    if (peer_.members().is_voter(id) && !votes_.has_answered(id)) {
      request.about = {peer_.group, peer_.self, id, term};
      peer_.disk.send(request, needs);
    }
}

// A reply counts only for the attempt that asked for it. For example, node 2's vote in term 4 arrives during term 5.
// Node 2 may have voted for a rival in term 5. If the old vote counted, both candidates could win that term.
next_role candidate::handle(const vote_reply& reply) {
  const auto from = reply.about.from;
  const bool is_from_voter =
      peer_.members().is_voter(from) && peer_.history.hears(from) && !peer_.rolled_back.contains(from);
  if (is_from_voter && answers_open_election(reply) && !TROUPE_MUTANT(late_votes_dropped))
    return count_late_vote(from, reply.granted);
  const bool is_current = answers_this_attempt(reply);
  if (is_current && peer_.clock.has_wall())
    peer_.clock.clocks.note(from, reply.wall_time, began_at_, peer_.now);
  const bool counts = is_current && is_from_voter;
  if (counts || TROUPE_MUTANT(counts_stale_votes))
    return count(from, reply.granted);
  ++peer_.counters.stale_replies_dropped;
  return {};
}

// A vote is cast in the candidate's term. A pre-vote is answered in whatever term the voter has.
bool candidate::answers_this_attempt(const vote_reply& reply) const {
  return reply.pre_vote == is_pre_vote_ && reply.round == round_ && (is_pre_vote_ || reply.about.term == peer_.term());
}

// A majority of votes makes a leader (§5.2). Any two majorities share a voter, who votes once.
// So a term has at most one leader.
// A majority of pre-votes only starts the election.
next_role candidate::count(peer_id voter, bool is_granted) {
  votes_.record(voter, is_granted);
  if (!votes_.is_won(peer_.members()))
    return {};
  return {is_pre_vote_ ? next_role::candidate : next_role::leader, cause_};
}

// A vote that comes during the next pre-vote still counts, because the term is the same. For example, the voter's sync
// takes 2 s, and the candidate's timer fires after 1 s. Without this rule, every vote would come too late.
bool candidate::answers_open_election(const vote_reply& reply) const {
  return open_ && !reply.pre_vote && reply.round == open_->round && reply.about.term == peer_.term();
}

next_role candidate::count_late_vote(peer_id voter, bool is_granted) {
  if (open_->votes.has_answered(voter))
    return {};
  open_->votes.record(voter, is_granted);
  if (open_->votes.is_won(peer_.members()))
    return {next_role::leader, cause_};
  part_from_rivals(peer_.now - open_->began_at);
  return {};
}

// A slow voter's pre-votes wait for the sync of its vote. So they reach all candidates at one instant, whatever their
// timeouts were. For example, nodes 4 and 5 have split term 7, and node 1 syncs for 3 s. Both would then stand in
// term 8, and split it, too. So a candidate that gets such a late answer gives up its pre-vote, and waits 0 to 3 s.
void candidate::part_from_rivals(duration late) {
  if (late < peer_.options.times.election_timeout_min || TROUPE_MUTANT(candidates_stay_together))
    return;                    // No rival's timeout has passed yet.
  round_ = ++peer_.vote_round; // The pre-votes that follow that answer are stale now.
  asks_again_at_ = instant::max();
  peer_.timer.scatter(peer_.now, late);
}

// Two candidates of one term may have split the votes. The one with the newer log, or the lower id, retries early.
// It first waits for the remaining voters, as long again as its election has taken.
// The paper leaves this to the random timeouts (§5.2). That works, too, but costs a whole timeout without a leader.
void candidate::note_rival(const request_vote& request) {
  const bool is_same_election = !is_pre_vote_ && !request.pre_vote && request.about.term == peer_.term();
  if (!is_same_election || TROUPE_MUTANT(equal_timeouts))
    return;
  const auto own = peer_.log.last_position();
  const bool goes_first = own > request.last_log || (own == request.last_log && peer_.self < request.about.from);
  if (goes_first)
    peer_.timer.hasten(peer_.now + leader_watch::pace + (peer_.now - began_at_));
}

next_role candidate::tick() {
  if (peer_.now < asks_again_at_)
    return {};
  // A voter that has refused may have noticed the leader's death since, or its promise of a read lease may have ended.
  const bool may_refusals_end = (is_pre_vote_ && cause_ == election_cause::death) || peer_.may_promise();
  if (may_refusals_end && !TROUPE_MUTANT(no_retry_of_refused_votes))
    votes_.forget_refusals();
  ask_for_votes();
  return {};
}

} // namespace troupe::role
