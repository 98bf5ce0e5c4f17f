#include "stage/cluster/identities.hpp"

#include "actors/link/identity_checks.hpp"
#include "actors/tls/secrets.hpp"
#include "messages/text.hpp"
#include "stage/cluster/world.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace troupe {

namespace {

members_listener::behavior_type listen_for_members(std::function<void(const membership&)> receive) {
  return {[receive = std::move(receive)](const members_committed& m) { receive(m.members); }};
}

} // namespace

stage_identities::stage_identities(stage_world& world) : world_{world}, nodes_(world.nodes()) {
  for (const auto id : world.ids()) {
    of(id).members = founders_of(world.knobs());
    for (const auto other : of(id).members.ids().members())
      if (other != id)
        of(id).book.emplace(other, std::nullopt);
  }
}

// -- lives -----------------------------------------------------------------------------------------------------------

void stage_identities::meet(const membership& founders) {
  const auto all = founders.ids().members();
  for (const auto id : all)
    for (const auto other : all)
      if (id != other)
        of(id).book[other] = met(std::nullopt, introduce(identity(other), id));
  for (const auto id : all) {
    of(id).members = of(id).identity->members = founders;
    send_members(id);
  }
}

void stage_identities::begins(peer_id id, node_levels levels) {
  auto& own = of(id);
  const auto& files = world_.files(id);
  own.identity =
      link_identity{"stage",     id,         files.disk(), files.boot(), files.start_ids(), own.members.cluster_id,
                    own.members, own.ticket, levels};
  own.listener = nullptr;
}

void stage_identities::ends(peer_id id) {
  of(id).in_last_life = std::exchange(of(id).identity, std::nullopt);
}

void stage_identities::invite(peer_id id, const membership& members, std::string ticket) {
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
  return std::ranges::all_of(world_.ids(), [&](peer_id other) {
    const auto met = knows(other, id) ? at(other).book.at(id) : std::nullopt;
    return other == id || (met && met->boot > boot && world_.members().committed().has(id, met->disk));
  });
}

peer_id stage_identities::who_met_forgotten_life(peer_id id) const {
  for (const auto other : world_.ids())
    if (const auto met = at(other).book.find(id); met != at(other).book.end() && met->second
        && !may_have_started(identity(id).boot, identity(id).start_ids, met->second->boot, met->second->start_id))
      return other;
  return nobody;
}

// -- members ---------------------------------------------------------------------------------------------------------

void stage_identities::send_members(peer_id id) {
  auto& own = of(id);
  auto& runtime = world_.runtime();
  if (!own.listener) {
    own.listener = runtime.system().spawn(listen_for_members,
                                          std::function{[this, id, life = world_.life(id)](const membership& members) {
                                            if (world_.is_alive(id) && world_.life(id) == life && members.version > 0)
                                              receive_members(id, members);
                                          }});
    runtime.adopt(caf::actor_cast<caf::strong_actor_ptr>(own.listener), id);
  }
  runtime.tell(world_.node(id).inbox(), links_changed{{own.members}, world_.node(id).links_of_shards(), own.listener});
}

/// The node's peer has committed these members.
void stage_identities::receive_members(peer_id id, const membership& members) {
  world_.members().note_committed(members);
  if (members.version <= at(id).members.version)
    return;
  // The links lag behind their peer, and pass on what a removed node says meanwhile.
  for (const auto other : world_.ids())
    if (members.find(other) == nullptr && other != id) {
      vote_reply late;
      late.about = {{}, other, id, term_of_removed};
      world_.runtime().tell(world_.node(id).peer(), late);
    }
  world_.runtime().after(std::chrono::microseconds{world_.chance().below(20'000)},
                         [this, id, members, life = world_.life(id)] {
                           if (world_.is_alive(id) && world_.life(id) == life)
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
    world_.runtime().after(duration::zero(), [this, id, life = world_.life(id)] {
      if (world_.life(id) == life)
        world_.retire(id, sometimes::removed_node_ends, "it is removed");
    });
}

// -- hellos ----------------------------------------------------------------------------------------------------------

bool stage_identities::believes(peer_id from, peer_id to) {
  auto& speaker = of(from);
  auto& listener = of(to);
  if (!speaker.identity || !listener.identity)
    return true; // On its way when its sender died, or to nobody: not for this to say.
  for (const auto& [one, other] : {std::pair{from, to}, std::pair{to, from}})
    if (at(one).members.version > at(other).members.version
        && brings_newer_members(identity(other), introduce(identity(one), other)))
      adopt(other, at(one).members);
  const auto key = std::pair{from.value() << 32 | world_.life(from), to.value() << 32 | world_.life(to)};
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
  if (world_.damage().at(from).is_impostor)
    world_.runtime().judge().fail("I14: node " + text(to) + " believes node " + text(from)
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
    world_.runtime().judge().fail("I14: node " + text(to) + " takes its members from a clone of node "
                                  + text(original));
  if (const auto notice = judge_caller(identity(to), book, words)) {
    book[original] = refused(book[original], words, notice->reason);
    return;
  }
  book[original] = met(book[original], words);
  belief_.clear();
}

void stage_identities::refuse(peer_id from, peer_id to, const hello& words, const refusal_notice& notice) {
  auto& runtime = world_.runtime();
  const auto& damage = world_.damage().at(from);
  if (notice.reason == link_refusal::joining)
    runtime.tell(world_.node(to).inbox(),
                 ticket_shown{{change_request::kind::join, from, {}, false, tls::hash_of(words.ticket), words.disk},
                              words.levels.promised});
  if (auto& book = of(to).book; book.contains(from))
    book[from] = refused(book[from], words, notice.reason);
  const bool is_other = notice.reason == link_refusal::changed_disk;
  const bool is_old = notice.reason == link_refusal::old_disk;
  if (is_other && !damage.is_impostor && world_.members().committed().has(from, words.disk))
    runtime.judge().fail("I14: node " + text(to) + " ends node " + text(from) + ", whose disk is a member");
  if (is_old && !damage.is_impostor && !damage.has_lied)
    runtime.judge().fail("I14: node " + text(to) + " takes the disk of node " + text(from)
                         + " for an older copy, and it is the only one there ever was");
  if (is_old && damage.is_impostor)
    wear_out(from);
  if (is_old || is_other)
    runtime.after(duration::zero(), [this, from, life = world_.life(from), is_old, said = notice.words] {
      if (world_.life(from) == life)
        world_.retire(from, is_old ? sometimes::old_copy_refused : sometimes::wiped_disk_refused, said);
    });
}

// Whatever looks after a node starts it again, however often it is refused: that must not make it another one for those
// who have not met it meanwhile.
void stage_identities::wear_out(peer_id impostor) {
  constexpr std::size_t starts = start_ids_kept + 10;
  auto words = introduce(identity(impostor), nobody);
  try {
    const auto last = world_.files(impostor).after_refusals(starts);
    words.boot = last.boot;
    words.start_ids = last.start_ids;
  } catch (const storage_error&) {
    return; // It would not start.
  }
  for (const auto id : world_.ids()) {
    if (id == impostor || !knows(id, impostor) || !at(id).book.at(impostor))
      continue;
    words.to = id;
    const link_identity judging{words.cluster, id, {}};
    if (!judge(judging, {{impostor, at(id).book.at(impostor)}}, words))
      world_.runtime().judge().fail("I14: node " + text(id) + " would believe node " + text(impostor)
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
