#include "actors/groups/group_change.hpp"

#include "actors/link/hello.hpp"
#include "actors/peer/quorum.hpp"
#include "messages/mutant_names.hpp"
#include "messages/program_version.hpp"
#include "messages/text.hpp"

namespace troupe::groups {

namespace {

std::string host_name(peer_id id) {
  return "host " + text(id);
}

std::expected<uuid, std::string> disk_of_host(peer_id id, const membership& hosts) {
  const auto* host = hosts.find(id);
  if (host == nullptr)
    return std::unexpected{host_name(id) + " is unknown; add it to the cluster first"};
  if (host->disk == uuid{})
    return std::unexpected{host_name(id) + " has not joined the cluster yet; start it first"};
  return host->disk;
}

} // namespace

std::string quoted_name(std::string_view name) {
  return '"' + without_controls(name) + '"';
}

std::expected<membership, std::string> founders_of(const group_spec& spec, const membership& hosts) {
  if (spec.members.empty())
    return std::unexpected{"a group needs at least one member"};
  membership founders{hosts.cluster_id};
  for (const auto id : spec.members) {
    const auto disk = disk_of_host(id, hosts);
    if (!disk)
      return std::unexpected{disk.error()};
    if (!founders.members.emplace(id, member_record{.disk = *disk, .address = host_name(id), .votes = true}).second)
      return std::unexpected{"the members name " + host_name(id) + " twice"};
  }
  return founders;
}

std::expected<change_request, std::string> request_for(const member_change& change, const membership& hosts) {
  using kind = member_change::kind;
  if (change.what == kind::move || !change.address.empty())
    return std::unexpected{"a group's members are hosts, and need no address; `move` a host at the group_host"};
  change_request request{static_cast<change_request::kind>(change.what), change.id, {}, change.stays_learner};
  if (change.id == nobody)
    return std::unexpected{"a member's id is a whole number from 1"};
  if (change.what != kind::add && change.what != kind::replace)
    return request;
  return disk_of_host(change.id, hosts).transform([&](const uuid& disk) {
    request.address = host_name(change.id);
    request.disk = disk;
    return request;
  });
}

std::expected<void, std::string> check_version(const catalog& present, const change_request& joining,
                                               const std::string& kind, versioned_level promised) {
  const auto* known = present.find(joining.disk, kind);
  if (known == nullptr || covers(known->levels.supported, promised))
    return {};
  return std::unexpected{host_name(joining.id) + " has last run an older program, and the group needs "
                         + name_of_level(promised, known->levels.supported)
                         + "; upgrade that host, and make a group of this kind there"};
}

std::string why_host_stays(const catalog& present, const membership& hosts, peer_id host, bool is_replaced) {
  const auto* leaving = hosts.find(host);
  if (leaving == nullptr || TROUPE_MUTANT(host_leaves_with_majority))
    return {};
  std::size_t count = 0;
  std::string first;
  for (const auto& [id, entry] : present.groups()) {
    const auto& members = entry.members;
    const auto stays = [&](peer_id each) { return each != host && hosts.has(each, members.find(each)->disk); };
    const bool needs_host = is_replaced
        ? members.has(host, leaving->disk) && members.ids().is_voter(host) && !is_quorum(members.ids(), stays)
        : members.find(host) != nullptr || members.awaits_disk(host);
    if (needs_host && ++count == 1)
      first = quoted_name(entry.name);
  }
  if (count == 0)
    return {};
  const auto groups = "the group " + first + (count > 1 ? " and " + text(count - 1) + " more" : "");
  return is_replaced
      ? groups + " would lose the majority without " + host_name(host)
          + "; move those groups while that disk runs, or remove them if it is lost"
      : groups + " would keep " + host_name(host) + " as a member; first move those groups to other hosts";
}

} // namespace troupe::groups
