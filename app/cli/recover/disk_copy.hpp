/// \file
/// One data directory, or a copy of one, as far as it matters for what can be had back of a cluster.
#pragma once

#include "messages/start_ids.hpp"
#include "persistence/data_directory.hpp"
#include "persistence/disk_identity.hpp"
#include "troupe/types.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace troupe {

/// Plain facts. What is not known is left as it is here.
struct disk_copy {
  std::string directory; ///< As the user named it.
  disk_identity owner;   ///< `nobody`: nothing tells whose it is.
  std::string cluster;   ///< Its name.
  std::uint64_t cluster_id = 0;
  std::vector<peer_id> members; ///< Of the cluster, in order.
  membership changed_members;   ///< The newest committed configuration that it has noted; version 0: none.
  feature_level promised_level = 1;
  bool has_id_floor = false;
  std::uint64_t boot = 0;
  recent_start_ids start_ids;
  std::map<peer_id, data_directory::known_disk> peers; ///< Whom the node has met.

  /// The node took part in nothing yet, so it has nothing that anybody was promised.
  bool is_fresh = false;
  /// All that the node ever acknowledged is here, up to the moment at which the copy was taken.
  bool is_sound = false;
  /// The last entry that can be read; nothing if there is none, or if what is before it cannot be read.
  std::optional<log_position> last;
  /// When its leader wrote it, in microseconds since 1970 by that one's clock; 0 if the log does not tell.
  std::int64_t last_time = 0;
};

inline constexpr group_id its_group{}; // A node has one.

} // namespace troupe
