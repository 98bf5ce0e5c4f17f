/// \file
/// How groups come and go on a shared disk, without a call that blocks.
#pragma once

#include "messages/membership.hpp"
#include "messages/protocol.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace troupe {

/// All that `make_peer` needs from a store.
struct recovered_replica {
  recovered_group log;
  std::map<log_index, membership> logged;  ///< See `read_configurations`.
  program_version saved_version = 0;       ///< Of the newest snapshot; 0 if there is none.
  std::vector<std::uint64_t> saved_layout; ///< Of the same snapshot.
};

/// The parts of a `recovered_replica` that take further reads.
struct replica_reads {
  bool configurations = true;
  bool layout = true;
};

/// Reads a group from `store`, on the store's thread. Throws what the store throws.
[[nodiscard]] recovered_replica recover_replica(storage& store, group_id group, std::size_t tail_bytes,
                                                replica_reads wanted = {});

/// Like `recover_log`, but the persister sends `replica_opened` to the sender.
/// Unless that names a trouble, the group is taken until `release_log`.
struct open_replica {
  group_id group;
  std::size_t tail_bytes = 0;
};

/// Has either `trouble` or `found`.
struct replica_opened {
  group_id group;
  std::string trouble;
  std::shared_ptr<recovered_replica> found;
};

/// The store forgets the group once its earlier writes are durable: see `group_forgetter`. There is no reply.
/// If the group still has a peer, that peer ends at its next write.
struct forget_replica {
  group_id group;
};

/// A persister, with the messages above.
using shared_log_actor = persister_actor::extend<reacts_to<open_replica>, reacts_to<forget_replica>>;

} // namespace troupe

TROUPE_LOCAL_MESSAGE(open_replica)
TROUPE_LOCAL_MESSAGE(replica_opened)
TROUPE_LOCAL_MESSAGE(forget_replica)
