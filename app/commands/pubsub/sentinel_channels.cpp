#include "app/commands/pubsub/sentinel_channels.hpp"

#include <algorithm>

namespace troupe::commands {

namespace {

/// Clients subscribe to more events than Troupe has. PUBLISH refuses these, so a change needs a feature level.
// clang-format off
constexpr std::string_view sentinel_events[] = {
    "sdown", "switch-master", "odown", "slave", "sentinel", "dup-sentinel", "reset-master", "reboot", "new-epoch",
    "tilt", "try-failover", "elected-leader", "selected-slave", "promoted-slave", "convert-to-slave",
    "fix-slave-config", "failover-end", "failover-end-for-timeout",
    "slave-reconf-sent", "slave-reconf-inprog", "slave-reconf-done", "replica-reconf-done"};
// clang-format on

} // namespace

bool is_for_sentinel(kv::channel_kind kind, std::string_view name) {
  if (kind == kv::channel_kind::sharded)
    return false;
  if (name == "switch-master") // node-redis spells it without its sign.
    return true;
  const bool has_both_signs =
      kind == kv::channel_kind::pattern && (name.starts_with("[-+]") || name.starts_with("[+-]"));
  return (has_both_signs || name.starts_with('+') || name.starts_with('-'))
      && std::ranges::count(sentinel_events, name.substr(has_both_signs ? 4 : 1)) > 0;
}

} // namespace troupe::commands
