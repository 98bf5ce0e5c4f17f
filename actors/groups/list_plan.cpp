#include "actors/groups/list_plan.hpp"

#include "actors/groups/kind_levels.hpp"
#include "messages/mutant_names.hpp"

namespace troupe::groups {

bool list_plan::is_current(const catalog& present, const host_list_content& listed) {
  return present.version() >= listed.catalog_version || TROUPE_MUTANT(keeper_takes_older_catalog);
}

// A replica goes only on proof: its group is deleted, or has removed this disk. Neither is ever undone.
list_plan::output list_plan::step(const catalog& present, const host_list_content& listed) {
  output out;
  std::erase_if(promises_,
                [&](const auto& each) { return covers(promise_for(each.first, listed.promises), each.second); });
  out.addition.added.promises = promises_;
  if (!is_current(present, listed))
    return out;
  const auto unlist = [&](group_id id, group_left::reason why, const char* words) {
    out.removal.removed.push_back(id);
    out.notices.push_back({id, listed.replicas.at(id).kind, listed.replicas.at(id).name, why, words});
  };
  std::erase_if(changed_, [&](group_id id) {
    const auto* entry = present.find(id);
    const bool is_member = entry != nullptr
        && (entry->members.has(self_, disk_)
            || (TROUPE_MUTANT(new_disk_takes_old_place) && entry->members.find(self_)));
    if (!listed.replicas.contains(id) && is_member)
      out.addition.added.replicas[id] = {entry->kind, entry->name, entry->members};
    else if (listed.replicas.contains(id) && present.has_deleted(id))
      unlist(id, group_left::reason::deleted, "the group is deleted");
    else if (listed.replicas.contains(id) && entry != nullptr && entry->members.has_removed(disk_))
      unlist(id, group_left::reason::moved, "this host is no member any more");
    else
      return true;
    return false;
  });
  out.removal.added.catalog_version = present.version();
  out.addition.added.catalog_version = out.addition.added.replicas.empty() ? 0 : present.version();
  return out;
}

} // namespace troupe::groups
