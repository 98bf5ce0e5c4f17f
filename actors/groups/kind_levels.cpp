#include "actors/groups/kind_levels.hpp"

#include "messages/mutant_names.hpp"
#include "messages/program_version.hpp"

namespace troupe::groups {

namespace {

/// A host publishes its `max_program_version` as what it supports of this kind, which no group can have.
constexpr const char* all_kinds = "";

bool has_promised_all(const node_levels& levels) {
  return levels.supported == levels.promised;
}

} // namespace

versioned_level promise_for(const std::string& kind, const std::map<std::string, versioned_level>& promises) {
  const auto found = promises.find(kind);
  return found != promises.end() ? found->second : first_host_level;
}

void kind_levels::note_supported(const std::string& kind, versioned_level supported) {
  auto& known = supported_[kind];
  known = higher_of(known, supported);
}

bool kind_levels::note(const link_sighting& seen, instant now) {
  auto& known = links_[seen.peer];
  const auto before = known;
  const bool is_open = seen.what == link_sight::inward_open || seen.what == link_sight::outward_open;
  const bool is_inward = seen.what == link_sight::inward_open || seen.what == link_sight::inward_closed;
  (is_inward ? known.inward : known.outward) = is_open ? seen.boot : 0;
  if (is_open)
    patient_until_ = now + patience_;
  return known != before;
}

std::uint64_t kind_levels::boot_of(peer_id host) const {
  const auto found = links_.find(host);
  return host == self_ ? boot_ : found == links_.end() ? 0 : std::max(found->second.inward, found->second.outward);
}

// This host's own setting shows that the catalog is as new as this start. The last setting of an absent host counts.
// A connected host is about to publish its present one, so all hosts may start at once. One of 0.9 publishes none.
std::vector<std::string> kind_levels::update_holds(const catalog& present, const membership& hosts, instant now) {
  const auto* own = present.find(disk_, all_kinds);
  awaits_setting_ = own == nullptr || own->boot < boot_;
  if (awaits_setting_)
    patient_until_ = now + patience_;
  lowest_ = {};
  for (const auto& [id, host] : hosts.members) {
    const auto* setting = present.find(host.disk, all_kinds);
    if (setting != nullptr && version_in(setting->levels.supported) < lowest_.most)
      lowest_ = {id, version_in(setting->levels.supported)};
    if ((setting != nullptr ? setting->boot : 0) < boot_of(id) && now < patient_until_)
      awaits_setting_ = true;
  }
  std::vector<std::string> changed;
  for (const auto& [kind, supported] : supported_) {
    if (version_in(supported) == 1)
      continue;
    auto hold = awaits_setting_ ? version_hold{nobody, 1} : lowest_;
    for (const auto& [id, host] : hosts.members) // Nothing holds back a version that a host has promised.
      if (const auto* known = present.find(host.disk, kind))
        hold.most = std::max(hold.most, version_in(known->levels.promised));
    if (const auto [at, is_new] = holds_.try_emplace(kind, hold); is_new || std::exchange(at->second, hold) != hold)
      changed.push_back(kind);
  }
  return changed;
}

std::vector<std::string> kind_levels::publications(const catalog& present,
                                                   const std::map<std::string, versioned_level>& promises) const {
  std::vector<std::string> commands;
  if (const auto* known = present.find(disk_, all_kinds); known == nullptr || known->boot < boot_)
    commands.push_back(
        catalog::publish(disk_, all_kinds, {{with_version(first_host_level, most_), first_host_level}, boot_}));
  for (const auto& [kind, supported] : supported_) {
    const auto promised = TROUPE_MUTANT(publishes_before_promise) ? supported : promise_for(kind, promises);
    const published_levels own{{supported, promised}, boot_};
    const auto* known = present.find(disk_, kind);
    const auto is_outdated = [&] {
      return known->levels.supported != supported || (known->boot != boot_ && !has_promised_all(own.levels));
    };
    if (known == nullptr || !covers(known->levels.promised, promised) || (known->boot <= boot_ && is_outdated()))
      commands.push_back(catalog::publish(disk_, kind, own));
  }
  return commands;
}

// A host may come back as an older program. So what it merely supports counts only while that very start is connected.
std::vector<level_report> kind_levels::reports(const catalog& present, const std::string& kind,
                                               const membership& members) const {
  std::vector<level_report> all;
  for (const auto& [id, member] : members.members) {
    if (id == self_)
      continue;
    const auto* known = present.find(member.disk, kind);
    const auto link = links_.contains(id) ? links_.at(id) : link_boots{};
    if (known == nullptr)
      all.push_back({id, member.disk, {first_host_level, first_host_level}, false});
    else
      all.push_back({id, member.disk, known->levels,
                     has_promised_all(known->levels) || known->boot == link.inward || known->boot == link.outward});
  }
  return all;
}

bool kind_levels::is_upgrading(const catalog& present, const std::string& kind, const member_record& host) const {
  const auto* known = present.find(host.disk, kind);
  return supported_.contains(kind) && known != nullptr && !has_promised_all(known->levels);
}

} // namespace troupe::groups
