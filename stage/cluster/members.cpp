#include "stage/cluster/members.hpp"

#include "actors/peer/handles.hpp"
#include "actors/tls/secrets.hpp"
#include "messages/text.hpp"
#include "stage/cluster/world.hpp"

#include <algorithm>

namespace troupe {

namespace {

constexpr auto operator_looks_every = std::chrono::milliseconds{100};

} // namespace

membership founders_of(const stage_knobs& knobs) {
  membership founders;
  for (peer_id id{1}; id.value() <= knobs.nodes - knobs.spares; id = id.next()) {
    const bool votes = knobs.voters == 0 || id.value() <= knobs.voters;
    founders.members[id] = {.votes = votes, .stays_learner = !votes};
  }
  return founders;
}

stage_members::stage_members(stage_world& world) : world_{world}, committed_{{0, founders_of(world.knobs())}} {}

const membership& stage_members::found() {
  for (auto& [id, each] : committed_.at(0).members) {
    each.disk = world_.files(id).disk();
    each.address = text(id);
  }
  return founders();
}

void stage_members::note_committed(const membership& members) {
  auto& judge = world_.runtime().judge();
  const auto [known, is_new] = committed_.emplace(members.version, members);
  if (is_new)
    committed_at_ = world_.runtime().now();
  if (known->second != members)
    judge.fail("I12: two configurations are committed as version " + std::to_string(members.version));
  for (const auto& [each, one] : members.members) {
    if (refused_tickets_.contains(one.ticket_hash))
      judge.fail("I12: node " + text(each) + " is invited by a change that was answered as not done");
    if (is_new && members.is_joint() && one.votes != one.voted && (one.votes || each == world_.leader()))
      world_.marks().hit(one.votes ? sometimes::member_joins : sometimes::leader_removes_itself);
  }
}

// -- the operator ----------------------------------------------------------------------------------------------------

void stage_members::begin_change(const fault& f) {
  if (f.what == fault_kind::transfer) {
    if (world_.leader() != nobody)
      world_.runtime().post<std::string>(world_.node(world_.leader()).peer(), hand_over{f.node});
    return;
  }
  begin_operating();
  if (f.what == fault_kind::restore)
    return restore();
  auto& wanted = wishes_[f.node];
  wanted.removals += f.what == fault_kind::remove ? 1 : 0;
  wanted.is_to_be_replaced = wanted.is_to_be_replaced || (f.what == fault_kind::replace && world_.nodes() > 1);
  pursue(f.node);
}

void stage_members::begin_operating() {
  if (wishes_.empty())
    world_.runtime().after(operator_looks_every, [this] { operate(); });
  for (const auto id : world_.ids())
    wishes_.try_emplace(id);
}

bool stage_members::is_spare(peer_id id) const {
  return id.value() > world_.nodes() - world_.knobs().spares && !added_.contains(id);
}

void stage_members::add(peer_id id) {
  added_.insert(id);
  begin_operating();
  world_.faults().end([id](const fault& f) { return f.what == fault_kind::remove && f.node == id; });
}

void stage_members::operate() {
  world_.runtime().after(operator_looks_every, [this] { operate(); });
  for (const auto id : world_.ids()) {
    pursue(id);
    check(id);
    world_.identities().dial_members(id);
  }
}

std::optional<change_request::kind> stage_members::next_request(peer_id id) {
  using kind = change_request::kind;
  const auto* member = committed().find(id);
  if (is_leaving(id))
    return member == nullptr ? std::nullopt : std::optional{kind::remove};
  if (member == nullptr
      || (member->is_invited() && member->ticket_hash != tls::hash_of(world_.identities().ticket(id))))
    return kind::add;
  if (wishes_[id].is_to_be_replaced || world_.is_retired(id)
      || (!member->is_invited() && member->disk != world_.files(id).disk()))
    return kind::replace;
  return member->stays_learner ? std::optional{kind::promote} : std::nullopt;
}

/// Asks some node for the next change, again and again, whatever became of the last request.
void stage_members::pursue(peer_id id) {
  auto& wanted = wishes_[id];
  auto& runtime = world_.runtime();
  auto& chance = world_.chance();
  if (const auto outcome = wanted.answer ? *wanted.answer : std::nullopt) {
    const auto end = outcome->result.what;
    if (end == change_result::kind::unknown)
      world_.marks().hit(sometimes::change_unknown);
    else if (end == change_result::kind::not_done)
      refused_tickets_.insert(tls::hash_of(wanted.secret));
    else if (const auto* one = outcome->members.find(id);
             one != nullptr && one->ticket_hash == tls::hash_of(wanted.secret))
      join_anew(id, outcome->members);
  } else if (wanted.answer && runtime.now() < wanted.asks_again) {
    return;
  }
  wanted.answer = nullptr;
  const auto what = next_request(id);
  if (!what)
    return;
  const auto asked = chance.chance(50) ? world_.leader() : peer_id{1 + chance.below(world_.nodes())};
  if (asked == nobody || !world_.is_alive(asked))
    return;
  if (what == change_request::kind::remove && world_.is_sharded())
    world_.moves().drain(id, asked);
  wanted.secret = std::to_string(chance.roll());
  wanted.asks_again = runtime.now() + world_.knobs().options_of(asked).client_deadline + world_.slowest_timeout();
  wanted.answer = runtime.post<change_outcome>(
      world_.node(asked).handle(), change_request{*what, id, text(id), chance.chance(20), tls::hash_of(wanted.secret)});
}

void stage_members::join_anew(peer_id id, const membership& members) {
  world_.crash(id);
  world_.note(trace_event::kind::strikes, id, [] { return std::string{"gets an empty disk and a ticket"}; });
  committed_.emplace(members.version, members);
  committed_at_ = world_.runtime().now();
  wishes_[id].is_to_be_replaced = false;
  world_.give_new_disk(id);
  world_.identities().invite(id, members, wishes_[id].secret);
  world_.start(id);
  world_.checker().replace_disk(id, world_.files(id).disk());
}

/// As `troupe recover` does without shards. The checkers know each term once, so the best disk must have seen the
/// highest.
void stage_members::restore() {
  const auto last_of = [this](peer_id id) {
    const auto& disk = world_.disk(id);
    const auto* entry = disk.durable_at(disk.last());
    return std::pair{log_position{entry == nullptr ? term_number{} : entry->term, disk.last()},
                     disk.vote().current_term};
  };
  const auto all = world_.ids();
  const auto best = std::ranges::max(all, {}, last_of);
  const auto is_ahead = [&](peer_id id) { return world_.disk(id).written_vote().current_term > last_of(best).second; };
  const auto cluster_id = world_.identities().members_at(best).cluster_id;
  if (world_.is_sharded() || std::ranges::count(world_.able(), best) == 0 || world_.faults().at(best).fills > 0
      || cluster_id != founders().cluster_id || std::ranges::any_of(all, is_ahead))
    return;
  world_.crash(best);
  for (const auto id : all) {
    if (id != best)
      world_.retire(id, sometimes::cluster_restored, "node " + text(best) + " founds a new cluster");
    world_.network().renew(id, best);
    wishes_[id].answer = nullptr;
  }
  const membership founder{
      cluster_id + 1, 0, {{best, {.disk = world_.files(best).disk(), .address = text(best), .votes = true}}}};
  world_.identities().found_anew(best, founder);
  committed_ = {{0, founder}};
  committed_at_ = world_.runtime().now();
  world_.start(best);
  world_.checker().found_anew(best, founder);
}

// -- checks ----------------------------------------------------------------------------------------------------------

/// The configuration that counts is the last one in the log. A peer shows a newer one only if its links have said so.
void stage_members::check(peer_id id) {
  auto& judge = world_.runtime().judge();
  const auto& disk = world_.disk(id);
  if (disk.written_vote().current_term >= term_of_removed)
    judge.fail("I14: node " + text(id) + " has taken its term from a node that was removed");
  const auto mine = world_.faults().at(id).pauses > 0 ? std::nullopt : world_.state(id);
  const auto* last = disk.written_at(disk.last_written());
  if (!mine || last == nullptr || mine->last != disk.last_written() || mine->last_term != last->term)
    return;
  const auto logged = world_.checker().members_of(id).version;
  if (mine->members_version < logged
      || mine->members_version > std::max(logged, world_.identities().members_at(id).version))
    judge.fail("I12: node " + text(id) + " goes by configuration " + std::to_string(mine->members_version)
               + ", and the last in its log is " + std::to_string(logged));
}

void stage_members::demand_all() {
  begin_operating();
  auto& runtime = world_.runtime();
  const auto all = world_.ids();
  for (const auto id : all) {
    wishes_[id].removals = 0;
    wishes_[id].is_to_be_replaced = std::ranges::count(world_.able(), id) == 0;
  }
  world_.faults().heal({all.begin(), all.end()});
  const auto is_back = [&](peer_id id) {
    return !next_request(id) && !wishes_[id].answer && committed().ids().is_voter(id) && !committed().is_joint()
        && world_.checker().members_of(id).version == committed().version;
  };
  // Requests that were given up on may still be carried out.
  const auto settling = 2 * (world_.knobs().peers.client_deadline + world_.slowest_timeout());
  const auto replay = static_cast<std::int64_t>(world_.checker().committed().value()) * world_.time_per_entry();
  const auto allowed = 30 * world_.slowest_timeout() + 5 * settling + 2 * replay
      + (world_.is_sharded() ? shards_settle_within : duration::zero());
  const auto until = runtime.now() + allowed;
  for (runtime.run_for(settling); !std::ranges::all_of(all, is_back); runtime.run_for(operator_looks_every))
    if (runtime.now() >= until)
      throw story_failed{"L8: node " + text(*std::ranges::find_if_not(all, is_back)) + " is no voter again "
                         + to_text(allowed) + " after all faults have ended"};
}

} // namespace troupe
