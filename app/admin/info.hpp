/// \file
/// The text of INFO.
#pragma once

#include "app/health/status.hpp"
#include "app/node/node_state.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::resp {

/// Returns the text of INFO. `sections` are lower-case names, each followed by a blank; unknown names are ignored.
/// Empty means `default`: all sections but the per-command statistics. `all` and `everything` select every section.
/// `now` is in milliseconds since 1970.
[[nodiscard]] std::string info_text(const node_status& status, const node_state& node, std::string_view sections,
                                    std::int64_t now, const client_origin& asker = {});

/// A replica of this node, as the cluster port reports it.
struct listed_replica {
  endpoint address;
  std::uint64_t offset = 0;
};
/// Returns those that WAIT can count.
[[nodiscard]] std::vector<listed_replica> listed_replicas(const node_status& status, const node_state& node);

} // namespace troupe::resp
