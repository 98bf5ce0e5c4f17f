#include "stage/cluster/identities.hpp"

#include "actors/link/identity_checks.hpp"
#include "actors/tls/secrets.hpp"
#include "messages/text.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace troupe {

namespace {

members_listener::behavior_type listen_for_members(std::function<void(const membership&)> receive) {
  return {[receive = std::move(receive)](const members_committed& m) { receive(m.members); }};
}

} // namespace

void stage_identities::add_node(const membership& founders) {
  auto& own = nodes_.emplace_back();
  own.members = founders;
  for (const auto other : founders.ids().members())
    if (other.value() != nodes_.size())
      own.book.emplace(other, std::nullopt);
}

std::vector<peer_id> stage_identities::ids() const {
  std::vector<peer_id> all;
  for (peer_id id{1}; id.value() <= nodes_.size(); id = id.next())
    all.push_back(id);
  return all;
}

// -- lives -----------------------------------------------------------------------------------------------------------

void stage_identities::meet(const membership& founders) {
  const auto all = founders.ids().members();
  for (const auto id : all)
    for (const auto other : all)
      if (id != other)
        of(id).book[other] = met(std::nullopt, introduce(identity(other), id));
  for (const auto id : all)
    of(id).members = of(id).identity->members = founders;
}

void stage_identities::begins(peer_id id, node_levels levels) {
  auto& own = of(id);
  const auto& files = around_.files(id);
  own.identity =
      link_identity{"stage",     id,         files.disk(), files.boot(), files.start_ids(), own.members.cluster_id,
                    own.members, own.ticket, levels};
  own.listener = nullptr;
  own.reports.clear();
}

void stage_identities::ends(peer_id id) {
  of(id).in_last_life = std::exchange(of(id).identity, std::nullopt);
}

void stage_identities::invite(peer_id id, const membership& members, std::string ticket) {
  for (const auto other : ids()) {
    around_.network.renew(id, other);
    around_.network.renew(other, id);
  }
  auto& own = of(id);
  own.in_last_life.reset();
  own.members = members;
  own.ticket = std::move(ticket);
  link_identity invited{{}, id, {}};
  adopt_members(invited, own.book = {}, members);
}

void stage_identities::found_anew(peer_id id, const membership& founder) {
  of(id).members = founder;
  of(id).book.clear();
  of(id).ticket.clear();
}

bool stage_identities::all_have_seen_later(peer_id id, std::uint64_t boot) const {
  return std::ranges::all_of(ids(), [&](peer_id other) {
    const auto met = knows(other, id) ? at(other).book.at(id) : std::nullopt;
    return other == id || (met && met->boot > boot && around_.committed().has(id, met->disk));
  });
}

peer_id stage_identities::who_met_forgotten_life(peer_id id) const {
  for (const auto other : ids())
    if (const auto met = at(other).book.find(id); met != at(other).book.end() && met->second
        && !may_have_started(identity(id).boot, identity(id).start_ids, met->second->boot, met->second->start_id))
      return other;
  return nobody;
}

// -- members ---------------------------------------------------------------------------------------------------------

void stage_identities::send_members(peer_id id) {
  auto& own = of(id);
  auto& runtime = around_.runtime;
  if (!own.listener) {
    own.listener = runtime.system().spawn(listen_for_members,
                                          std::function{[this, id, life = around_.life(id)](const membership& members) {
                                            if (is_alive(id) && around_.life(id) == life && members.version > 0)
                                              receive_members(id, members);
                                          }});
    runtime.adopt(caf::actor_cast<caf::strong_actor_ptr>(own.listener), around_.node(id).process());
  }
  runtime.tell(around_.node(id).inbox(),
               links_changed{{own.members}, around_.node(id).links_of_shards(), own.listener});
}

