/// \file
/// Troupe's own store, for peers made with the bare interface.
#pragma once

#include "troupe/storage.hpp"
#include "troupe/types.hpp"

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

namespace troupe {

/// The owner of a log. The log reopens only for the same cluster, node and members.
struct durable_log_owner {
  std::string cluster = "troupe";
  peer_id node;
  std::vector<peer_id> members; ///< Sorted; names `node`.
};

/// Opens a local data directory, and creates it on first use. It holds an append-only log of checksummed segments for
/// any number of groups. Each group commit costs one fdatasync. The directory stays locked until the store is
/// destroyed. Throws `std::runtime_error` if the directory is in use, has another owner, is damaged, or cannot be read.
/// The text says what was found, what was expected and what to do.
[[nodiscard]] std::shared_ptr<storage> open_durable_log(std::string directory, const durable_log_owner& owner,
                                                        std::size_t segment_bytes = std::size_t{64} << 20);

} // namespace troupe
