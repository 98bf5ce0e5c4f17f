#include "app/cli/play/narrator.hpp"

#include "actors/peer/append.hpp"
#include "actors/peer/quorum.hpp"
#include "messages/node_events.hpp"
#include "messages/phrases.hpp"
#include "messages/text.hpp"

namespace troupe::playing {

namespace {

std::string entries(log_index first, log_index last) {
  return first == last ? "entry " + text(last) : "entries " + text(first) + " to " + text(last);
}

std::string listed(const std::vector<peer_id>& ids) {
  std::string all;
  for (const auto id : ids)
    all += (all.empty() ? "" : ", ") + text(id);
  return all;
}

std::string fields(const request_vote& m) {
  return std::string{m.pre_vote ? "PreVote" : "RequestVote"} + ": lastLogIndex " + text(m.last_log.index)
      + ", lastLogTerm " + text(m.last_log.term);
}
std::string fields(const vote_reply& m) {
  return std::string{m.pre_vote ? "PreVote" : "RequestVote"} + (m.granted ? " reply: granted" : " reply: refused");
}
std::string fields(const append_entries& m) {
  return "AppendEntries: "
      + (m.batches.empty() ? "heartbeat" : entries(m.previous.index.next(), m.batches.back().last()))
      + ", prevLogIndex " + text(m.previous.index) + ", prevLogTerm " + text(m.previous.term) + ", leaderCommit "
      + text(m.commit);
}
std::string fields(const append_reply& m) {
  return m.success ? "AppendEntries reply: success up to index " + text(m.match) : "AppendEntries reply: refused";
}
std::string fields(const install_snapshot& m) {
  return "InstallSnapshot: lastIncludedIndex " + text(m.at.index);
}
std::string fields(const snapshot_reply& m) {
  return m.is_installed ? "InstallSnapshot reply: installed" : "InstallSnapshot reply: more, please";
}
std::string fields(const timeout_now&) {
  return "TimeoutNow: take over";
}
std::string fields(const forward&) {
  return "Forward: a client's request for the leader";
}
std::string fields(const forward_reply&) {
  return "Forward reply: the leader's result";
}

std::string as_outdated(const envelope& sent, term_number current) {
  return " from node " + text(sent.from) + ": it is of term " + text(sent.term) + ", and the current term is "
      + text(current) + " (§5.1).";
}

std::string about_append(const raft_log& log, const append_entries& request, const append_plan& plan) {
  const auto previous = text(request.previous.index);
  if (!plan.consistent && request.previous.index > log.last_index())
    return " refuses AppendEntries: it has no entry " + previous + ". It replies that its log ends at "
        + text(log.last_index()) + " (§5.3).";
  if (!plan.consistent)
    return " refuses AppendEntries: its entry " + previous + " has term " + text(plan.conflict.term) + ", not "
        + text(request.previous.term) + ". It replies that this term begins at index " + text(plan.conflict.index)
        + " (§5.3).";
  if (!plan.fresh.empty())
    return " accepts " + entries(plan.fresh.front().first(), plan.proven)
        + (plan.fresh.front().first() == log_index{1}
               ? ", at the start of its log"
               : ": its entry " + text(plan.fresh.front().first().before()) + " matches the leader's")
        + " (§5.3).";
  if (plan.truncate_from)
    return " deletes " + entries(*plan.truncate_from, log.last_index())
        + " without any conflict: an AppendEntries merely ends at index " + text(plan.proven) + '.';
  if (!request.batches.empty() && plan.proven < log.last_index())
    return " receives a late AppendEntries that ends at index " + text(plan.proven) + ". It keeps "
        + entries(plan.proven.next(), log.last_index()) + ": only a conflict deletes entries (§5.3).";
  return {};
}

std::string about_members(const configuration& members) {
  if (!members.outgoing.empty())
    return " enters joint consensus: it needs a majority of the old voters (" + listed(members.outgoing)
        + "), and a majority of the new (" + listed(members.incoming) + ") (§6).";
  auto words = " appends a configuration entry with the voters " + listed(members.incoming);
  for (const auto id : members.learners)
    words += ". Node " + text(id) + " first catches up, without a vote";
  return words + " (§6).";
}

} // namespace

std::string in_papers_words(const peer_message& message) {
  return std::visit([](const auto& each) { return fields(each); }, message);
}

void narrator::before(const raft& peer, std::optional<peer_message> message) {
  const auto& state = peer.state();
  message_ = std::move(message);
  lines_.clear();
  append_words_.clear();
  has_conflict_ = true;
  vote_ = state.vote;
  was_leader_ = peer.is_leader();
  last_ = state.log.last_index();
  commit_ = state.commit;
  members_ = state.members();
  held_messages_ = state.disk.held_messages();
  dropped_replies_ = state.counters.stale_replies_dropped;

  const auto* append = handled<append_entries>();
  if (append == nullptr || !state.history.hears(append->about.from) || state.disk.is_congested() || state.room.is_full)
    return;
  if (append->about.term < state.term()) {
    append_words_ = " refuses "
        + (append->batches.empty()
               ? "a heartbeat"
               : "AppendEntries with " + entries(append->previous.index.next(), append->batches.back().last())
                   + " (last term " + text(append->batches.back().term()) + ')')
        + as_outdated(append->about, state.term());
  } else if (append->about.term > state.term() || !was_leader_) {
    const auto plan = plan_append(state.log, *append); // The follower is about to ask the same function.
    has_conflict_ = plan.truncate_from && !plan.fresh.empty();
    append_words_ = about_append(state.log, *append, plan);
  }
}

std::vector<std::string> narrator::after(const raft& peer) {
  const auto& state = peer.state();
  std::vector<std::string> all;
  const auto say = [&](const std::string& words) {
    if (!words.empty())
      all.push_back("Node " + text(state.self) + words);
  };
  if ((handled<append_entries>() != nullptr || handled<install_snapshot>() != nullptr)
      && about(*message_).term == state.term())
    heard_leader_at_ = state.now;
  const bool has_led = was_leader_ && vote_.current_term == state.term();
  say(about_term(state));
  if (has_led)
    say(about_own_commit(peer));
  for (const auto& each : lines_)
    say(about_line(state, each));
  if (vote_.current_term == state.term() && vote_.voted_for != nobody && state.vote.voted_for == nobody)
    say(" clears its vote, though its term is still " + text(state.term()) + '.');
  say(about_request(peer));
  if (peer.is_leader())
    say(about_own_entries(state));
  else if (!has_led && commit_ < state.commit)
    say(" learns from the leader that index " + text(state.commit) + " is committed.");
  return all;
}

std::string narrator::about_term(const raft_state& state) const {
  if (vote_.current_term < state.term() && message_ && about(*message_).term == state.term())
    return " sees the higher term " + text(state.term())
        + (was_leader_ ? ", adopts it, and steps down (§5.1)." : ", and adopts it as a follower (§5.1).");
  const auto* vote = handled<vote_reply>();
  if (vote == nullptr && handled<append_reply>() == nullptr)
    return {};
  const auto& sent = about(*message_);
  if (!state.history.hears(sent.from)) // The simulator sends such replies in the name of nodes that are no members.
    return {};
  if (sent.term > state.term())
    return " ignores the higher term " + text(sent.term) + " in a reply from node " + text(sent.from) + '.';
  if (sent.term >= vote_.current_term || (vote != nullptr && vote->pre_vote))
    return {};
  return (dropped_replies_ < state.counters.stale_replies_dropped ? " drops a reply" : " trusts an old reply")
      + as_outdated(sent, state.term());
}

std::string narrator::about_line(const raft_state& state, std::string_view line) const {
  const auto event = log_field(line, "event");
  if (event == "vote" || (event == "log_cut" && !has_conflict_)) // `about_request` knows more.
    return {};
  if (event == "election")
    return " becomes a candidate in term " + text(state.term())
        + ", and votes for itself. It asks for votes once that is on its disk (§5.2).";
  return event_in_words(state.self, line).erase(0, ("Node " + text(state.self)).size());
}

std::string narrator::about_vote(const raft& peer, const request_vote& request) const {
  const auto& state = peer.state();
  const auto candidate = "node " + text(request.about.from);
  const auto why = peer.last_refusal();
  const auto refuses = (request.pre_vote ? " refuses its pre-vote to " : " refuses its vote to ") + candidate + ": ";
  const auto in_ms = [](duration span) { return std::to_string(span / std::chrono::milliseconds{1}) + " ms"; };
  if (why == phrases::leader_exists)
    return refuses
        + (was_leader_ ? "it is the leader itself (§6)."
                       : "it heard its leader " + in_ms(state.now - heard_leader_at_)
                   + " ago. It believes that the leader lives, until " + in_ms(state.options.times.election_timeout_min)
                   + " pass in silence (§6).");
  if (!why.empty())
    return refuses + std::string{why} + '.';
  if (request.pre_vote)
    return " would vote for " + candidate + '.';
  const auto vote = " for " + candidate + " in term " + text(state.term());
  return vote_ == state.vote ? " repeats its vote" + vote + ": the same candidate has asked again (Figure 2)."
                             : " votes" + vote + ": its vote was free, and that log is up to date (§5.4.1).";
}

std::string narrator::about_request(const raft& peer) const {
  const auto* request = handled<request_vote>();
  auto words = request != nullptr ? about_vote(peer, *request) : append_words_;
  if ((request != nullptr || handled<append_entries>() != nullptr)
      && peer.state().disk.held_messages() > held_messages_)
    words += words.empty() ? " hears a leader. Its reply waits for the disk." : " Its reply waits for the disk.";
  return words;
}

std::string narrator::about_own_entries(const raft_state& state) const {
  const auto last = state.log.last_index();
  if (members_ != state.members())
    return about_members(state.members());
  if (last == last_)
    return {};
  if (state.history.at(last_).version != state.history.latest().version)
    return " appends entry " + text(last) + ", which prepares a change of members. The voters stay.";
  return " appends " + entries(last_.next(), last)
      + (state.options.term_start_no_op && !was_leader_ ? ", a no-op that opens its term (§8)."
                                                        : " in term " + text(state.term()) + " (§5.3).");
}

std::string narrator::about_own_commit(const raft& peer) {
  const auto& state = peer.state();
  const auto term = state.term();
  if (commit_ < state.commit)
    return " commits " + entries(commit_.next(), state.commit) + ": it counts a majority for entry "
        + text(state.commit)
        + (state.log.term_at(state.commit) == term ? ", which is of its own term (§5.3, §5.4.2)."
                                                   : ", though that is of an older term.");
  if (!peer.is_leader())
    return {};
  const auto& followers = peer.leadership()->followers();
  const auto held = majority_value(members_.incoming, [&](peer_id id) {
    return id == state.self ? state.disk.durable_last() : followers.contains(id) ? followers.at(id).match : log_index{};
  });
  if (held <= commit_ || !members_.outgoing.empty() || state.log.term_at(held) == term
      || std::exchange(held_back_, {term, held}) == log_position{term, held})
    return {};
  return " does not commit entry " + text(held) + ", though a majority stores it: it is of term "
      + text(state.log.term_at(held)) + ", and a leader counts replicas only for entries of its own term, " + text(term)
      + " (§5.4.2).";
}

} // namespace troupe::playing