/// The node's peer has committed these members.
void stage_identities::receive_members(peer_id id, const membership& members) {
  around_.note_committed(members);
  if (members.version <= at(id).members.version)
    return;
  // The links lag behind their peer, and pass on what a removed node says meanwhile.
  for (const auto other : ids())
    if (members.find(other) == nullptr && other != id) {
      vote_reply late;
      late.about = {{}, other, id, term_of_removed};
      around_.runtime.tell(around_.node(id).peer(), late);
    }
  around_.runtime.after(std::chrono::microseconds{around_.chance.below(20'000)},
                        [this, id, members, life = around_.life(id)] {
                          if (is_alive(id) && around_.life(id) == life)
                            adopt(id, members);
                        });
}

void stage_identities::adopt(peer_id id, const membership& members) {
  auto& own = of(id);
  if (!own.identity || members.version <= own.members.version)
    return;
  adopt_members(*own.identity, own.book, members);
  own.members = members;
  own.ticket = own.identity->ticket;
  belief_.clear();
  send_members(id);
  if (members.find(id) == nullptr || members.has_removed(own.identity->disk))
    around_.runtime.after(duration::zero(), [this, id, life = around_.life(id)] {
      if (around_.life(id) == life)
        around_.retire(id, sometimes::removed_node_ends, "it is removed");
    });
}

// -- hellos ----------------------------------------------------------------------------------------------------------

bool stage_identities::can_reach(peer_id one, peer_id other) const {
  return !around_.is_paused(one) && !around_.is_paused(other) && !around_.network.is_cut(one, other)
      && !around_.network.is_cut(other, one);
}

void stage_identities::dial_members(peer_id id) {
  // As --join does: all members that its ticket names may be gone.
  if (!ticket(id).empty() && around_.chance.chance(5))
    adopt(id, around_.committed());
  for (const auto other : ids())
    if (knows(id, other) && can_reach(id, other))
      are_linked(id, other);
}

void stage_identities::report_levels() {
  const auto all = ids();
  for (const auto to : all)
    for (const auto from : all)
      if (from != to && is_alive(to) && !around_.is_paused(to))
        report_level(from, to);
}

// A joining node accepts the members, which do not accept it yet. It gets their levels, and is not connected.
void stage_identities::report_level(peer_id from, peer_id to) {
  auto& reports = of(to).reports;
  const auto last = reports.find(from);
  const bool is_reached = is_alive(from) && can_reach(from, to) && knows(to, from) && believes(from, to);
  if (!is_reached && last == reports.end())
    return;
  const auto next = is_reached ? level_report{from, identity(from).disk, identity(from).levels, believes(to, from)}
                               : level_report{from, last->second.disk, last->second.levels, false};
  if (last != reports.end() && last->second.disk == next.disk && last->second.levels == next.levels
      && last->second.is_connected == next.is_connected)
    return;
  around_.runtime.tell(around_.node(to).inbox(), reports[from] = next);
}

bool stage_identities::are_linked(peer_id from, peer_id to) {
  const auto is_accepted = believes(from, to);
  return believes(to, from) && is_accepted;
}

bool stage_identities::believes(peer_id from, peer_id to) {
  auto& speaker = of(from);
  auto& listener = of(to);
  if (!speaker.identity || !listener.identity)
    return true; // On its way when its sender died, or to nobody: not for this to say.
  for (const auto& [one, other] : {std::pair{from, to}, std::pair{to, from}})
    if (at(one).members.version > at(other).members.version
        && brings_newer_members(identity(other), introduce(identity(one), other)))
      adopt(other, at(one).members);
  const auto key = std::pair{from.value() << 32 | around_.life(from), to.value() << 32 | around_.life(to)};
  const auto [known, is_new] = belief_.try_emplace(key, true);
  if (!is_new)
    return known->second;
  auto words = introduce(*speaker.identity, to);
  words.ticket = speaker.ticket;
  if (const auto notice = judge(*listener.identity, listener.book, words)) {
    known->second = false;
    if (notice->reason == link_refusal::joining)
      belief_.erase(known); // It shows its ticket at each call.
    refuse(from, to, words, *notice);
    return false;
  }
  if (around_.is_impostor(from))
    around_.judge.fail("I14: node " + text(to) + " believes node " + text(from)
                       + ", whose disk has forgotten what it promised");
  listener.book[from] = met(listener.book[from], words);
  receive_late(from, to);
  return true;
}

void stage_identities::receive_clone(peer_id original, peer_id to) {
  if (!at(original).identity || !at(to).identity || !knows(to, original))
    return;
  auto clone = identity(original);
  ++clone.boot;
  clone.start_ids.insert(clone.start_ids.begin(), ~clone.start_ids.front() | 1);
  clone.start_ids.resize(std::min(clone.start_ids.size(), start_ids_kept));
  auto words = introduce(clone, to);
  words.ticket = at(original).ticket;
  auto& book = of(to).book;
  auto changed = words;
  changed.members = at(to).members;
  ++changed.members.version;
  auto judging = identity(to);
  if (identity_checks{judging, book}.step(identity_checks::hello_heard{changed, true}).former_members)
    around_.judge.fail("I14: node " + text(to) + " takes its members from a clone of node " + text(original));
  if (const auto notice = judge_caller(identity(to), book, words)) {
    book[original] = refused(book[original], words, notice->reason);
    return;
  }
  book[original] = met(book[original], words);
  belief_.clear();
}

void stage_identities::refuse(peer_id from, peer_id to, const hello& words, const refusal_notice& notice) {
  auto& runtime = around_.runtime;
  const bool is_impostor = around_.is_impostor(from);
  if (notice.reason == link_refusal::joining)
    runtime.tell(around_.node(to).inbox(),
                 ticket_shown{{change_request::kind::join, from, {}, false, tls::hash_of(words.ticket), words.disk},
                              words.levels.promised});
  if (auto& book = of(to).book; book.contains(from))
    book[from] = refused(book[from], words, notice.reason);
  const bool is_other = notice.reason == link_refusal::changed_disk;
  const bool is_old = notice.reason == link_refusal::old_disk;
  if (is_other && !is_impostor && around_.committed().has(from, words.disk))
    around_.judge.fail("I14: node " + text(to) + " ends node " + text(from) + ", whose disk is a member");
  if (is_old && !is_impostor && !around_.has_lied(from))
    around_.judge.fail("I14: node " + text(to) + " takes the disk of node " + text(from)
                       + " for an older copy, and it is the only one there ever was");
  if (is_old && is_impostor)
    wear_out(from);
  if (is_old || is_other)
    runtime.after(duration::zero(), [this, from, life = around_.life(from), is_old, said = notice.words] {
      if (around_.life(from) == life)
        around_.retire(from, is_old ? sometimes::old_copy_refused : sometimes::wiped_disk_refused, said);
    });
}

// Whatever looks after a node starts it again, however often it is refused: that must not make it another one for those
// who have not met it meanwhile.
void stage_identities::wear_out(peer_id impostor) {
  constexpr std::size_t starts = start_ids_kept + 10;
  auto words = introduce(identity(impostor), nobody);
  try {
    const auto last = around_.files(impostor).after_refusals(starts);
    words.boot = last.boot;
    words.start_ids = last.start_ids;
  } catch (const storage_error&) {
    return; // It would not start.
  }
  for (const auto id : ids()) {
    if (id == impostor || !knows(id, impostor) || !at(id).book.at(impostor))
      continue;
    words.to = id;
    const link_identity judging{words.cluster, id, {}};
    if (!judge(judging, {{impostor, at(id).book.at(impostor)}}, words))
      around_.judge.fail("I14: node " + text(id) + " would believe node " + text(impostor)
                         + ", whose disk is an older copy, if that were refused by others and started "
                         + std::to_string(starts) + " times");
  }
}

// While a host stands still, both lives of a node may call it, and the earlier one's words may be read last.
void stage_identities::receive_late(peer_id from, peer_id to) {
  if (!at(from).in_last_life)
    return;
  auto& book = of(to).book;
  const auto words = introduce(*at(from).in_last_life, to);
  if (const auto notice = judge(identity(to), book, words))
    book[from] = refused(book[from], words, notice->reason);
}

} // namespace troupe
