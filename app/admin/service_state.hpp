/// \file
/// What a server reports to its health actor about its clients' commands.
#pragma once

#include "app/health/hold_watch.hpp"
#include "app/node/node_state.hpp"

namespace troupe::resp {

/// Returns all but the limit of clients and the certificate. It takes the refusals since its last call.
[[nodiscard]] inline service_state take_service_state(node_state& node, instant now) {
  service_state service{.refusals = node.statistics.take_refusals(),
                        .is_memory_full = node.is_memory_full(),
                        .skipped_scripts = node.skipped_scripts,
                        .client_deadline = node.client_deadline,
                        .shards = node.shards ? node.shards->view : nullptr};
  const auto& paused = node.paused;
  service.holds.add(hold_cause::all_paused, now < paused.all_until);
  service.holds.add(hold_cause::writes_paused, now < paused.writes_until);
  service.holds.add(hold_cause::script, node.scripts.holds_up_any(now));
  service.holds.add(hold_cause::eviction, paused.awaits_room && paused.has_writers);
  service.holds.add(hold_cause::delivery, paused.has_publishers);
  return service;
}

} // namespace troupe::resp
