#include "actors/groups/list_plan.hpp"

#include "messages/mutant_names.hpp"

namespace troupe::groups {

bool list_plan::is_current(const catalog& present, const host_list_content& listed) {
  return present.version() >= listed.catalog_version || TROUPE_MUTANT(keeper_takes_older_catalog);
}

// A replica goes only on proof: its group is deleted, or has removed this disk. Neither is ever undone.
list_plan::output list_plan::step(const catalog& present, const host_list_content& listed) {
  output out;
  if (!is_current(present, listed))
    return out;
  std::erase_if(changed_, [&](group_id id) {
    const auto* entry = present.find(id);
    const bool is_member = entry != nullptr
        && (entry->members.has(self_, disk_)
            || (TROUPE_MUTANT(new_disk_takes_old_place) && entry->members.find(self_)));
    if (!listed.replicas.contains(id) && is_member)
      out.list[id] = {entry->kind, entry->name, entry->members};
    else if (listed.replicas.contains(id) && present.has_deleted(id))
      out.unlist[id] = group_left::reason::deleted;
    else if (listed.replicas.contains(id) && entry != nullptr && entry->members.has_removed(disk_))
      out.unlist[id] = group_left::reason::moved;
    return !out.list.contains(id) && !out.unlist.contains(id);
  });
  return out;
}

} // namespace troupe::groups
