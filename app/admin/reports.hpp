/// \file
/// The server's reports for HTTP. Its users decide who may read each.
#pragma once

#include "app/health/report.hpp"

namespace troupe::resp {

struct node_state;

/// Returns one report for each request, and adds refused ones to ACL LOG. `status` is null if the peer has stopped.
/// `can_read`: a linearizable read at this node has just succeeded.
[[nodiscard]] std::vector<report> make_reports(node_state& node, const node_status* status, bool can_read,
                                               std::span<const report_request> requests);

} // namespace troupe::resp
