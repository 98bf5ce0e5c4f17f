#include "actors/link/hello.hpp"

#include "actors/members/remedies.hpp"
#include "actors/tls/secrets.hpp"
#include "messages/mutant.hpp"
#include "messages/terms.hpp"
#include "messages/wire.hpp"
#include "troupe/assert.hpp"

#include <algorithm>

namespace troupe {

namespace {

std::string node(peer_id id) {
  return "node " + std::to_string(id.value());
}

std::string in_quotes(std::string_view text) {
  return '"' + without_controls(text) + '"';
}

std::string remedy_for_disk(const link_identity& me, const hello& theirs) {
  return lost_disk_remedy(theirs.from, is_replaceable(theirs.from, me.members.ids().incoming));
}

/// The refused directory may be the real one. A replacement would then keep the clone's data.
std::string remedy_for_copy(const link_identity& me, const hello& theirs) {
  return remedy_for_disk(me, theirs)
      + ". But if a clone has taken its place, keep this directory: stop all nodes, and run troupe recover on the real "
        "ones that never linked to a clone";
}

refusal_notice changed_disk(const link_identity& me, const hello& theirs, const uuid& remembered) {
  return {
      link_refusal::changed_disk,
      node(theirs.from) + " has disk uuid " + to_string(theirs.disk) + ", but " + node(me.self) + " knows it by "
          + to_string(remembered)
          + ": its data directory was wiped or replaced, so it has forgotten its votes and its log and could vote"
            " twice in one term; restore the old data directory itself, never a backup of it. "
          + remedy_for_disk(me, theirs) + ". (If it was meant to be another node, give it a new id with " + terms().add_member + ".)"};
}

refusal_notice old_disk(const link_identity& me, const hello& theirs, std::uint64_t seen) {
  return {link_refusal::old_disk,
          node(theirs.from) + " starts its disk for the " + std::to_string(theirs.boot) + ". time, but " + node(me.self)
              + " has seen it in its " + std::to_string(seen)
              + ". already: its data directory is an older copy, so it has forgotten votes and entries it has promised"
                " and could vote twice in one term; put back the newest one. "
              + remedy_for_copy(me, theirs)
              + ". (If it said this before its last start, and is heard late, nothing is wrong.)"};
}

/// This node cannot tell which of the two disks is the copy.
refusal_notice another_copy(const link_identity& me, const hello& theirs) {
  return {link_refusal::old_disk,
          node(theirs.from) + " was started on another copy of its data directory, which " + node(me.self)
              + " has met: this one lacks what the other has promised since they were one, and could vote twice in one"
                " term. Only the one that its peers know may go on: put it back, and do not start any other. "
              + remedy_for_copy(me, theirs)};
}

refusal_notice copied_disk(const hello& theirs, peer_id owner) {
  return {link_refusal::copied_disk,
          node(theirs.from) + " has disk uuid " + to_string(theirs.disk) + ", which is that of " + node(owner)
              + ": its data directory is a copy; start it on an empty one of its own"};
}

void put(wire_writer& out, const founding_standing& standing) {
  out.put(static_cast<std::uint8_t>(standing.step)).put(static_cast<std::uint16_t>(standing.disks.size()));
  for (const auto& [id, disk] : standing.disks) {
    out.put(id.value());
    for (const auto byte : disk.bytes)
      out.put(byte);
  }
}

/// False if the input is no standing, or not in canonical form.
bool take(wire_reader& in, founding_standing& standing) {
  const auto step = in.take<std::uint8_t>();
  standing.step = static_cast<founding_step>(step);
  auto last = nobody;
  for (auto left = in.take<std::uint16_t>(); left > 0 && in.sound(); --left) {
    const peer_id id{in.take<std::uint64_t>()};
    uuid disk;
    for (auto& byte : disk.bytes)
      byte = in.take<std::uint8_t>();
    if (id <= last)
      return false;
    last = id;
    standing.disks.emplace_hint(standing.disks.end(), id, disk);
  }
  return in.sound() && step <= static_cast<std::uint8_t>(founding_step::founded);
}

/// Names the upgrade step if the other end is too old. Releases 0.7 and 0.8 speak the same version.
refusal_notice wrong_version(const link_identity& me, const hello& theirs) {
  auto words = node(me.self) + " speaks version " + std::to_string(protocol_version)
      + " of the protocol, the other end version " + std::to_string(theirs.version);
  if (theirs.version < oldest_protocol_version)
    words += ": its release is too old to link. Upgrade every node to release 0.8 first, or stop all nodes and start "
             "them with the new program";
  return {link_refusal::wrong_version, std::move(words)};
}

/// The refused node logs this code as a warning, and keeps dialing.
refusal_notice level_too_low(const link_identity& me, const hello& theirs) {
  if (version_in(theirs.levels.supported) < version_in(me.levels.promised))
    return {link_refusal::unknown_node, node(theirs.from) + " cannot join: the cluster " + unsupported_level(me.levels.promised, theirs.levels.supported)};
  return {link_refusal::unknown_node,
          node(theirs.from) + " supports only feature level " + std::to_string(level_in(theirs.levels.supported))
              + ", and a new member needs level " + std::to_string(level_in(me.levels.promised))
              + "; upgrade it, or raise its maximum level"};
}

/// Checks the node against the configuration.
std::optional<refusal_notice> judge_membership(const link_identity& me, const hello& theirs) {
  if (theirs.members.version > me.members.version)
    return refusal_notice{link_refusal::unknown_node, node(theirs.from) + " knows newer members, and the disk of "
                                                          + node(me.self) + " is not among them"};
  if (me.members.version == 0)
    return std::nullopt;
  if (me.members.has_removed(theirs.disk))
    return refusal_notice{link_refusal::removed, node(theirs.from) + " was removed from the cluster"};
  const auto* record = me.members.find(theirs.from);
  const bool is_invited = record != nullptr && record->is_invited();
  if (is_invited && tls::is_same_hash(tls::hash_of(theirs.ticket), record->ticket_hash))
    return !covers(theirs.levels.supported, me.levels.promised)
        ? level_too_low(me, theirs)
        : refusal_notice{link_refusal::joining, "the ticket is good; the leader is adding the disk"};
  const bool has_quorum = is_replaceable(theirs.from, me.members.ids().incoming);
  if (!theirs.ticket.empty() && !me.members.has(theirs.from, theirs.disk))
    return refusal_notice{link_refusal::changed_disk,
                          "the ticket of " + node(theirs.from) + " is used or withdrawn; "
                              + (record != nullptr && !is_invited ? used_ticket_remedy(theirs.from, has_quorum)
                                                                  : "get a new one with " + terms().add_member)};
  if (is_invited)
    return refusal_notice{link_refusal::unknown_node, node(theirs.from) + " joins only with its ticket: give " + terms().ticket};
  return std::nullopt;
}

/// Checks the node's disk, after all other checks have passed.
std::optional<refusal_notice> judge_disk(const link_identity& me, const acquaintances& known, const hello& theirs) {
  if (TROUPE_MUTANT(O2))
    return std::nullopt;
  const auto& remembered = known.at(theirs.from);
  if (remembered && remembered->disk != theirs.disk)
    return changed_disk(me, theirs, remembered->disk);
  if (theirs.disk == me.disk)
    return copied_disk(theirs, me.self);
  for (const auto& [id, other] : known)
    if (id != theirs.from && other && other->disk == theirs.disk)
      return copied_disk(theirs, id);
  if (!remembered)
    return std::nullopt;
  if (theirs.boot < remembered->boot)
    return old_disk(me, theirs, remembered->boot);
  // Boot counts are not enough: an older copy reaches the same count one day. Recent start ids are not enough either: a
  // copy that restarts often drops the id to compare. So a copy is also known by the start id that it was refused with.
  const auto start_id = TROUPE_MUTANT(O3) ? 0 : remembered->start_id;
  const auto& start_ids = theirs.start_ids;
  const auto was_refused =
      remembered->refused != 0 && std::find(start_ids.begin(), start_ids.end(), remembered->refused) != start_ids.end();
  if (!may_have_started(theirs.boot, start_ids, remembered->boot, start_id) || (was_refused && !TROUPE_MUTANT(O3)))
    return another_copy(me, theirs);
  return std::nullopt;
}

} // namespace

std::string without_controls(std::string_view text) {
  auto clean = std::string{text};
  std::replace_if(
      clean.begin(), clean.end(), [](unsigned char c) { return c < 0x20 || c >= 0x7f; }, '?');
  return clean;
}

std::string encode(const hello& words) {
  TROUPE_ASSERT(words.cluster.size() <= longest_cluster_name, "a cluster's name is short");
  TROUPE_ASSERT(are_sound(words.boot, words.start_ids), "a hello names its start ids");
  std::string head;
  wire_writer out{head};
  out.put(words.magic).put(words.version).put(static_cast<std::uint8_t>(words.role));
  out.put(words.from.value()).put(words.to.value());
  for (const auto byte : words.disk.bytes)
    out.put(byte);
  out.put(words.boot);
  out.put(static_cast<std::uint8_t>(words.start_ids.size()));
  for (const auto start_id : words.start_ids)
    out.put(start_id);
  out.text(words.cluster).put(words.cluster_id);
  if (words.role == link_role::founder)
    put(out, words.standing);
  if (words.role == link_role::peer) {
    out.text(words.members.version > 0 ? encode(words.members) : "").text(words.ticket);
    out.put(words.levels.supported).put(words.levels.promised);
  }
  return head;
}

std::optional<hello> decode_hello(std::string_view head) {
  wire_reader in{head};
  hello words;
  words.magic = in.take<std::uint32_t>();
  words.version = in.take<std::uint16_t>();
  if (!in.sound())
    return std::nullopt;
  if (words.magic != hello_magic || !is_spoken(words.version))
    return words;
  words.role = static_cast<link_role>(in.take<std::uint8_t>());
  words.from = peer_id{in.take<std::uint64_t>()};
  words.to = peer_id{in.take<std::uint64_t>()};
  for (auto& byte : words.disk.bytes)
    byte = in.take<std::uint8_t>();
  words.boot = in.take<std::uint64_t>();
  const auto start_ids = in.take<std::uint8_t>();
  for (unsigned i = 0; i < start_ids; ++i)
    words.start_ids.push_back(in.take<std::uint64_t>());
  words.cluster = in.text();
  words.cluster_id = in.take<std::uint64_t>();
  if (words.role == link_role::founder && !take(in, words.standing))
    return std::nullopt;
  if (words.role == link_role::peer) {
    const auto members = in.text();
    words.members = decode_membership(members).value_or(membership{});
    words.ticket = in.text();
    if (!members.empty() && words.members.version == 0)
      return std::nullopt;
    words.levels = {in.take<feature_level>(), in.take<feature_level>()};
    if (words.levels.promised == 0 || !covers(words.levels.supported, words.levels.promised))
      return std::nullopt;
  }
  if (!in.complete() || words.cluster.size() > longest_cluster_name || !are_sound(words.boot, words.start_ids))
    return std::nullopt;
  return words;
}

link_refusal to_link_refusal(std::uint16_t code) {
  const bool known = (code >= static_cast<std::uint16_t>(link_refusal::not_a_peer)
                      && code <= static_cast<std::uint16_t>(link_refusal::removed))
      || (code >= static_cast<std::uint16_t>(link_refusal::replaced)
          && code <= static_cast<std::uint16_t>(link_refusal::unconfirmed));
  return known ? static_cast<link_refusal>(code) : link_refusal::other;
}

bool is_about_identity(link_refusal reason) {
  return reason != link_refusal::other && reason < link_refusal::replaced;
}

bool ends_node(link_refusal reason) {
  return reason == link_refusal::changed_disk || reason == link_refusal::old_disk;
}

std::string encode_closing(const refusal_notice& notice) {
  std::string head;
  wire_writer{head}
      .put(static_cast<std::uint16_t>(notice.reason))
      .text(std::string_view{notice.words}.substr(0, longest_closing_words));
  return head;
}

std::optional<refusal_notice> decode_closing(std::string_view head) {
  wire_reader in{head};
  const auto reason = to_link_refusal(in.take<std::uint16_t>());
  const auto words = in.text();
  if (!in.complete() || words.size() > longest_closing_words)
    return std::nullopt;
  return refusal_notice{reason, without_controls(words)};
}

hello introduce(const link_identity& me, peer_id to, std::uint16_t version) {
  hello words;
  words.version = version;
  words.from = me.self;
  words.to = to;
  words.disk = me.disk;
  words.boot = me.boot;
  words.start_ids = me.start_ids;
  words.cluster = me.cluster;
  words.cluster_id = me.cluster_id;
  words.members = me.members;
  words.levels = me.levels;
  return words;
}

hello introduce(const link_identity& me, peer_id to, const founding_standing& standing) {
  auto words = introduce(me, to);
  words.role = link_role::founder;
  words.standing = standing;
  return words;
}

acquaintance met(const std::optional<acquaintance>& before, const hello& theirs) {
  return {theirs.disk, theirs.boot, theirs.start_ids.front(), before ? before->refused : 0};
}

std::optional<acquaintance> refused(const std::optional<acquaintance>& before, const hello& theirs, link_refusal why) {
  auto after = before;
  // A hello of an earlier boot comes from an older copy, or is a late one from before a restart. (A host stood still,
  // and both processes dialed it.) A late hello must not count against the node. A copy is detected once it reaches the
  // same boot count, because it lacks the recorded start id.
  if (after && why == link_refusal::old_disk && (theirs.boot >= after->boot || TROUPE_MUTANT(O3_late)))
    after->refused = theirs.start_ids.front();
  return after;
}

bool brings_newer_members(const link_identity& me, const hello& theirs) {
  const auto& members = theirs.members;
  return members.version > me.members.version && theirs.cluster == me.cluster && members.cluster_id == me.cluster_id
      && (members.has(me.self, me.disk) || members.has_removed(me.disk) || (!me.ticket.empty() && me.members.has(theirs.from, theirs.disk)));
}

std::optional<refusal_notice> judge_own_disk(const link_identity& me, const hello& theirs) {
  const auto* record = theirs.members.find(me.self);
  if (me.boot != 1 || me.members.version != 0 || me.members.members.size() != 1 || theirs.cluster != me.cluster
      || theirs.to != me.self || record == nullptr || record->since != 0 || record->disk == me.disk)
    return std::nullopt;
  const link_identity other{.cluster = theirs.cluster, .self = theirs.from, .disk = theirs.disk, .members = theirs.members};
  return changed_disk(other, introduce(me, theirs.from), record->disk);
}

void adopt_members(link_identity& me, acquaintances& known, const membership& members) {
  me.members = members;
  if (members.has(me.self, me.disk))
    me.ticket.clear();
  std::erase_if(known, [&](const auto& each) { return !each.second || !members.has(each.first, each.second->disk); });
  for (const auto& [id, one] : members.members)
    if (id != me.self && one.disk != uuid{})
      known.try_emplace(id, acquaintance{one.disk});
}

std::optional<refusal_notice> judge(const link_identity& me, const acquaintances& known, const hello& theirs) {
  if (theirs.magic != hello_magic)
    return refusal_notice{link_refusal::not_a_peer, "this is not a node of troupe"};
  if (!is_spoken(theirs.version))
    return wrong_version(me, theirs);
  if (theirs.cluster != me.cluster)
    return refusal_notice{link_refusal::wrong_cluster,
                          node(me.self) + " belongs to cluster " + in_quotes(me.cluster) + ", the other end to cluster "
                              + in_quotes(theirs.cluster)
                              + ": one of them was started with another cluster's name, or with an address of another"
                                " cluster among its peers; until that is mended they do not hear each other"};
  // Checked before the disks: a different disk in another cluster is no sign of lost data.
  if (theirs.cluster_id != me.cluster_id && theirs.cluster_id != 0 && me.cluster_id != 0)
    return refusal_notice{link_refusal::wrong_cluster,
                          node(me.self) + " and the other end belong to two clusters that are both called "
                              + in_quotes(me.cluster)
                              + ": an address among the peers of one of them is that of the other cluster; until that is"
                                " mended they do not hear each other"};
  if (theirs.role != link_role::peer)
    return refusal_notice{link_refusal::role_not_served, node(me.self) + " serves peers only"};
  if (theirs.to != me.self)
    return refusal_notice{link_refusal::not_for_us,
                          "this is " + node(me.self) + ", but " + node(theirs.from) + " wanted " + node(theirs.to)
                              + ": the address belongs to another node"};
  if (theirs.from == me.self)
    return refusal_notice{link_refusal::own_id, "two nodes claim to be " + node(me.self)};
  if (auto notice = judge_membership(me, theirs))
    return notice;
  if (!known.contains(theirs.from))
    return refusal_notice{link_refusal::unknown_node,
                          node(theirs.from) + " is not a member of the cluster that " + node(me.self)
                              + " knows; a new node joins with a ticket of " + terms().add_member};
  return judge_disk(me, known, theirs);
}

std::optional<refusal_notice> judge_caller(const link_identity& me, const acquaintances& known, const hello& theirs) {
  if (auto notice = judge(me, known, theirs))
    return notice;
  const auto& before = known.at(theirs.from);
  if (!before || theirs.boot <= before->boot || TROUPE_MUTANT(U10))
    return std::nullopt;
  return refusal_notice{link_refusal::unconfirmed,
                        node(me.self) + " has not found this start of " + node(theirs.from)
                            + " at that member's address yet; if that lasts, it is a clone, or cannot be reached there"};
}

} // namespace troupe
