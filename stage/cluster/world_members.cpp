// The operator who changes members, and what the links of each node know of them. See world.hpp.
#include "actors/peer/handles.hpp"
#include "actors/tls/secrets.hpp"
#include "messages/text.hpp"
#include "stage/cluster/world.hpp"

#include <algorithm>

namespace troupe {

namespace {

constexpr auto operator_looks_every = std::chrono::milliseconds{100};
/// Only removed nodes claim it.
constexpr term_number term_of_removed{1'000'000};

members_listener::behavior_type listen_for_members(std::function<void(const membership&)> hear) {
  return {[hear = std::move(hear)](const members_committed& m) { hear(m.members); }};
}

} // namespace

void stage_world::tell_members(peer_id id) {
  auto& node = at(id);
  if (!node.links) {
    node.links = runtime_.system().spawn(listen_for_members,
                                         std::function{[this, id, life = node.life](const membership& members) {
                                           if (is_alive(id) && at(id).life == life && members.version > 0)
                                             hear_members(id, members);
                                         }});
    runtime_.adopt(caf::actor_cast<caf::strong_actor_ptr>(node.links), id);
  }
  runtime_.tell(node.node->peer(), links_changed{{node.members}, {}, node.links});
}

/// A peer says that these are committed.
void stage_world::hear_members(peer_id id, const membership& members) {
  const auto [known, is_new] = committed_members_.emplace(members.version, members);
  if (known->second != members)
    runtime_.judge().fail("I12: two configurations are committed as version " + std::to_string(members.version));
  for (const auto& [each, one] : members.members) {
    if (refused_tickets_.contains(one.ticket_hash))
      runtime_.judge().fail("I12: node " + text(each) + " is invited by a change that was answered as not done");
    if (is_new && members.is_joint() && one.votes != one.voted && (one.votes || each == leader()))
      marks_.hit(one.votes ? sometimes::member_joins : sometimes::leader_removes_itself);
  }
  if (members.version <= at(id).members.version)
    return;
  // The links lag behind their peer, and pass on what a removed node says meanwhile.
  for (const auto other : ids())
    if (members.find(other) == nullptr && other != id) {
      vote_reply late;
      late.about = {{}, other, id, term_of_removed};
      runtime_.tell(at(id).node->peer(), late);
    }
  runtime_.after(std::chrono::microseconds{chance_.below(20'000)}, [this, id, members, life = at(id).life] {
    if (is_alive(id) && at(id).life == life)
      adopt_members_at(id, members);
  });
}

void stage_world::adopt_members_at(peer_id id, const membership& members) {
  auto& node = at(id);
  if (!node.identity || members.version <= node.members.version)
    return;
  adopt_members(*node.identity, node.book, members);
  node.members = members;
  node.ticket = node.identity->ticket;
  belief_.clear();
  tell_members(id);
  if (members.find(id) == nullptr || members.has_removed(node.identity->disk))
    runtime_.after(duration::zero(), [this, id, life = node.life] {
      if (at(id).life == life)
        retire(id, sometimes::removed_node_ends, "it is removed");
    });
}

void stage_world::begin_change(const fault& f) {
  if (f.what == fault_kind::transfer) {
    if (leader() != nobody)
      runtime_.post<std::string>(at(leader()).node->peer(), hand_over{f.node});
    return;
  }
  if (wishes_.empty())
    runtime_.after(operator_looks_every, [this] { operate(); });
  for (const auto id : ids())
    wishes_.try_emplace(id);
  if (f.what == fault_kind::restore)
    return restore();
  auto& wanted = wishes_[f.node];
  wanted.removals += f.what == fault_kind::remove ? 1 : 0;
  wanted.is_to_be_replaced = wanted.is_to_be_replaced || (f.what == fault_kind::replace && nodes() > 1);
  pursue(f.node);
}

void stage_world::operate() {
  runtime_.after(operator_looks_every, [this] { operate(); });
  for (const auto id : ids()) {
    pursue(id);
    check_members(id);
    // As --join does: all members that its ticket names may be gone.
    if (const auto& today = committed_members_.rbegin()->second; !at(id).ticket.empty() && chance_.chance(5))
      adopt_members_at(id, today);
    // Links dial all members, also when their peer has nothing to say.
    for (const auto other : ids())
      if (at(id).book.contains(other) && at(id).pauses + at(other).pauses == 0 && !network_.is_cut(id, other)
          && !network_.is_cut(other, id))
        network_.believes(id, other);
  }
}

std::optional<change_request::kind> stage_world::next_request(peer_id id) {
  using kind = change_request::kind;
  const auto* member = committed_members_.rbegin()->second.find(id);
  if (wishes_[id].removals > 0)
    return member == nullptr ? std::nullopt : std::optional{kind::remove};
  if (member == nullptr || (member->is_invited() && member->ticket_hash != tls::hash_of(at(id).ticket)))
    return kind::add;
  if (wishes_[id].is_to_be_replaced || at(id).retired || (!member->is_invited() && member->disk != at(id).disk->disk()))
    return kind::replace;
  return member->stays_learner ? std::optional{kind::promote} : std::nullopt;
}

/// Asks some node for the next change, again and again, whatever became of the last request.
void stage_world::pursue(peer_id id) {
  auto& wanted = wishes_[id];
  if (const auto outcome = wanted.answer ? *wanted.answer : std::nullopt) {
    const auto end = outcome->result.what;
    if (end == change_result::kind::unknown)
      marks_.hit(sometimes::change_unknown);
    else if (end == change_result::kind::not_done)
      refused_tickets_.insert(tls::hash_of(wanted.secret));
    else if (const auto* one = outcome->members.find(id);
             one != nullptr && one->ticket_hash == tls::hash_of(wanted.secret))
      join_anew(id, outcome->members);
  } else if (wanted.answer && runtime_.now() < wanted.asks_again) {
    return;
  }
  wanted.answer = nullptr;
  const auto what = next_request(id);
  const auto asked = !what ? nobody : chance_.chance(50) ? leader() : peer_id{1 + chance_.below(nodes())};
  if (!what || asked == nobody || !is_alive(asked))
    return;
  wanted.secret = std::to_string(chance_.roll());
  wanted.asks_again = runtime_.now() + options_.knobs.options_of(asked).client_deadline + slowest_timeout();
  wanted.answer = runtime_.post<change_outcome>(
      at(asked).node->peer(), change_request{*what, id, text(id), chance_.chance(20), tls::hash_of(wanted.secret)});
}

void stage_world::join_anew(peer_id id, const membership& members) {
  crash(id);
  note(trace_event::kind::strikes, id, [] { return std::string{"gets an empty disk and a ticket"}; });
  for (const auto other : ids()) {
    network_.renew(id, other);
    network_.renew(other, id);
  }
  committed_members_.emplace(members.version, members);
  auto& node = at(id);
  node.disk->wipe();
  node.node->forgive();
  node.node->doubt(false);
  node.retired = node.doomed = node.lied = node.is_impostor = wishes_[id].is_to_be_replaced = false;
  node.lost = node.lies = 0;
  node.has_promised = false;
  node.in_last_life.reset();
  node.members = members;
  node.ticket = wishes_[id].secret;
  link_identity invited{{}, id, {}};
  adopt_members(invited, node.book = {}, members);
  start(id);
  checker_.replace_disk(id, node.disk->disk());
}

/// As `troupe recover` does. The checkers know each term once, so the best disk must have seen the highest.
void stage_world::restore() {
  const auto last_of = [this](peer_id id) {
    const auto* entry = disk(id).durable_at(disk(id).last());
    return std::pair{log_position{entry == nullptr ? term_number{} : entry->term, disk(id).last()},
                     disk(id).vote().current_term};
  };
  const auto all = ids();
  const auto best = std::ranges::max(all, {}, last_of);
  if (std::ranges::count(able(), best) == 0 || at(best).fills > 0
      || at(best).members.cluster_id != committed_members_.at(0).cluster_id
      || std::ranges::any_of(all,
                             [&](peer_id id) { return disk(id).written_vote().current_term > last_of(best).second; }))
    return;
  crash(best);
  for (const auto id : all) {
    if (id != best)
      retire(id, sometimes::cluster_restored, "node " + text(best) + " founds a new cluster");
    network_.renew(id, best);
    wishes_[id].answer = nullptr;
  }
  auto& node = at(best);
  node.members = {
      node.members.cluster_id + 1, 0, {{best, {.disk = node.disk->disk(), .address = text(best), .votes = true}}}};
  node.book.clear();
  node.ticket.clear();
  committed_members_ = {{0, node.members}};
  start(best);
  checker_.found_anew(best, node.members);
}

/// The configuration that counts is the last one in the log. A peer shows a newer one only if its links have said so.
void stage_world::check_members(peer_id id) {
  if (disk(id).written_vote().current_term >= term_of_removed)
    runtime_.judge().fail("I14: node " + text(id) + " has taken its term from a node that was removed");
  const auto mine = at(id).pauses > 0 ? std::nullopt : state(id);
  const auto* last = disk(id).written_at(disk(id).last_written());
  if (!mine || last == nullptr || mine->last != disk(id).last_written() || mine->last_term != last->term)
    return;
  const auto logged = checker_.members_of(id).version;
  if (mine->members_version < logged || mine->members_version > std::max(logged, at(id).members.version))
    runtime_.judge().fail("I12: node " + text(id) + " goes by configuration " + std::to_string(mine->members_version)
                          + ", and the last in its log is " + std::to_string(logged));
}

/// Once all faults are over, the operator gets every node back as a voter.
void stage_world::demand_all_members() {
  const auto all = ids();
  for (const auto id : all) {
    wishes_[id].removals = 0;
    wishes_[id].is_to_be_replaced = std::ranges::count(able(), id) == 0;
  }
  heal({all.begin(), all.end()});
  const auto is_back = [&](peer_id id) {
    const auto& members = committed_members_.rbegin()->second;
    return !next_request(id) && !wishes_[id].answer && members.ids().is_voter(id) && !members.is_joint()
        && checker_.members_of(id).version == members.version;
  };
  // Requests that were given up on may still be carried out.
  const auto settling = 2 * (options_.knobs.peers.client_deadline + slowest_timeout());
  const auto replay = static_cast<std::int64_t>(checker_.committed().value())
      * (options_.knobs.latency.most + 2 * way_quality{}.most_delay);
  const auto allowed = 30 * slowest_timeout() + 5 * settling + 2 * replay;
  const auto until = runtime_.now() + allowed;
  for (runtime_.run_for(settling); !std::ranges::all_of(all, is_back); runtime_.run_for(operator_looks_every))
    if (runtime_.now() >= until)
      fail("L8: node " + text(*std::ranges::find_if_not(all, is_back)) + " is no voter again " + to_text(allowed)
           + " after all faults have ended");
}

} // namespace troupe
