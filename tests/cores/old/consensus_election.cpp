// Elections (paper §5.2; pre-vote, thesis 9.6; leader stickiness, thesis 4.2.3). See consensus.hpp.
#include "tests/cores/old/consensus.hpp"

#include "actors/peer/vote.hpp"
#include "messages/mutant.hpp"
#include "troupe/assert.hpp"

namespace troupe::old {

// One transition for everything that an election due means (N13): role, leader hint, term, vote, timer. Who merely asks
// whether it might replace a dead leader goes on naming that one, and running for the place of one that is silent falls
// due when it would have: nothing is lost if the links were wrong.
void consensus::become_candidate(bool pre_vote, election_cause cause, instant now, peer_output& out) {
  const bool only_asks = pre_vote && cause == election_cause::death;
  if (!only_asks)
    set_leader(nobody, out);
  candidate_role running;
  running.pre_vote = pre_vote;
  running.cause = cause;
  running.round = ++round_;
  if (pre_vote) {
    running.votes.record(self_, true); // Promises nothing, so nothing need be durable.
  } else {
    ++counters_.elections_started;
    vote_.current_term = vote_.current_term.next();
    vote_.voted_for = TROUPE_MUTANT(E3) ? nobody : self_;
  }
  std::string event = pre_vote ? "event=pre_vote term=" : "event=election term=";
  event += std::to_string(vote_.current_term.value());
  if (only_asks)
    event += " dead_leader=" + std::to_string(leader_.value());
  out.facts.push_back({fact::weight::info, std::move(event)});
  role_ = std::move(running);
  if (!only_asks)
    timer_.restart(now); // On entering the vote phase, too.
  settle(now, out);
  ask_for_votes(now, out);
  count_votes(now, out);
}

void consensus::ask_for_votes(instant now, peer_output& out) {
  auto& running = std::get<candidate_role>(role_);
  running.resend_at = now
      + (running.cause == election_cause::death ? std::min(leader_watch::pace, options_.times.heartbeat)
                                                : options_.times.heartbeat);
  // Its own vote first: nobody is asked before it is durable (N10, E3).
  if (!running.pre_vote && !running.votes.has_answered(self_))
    return;
  for (auto member : members().members()) {
    if (member == self_ || !members().is_voter(member) || running.votes.has_answered(member))
      continue;
    request_vote request;
    request.about = to(member);
    if (running.pre_vote)
      request.about.term = vote_.current_term.next();
    request.round = running.round;
    request.pre_vote = running.pre_vote;
    request.transfer = running.cause == election_cause::handover;
    request.last_log = log_.last_position();
    say(request, out);
  }
}

void consensus::count_votes(instant now, peer_output& out) {
  const auto& running = std::get<candidate_role>(role_);
  if (!running.votes.is_won(members()))
    return;
  if (running.pre_vote)
    become_candidate(false, running.cause, now, out);
  else
    become_leader(now, out);
}

void consensus::handle(const timeout_now& request, instant now, peer_output& out) {
  const bool is_of_leader = request.about.term == vote_.current_term && request.about.from == leader_;
  if (life_ != life::active || !is_of_leader || !history_.may_run(self_) || !can_vote() || is_disk_stalled(now))
    return;
  become_candidate(false, election_cause::handover, now, out);
}

// -- a leader whose process has ended --------------------------------------------------------------------------------

void consensus::handle(const link_sighting& seen, instant now, peer_output& out) {
  watch_.note(seen, now); // Links may be there before this peer begins.
  if (auto* leading = std::get_if<leader_role>(&role_);
      leading && seen.what == link_sight::inward_closed && leading->members.contains(seen.peer))
    leading->members.at(seen.peer).has_hung_up = true;
  if (life_ == life::active && now >= replaces_leader_at())
    replace_dead_leader(now, out);
}

instant consensus::replaces_leader_at() const {
  return leader_ != nobody && std::holds_alternative<follower_role>(role_) ? watch_.runs_at() : instant::max();
}

void consensus::replace_dead_leader(instant now, peer_output& out) {
  if (!history_.may_run(self_) || !can_vote() || is_disk_full_ || is_disk_stalled(now))
    return watch_.stand_aside();
  become_candidate(true, election_cause::death, now, out);
}

bool consensus::can_vote() const {
  return vote_.lost == 0 || TROUPE_MUTANT(L1);
}

// No read rests on this: a leader answers one only when a quorum has echoed a round begun after it came
// (read_index.hpp), and among them is one who echoes no more once it has voted for the next leader. So whom a follower
// protects, and for how long, decides how calm a cluster is, and never what is true.
bool consensus::is_sticky(const request_vote& request, instant now) const {
  if (request.transfer || TROUPE_MUTANT(E6))
    return false;
  if (is_leader())
    return true;
  const auto* following = std::get_if<follower_role>(&role_);
  return following && following->heard_leader_at
      && now - *following->heard_leader_at < options_.times.election_timeout_min && !watch_.is_dead(now);
}

void consensus::handle(const request_vote& request, instant now, peer_output& out) {
  if (life_ != life::active)
    return;
  vote_reply reply;
  reply.round = request.round;
  reply.pre_vote = request.pre_vote;
  if (request.pre_vote && can_vote() && would_grant_vote(vote_, log_.last_position(), request))
    watch_.let_run(now);
  // A peer that hears its leader, or leads, gives no vote away, and adopts no term from one who asks for it: a member
  // that was cut off must not depose a healthy leader (E6). Nor from one who is no member (E13).
  // Once members change, the candidate's log may make it a voter before this one does.
  const bool may_be_voter = history_.committed().version > 0 || members().is_voter(request.about.from);
  if (history_.hears(request.about.from) && may_be_voter && !is_sticky(request, now)) {
    if (request.pre_vote) {
      reply.granted = can_vote() && would_grant_vote(vote_, log_.last_position(), request);
    } else {
      if (request.about.term > vote_.current_term)
        adopt_term(request.about.term, now, out);
      reply.granted = can_vote() && may_grant_vote(vote_, log_.last_position(), request);
      if (reply.granted) {
        vote_.voted_for = request.about.from;
        timer_.restart(now); // Only a granted vote, or a valid leader, refreshes the clock (N11).
      }
    }
  }
  settle(now, out);
  reply.about = to(request.about.from);
  say(reply, out);
}

void consensus::handle(const vote_reply& reply, instant now, peer_output& out) {
  if (life_ != life::active)
    return;
  if (reply.about.term > vote_.current_term && history_.hears(reply.about.from)
      && !(TROUPE_MUTANT(E5) && reply.pre_vote)) {
    adopt_term(reply.about.term, now, out);
    settle(now, out);
    return;
  }
  auto* running = std::get_if<candidate_role>(&role_);
  // A real vote is cast in the candidate's term; a pre-vote is answered in whatever term the voter is in.
  const bool is_current = running && reply.pre_vote == running->pre_vote && reply.round == running->round
      && (running->pre_vote || reply.about.term == vote_.current_term) && members().is_voter(reply.about.from)
      && history_.hears(reply.about.from);
  if (!is_current && !(TROUPE_MUTANT(E10) && running)) {
    ++counters_.stale_replies_dropped;
    return;
  }
  running->votes.record(reply.about.from, reply.granted);
  count_votes(now, out);
  settle(now, out);
}

} // namespace troupe::old
