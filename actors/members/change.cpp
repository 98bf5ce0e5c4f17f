#include "actors/members/change.hpp"

#include "actors/peer/quorum.hpp"
#include "actors/support/shell_word.hpp"
#include "messages/mutant_names.hpp"
#include "messages/phrases.hpp"
#include "messages/terms.hpp"
#include "messages/wire.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

namespace {

using goal = change_request::kind;

/// With this bit, a removal's `index` carries `checked_with`. Release 0.8 reads and writes it so.
constexpr std::uint64_t version_mark = std::uint64_t{1} << 63;

change_step refused_step(std::string why) {
  return {change_step::kind::refused, std::move(why)};
}

change_step done_step(const membership& present) {
  return {change_step::kind::done, {}, present};
}

change_step next_step(membership changed) {
  if (changed.members.size() > most_members)
    return refused_step("members change only in clusters of up to " + std::to_string(most_members)
                        + "; remove one first");
  ++changed.version;
  while (encode(changed).size() > most_membership_bytes && !changed.removed.empty())
    changed.removed.erase(changed.removed.begin());
  return {change_step::kind::next, {}, std::move(changed)};
}

void take_out(membership& from, peer_id id) {
  const auto gone = from.members.extract(id);
  std::erase_if(from.removed, [&](const auto& each) { return each.id == id && each.disk == uuid{}; });
  const auto& one = gone.mapped();
  from.removed.push_back({id, one.disk, one.address, one.stays_learner, one.awaits_disk});
}

membership without_awaited_disk(membership changed, peer_id id) {
  for (auto& each : changed.removed)
    each.awaits_disk = each.awaits_disk && each.id != id;
  return changed;
}

change_step change_vote(membership changed, peer_id id, bool votes) {
  for (auto& [each, one] : changed.members)
    one.voted = one.votes;
  changed.members.at(id).votes = votes;
  changed.members.at(id).stays_learner = false;
  if (changed.ids().incoming.empty())
    return refused_step(node_name(id) + " is the last voter; add another one first");
  return next_step(std::move(changed));
}

change_step plan_removal(membership changed, peer_id id) {
  if (changed.members.at(id).votes)
    return change_vote(std::move(changed), id, false);
  take_out(changed, id);
  return next_step(std::move(changed));
}

/// The member, or the last one that had this id.
std::optional<removed_member> last_with_id(const membership& present, peer_id id) {
  if (const auto* one = present.find(id))
    return removed_member{id, one->disk, one->address, one->stays_learner};
  const auto found =
      std::find_if(present.removed.rbegin(), present.removed.rend(), [&](const auto& each) { return each.id == id; });
  return found == present.removed.rend() ? std::nullopt : std::optional{*found};
}

/// The old disk's removal is committed before the new one is added. In one step the new disk would count for entries
/// that only the old one had, and an acknowledged write could be lost.
change_step plan_invitation(membership changed, const change_request& request, const std::string& address) {
  const auto* one = changed.find(request.id);
  if (one != nullptr && one->ticket_hash == request.ticket_hash)
    return done_step(changed);
  if (one != nullptr && !one->is_invited())
    return request.what == goal::replace
        ? plan_removal(std::move(changed), request.id)
        : refused_step(node_name(request.id)
                       + " is a member already; take another id, or replace it if its disk is lost");
  const bool stays_learner =
      request.stays_learner || (request.what == goal::replace && last_with_id(changed, request.id)->was_learner);
  changed.members[request.id] = {{}, address, changed.version + 1, request.ticket_hash, false, false, stays_learner};
  return next_step(std::move(changed));
}

/// A group on hosts takes a disk without a ticket, since the hosts' own group has admitted that.
/// Its host deletes a removed replica with its vote. So that disk must never return, and the group must not forget it.
/// Whoever has asked for a replacement may crash between its two steps. So the members record that a disk is to follow.
change_step plan_admission(membership changed, const change_request& request, const std::string& address) {
  const auto* one = changed.find(request.id);
  if (one != nullptr && one->disk == request.disk)
    return done_step(changed);
  if (changed.has_removed(request.disk) && !TROUPE_MUTANT(removed_disk_returns))
    return refused_step("the disk of " + node_name(request.id)
                        + " was a member of this group, and cannot return; take another host, or replace that disk");
  if (one != nullptr && request.what != goal::replace)
    return refused_step(node_name(request.id) + " is a member with its former disk; replace it");
  if (one != nullptr) {
    changed.members.at(request.id).awaits_disk = !TROUPE_MUTANT(replacement_is_forgotten);
    return plan_removal(std::move(changed), request.id);
  }
  if (request.checked_with && !changed.awaits_disk(request.id) && !TROUPE_MUTANT(replacement_is_forgotten))
    return refused_step(node_name(request.id) + " has been removed meanwhile");
  const bool stays_learner =
      request.stays_learner || (request.what == goal::replace && last_with_id(changed, request.id)->was_learner);
  changed.members[request.id] = {request.disk, address, changed.version + 1, {}, false, false, stays_learner};
  if (encode(changed).size() > most_membership_bytes)
    return refused_step("this group has had too many members to remember one more; copy its state to a new group");
  return next_step(without_awaited_disk(std::move(changed), request.id));
}

change_step plan_join(membership changed, const change_request& request) {
  const auto* one = changed.find(request.id);
  if (one == nullptr || one->ticket_hash.empty() || one->ticket_hash != request.ticket_hash)
    return refused_step(std::string{"this node knows "} + phrases::unknown_ticket
                        + ": it is another cluster's, or a newer one has replaced it");
  if (!one->is_invited())
    return one->disk == request.disk
        ? done_step(changed)
        : refused_step(std::string{phrases::used_ticket} + ": it lets one disk join, once");
  if (request.what == goal::check_ticket)
    return done_step(changed);
  const auto has_disk = [&](const auto& each) { return each.second.disk == request.disk; };
  if (changed.has_removed(request.disk) || std::any_of(changed.members.begin(), changed.members.end(), has_disk))
    return refused_step("the disk is or was a member's");
  changed.members.at(request.id).disk = request.disk;
  return next_step(std::move(changed));
}

} // namespace

