// The server's own metrics. List a new one in docs/reference/metrics.md, and its INFO field in fields.md there.
#include "app/admin/metrics.hpp"

#include "app/health/metric.hpp"

#include <algorithm>
#include <cmath>
#include <numeric>

namespace troupe::resp {

namespace {

using from = const metric_source&;

/// Scripts can reply with any code, even with a stored value. So all other codes are counted together.
constexpr std::string_view known_error_codes[] = {"BUSY",      "CLUSTERDOWN", "DENIED",   "ERR", "EXECABORT",
                                                  "NOAUTH",    "NOPERM",      "NOSCRIPT", "OOM", "READONLY",
                                                  "UNCERTAIN", "WRONGPASS",   "WRONGTYPE"};

metric_value errors_by_code(from s) {
  const auto& counts = s.node.statistics.errors();
  labelled_values all{"code"};
  auto others = s.node.statistics.total_errors();
  for (const auto code : known_error_codes) {
    const auto found = counts.find(code);
    const auto count = found == counts.end() ? 0 : found->second;
    all.values.emplace_back(code, count);
    others -= count;
  }
  all.values.emplace_back("other", others);
  return all;
}

/// Leaves out the commands that no client has sent.
template <std::uint64_t command_count::*count>
metric_value by_command(from s) {
  const auto& counts = s.node.statistics.counts();
  labelled_values all{"command"};
  for (std::size_t i = 0; i < counts.size(); ++i)
    if (counts[i].calls > 0 || counts[i].rejected > 0)
      all.values.emplace_back(s.node.table.listed()[i].name, counts[i].*count);
  return all;
}

std::uint64_t over_databases(const auto& counts) {
  return std::reduce(counts.begin(), counts.end());
}

metric_value age_of_last_backup(from s) {
  const auto at = s.node.stores.last_backup;
  return at == 0 ? metric_value{} : std::max<std::int64_t>(s.node.unix_time() - at, 0) / 1000;
}

// clang-format off
#define READ(value) [](from s) -> metric_value { return value; }

constexpr metric_spec<metric_source> metric_specs[] = {
    {"connected_clients", "clients:connected_clients", "Connections of Redis clients.", READ(s.status.clients)},
    {"max_clients", "clients:maxclients", "The limit for connections.", READ(s.status.max_clients)},
    {"blocked_clients", "clients:blocked_clients", "Clients in a blocking command.", READ(s.status.blocked_clients)},
    {"tracking_clients", "clients:tracking_clients", "Clients with CLIENT TRACKING.", READ(s.node.tracked->clients())},
    {"connections_received_total", "stats:total_connections_received", "Connections accepted.",
     READ(s.node.traffic.connections)},
    {"connections_rejected_total", "stats:rejected_connections", "Connections refused over the limit.",
     READ(s.node.traffic.refused_connections)},
    {"client_input_bytes_total", "stats:total_net_input_bytes", "Bytes received from clients.",
     READ(s.node.traffic.input_bytes)},
    {"client_output_bytes_total", "stats:total_net_output_bytes", "Bytes sent to clients.",
     READ(s.node.traffic.output_bytes)},
    {"pubsub_channels", "stats:pubsub_channels", "Channels with subscribers at this node.",
     READ(s.node.channels.names(channel_kind::plain))},
    {"pubsub_patterns", "stats:pubsub_patterns", "Patterns with subscribers at this node.",
     READ(s.node.channels.names(channel_kind::pattern))},
    {"tls_plain_clients", "tls:tls_plain_clients", "Clients that do not use TLS.", READ(s.status.tls.plain_clients)},

    {"commands_processed_total", "stats:total_commands_processed", "Commands that this node has executed.",
     READ(s.node.statistics.total_calls())},
    {"command_calls_total", "", "Calls of a command.", by_command<&command_count::calls>},
    {"command_duration_seconds_total", "", "Time from those calls to their replies.",
     by_command<&command_count::microseconds>, metric::microseconds},
    {"command_failed_total", "", "Calls that failed during execution.", by_command<&command_count::failed>},
    {"command_rejected_total", "", "Calls that were refused before execution.", by_command<&command_count::rejected>},
    {"error_replies_total", "", "Error replies, by their first word.", errors_by_code},

    {"keys", "", "Keys in all databases.", READ(over_databases(s.node.stores.keys))},
    {"expiring_keys", "", "Keys with a deadline.", READ(over_databases(s.node.stores.expiring))},
    {"expired_keys_total", "stats:expired_keys", "Keys that have expired.", READ(s.node.expired_keys)},
    {"evicted_keys_total", "stats:evicted_keys", "Keys that were evicted.", READ(s.node.evicted_keys)},
    {"keyspace_hits_total", "stats:keyspace_hits", "Keys that this node's reads found.", READ(s.node.keyspace_hits)},
    {"keyspace_misses_total", "stats:keyspace_misses", "Keys that they missed.", READ(s.node.keyspace_misses)},
    {"script_limits_total", "", "Scripts that a limit has ended while this node led.", READ(s.node.scripts.limits_hit)},
    {"last_backup_timestamp_seconds", "persistence:last_backup_time", "When the last backup was completed; 0: never.",
     READ(s.node.stores.last_backup / 1000)},
    {"last_backup_age_seconds", "", "Time since then; absent before the first backup.", age_of_last_backup},
    {"importing", "persistence:importing", "1 while troupe import keeps the cluster read-only.",
     READ(s.node.stores.is_importing)},

    {"memory_used_bytes", "memory:used_memory", "The data and the known buffers.", READ(s.memory().used)},
    {"memory_resident_bytes", "memory:used_memory_rss", "Resident memory.", READ(s.memory().resident)},
    {"memory_data_bytes", "memory:used_memory_dataset", "The data, which the limit counts.",
     READ(s.node.stores.live_bytes)},
    {"memory_log_window_bytes", "", "The log in memory, which the limit leaves out.",
     READ(s.node.log_window_bytes)},
    {"memory_max_bytes", "memory:maxmemory", "The memory limit; 0: none.", READ(s.node.settings.now().max_memory)},
    {"memory_full", "", "1 while commands that take memory are refused.", 
     READ(s.node.is_memory_full())},
    {"cpu_system_seconds_total", "cpu:used_cpu_sys", "Processor time in the kernel.",
     [](from) -> metric_value { return std::llround(read_process_time().system * 1e6); }, metric::cpu_time},
    {"cpu_user_seconds_total", "cpu:used_cpu_user", "Processor time outside the kernel.",
     [](from) -> metric_value { return std::llround(read_process_time().user * 1e6); }, metric::cpu_time},
};

#undef READ
// clang-format on

} // namespace

void append_info_metrics(std::string& out, std::string_view section, const metric_source& source) {
  append_info_rows(out, section, node_metrics(), source.status);
  append_info_rows(out, section, metric_specs, source);
}

std::string metrics_text(const metric_source& source) {
  return prometheus_text(node_metrics(), source.status) + prometheus_text(metric_specs, source);
}

} // namespace troupe::resp
