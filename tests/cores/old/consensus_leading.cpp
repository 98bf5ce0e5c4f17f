// What a leader does: proposals, commitment, reads, its lease. See consensus.hpp.
#include "tests/cores/old/consensus.hpp"

#include "actors/peer/quorum.hpp"
#include "messages/mutant.hpp"
#include "troupe/assert.hpp"

#include <algorithm>

namespace troupe::old {

void consensus::become_leader(instant now, peer_output& out) {
  give_up_reception(out);
  leader_role leading;
  leading.before_term = log_.last_index();
  leading.recent_commit = leading.before_term;
  leading.stamped_at = leading.recent_commit_at = now;
  leading.log_time = log_.last_time();
  leading.look_at = now + options_.times.heartbeat;
  for (auto member : members().members())
    if (member != self_)
      leading.members.emplace(member, member_progress{.incarnation = 1, .sent_at = now, .has_hung_up = true});
  out.lead_from = log_.last_position();
  role_ = std::move(leading);
  set_leader(self_, out);
  if (options_.term_start_no_op) {
    entry_block_builder no_op;
    no_op.add(entry_kind::no_op, {});
    (void)append_as_leader(no_op.take(), now);
  }
  tell_replicators(now, out);
  flush(now, out);
}

// -- proposals -------------------------------------------------------------------------------------------------------

proposal_result consensus::propose(entry_block block, instant now) {
  if (life_ != life::active || !is_leader())
    return {std::nullopt, life_ == life::stopped ? refusal::stopped : refusal::no_leader};
  if (is_handing_over())
    return {std::nullopt, refusal::no_leader};
  if (block.payload.size() > options_.limits.proposal_bytes)
    return {std::nullopt, refusal::too_large};
  if (uncommitted_bytes_ + block.payload.size() > options_.limits.uncommitted_bytes && !uncommitted_.empty()
      && !TROUPE_MUTANT(R8))
    return {std::nullopt, refusal::busy};
  if (!has_room_at_quorum(now))
    return {std::nullopt, refusal::busy};
  return {append_as_leader(std::move(block), now), {}};
}

// What a quorum has no room for would wait, and its clients with it, for as long as disks are full. Once one is, those
// who are not heard of count as little: with nothing full they would be a quorum that is lost, which is noticed as
// such.
bool consensus::has_room_at_quorum(instant now) const {
  if (is_disk_full_)
    return false;
  const auto& known = std::get<leader_role>(role_).members;
  if (std::none_of(known.begin(), known.end(), [](const auto& each) { return each.second.is_disk_full; }))
    return true;
  const auto oldest_contact = now - options_.times.election_timeout_max;
  return is_quorum(members(), [&](peer_id id) {
    return id == self_ || (!known.at(id).is_disk_full && known.at(id).sent_at > oldest_contact);
  });
}

log_position consensus::append_as_leader(entry_block block, instant now) {
  auto batch = entry_batch::stamp(std::move(block), vote_.current_term, log_.last_index().next(), log_time(now));
  const log_position first{batch.term(), batch.first()};
  uncommitted_bytes_ += batch.size_bytes();
  uncommitted_.emplace_back(batch.last(), batch.size_bytes());
  log_.append(batch);
  unflushed_.push_back(std::move(batch));
  return first;
}

std::int64_t consensus::log_time(instant now) {
  auto& leading = std::get<leader_role>(role_);
  const auto elapsed = std::chrono::duration_cast<std::chrono::microseconds>(now - leading.stamped_at).count();
  auto time = leading.log_time + elapsed;
  if (options_.wall_clock)
    time = std::max(options_.wall_clock(), time - elapsed / 100);
  leading.stamped_at += std::chrono::microseconds{elapsed};
  return leading.log_time = time;
}

std::optional<refusal> consensus::begin_read(std::uint64_t ticket, instant now) {
  auto* leading = std::get_if<leader_role>(&role_);
  if (life_ == life::stopped)
    return refusal::stopped;
  if (!leading || is_handing_over())
    return refusal::no_leader;
  if (leading->reads.size() >= options_.limits.waiting_reads)
    return refusal::busy;
  leading->reads.add(ticket, now);
  return std::nullopt;
}

bool consensus::wants_flush() const {
  const auto* leading = leadership();
  return leading && (!unflushed_.empty() || leading->reads.has_fresh());
}

void consensus::flush(instant now, peer_output& out) {
  auto* leading = std::get_if<leader_role>(&role_);
  if (life_ != life::active || !leading)
    return;
  const bool new_round = leading->reads.open_round(own_term_commit());
  settle(now, out);
  if (new_round) {
    tell_replicators(now, out);
    confirm_reads(out); // A leader alone is its own quorum.
  }
}

leader_news& consensus::tell_replicators(instant now, peer_output& out) {
  const auto& leading = std::get<leader_role>(role_);
  if (!out.news)
    out.news.emplace();
  out.news->lease_until = lease_until(now);
  out.news->commit = commit_;
  out.news->last = log_.last_index();
  out.news->read_round = leading.reads.round();
  return *out.news;
}

// -- what followers prove --------------------------------------------------------------------------------------------

bool consensus::admit(const append_reply& reply, instant now, peer_output& out) {
  return admit_reply(reply.about, reply.incarnation, reply.lost, now, out);
}

bool consensus::admit(const snapshot_reply& reply, instant now, peer_output& out) {
  return admit_reply(reply.about, reply.incarnation, reply.lost, now, out);
}

bool consensus::admit_reply(const envelope& about, std::uint32_t incarnation, std::uint64_t lost, instant now,
                            peer_output& out) {
  if (life_ != life::active)
    return false;
  if (about.term > vote_.current_term && history_.hears(about.from)) {
    adopt_term(about.term, now, out);
    settle(now, out);
    return false;
  }
  if (is_current(about.from, about.term, incarnation) && history_.hears(about.from)) {
    auto& member = std::get<leader_role>(role_).members.at(about.from);
    member.has_hung_up = false;
    if (lost == 0 || lost == member.repair.lost) {
      // Answers may overtake each other: what names this loss after it was said to be repaired is of before.
      member.has_say = member.has_say || lost == 0;
      return true;
    }
    // What it has proven it may not have any more; and what it proved before and is still under way is of a replicator
    // of the past.
    member.match = {};
    member.repair = {lost, log_.last_index()};
    member.has_say = false;
    out.facts.push_back({fact::weight::warn,
                         "event=follower_lost follower=" + std::to_string(about.from.value())
                             + " repaired_at=" + std::to_string(member.repair.until.value())});
    out.renew = about.from;
    return false;
  }
  ++counters_.stale_replies_dropped;
  return false;
}

bool consensus::is_current(peer_id follower, term_number term, std::uint32_t incarnation) const {
  const auto* leading = leadership();
  if (!leading || term != vote_.current_term)
    return false;
  const auto known = leading->members.find(follower);
  return known != leading->members.end() && known->second.incarnation == incarnation;
}

repair consensus::repair_of(peer_id follower) const {
  return std::get<leader_role>(role_).members.at(follower).repair;
}

leader_news consensus::news_for(peer_id follower, leader_news news) const {
  news.spare = std::get<leader_role>(role_).members.at(follower).spare;
  return news;
}

std::uint32_t consensus::renew_incarnation(peer_id follower) {
  return ++std::get<leader_role>(role_).members.at(follower).incarnation;
}

void consensus::renew_lease(instant now, peer_output& out) {
  if (life_ == life::active && is_leader())
    tell_replicators(now, out);
}

void consensus::handle(const follower_heard& report, instant now, peer_output& out) {
  if (!is_current(report.follower, report.term, report.incarnation)) {
    ++counters_.stale_replies_dropped;
    return;
  }
  auto& leading = std::get<leader_role>(role_);
  auto& known = leading.members.at(report.follower);
  TROUPE_ASSERT(report.match <= log_.last_index(), "a follower proves only what it was sent",
                "peer " + std::to_string(report.follower.value()) + " is said to have entry "
                    + std::to_string(report.match.value()) + ", and the log ends at "
                    + std::to_string(log_.last_index().value()));
  // Those who made up the newest quorum stay needed until a newer one forms: so a quorum is always served at once.
  if (report.match > known.match)
    known.spare.writes = report.match <= commit_ && now >= known.reads_until;
  if (report.read_round > known.read_round)
    known.spare.reads = report.read_round <= leading.acknowledged_round;
  known.match = std::max(known.match, report.match);
  known.sent_at = std::max(known.sent_at, report.sent_at);
  known.read_round = std::max(known.read_round, report.read_round);
  known.is_disk_full = report.is_disk_full;
  advance_commit(out);
  confirm_reads(out);
  if (out.commit_advanced)
    tell_replicators(now, out);
  go_on_handing_over(now, out);
  go_on_changing_members(now, out);
}

// Commits what a quorum holds durably, by counting entries of the leader's own term only (§5.4.2, Figure 8, R1). The
// leader's own share is what its own disk has confirmed (R11).
void consensus::advance_commit(peer_output& out) {
  const auto& leading = std::get<leader_role>(role_);
  const auto match_of = [&](peer_id id) {
    return id == self_ ? (TROUPE_MUTANT(R11) ? log_.last_index() : writes_.durable_last())
                       : leading.members.at(id).match;
  };
  const auto held = TROUPE_MUTANT(M11) ? majority_value(members().incoming, match_of) : quorum_value(members(), match_of);
  if (held <= commit_ || (log_.term_at(held) != vote_.current_term && !TROUPE_MUTANT(R1)))
    return;
  set_commit(held, out);
  while (!uncommitted_.empty() && uncommitted_.front().first <= commit_) {
    uncommitted_bytes_ -= uncommitted_.front().second;
    uncommitted_.pop_front();
  }
}

std::optional<log_index> consensus::own_term_commit() const {
  return commit_ > std::get<leader_role>(role_).before_term || TROUPE_MUTANT(Q2) ? std::optional{commit_}
                                                                                 : std::nullopt;
}

void consensus::confirm_reads(peer_output& out) {
  auto& leading = std::get<leader_role>(role_);
  const auto acknowledged = quorum_value(
      members(), [&](peer_id id) { return id == self_ ? leading.reads.round() : leading.members.at(id).read_round; });
  leading.acknowledged_round = acknowledged;
  for (auto& read : leading.reads.confirm(TROUPE_MUTANT(Q1) ? leading.reads.round() : acknowledged, own_term_commit()))
    out.confirmed_reads.push_back(read);
}

// -- staying a leader ------------------------------------------------------------------------------------------------

// Law 5: replicators may speak until then. An idle disk is alive; one that owes an answer has until the minimum
// election timeout, and longer for a large entry. A full one may owe it for as long as there is no room, and that is no
// reason to go: a leader with a full disk takes nothing that it would have to write, answers reads, and hands over as
// soon as anybody has room.
instant consensus::lease_until(instant now) const {
  const auto silent_since = is_disk_full_ ? std::nullopt : writes_.silent_since();
  const auto usual = now + options_.times.election_timeout_min;
  return silent_since ? std::min(usual, *silent_since + options_.times.election_timeout_min * writes_.patience()) : usual;
}

std::optional<instant> consensus::leader_heard_at(instant now) const {
  if (const auto* leading = leadership(); leading && own_term_commit())
    return quorum_value(members(), [&](peer_id id) { return id == self_ ? now : leading->members.at(id).sent_at; });
  return up_to_date_at_;
}

void consensus::note_reader(peer_id follower, instant now) {
  if (auto* leading = std::get_if<leader_role>(&role_); leading && leading->members.contains(follower)) {
    leading->members.at(follower).reads_until = now + options_.times.heartbeat;
    leading->members.at(follower).spare.writes = false;
  }
}

void consensus::look_after_leadership(instant now, bool was_paused, peer_output& out) {
  auto& leading = std::get<leader_role>(role_);
  if (now < leading.look_at)
    return;
  leading.look_at = now + options_.times.heartbeat;

  if (now >= lease_until(now)) {
    out.facts.push_back(
        {fact::weight::warn, std::string{"event=step_down reason="} + (was_paused ? "paused" : "disk_stalled")});
    become_follower(nobody, now, out);
    return;
  }
  const auto oldest_contact = now - options_.times.election_timeout_max;
  const bool in_touch =
      is_quorum(members(), [&](peer_id id) { return id == self_ || leading.members.at(id).sent_at > oldest_contact; });
  if (!in_touch && !TROUPE_MUTANT(E8)) {
    out.facts.push_back(
        {fact::weight::warn, std::string{"event=step_down reason="} + (was_paused ? "paused" : "no_quorum")});
    become_follower(nobody, now, out);
    return;
  }
  if (yield_when_full(now, out))
    return;
  for (auto ticket : leading.reads.expire(now - options_.client_deadline))
    out.failed_reads.push_back({ticket, refusal::not_ready});
  if (now - leading.recent_commit_at >= options_.times.election_timeout_min) {
    leading.recent_commit = std::max(leading.recent_commit, commit_);
    leading.recent_commit_at = now;
  }
  tell_replicators(now, out);
  go_on_handing_over(now, out);
}

// A leader whose disk is full can take no commands. It hands over to a follower that has room, all entries (thesis
// 3.10) and its say; as long as there is none it goes on, and reads with it.
bool consensus::yield_when_full(instant now, peer_output& out) {
  if (!is_disk_full_)
    return false;
  const auto& known = std::get<leader_role>(role_).members;
  const auto heir = std::find_if(known.begin(), known.end(),
                                 [&](const auto& each) { return can_take_over(each.first, each.second, now); });
  if (heir == known.end())
    return false;
  out.facts.push_back(
      {fact::weight::warn, "event=step_down reason=disk_full heir=" + std::to_string(heir->first.value())});
  say(timeout_now{to(heir->first)}, out);
  become_follower(nobody, now, out);
  return true;
}

bool consensus::can_take_over(peer_id id, const member_progress& member, instant now) const {
  return members().is_voter(id) && !member.is_disk_full && member.has_say && member.match == log_.last_index()
      && member.sent_at > now - options_.times.election_timeout_max;
}

std::string consensus::hand_over(peer_id wanted, instant now, peer_output& out) {
  auto* leading = std::get_if<leader_role>(&role_);
  if (life_ != life::active || !leading)
    return "this node does not lead";
  if (wanted == self_)
    return "this node leads already";
  const auto& known = leading->members;
  if (wanted != nobody && !members().is_voter(wanted))
    return "node " + std::to_string(wanted.value()) + " is no voting member";
  const auto is_fit = [&](const auto& each) {
    const auto& [id, member] = each;
    return members().is_voter(id) && (wanted == nobody || id == wanted) && !member.is_disk_full && member.has_say
        && member.sent_at > now - options_.times.election_timeout_max;
  };
  if (std::none_of(known.begin(), known.end(), is_fit))
    return wanted == nobody
        ? "no other voting member could lead now: none answers, or their disks are full or damaged"
        : "node " + std::to_string(wanted.value())
            + " could not lead now: it does not answer, or its disk is full or damaged";
  if (leading->leaving) {
    leading->leaving->wanted = wanted; // Who asks again gets no more time: clients wait.
  } else {
    leading->leaving = handover{wanted, now + options_.times.election_timeout_max};
    out.facts.push_back({fact::weight::info, "event=handing_over"});
  }
  go_on_handing_over(now, out);
  settle(now, out);
  return {};
}

void consensus::go_on_handing_over(instant now, peer_output& out) {
  auto* leading = std::get_if<leader_role>(&role_);
  if (!leading || !leading->leaving)
    return;
  auto& leaving = *leading->leaving;
  if (now >= leaving.until) {
    out.facts.push_back({fact::weight::warn, "event=handover_failed why=\"nobody took over in time\""});
    leading->leaving.reset();
    return;
  }
  const bool awaits_election = leaving.heir != nobody && now < leaving.asked_at + options_.times.election_timeout_max;
  if (awaits_election || commit_ != log_.last_index() || leading->reads.size() > 0)
    return;
  // Another one than the last time, if there is one.
  const auto& known = leading->members;
  const auto find_behind = [&](peer_id last) {
    return std::find_if(known.begin(), known.end(), [&](const auto& each) {
      return each.first > last && (leaving.wanted == nobody || each.first == leaving.wanted)
          && can_take_over(each.first, each.second, now);
    });
  };
  auto heir = find_behind(leaving.heir);
  if (heir == known.end())
    heir = find_behind(nobody);
  if (heir == known.end())
    return;
  if (leaving.heir == nobody)
    leaving.until = now + 3 * options_.times.election_timeout_max; // Two elections may fail.
  leaving.heir = heir->first;
  leaving.asked_at = now;
  out.facts.push_back({fact::weight::info, "event=hands_over heir=" + std::to_string(leaving.heir.value())});
  say(timeout_now{to(leaving.heir)}, out);
}

void consensus::abandon_reads(leader_role& leading, refusal why, peer_output& out) {
  for (auto ticket : leading.reads.abandon())
    out.failed_reads.push_back({ticket, why});
}

} // namespace troupe::old
