#include "actors/groups/kind_levels.hpp"

#include "messages/mutant_names.hpp"
#include "messages/program_version.hpp"

namespace troupe::groups {

namespace {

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

bool kind_levels::note(const link_sighting& seen) {
  auto& known = links_[seen.peer];
  const auto before = known;
  const bool is_open = seen.what == link_sight::inward_open || seen.what == link_sight::outward_open;
  const bool is_inward = seen.what == link_sight::inward_open || seen.what == link_sight::inward_closed;
  (is_inward ? known.inward : known.outward) = is_open ? seen.boot : 0;
  return known != before;
}

std::vector<std::string> kind_levels::publications(const catalog& present,
                                                   const std::map<std::string, versioned_level>& promises) const {
  std::vector<std::string> commands;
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