change_step plan_change(const membership& present, const change_request& request) {
  if (request.what == goal::catch_up)
    return done_step(present);
  if (request.what == goal::join || request.what == goal::check_ticket)
    return plan_join(present, request);
  const auto* one = present.find(request.id);
  const auto before = last_with_id(present, request.id);
  // Two requests for one id would otherwise undo each other until their deadlines.
  if (request.begun_with > 0 && one != nullptr && one->since > request.begun_with
      && one->ticket_hash != request.ticket_hash)
    return refused_step("another command has invited " + node_name(request.id) + " meanwhile");
  const bool is_other_disk = request.disk != uuid{} && one != nullptr && one->disk != request.disk;
  if (request.checked_with && one != nullptr && !one->is_invited()
      && (request.what == goal::remove || one->ticket_hash != request.ticket_hash || is_other_disk)
      && present.version != std::max(*request.checked_with, request.begun_with))
    return refused_step("the members have changed meanwhile; see " + terms().status + ", and give the command again");
  const bool may_be_gone = request.what == goal::remove || request.what == goal::replace;
  if (request.what != goal::add && (may_be_gone ? !before : one == nullptr))
    return refused_step(node_name(request.id) + " is no member");
  if (request.what == goal::remove && present.awaits_disk(request.id))
    return next_step(without_awaited_disk(present, request.id));
  if (request.what == goal::remove)
    return one == nullptr ? done_step(present) : plan_removal(present, request.id);
  if (request.what == goal::promote)
    return one->votes       ? done_step(present)
        : one->is_invited() ? refused_step(node_name(request.id) + " has not joined yet; start it with its ticket")
                            : change_vote(present, request.id, true);
  const auto& address = request.address.empty() && before ? before->address : request.address;
  // Two members that swap their addresses share one between the two moves.
  if (request.what == goal::move) {
    auto moved = present;
    moved.members.at(request.id).address = address;
    return moved == present ? done_step(present) : next_step(std::move(moved));
  }
  for (const auto& [id, other] : present.members)
    if (id != request.id && other.address == address)
      return refused_step(address + " is the address of " + node_name(id));
  return request.disk != uuid{} ? plan_admission(present, request, address)
                                : plan_invitation(present, request, address);
}

