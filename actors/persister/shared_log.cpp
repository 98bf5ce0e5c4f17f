#include "actors/persister/shared_log.hpp"

#include "actors/members/recovery.hpp"
#include "messages/snapshot_content.hpp"

namespace troupe {

recovered_replica recover_replica(storage& store, group_id group, std::size_t tail_bytes, replica_reads wanted) {
  recovered_replica found;
  found.log = store.recover(group, tail_bytes);
  if (wanted.layout && !found.log.snapshots.empty()) {
    const snapshot_state newest{store.plan_snapshot_read(group, found.log.snapshots.back().at.index)()};
    found.saved_version = newest.saved_version;
    found.saved_layout = newest.head().layout;
  }
  if (wanted.configurations)
    found.logged = read_configurations(store, group, found.log);
  return found;
}

} // namespace troupe
