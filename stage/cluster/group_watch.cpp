#include "stage/cluster/group_watch.hpp"

#include "messages/text.hpp"
#include "stage/cluster/world.hpp"

#include <algorithm>

namespace troupe {

group_watch::group_watch(stage_world& world, group_id id, const membership& founders)
    : world_{world}, id_{id}, founders_{founders}, checker_{world.runtime().judge(), founders},
      pair_reads_{checker_, world.knobs().peers.times.read_lease > duration::zero()}, windows_{
                                                                                          world.runtime().judge(),
                                                                                          world.knobs().peers.limits} {
  const auto& knobs = world.knobs();
  checker_.bound_uncommitted(
      std::max(knobs.peers.limits.uncommitted_bytes, knobs.most_in_a_batch * (knobs.value_bytes + 100)));
  for (const auto& [member, record] : founders.members) {
    disks_[member] = checker_.disk_of(member).get();
    replicas_[member] = {};
  }
}

void group_watch::add_spare(peer_id id) {
  checker_.add_spare(id);
  disks_[id] = checker_.disk_of(id).get();
  replicas_[id] = {};
}

// -- lives -----------------------------------------------------------------------------------------------------------

void group_watch::begins(peer_id id, bool keeps_leases) {
  checker_.service_begins(id);
  at(id).told_commit = at(id).applied = {};
  if (!keeps_leases)
    leases_.forget(id);
}

void group_watch::applies(peer_id id, const command& what) {
  checker_.delivers(id, what.index, what.term, what.content);
  if (!world_.runtime().judge().failed())
    at(id).applied = what.index;
}

void group_watch::is_killed(peer_id id) {
  if (leader() != id)
    return;
  world_.marks().hit(sometimes::leader_killed);
  leader_killed_at_ = world_.runtime().now();
}

void group_watch::crashes(peer_id id) {
  if (has_won_its_term(id)) {
    if (disk(id).last_written() > checker_.committed())
      world_.marks().hit(sometimes::leader_crashes_with_open_commands);
  } else if (disk(id).vote().voted_for == id) {
    world_.marks().hit(sometimes::candidate_crashes);
  } else if (disk(id).last_written() > disk(id).last()) {
    world_.marks().hit(sometimes::follower_crashes_before_its_sync);
  }
}

// -- leaders ---------------------------------------------------------------------------------------------------------

peer_id group_watch::leader() const {
  for (auto led = leaders_.rbegin(); led != leaders_.rend(); ++led)
    if (const auto id = led->second.leader; world_.is_alive(id) && disk(id).vote().current_term == led->first)
      return id;
  return nobody;
}

bool group_watch::has_won_its_term(peer_id id) const {
  const auto led = leaders_.find(disk(id).vote().current_term);
  return led != leaders_.end() && led->second.leader == id;
}

bool group_watch::has_risen(peer_id id, term_number term) const {
  const auto led = leaders_.find(term);
  return led != leaders_.end() && led->second.leader == id && led->second.life == world_.life(id);
}

bool group_watch::is_deposed(peer_id id) const {
  return world_.is_alive(id) && has_won_its_term(id) && leaders_.rbegin()->second.leader != id;
}

void group_watch::note_leader(peer_id id, term_number term) {
  if (!leaders_.emplace(term, leadership{id, world_.life(id)}).second) {
    if (last_term() > term)
      world_.marks().hit(sometimes::two_leaders_at_once);
    return;
  }
  const auto killed = std::exchange(leader_killed_at_, std::nullopt);
  if (killed && world_.runtime().now() - *killed < world_.knobs().options_of(id).times.election_timeout_min / 2)
    world_.marks().hit(sometimes::dead_leader_replaced);
  if (id_ == no_group)
    world_.note(
        trace_event::kind::rises, id, [&] { return "leads term " + text(term); }, term);
}

// -- messages --------------------------------------------------------------------------------------------------------

// Any node's router may forward to a data group.
void group_watch::leaves(const peer_message& message) {
  if (replicas_.contains(about(message).from))
    checker_.leaves(message);
}

void group_watch::is_sent(const peer_message& message) {
  auto& runtime = world_.runtime();
  observe(message);
  if (const auto broken = pair_reads_.leaves(message))
    runtime.judge().fail(*broken);
  if (const auto broken = leases_.leaves(message, runtime.now()))
    runtime.judge().fail(*broken);
  if (const auto* append = std::get_if<append_entries>(&message)) {
    windows_.leaves(*append);
    const auto broken = world_.clocks().check(*append, world_.true_time());
    // A change of members may leave one voter.
    if (broken && (id_ != no_group || world_.identities().members_at(append->about.from).version == 0))
      runtime.judge().fail(*broken);
  } else if (const auto* piece = std::get_if<install_snapshot>(&message)) {
    windows_.leaves(*piece);
  }
}

void group_watch::arrives(std::uint64_t number, const peer_message& message) {
  const auto& [group, from, to, term] = about(message);
  const auto now = world_.runtime().now();
  auto& marks = world_.marks();
  leases_.arrives(message, now);
  pair_reads_.arrives(message);
  if (!world_.is_alive(from))
    marks.hit(sometimes::message_after_its_sender_died);
  if (const auto* append = std::get_if<append_entries>(&message)) {
    at(to).told_commit = std::max(at(to).told_commit, append->commit);
  } else if (const auto* reply = std::get_if<append_reply>(&message)) {
    note_reply(*reply);
  } else if (std::holds_alternative<snapshot_reply>(message)) {
    at(from).caught_up_at = at(from).followed_until[to] = now;
  } else if (std::holds_alternative<forward>(message) && replicas_.contains(from)) {
    auto& last = at(from).passed_on[to];
    at(from).overtaken += number < last ? 1 : 0;
    last = std::max(last, number);
  }
  const bool is_reply = std::holds_alternative<append_reply>(message) || std::holds_alternative<vote_reply>(message);
  if (is_reply && term < disk(to).vote().current_term)
    marks.hit(sometimes::reply_of_an_earlier_term);
}

void group_watch::note_reply(const append_reply& reply) {
  windows_.arrives(reply);
  if (reply.times.lease > duration::zero())
    world_.marks().hit(sometimes::lease_promised);
  auto& follower = at(reply.about.from);
  const auto now = follower.followed_until[reply.about.to] = world_.runtime().now();
  if (reply.success && std::exchange(follower.acknowledged, reply.match) < reply.match
      && reply.match.value() + most_entries_behind < disk(reply.about.to).last_written().value())
    follower.caught_up_at = now;
}

void group_watch::observe(const peer_message& message) {
  const auto& envelope = about(message);
  auto& marks = world_.marks();
  if (const auto* append = std::get_if<append_entries>(&message)) {
    note_leader(envelope.from, envelope.term);
    at(envelope.from).led_until = world_.runtime().now();
    at(envelope.from).told_commit = std::max(at(envelope.from).told_commit, append->commit);
    if (append->commit > log_index{} && append->previous.term < envelope.term
        && append->commit > append->previous.index)
      marks.hit(sometimes::old_entry_committed_by_a_new_one);
  } else if (const auto* reply = std::get_if<append_reply>(&message)) {
    if (!reply->success && reply->conflict.term == term_number{})
      marks.hit(sometimes::append_refused_by_a_short_log);
    else if (!reply->success)
      marks.hit(sometimes::append_refused_by_another_term);
    if (reply->is_full)
      marks.hit(sometimes::full_follower);
  } else if (const auto* vote = std::get_if<vote_reply>(&message)) {
    if (!vote->granted)
      marks.hit(vote->pre_vote ? sometimes::pre_vote_refused : sometimes::vote_refused);
  } else if (const auto* request = std::get_if<request_vote>(&message)) {
    if (const auto term = disk(envelope.from).vote().current_term;
        request->pre_vote && has_risen(envelope.from, term)) {
      marks.hit(sometimes::leader_steps_down_in_its_term);
      leaders_.at(term).life = 0;
    }
    if (!request->pre_vote && !leaders_.contains(envelope.term.before()) && envelope.term > term_number{1})
      marks.hit(sometimes::election_without_winner);
  } else if (const auto* piece = std::get_if<install_snapshot>(&message)) {
    note_leader(envelope.from, envelope.term);
    marks.hit(sometimes::snapshot_sent);
    if (piece->bytes.empty())
      questions_.emplace(envelope.to, piece->number);
  } else if (const auto* stored = std::get_if<snapshot_reply>(&message)) {
    if (stored->is_installed)
      marks.hit(sometimes::snapshot_installed);
    else if (questions_.erase({envelope.from, stored->number}) > 0 && stored->received_bytes > 0)
      marks.hit(sometimes::snapshot_resumed);
  } else if (std::holds_alternative<timeout_now>(message)) {
    marks.hit(sometimes::leadership_handed_over);
  } else if (std::holds_alternative<forward>(message)) {
    marks.hit(sometimes::command_passed_on);
  }
}

} // namespace troupe
