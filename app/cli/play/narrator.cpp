#include "app/cli/play/narrator.hpp"

#include "actors/peer/append.hpp"
#include "actors/peer/quorum.hpp"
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

/// Asks the function that the follower is about to ask.
std::string about_append(const raft_log& log, const append_entries& request) {
  const auto plan = plan_append(log, request);
  const auto previous = text(request.previous.index);
  if (!plan.consistent && request.previous.index > log.last_index())
    return " refuses AppendEntries: it has no entry at prevLogIndex " + previous + ". It replies that its log ends at "
        + text(log.last_index()) + " (§5.3).";
  if (!plan.consistent)
    return " refuses AppendEntries: its entry " + previous + " has term " + text(plan.conflict.term) + ", not "
        + text(request.previous.term) + ". It replies that this term begins at index " + text(plan.conflict.index)
        + ", so the leader skips all of it (§5.3).";
  if (!plan.fresh.empty())
    return " accepts " + entries(plan.fresh.front().first(), plan.proven)
        + ": its log matches the leader's at prevLogIndex " + previous + " (§5.3).";
  if (!request.batches.empty() && plan.proven < log.last_index())
    return " receives a late AppendEntries that ends at index " + text(plan.proven) + ". It keeps "
        + entries(plan.proven.next(), log.last_index()) + ": only a conflict deletes entries (§5.3).";
  return {};
}

std::string about_members(const configuration& members) {
  if (!members.outgoing.empty())
    return " enters joint consensus: it needs a majority of the old voters (" + listed(members.outgoing)
        + "), and one of the new (" + listed(members.incoming) + ") (§6).";
  return " appends a configuration entry with the voters " + listed(members.incoming)
      + (members.learners.empty() ? "" : ". Node " + listed(members.learners) + " first catches up, without a vote")
      + " (§6).";
}

} // namespace

std::string in_papers_words(const peer_message& message) {
  return std::visit([](const auto& each) { return fields(each); }, message);
}

narrator::narrator(const raft& peer)
    : name_{"Node " + text(peer.state().self)}, term_{peer.state().term()}, last_{peer.state().log.last_index()},
      commit_{peer.state().commit}, members_{peer.state().members()} {}

std::string narrator::before(const raft& peer, const peer_message& message) {
  const auto& state = peer.state();
  const auto& sent = about(message);
  if (const auto* request = std::get_if<request_vote>(&message); request != nullptr && request->pre_vote)
    pre_candidate_ = sent.from;
  const auto* append = std::get_if<append_entries>(&message);
  const auto* vote = std::get_if<vote_reply>(&message);
  const auto is_old = " from node " + text(sent.from) + ": it is of term " + text(sent.term)
      + ", and the current term is " + text(state.term()) + " (§5.1).";
  if (sent.term < state.term()
      && (std::holds_alternative<append_reply>(message) || (vote != nullptr && !vote->pre_vote)))
    return name_ + " drops a reply" + is_old;
  if (append == nullptr || !state.history.hears(sent.from) || state.disk.is_congested() || state.is_disk_full)
    return {};
  const auto words = sent.term < state.term() ? " refuses AppendEntries" + is_old : about_append(state.log, *append);
  return words.empty() ? words : name_ + words;
}

std::vector<std::string> narrator::after(const raft& peer) {
  const auto& state = peer.state();
  std::vector<std::string> all;
  if (const auto asker = std::exchange(pre_candidate_, std::nullopt))
    all.push_back(name_
                  + (peer.last_refusal().empty()
                         ? " would vote for node " + text(*asker)
                         : " refuses its pre-vote to node " + text(*asker) + ": " + std::string{peer.last_refusal()})
                  + '.');
  if (std::exchange(term_, state.term()) < state.term() && state.vote.voted_for == nobody && state.leader == nobody)
    all.push_back(name_ + " sees the higher term " + text(term_) + ", and adopts it as a follower (§5.1).");
  const auto last = std::exchange(last_, state.log.last_index());
  if (std::exchange(members_, state.members()) != state.members() && peer.is_leader())
    all.push_back(name_ + about_members(members_));
  else if (last < last_ && peer.is_leader() && state.history.at(last).version != state.history.latest().version)
    all.push_back(name_ + " appends entry " + text(last_) + ", which prepares a change of members. The voters stay.");
  else if (last < last_ && peer.is_leader())
    all.push_back(name_ + " appends " + entries(last.next(), last_)
                  + (state.options.term_start_no_op && state.log.term_at(last) < term_
                         ? ", a no-op that opens its term (§8)."
                         : " in term " + text(term_) + ", and sends AppendEntries (§5.3)."));
  if (const auto words = about_commit(peer); !words.empty())
    all.push_back(name_ + words);
  return all;
}

std::string narrator::about_commit(const raft& peer) {
  const auto& state = peer.state();
  const auto before = std::exchange(commit_, state.commit);
  const bool has_led = std::exchange(led_term_, peer.is_leader() ? term_ : term_number{}) == term_;
  if (!peer.is_leader() && (!has_led || before == commit_)) // A leader steps down as it commits its own removal.
    return before < commit_ ? " learns from the leader that index " + text(commit_) + " is committed." : "";
  if (before < commit_)
    return " commits " + entries(before.next(), commit_) + ": entry " + text(commit_)
        + " is of its own term, and a majority stores it (§5.3, §5.4.2).";
  const auto& followers = peer.leadership()->followers();
  const auto held = majority_value(members_.incoming, [&](peer_id id) {
    return id == state.self ? state.disk.durable_last() : followers.contains(id) ? followers.at(id).match : log_index{};
  });
  if (held <= commit_ || !members_.outgoing.empty() || state.log.term_at(held) == term_
      || std::exchange(held_back_, {term_, held}) == log_position{term_, held})
    return {};
  return " does not commit entry " + text(held) + ", though a majority stores it: it is of term "
      + text(state.log.term_at(held)) + ", and a leader counts replicas only for entries of its own term, "
      + text(term_) + " (§5.4.2).";
}

} // namespace troupe::playing