membership leave_joint(membership joint) {
  for (const auto id : joint.ids().outgoing) {
    joint.members.at(id).voted = false;
    if (!joint.members.at(id).votes)
      take_out(joint, id);
  }
  return next_step(std::move(joint)).members;
}

std::expected<void, std::string> check_disks_known(const membership& present, const std::set<peer_id>& unmet,
                                                   const change_request& request) {
  if (present.version > 0)
    return {};
  const bool may_leave = (request.what == goal::remove || request.what == goal::replace)
      && is_quorum(present.ids(), [&](peer_id id) { return !unmet.contains(id); });
  for (const auto id : unmet)
    if (!may_leave || id != request.id)
      return std::unexpected{"the leader has never met " + node_name(id)
                             + ", and so does not know its disk; start it, or remove it"};
  return {};
}

std::expected<void, std::string> check_may_grow(peer_id self, const membership& present,
                                                const change_request& request) {
  const auto is_other = [&](const auto& each) { return each.first != self && !each.second.is_invited(); };
  if (request.what != goal::add || std::ranges::any_of(present.members, is_other))
    return {};
  const auto step = plan_change(present, request);
  if (step.what != change_step::kind::next) // Another refusal comes first.
    return {};
  std::string peers;
  for (const auto& [id, one] : step.members.members)
    peers += (peers.empty() ? "" : ",") + std::to_string(id.value()) + '=' + one.address;
  return std::unexpected{terms().peers + " names only " + node_name(self)
                         + ", so an empty disk there would found a second cluster. Restart it on "
                         + "its data directory with " + terms().peers + " " + shell_word(peers) + " and add "
                         + node_name(request.id) + " again"};
}

std::string encode(const change_request& request) {
  const bool is_checked_removal = request.what == goal::remove && request.checked_with;
  std::string bytes;
  wire_writer{bytes}
      .put(static_cast<std::uint8_t>(request.what))
      .put(request.id.value())
      .text(request.address)
      .flag(request.stays_learner)
      .text(request.ticket_hash)
      .text(to_string(request.disk))
      .put(is_checked_removal ? *request.checked_with | version_mark : request.index.value())
      .put(request.begun_with);
  if (request.checked_with && !is_checked_removal)
    wire_writer{bytes}.put(*request.checked_with);
  return bytes;
}

std::optional<change_request> decode_change_request(std::string_view bytes) {
  constexpr std::size_t most_bytes = 400;
  wire_reader in{bytes};
  change_request read{static_cast<goal>(in.take<std::uint8_t>()),
                      peer_id{in.take<std::uint64_t>()},
                      std::string{in.text()},
                      in.flag(),
                      std::string{in.text()},
                      parse_uuid(in.text()).value_or(uuid{}),
                      log_index{in.take<std::uint64_t>()},
                      in.take<std::uint64_t>()};
  if (read.what == goal::replace && !in.complete())
    read.checked_with = in.take<std::uint64_t>();
  if (read.what == goal::remove && (read.index.value() & version_mark) != 0)
    read.checked_with = std::exchange(read.index, {}).value() & ~version_mark;
  const bool is_sound = in.complete() && bytes.size() <= most_bytes
      && (read.what == goal::catch_up || read.what == goal::transfer
          || (read.what < goal::catch_up && read.id != nobody));
  return is_sound ? std::optional{std::move(read)} : std::nullopt;
}

std::string encode(const change_step& step) {
  std::string bytes;
  wire_writer{bytes}.put(static_cast<std::uint8_t>(step.what)).text(step.why).text(encode(step.members));
  return bytes;
}

change_step decode_change_step(std::string_view bytes) {
  wire_reader in{bytes};
  change_step read{static_cast<change_step::kind>(in.take<std::uint8_t>()), std::string{in.text()},
                   decode_membership(in.text()).value_or(membership{})};
  if (!in.complete() || read.what > change_step::kind::next)
    return {change_step::kind::next, "the leader's answer makes no sense"};
  return read;
}

} // namespace troupe
