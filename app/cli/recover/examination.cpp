#include "app/cli/recover/examination.hpp"

#include "app/cli/recover/disk_copy.hpp"
#include "app/cli/recover/lock_holder.hpp"
#include "messages/founding.hpp"
#include "messages/log_offsets.hpp"
#include "persistence/errors.hpp"
#include "persistence/given_up.hpp"
#include "persistence/hint_file.hpp"
#include "persistence/inspected_files.hpp"
#include "persistence/unused_log.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

namespace {

/// Whose the log is, where no identity says it: what most of its files say.
disk_identity owner_of_log(file_system& files, const std::string& log) {
  std::vector<std::pair<disk_identity, int>> said;
  auto paths = segments_in(files, log);
  paths.insert(paths.end(), {"votes", "hint"});
  for (const auto& name : paths)
    if (const auto owner = owner_in(files, log + "/" + name); owner && owner->node != nobody) {
      const auto known = std::ranges::find(said, *owner, &std::pair<disk_identity, int>::first);
      if (known == said.end())
        said.emplace_back(*owner, 1);
      else
        ++known->second;
    }
  const auto most = std::ranges::max_element(said, {}, &std::pair<disk_identity, int>::second);
  return most == said.end() ? disk_identity{} : most->first;
}

/// The founded cluster's id; 0 if the node does not know all its disks.
std::uint64_t cluster_id_in(const data_directory::content& identity) {
  if (identity.changed_members.version > 0)
    return identity.changed_members.cluster_id;
  member_disks disks{{identity.node, identity.disk}};
  for (const auto& [id, disk] : identity.peers)
    disks[id] = disk.uuid;
  return identity.founding == founding_step::fresh || disks.size() != identity.members.size()
      ? 0
      : cluster_id_of(identity.cluster, disks);
}

void take(disk_copy& copy, const data_directory::content& identity) {
  copy.owner = {uuid_of_name(identity.cluster), identity.disk, identity.node};
  copy.cluster = identity.cluster;
  copy.cluster_id = cluster_id_in(identity);
  copy.members = identity.members;
  copy.changed_members = identity.changed_members;
  copy.promised_level = identity.promised_level;
  copy.has_id_floor = identity.has_id_floor;
  copy.boot = identity.boot;
  copy.start_ids = identity.start_ids;
  copy.peers = identity.peers;
}

/// As a start would see it.
bool is_fresh(file_system& files, const std::string& log, const data_directory::content& identity,
              const disk_identity& owner) {
  const auto may_have_votes = identity.has_log || files.exists(log + "/votes");
  return (identity.founding == founding_step::fresh || !identity.ticket.empty())
      && !(may_have_votes && has_promised(files, log, owner));
}

} // namespace

examined_directory examine(file_system& files, const std::string& directory) {
  before_given_up guarded{files};
  const auto log = directory + "/log";
  examined_directory result;
  auto& copy = result.copy;
  copy.directory = directory;
  result.is_given_up = is_given_up(files, directory);
  result.used_by = user_of(directory);
  try {
    if (const auto identity = data_directory::read_identity(guarded, directory)) {
      take(copy, *identity);
      copy.is_fresh = is_fresh(guarded, log, *identity, copy.owner);
    }
  } catch (const storage_error& error) {
    if (error.kind() == damage::none)
      throw;
  }
  if (copy.owner.node == nobody)
    copy.owner = owner_of_log(guarded, log);
  result.log = verify_log(guarded, directory);
  copy.is_sound = result.log.verdict <= log_verdict::torn && result.log.losses.empty() && !result.log.is_restless;
  for (const auto& each : result.log.ends)
    if (each.group == its_group && each.is_whole) {
      copy.last = each.at;
      copy.last_time = each.time <= earliest_wall_time ? 0 : each.time;
    }
  return result;
}

} // namespace troupe
