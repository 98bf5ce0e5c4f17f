#include "actors/peer/raft_state.hpp"

#include "actors/peer/quorum.hpp"
#include "messages/mutant_names.hpp"
#include "messages/text.hpp"
#include "troupe/assert.hpp"

namespace troupe {

// A restart keeps term, vote and log (Figure 2, persistent state; thesis 3.8). The commit index is not stored.
// It begins at the newest snapshot, which holds only committed entries, and the next leader raises it again.
raft_state::raft_state(peer_id self, group_id group, const recovered_members& members, const recovered_group& recovered,
                       peer_options given)
    : self{self}, group{group}, options{std::move(given)}, vote{recovered.vote}, log{recovered}, history{members},
      disk{recovered.vote, recovered.last}, timer{options.times, options.seed}, watch{options.times.heartbeat},
      vote_round{timer.draw()} {
  TROUPE_ASSERT(members.known.find(self) != nullptr, "a peer belongs to its own group");
  if (!recovered.snapshots.empty()) {
    const auto& [at, time, size] = snapshot.emplace(recovered.snapshots.back());
    // The snapshot may have become durable before the vote of its term. That vote was never sent.
    if (term() < at.term)
      vote = {at.term, nobody, vote.lost};
    commit = at.index;
    history.commit(commit);
    // A durable snapshot overrides the log, because power may have failed between the two writes.
    if (!log.has(at) || TROUPE_MUTANT(restart_drops_suffix)) {
      log.begin_behind(at, time);
      disk = {recovered.vote, at.index};
      disk.start_at({at, time, at.index});
    }
  }
  TROUPE_ASSERT(commit >= log.base().index, "a snapshot stands for what the log has forgotten");
  if (TROUPE_MUTANT(term_from_log)) {
    vote = {log.last_position().term, nobody};
    disk = {vote, log.last_index()};
  }
  if (TROUPE_MUTANT(restart_forgets_log) && log.last_index() > commit) {
    log.truncate_from(commit.next());
    disk.cut(commit.next());
  }
}

follower_times raft_state::times() const {
  return {stamp_salt + static_cast<std::uint64_t>(now.time_since_epoch() / std::chrono::nanoseconds{1}), wall_time};
}

void raft_state::confirm(std::uint64_t stamp) {
  const auto age = times().stamp - stamp;
  if (stamp != 0 && age <= static_cast<std::uint64_t>((now - began_at) / std::chrono::nanoseconds{1}))
    confirm(now - std::chrono::nanoseconds{age});
}

// A replica with committed entries to apply lets the others stand first, for one more election timeout.
// Then it stands anyway, because it may have the only log that can win. It votes as usual meanwhile.
//
// Group 0 defers only for a backlog that is older than a timeout, so mere load delays no failover.
// For example, the leader dies while node 1 is a minute behind. Node 1 would stand first. Now node 2 does, 20 ms later.
bool raft_state::should_defer_election() const {
  const auto& times = options.times;
  const bool lags = lag() > times.election_timeout_min && !TROUPE_MUTANT(lagging_follower_runs_first);
  const bool is_behind = group == group_id{} ? lags : applied < commit;
  if (!is_behind || now >= timer.deadline() + times.election_timeout_max)
    return false;
  // A new member knows no voter until its log has a configuration.
  const bool is_only_voter =
      members().is_voter(self) && is_quorum(members(), [this](peer_id id) { return id == self; });
  return !is_only_voter;
}

// A configuration counts as soon as it is in the log, committed or not (§6). So `history` follows each append and cut.
void raft_state::append(const entry_batch& batch) {
  log.append(batch);
  history.append(batch);
  disk.append(batch);
}

void raft_state::cut(log_index from) {
  TROUPE_ASSERT(from > commit, "what is committed is never deleted",
                "entry " + text(from) + " is to be, and all is committed up to " + text(commit));
  info("event=log_cut from=", from, " to=", log.last_index(), " leader=", leader, " term=", term());
  log.truncate_from(from);
  history.truncate_from(from);
  disk.cut(from);
}

// A lower index is no news. For example, a new leader may not know yet all that its predecessor has committed.
void raft_state::set_commit(log_index index) {
  if (index <= commit && !TROUPE_MUTANT(commit_index_falls))
    return;
  TROUPE_ASSERT(index <= log.last_index(), "nothing is committed that is not in the log",
                "entry " + text(index) + " is to be, and the log ends at " + text(log.last_index()));
  commit = index;
  history.commit(commit);
  backlog.note_commit(commit, now);
  out.commit_advanced = true;
}

void raft_state::set_leader(peer_id id) {
  const auto previous = std::exchange(leader, id);
  if (id == previous || id == nobody)
    return;
  ++counters.leader_changes;
  info("event=leader leader=", id, " term=", term());
}

void raft_state::note_snapshot(const snapshot_mark& durable) {
  if (!snapshot || snapshot->at.index <= durable.at.index)
    snapshot = durable;
}

} // namespace troupe
