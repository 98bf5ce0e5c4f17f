#include "app/admin/info.hpp"

#include "app/admin/metrics.hpp"
#include "app/health/version.hpp"

#include <sys/utsname.h>

#include <algorithm>
#include <array>
#include <concepts>
#include <cstdio>

namespace troupe::resp {

namespace {

struct info_writer {
  std::string& out;
  const node_status& status;
  const node_state& node;
  const metric_source& metrics;
  std::int64_t now; ///< Milliseconds since 1970.
  const client_origin& asker;

  void line(std::string_view key, std::string_view value) const {
    out.append(key).append(":").append(value).append("\r\n");
  }
  void line(std::string_view key, std::integral auto value) const {
    line(key, std::string_view{std::to_string(value)});
  }
  void real(std::string_view key, double value, int digits = 2) const {
    std::array<char, 64> text{};
    (void)std::snprintf(text.data(), text.size(), "%.*f", digits, value);
    line(key, std::string_view{text.data()});
  }
  /// Writes 0 for fields that tools expect and Troupe does not have.
  void none(std::initializer_list<std::string_view> keys) const {
    for (const auto key : keys)
      line(key, 0);
  }
  /// Writes a size twice: in bytes, and as `<key>_human`.
  void bytes(const std::string& key, std::uint64_t value) const {
    line(key, value);
    human(key, value);
  }
  /// Writes `<key>_human` alone, for a size that is a metric.
  void human(const std::string& key, std::uint64_t value) const {
    auto unit = std::string_view{"BKMGTP"};
    auto amount = static_cast<double>(value);
    for (; amount >= 1024 && unit.size() > 1; unit.remove_prefix(1))
      amount /= 1024;
    std::array<char, 32> text{};
    (void)std::snprintf(text.data(), text.size(), unit.front() == 'B' ? "%.0f%c" : "%.2f%c", amount, unit.front());
    line(key + "_human", std::string_view{text.data()});
  }
};

double fraction(std::uint64_t part, std::uint64_t whole) {
  return whole == 0 ? 0 : static_cast<double>(part) / static_cast<double>(whole);
}

void server(const info_writer& to) {
  utsname system{};
  (void)::uname(&system);
  to.line("redis_version", redis_version_at(to.node.coming_level()).text);
  to.line("redis_git_sha1", "00000000");
  to.line("redis_git_dirty", 0);
  to.line("redis_mode", to.asker.mode());
  to.line("server_name", "troupe");
  to.line("troupe_version", release_version);
  to.line("os", std::string{system.sysname} + " " + system.release + " " + system.machine);
  to.line("arch_bits", 8 * sizeof(void*));
  to.line("multiplexing_api", to.node.io);
  to.line("process_id", static_cast<std::uint64_t>(to.status.process));
  to.line("run_id", to.node.run_id);
  to.line("tcp_port", to.status.port);
  to.line("server_time_usec", static_cast<std::uint64_t>(to.now) * 1000);
  to.line("uptime_in_days", static_cast<std::uint64_t>(to.status.uptime.count()) / 86'400);
  to.line("hz", to.node.settings.value_of("hz"));
  to.line("configured_hz", to.node.settings.value_of("hz"));
  to.line("listener0",
          std::string{to.status.tls.clients == "require" ? "name=tls" : "name=tcp"}
              + ",bind=" + std::string{to.node.settings.value_of("bind")} + ",port=" + std::to_string(to.status.port));
}

void clients(const info_writer& to) {
  to.line("cluster_connections", 0);
  to.line("total_watched_keys", to.node.stores.watched_keys);
  to.none({"clients_in_timeout_table"});
  to.line("total_blocking_keys", to.node.stores.blocking_keys);
  to.line("total_blocking_keys_on_nokey", to.node.stores.group_blocking_keys);
}

void memory(const info_writer& to) {
  const auto& seen = to.metrics.memory();
  const auto peak = std::max(seen.peak, seen.used);
  to.human("used_memory", seen.used);
  to.human("used_memory_rss", seen.resident);
  to.bytes("used_memory_peak", peak);
  to.line("used_memory_peak_perc", std::to_string(static_cast<int>(100 * fraction(seen.used, peak))) + ".00%");
  to.line("allocator_allocated", seen.used);
  to.line("allocator_active", seen.held);
  to.line("allocator_resident", seen.resident);
  to.bytes("total_system_memory", seen.machine);
  to.none({"used_memory_lua"});
  const auto& stores = to.node.stores;
  to.line("mem_not_counted_for_evict", seen.used - stores.live_bytes);
  to.line("used_memory_scripts", stores.script_bytes);
  to.line("number_of_cached_scripts", stores.scripts);
  to.line("number_of_functions", stores.functions);
  to.line("number_of_libraries", stores.libraries);
  to.line("mem_client_sessions", stores.session_bytes);
  to.human("maxmemory", to.node.settings.now().max_memory);
  to.line("maxmemory_policy", to.node.settings.value_of("maxmemory-policy"));
  to.real("allocator_frag_ratio", fraction(seen.held, seen.used));
  to.real("allocator_rss_ratio", fraction(seen.resident, seen.held));
  to.real("mem_fragmentation_ratio", fraction(seen.resident, seen.used));
  to.line("mem_fragmentation_bytes",
          std::to_string(static_cast<std::int64_t>(seen.resident) - static_cast<std::int64_t>(seen.used)));
  to.none({"mem_replication_backlog", "mem_clients_slaves", "mem_clients_normal", "mem_aof_buffer"});
  to.line("mem_allocator", allocator_name());
  to.line("lazyfree_pending_objects", stores.dropped_parts);
  to.none({"active_defrag_running", "lazyfreed_objects"});
}

/// Every acknowledged write is on the disks of a majority. So tools see an RDB file that has just been saved.
void persistence(const info_writer& to) {
  to.none({"loading", "async_loading"});
  to.line("rdb_changes_since_last_save", to.node.changes_since_save());
  to.none({"rdb_bgsave_in_progress"});
  to.line("rdb_last_save_time", static_cast<std::uint64_t>(to.now / 1000));
  to.line("rdb_last_bgsave_status", "ok");
  to.line("rdb_last_bgsave_time_sec", 0);
  to.line("rdb_current_bgsave_time_sec", "-1");
  to.none({"rdb_saves", "rdb_last_cow_size"});
  to.line("aof_enabled", 1);
  to.none({"aof_rewrite_in_progress", "aof_rewrite_scheduled"});
  to.line("aof_last_rewrite_time_sec", "-1");
  to.line("aof_current_rewrite_time_sec", "-1");
  to.line("aof_last_bgrewrite_status", "ok");
  to.line("aof_last_write_status", to.status.peer.is_disk_full ? "err" : "ok");
  to.line("aof_last_cow_size", 0);
}

void stats(const info_writer& to) {
  to.line("instantaneous_ops_per_sec", to.node.statistics.calls_per_second());
  to.none({"instantaneous_input_kbps", "instantaneous_output_kbps"});
  to.none({"sync_full", "sync_partial_ok", "sync_partial_err"});
  to.none({"expired_stale_perc", "expired_time_cap_reached_count", "evicted_clients"});
  to.line("pubsubshard_channels", to.node.channels.names(channel_kind::sharded));
  to.none({"latest_fork_usec", "total_forks", "migrate_cached_sockets", "active_defrag_hits", "active_defrag_misses",
           "active_defrag_key_hits", "active_defrag_key_misses"});
  to.line("tracking_total_keys", to.node.tracked->keys());
  to.line("tracking_total_items", to.node.tracked->items());
  to.line("tracking_total_prefixes", to.node.tracked->prefixes());
  to.none({"unexpected_error_replies"});
  to.line("total_error_replies", to.node.statistics.total_errors());
  to.none({"eventloop_cycles", "eventloop_duration_sum", "eventloop_duration_cmd_sum",
           "instantaneous_eventloop_cycles_per_sec", "instantaneous_eventloop_duration_usec"});
  to.line("acl_access_denied_auth", to.node.denials.total("auth"));
  to.line("acl_access_denied_cmd", to.node.denials.total("command"));
  to.line("acl_access_denied_key", to.node.denials.total("key"));
  to.line("acl_access_denied_channel", to.node.denials.total("channel"));
}

void role_in_cluster(const info_writer& to) {
  const auto* master = to.node.slots.own_master();
  to.line("role", master != nullptr ? "slave" : "master");
  if (master != nullptr) {
    to.line("master_host", master->host);
    to.line("master_port", master->port);
    to.line("master_link_status", to.status.peer.leader != nobody ? "up" : "down");
    to.none({"master_last_io_seconds_ago", "master_sync_in_progress"});
    to.line("slave_repl_offset", to.status.peer.commit.value());
    to.line("slave_read_only", 1);
  }
  const auto replicas = listed_replicas(to.status, to.node);
  to.line("connected_slaves", replicas.size());
  for (std::size_t n = 0; const auto& [address, offset] : replicas)
    to.line("slave" + std::to_string(n++),
            "ip=" + address.host + ",port=" + std::to_string(address.port)
                + ",state=online,offset=" + std::to_string(offset) + ",lag=0");
}

/// At `--client` every node accepts every command, so each is a master. Some clients WAIT for all `connected_slaves`.
void replication(const info_writer& to) {
  if (to.asker.is_cluster_client) {
    role_in_cluster(to);
  } else {
    const auto connected = static_cast<std::size_t>(
        std::ranges::count_if(to.status.peer.followers, [](const auto& each) { return each.connected; }));
    to.line("role", "master");
    to.line("connected_slaves", to.node.shards ? std::min(connected, to.node.certain_followers()) : connected);
  }
  to.line("master_failover_state", "no-failover");
  to.line("master_replid", to.node.run_id);
  to.line("master_replid2", std::string(40, '0'));
  to.line("master_repl_offset", to.status.peer.commit.value());
  to.line("second_repl_offset", "-1");
  to.none({"repl_backlog_active", "repl_backlog_size", "repl_backlog_first_byte_offset", "repl_backlog_histlen"});
}

void cpu(const info_writer& to) {
  to.real("used_cpu_sys_children", 0.0, 6);
  to.real("used_cpu_user_children", 0.0, 6);
}

void modules(const info_writer&) {}

void raft(const info_writer& to) {
  const auto& peer = to.status.peer;
  to.line("raft_role", peer.role);
  to.line("raft_leader_id", peer.leader == nobody ? std::string{"none"} : std::to_string(peer.leader.value()));
  if (!peer.waits_for.empty())
    to.line("raft_waits_for", peer.waits_for);
  std::string clocks;
  for (const auto& [id, error] : peer.clock_errors)
    clocks += (clocks.empty() ? "" : ",") + std::to_string(id.value()) + '=' + std::to_string(error / 1000);
  to.line("raft_clocks_off", clocks);
  std::size_t n = 0;
  for (const auto& follower : peer.followers)
    to.line("raft_follower" + std::to_string(n++),
            "id=" + std::to_string(follower.id.value()) + ",match=" + std::to_string(follower.match.value())
                + ",connected=" + (follower.connected ? "1" : "0") + ",can_vote=" + (follower.has_say ? "1" : "0"));
}

void encryption(const info_writer& to) {
  const auto& tls = to.status.tls;
  to.line("tls_nodes", tls.nodes);
  to.line("tls_clients", tls.clients);
  if (!tls.expires_at)
    return;
  to.line("tls_certificate_expires_soon", tls.warning.empty() ? 0 : 1);
  if (!tls.warning.empty())
    to.line("tls_warning", tls.warning);
}

void command_counts(const info_writer& to) {
  const auto& all = to.node.statistics.counts();
  for (std::size_t i = 0; i < all.size(); ++i) {
    const auto& one = all[i];
    if (one.calls == 0 && one.rejected == 0)
      continue;
    std::array<char, 160> text{};
    (void)std::snprintf(text.data(), text.size(),
                        "calls=%llu,usec=%llu,usec_per_call=%.2f,rejected_calls=%llu,failed_calls=%llu",
                        static_cast<unsigned long long>(one.calls), static_cast<unsigned long long>(one.microseconds),
                        fraction(one.microseconds, one.calls), static_cast<unsigned long long>(one.rejected),
                        static_cast<unsigned long long>(one.failed));
    to.line("cmdstat_" + std::string{to.node.table.listed()[i].name}, std::string_view{text.data()});
  }
}

void error_counts(const info_writer& to) {
  for (const auto& [word, count] : to.node.statistics.errors())
    to.line("errorstat_" + word, "count=" + std::to_string(count));
}

void latency_counts(const info_writer& to) {
  const auto& all = to.node.statistics.counts();
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (!all[i].latency)
      continue;
    auto text = std::string{};
    for (const auto percent : to.node.settings.now().percentiles) {
      std::array<char, 64> part{};
      (void)std::snprintf(part.data(), part.size(), "%sp%g=%llu.000", text.empty() ? "" : ",", percent,
                          static_cast<unsigned long long>(all[i].latency->percentile(percent)));
      text += part.data();
    }
    to.line("latency_percentiles_usec_" + std::string{to.node.table.listed()[i].name}, text);
  }
}

void cluster(const info_writer& to) {
  to.line("cluster_enabled", to.asker.is_cluster_client ? 1 : 0);
}

/// Returns the mean time to live of a database's keys with a deadline, in milliseconds.
std::int64_t average_ttl(const node_state& node, unsigned database) {
  constexpr double longest = 9e18;
  const auto count = node.stores.expiring.at(database);
  if (count == 0)
    return 0;
  const auto deadline = node.stores.deadline_sums.at(database) / static_cast<double>(count);
  return static_cast<std::int64_t>(std::clamp(deadline - static_cast<double>(node.store_time), 0.0, longest));
}

void keyspace(const info_writer& to) {
  const auto& stores = to.node.stores;
  for (unsigned i = 0; i < kv::databases::count; ++i)
    if (const auto keys = stores.keys.at(i); keys > 0)
      to.line("db" + std::to_string(i),
              "keys=" + std::to_string(keys) + ",expires=" + std::to_string(stores.expiring.at(i))
                  + ",avg_ttl=" + std::to_string(average_ttl(to.node, i)));
}

void watched_master(const info_writer& to) {
  const auto& known = to.node.sentinel;
  to.line("sentinel_masters", 1);
  to.none({"sentinel_tilt", "sentinel_running_scripts", "sentinel_scripts_queue_length"});
  to.line("master0",
          "name=" + known.name() + ",status=" + (known.has_master() ? "ok" : "sdown")
              + ",address=" + to_string(known.last_master(to.node.members).address)
              + ",slaves=0,sentinels=" + std::to_string(known.others(to.node.members, true).size() + 1));
}

enum class shown : std::uint8_t { by_default, if_asked };

/// A section has its metrics (metrics.hpp), and then what `write` adds.
struct section {
  std::string_view title;
  std::string_view name;
  shown when;
  void (*write)(const info_writer&);
};

constexpr section all_sections[] = {
    {"Server", "server", shown::by_default, server},
    {"Clients", "clients", shown::by_default, clients},
    {"Memory", "memory", shown::by_default, memory},
    {"Persistence", "persistence", shown::by_default, persistence},
    {"Stats", "stats", shown::by_default, stats},
    {"Replication", "replication", shown::by_default, replication},
    {"CPU", "cpu", shown::by_default, cpu},
    {"Modules", "modules", shown::by_default, modules},
    {"Raft", "raft", shown::by_default, raft},
    {"TLS", "tls", shown::by_default, encryption},
    {"Commandstats", "commandstats", shown::if_asked, command_counts},
    {"Errorstats", "errorstats", shown::by_default, error_counts},
    {"Latencystats", "latencystats", shown::if_asked, latency_counts},
    {"Cluster", "cluster", shown::by_default, cluster},
    {"Keyspace", "keyspace", shown::by_default, keyspace},
    {"Sentinel", "sentinel", shown::by_default, watched_master},
};

/// Returns whether `name` is among `names`, each of which is followed by a blank.
bool is_named(std::string_view names, std::string_view name) {
  while (!names.empty()) {
    const auto end = names.find(' ');
    if (names.substr(0, end) == name)
      return true;
    names.remove_prefix(end == std::string_view::npos ? names.size() : end + 1);
  }
  return false;
}

/// Returns as many members of this node's groups as WAIT counts. Some clients WAIT for all that are listed.
std::vector<listed_replica> partners_in_groups(const node_status& status, const node_state& node) {
  std::vector<listed_replica> all;
  if (!status.shards)
    return all;
  const auto is_partner = [&](peer_id other) {
    return std::ranges::any_of(status.shards->map->groups, [&](const auto& each) {
      const auto has = [&](peer_id id) { return std::ranges::count(each.second.members, id, &group_member::id) > 0; };
      return other != status.peer.id && has(other) && has(status.peer.id);
    });
  };
  for (const auto& [id, other] : node.slots.nodes())
    if (other.is_up && all.size() < node.certain_followers() && is_partner(id))
      all.push_back({other.address, status.peer.commit.value()});
  return all;
}

} // namespace

std::vector<listed_replica> listed_replicas(const node_status& status, const node_state& node) {
  if (node.shards)
    return partners_in_groups(status, node);
  const auto replicas = node.slots.replicas_of(peer_id{node.home.node});
  std::vector<listed_replica> all;
  for (const auto& each : status.peer.followers)
    if (each.connected && replicas.contains(each.id))
      all.push_back({replicas.at(each.id).address, each.match.value()});
  return all;
}

std::string info_text(const node_status& status, const node_state& node, std::string_view sections, std::int64_t now,
                      const client_origin& asker) {
  const auto all = is_named(sections, "all") || is_named(sections, "everything");
  const auto usual = sections.empty() || is_named(sections, "default");
  const metric_source metrics{status, node};
  auto text = std::string{};
  for (const auto& one : all_sections) {
    if (!all && !(usual && one.when == shown::by_default) && !is_named(sections, one.name))
      continue;
    if (asker.is_sentinel_client ? !is_named("server clients cpu stats sentinel ", one.name) : one.name == "sentinel")
      continue;
    if (!text.empty())
      text += "\r\n";
    text.append("# ").append(one.title).append("\r\n");
    append_info_metrics(text, one.name, metrics);
    one.write({text, status, node, metrics, now, asker});
  }
  return text;
}

} // namespace troupe::resp
