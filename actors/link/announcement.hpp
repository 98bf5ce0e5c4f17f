/// \file
/// How a node's program tells the other members where it serves clients. No CAF, and nothing of it is durable.
#pragma once

#include "actors/link/endpoint.hpp"
#include "troupe/types.hpp"

#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace troupe {

/// A node sends it on each of its links, once that link is up.
struct announcement {
  endpoint address;               ///< Where clients reach the node.
  std::string run_id;             ///< New at each start; at most 64 bytes.
  endpoint cluster_address = {};  ///< Where clients of Redis Cluster reach it. Without a host: nowhere.
  endpoint sentinel_address = {}; ///< Where it is only a sentinel. Likewise.
  /// The cluster addresses of members that are down. A node that has just started cannot learn them otherwise.
  std::map<peer_id, endpoint> absent = {};
  friend bool operator==(const announcement&, const announcement&) = default;
};

struct announced_member {
  announcement announced;
  bool is_connected = false; ///< The link that brought the announcement is still open.
  friend bool operator==(const announced_member&, const announced_member&) = default;
};

/// The other members that have announced themselves. Embedded nodes never do.
struct announcements {
  std::map<peer_id, announced_member> members;
};

/// The head of a `link_frame::announcement`: the address as `HOST:PORT` and the run id, each as u16 length and text.
/// The cluster address may follow. From feature level 3 on, the sentinel address may follow that, which may then be
/// empty. The absent members come last, likewise: each as a u64 id and an address.
[[nodiscard]] std::string encode(const announcement& own);
/// Returns nothing for malformed input.
[[nodiscard]] std::optional<announcement> decode_announcement(std::string_view head);

} // namespace troupe
