// The parameters of Redis 7.0.15, with its defaults and bounds; `fallback` differs where a node of Troupe does.
#include "app/node/server_settings.hpp"

#include <limits>

namespace troupe::resp {

namespace {

using enum value_kind;
using enum treatment;

constexpr std::int64_t most = std::numeric_limits<std::int64_t>::max();
constexpr std::int64_t most_int = std::numeric_limits<std::int32_t>::max();

// What Troupe cannot do, and what to do instead.
constexpr std::string_view evicts_nothing = "Troupe never evicts keys; only noeviction can be set";
constexpr std::string_view client_bounds =
    "Troupe has bounds of its own for what clients take up; start the node with --max-output, --max-output-all and "
    "--max-input-all to change them";
constexpr std::string_view argument_bounds = "start the node with --max-argument-size to change it";
constexpr std::string_view no_notifications = "Troupe does not notify clients of keyspace events; only \"\" can be set";
constexpr std::string_view listens_elsewhere = "a node listens where --client says; start it again to change that";
constexpr std::string_view majority =
    "every write is on the disks of a majority before it is answered; only 0 can be set";
constexpr std::string_view no_defragmentation = "Troupe does not defragment its memory; only no can be set";
constexpr std::string_view own_score = "Troupe leaves its score to the system; let whatever starts the node set it";
constexpr std::string_view exposure =
    "--insecure decides when the node starts whether others than this machine reach it";
constexpr std::string_view keepalive = "start the node with --client-keepalive to change it";
constexpr std::string_view no_replicas = "a node of Troupe follows no Redis server; only \"\" can be set";
constexpr std::string_view no_tls = "TLS is set when the node starts (--tls); SIGHUP reads its certificates again";

constexpr parameter parameter_table[] = {
    {"acl-pubsub-default", "", "resetchannels", choice, kept, 0, 0, "allchannels resetchannels"},
    {"aclfile", "", "", text, fixed},
    {"acllog-max-len", "", "128", number, obeyed, 0, most},
    {"active-defrag-cycle-max", "", "25", number, kept, 1, 99},
    {"active-defrag-cycle-min", "", "1", number, kept, 1, 99},
    {"active-defrag-ignore-bytes", "", "104857600", size, kept, 1, most},
    {"active-defrag-max-scan-fields", "", "1000", number, kept, 1, most},
    {"active-defrag-threshold-lower", "", "10", number, kept, 0, 1000},
    {"active-defrag-threshold-upper", "", "100", number, kept, 0, 1000},
    {"active-expire-effort", "", "1", number, kept, 1, 10},
    {"activedefrag", "", "no", toggle, unable, 0, 0, "", no_defragmentation},
    {"activerehashing", "", "yes", toggle, kept},
    {"always-show-logo", "", "no", text, fixed},
    {"aof-disable-auto-gc", "", "no", toggle, kept},
    {"aof-load-truncated", "", "yes", toggle, kept},
    {"aof-rewrite-incremental-fsync", "", "yes", toggle, kept},
    {"aof-timestamp-enabled", "", "no", toggle, kept},
    {"aof-use-rdb-preamble", "", "yes", toggle, kept},
    {"aof_rewrite_cpulist", "", "", text, fixed},
    {"appenddirname", "", "appendonlydir", text, fixed},
    {"appendfilename", "", "appendonly.aof", text, fixed},
    {"appendfsync", "", "always", choice, kept, 0, 0, "everysec always no"},
    {"appendonly", "", "yes", toggle, kept},
    {"auto-aof-rewrite-min-size", "", "67108864", size, kept, 0, most},
    {"auto-aof-rewrite-percentage", "", "100", number, kept, 0, most_int},
    {"bgsave_cpulist", "", "", text, fixed},
    {"bind", "", "", text, unable, 0, 0, "", listens_elsewhere},
    {"bind-source-addr", "", "", text, unable, 0, 0, "", no_replicas},
    {"bio_cpulist", "", "", text, fixed},
    {"busy-reply-threshold", "lua-time-limit", "5000", number, obeyed, 0, most},
    {"client-output-buffer-limit", "", "normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60",
     buffer_limits, unable, 0, 0, "", client_bounds},
    {"client-query-buffer-limit", "", "1073741824", size, unable, 1048576, most, "", client_bounds},
    {"cluster-allow-pubsubshard-when-down", "", "yes", toggle, kept},
    {"cluster-allow-reads-when-down", "", "no", toggle, kept},
    {"cluster-allow-replica-migration", "", "yes", toggle, kept},
    {"cluster-announce-bus-port", "", "0", number, kept, 0, 65535},
    {"cluster-announce-hostname", "", "", text, kept},
    {"cluster-announce-ip", "", "", text, kept},
    {"cluster-announce-port", "", "0", number, kept, 0, 65535},
    {"cluster-announce-tls-port", "", "0", number, kept, 0, 65535},
    {"cluster-config-file", "", "nodes.conf", text, fixed},
    {"cluster-enabled", "", "no", text, fixed},
    {"cluster-link-sendbuf-limit", "", "0", size, kept, 0, most},
    {"cluster-migration-barrier", "", "1", number, kept, 0, most_int},
    {"cluster-node-timeout", "", "15000", number, kept, 0, most},
    {"cluster-port", "", "0", text, fixed},
    {"cluster-preferred-endpoint-type", "", "ip", choice, kept, 0, 0, "ip hostname unknown-endpoint"},
    {"cluster-replica-no-failover", "cluster-slave-no-failover", "no", toggle, kept},
    {"cluster-replica-validity-factor", "cluster-slave-validity-factor", "10", number, kept, 0, most_int},
    {"cluster-require-full-coverage", "", "yes", toggle, kept},
    {"crash-log-enabled", "", "yes", toggle, kept},
    {"crash-memcheck-enabled", "", "yes", toggle, kept},
    {"daemonize", "", "no", text, fixed},
    {"databases", "", "16", text, fixed},
    {"dbfilename", "", "dump.rdb", text, guarded},
    {"dir", "", "", text, guarded},
    {"disable-thp", "", "yes", text, fixed},
    {"dynamic-hz", "", "yes", toggle, kept},
    {"enable-debug-command", "", "no", text, fixed},
    {"enable-module-command", "", "no", text, fixed},
    {"enable-protected-configs", "", "no", text, fixed},
    {"hash-max-listpack-entries", "hash-max-ziplist-entries", "512", number, obeyed, 0, most},
    {"hash-max-listpack-value", "hash-max-ziplist-value", "64", size, obeyed, 0, most},
    {"hll-sparse-max-bytes", "", "3000", size, kept, 0, most},
    {"hz", "", "10", number, kept, 0, most_int},
    {"ignore-warnings", "", "", text, kept},
    {"io-threads", "", "1", text, fixed},
    {"io-threads-do-reads", "", "no", text, fixed},
    {"jemalloc-bg-thread", "", "yes", toggle, kept},
    {"latency-monitor-threshold", "", "0", number, obeyed, 0, most},
    {"latency-tracking", "", "yes", toggle, obeyed},
    {"latency-tracking-info-percentiles", "", "50 99 99.9", percentiles, obeyed},
    {"lazyfree-lazy-eviction", "", "no", toggle, kept},
    {"lazyfree-lazy-expire", "", "no", toggle, kept},
    {"lazyfree-lazy-server-del", "", "no", toggle, kept},
    {"lazyfree-lazy-user-del", "", "no", toggle, kept},
    {"lazyfree-lazy-user-flush", "", "no", toggle, kept},
    {"lfu-decay-time", "", "1", number, kept, 0, most_int},
    {"lfu-log-factor", "", "10", number, kept, 0, most_int},
    {"list-compress-depth", "", "0", number, kept, 0, most_int},
    {"list-max-listpack-size", "list-max-ziplist-size", "-2", number, kept, -most_int - 1, most_int},
    {"logfile", "", "", text, fixed},
    {"loglevel", "", "notice", choice, obeyed, 0, 0, "debug verbose notice warning"},
    {"masterauth", "", "", text, unable, 0, 0, "", no_replicas},
    {"masteruser", "", "", text, unable, 0, 0, "", no_replicas},
    {"maxclients", "", "10000", number, obeyed, 1, 4294967295},
    {"maxmemory", "", "0", size, obeyed, 0, most},
    {"maxmemory-clients", "", "0", share, unable, 0, most, "", client_bounds},
    {"maxmemory-eviction-tenacity", "", "10", number, kept, 0, 100},
    {"maxmemory-policy", "", "noeviction", choice, unable, 0, 0,
     "volatile-lru volatile-lfu volatile-random volatile-ttl allkeys-lru allkeys-lfu allkeys-random noeviction",
     evicts_nothing},
    {"maxmemory-samples", "", "5", number, kept, 1, most_int},
    {"min-replicas-max-lag", "min-slaves-max-lag", "10", number, kept, 0, most_int},
    {"min-replicas-to-write", "min-slaves-to-write", "0", number, unable, 0, most_int, "", majority},
    {"no-appendfsync-on-rewrite", "", "no", toggle, kept},
    {"notify-keyspace-events", "", "", events, unable, 0, 0, "", no_notifications},
    {"oom-score-adj", "", "no", choice, unable, 0, 0, "no yes relative absolute", own_score},
    {"oom-score-adj-values", "", "0 200 800", scores, kept},
    {"pidfile", "", "", text, fixed},
    {"port", "", "0", number, unable, 0, 65535, "", listens_elsewhere},
    {"proc-title-template", "", "{title} {listen-addr} {server-mode}", text, kept},
    {"propagation-error-behavior", "", "ignore", choice, kept, 0, 0, "ignore panic panic-on-replicas"},
    {"protected-mode", "", "yes", toggle, unable, 0, 0, "", exposure},
    {"proto-max-bulk-len", "", "536870912", size, unable, 1048576, most, "", argument_bounds},
    {"rdb-del-sync-files", "", "no", toggle, kept},
    {"rdb-save-incremental-fsync", "", "yes", toggle, kept},
    {"rdbchecksum", "", "yes", text, fixed},
    {"rdbcompression", "", "yes", toggle, kept},
    {"repl-backlog-size", "", "1048576", size, kept, 1, most},
    {"repl-backlog-ttl", "", "3600", number, kept, 0, most},
    {"repl-disable-tcp-nodelay", "", "no", toggle, kept},
    {"repl-diskless-load", "", "disabled", choice, kept, 0, 0, "disabled on-empty-db swapdb"},
    {"repl-diskless-sync", "", "yes", toggle, kept},
    {"repl-diskless-sync-delay", "", "5", number, kept, 0, most_int},
    {"repl-diskless-sync-max-replicas", "", "0", number, kept, 0, most_int},
    {"repl-ping-replica-period", "repl-ping-slave-period", "10", number, kept, 1, most_int},
    {"repl-timeout", "", "60", number, kept, 1, most_int},
    {"replica-announce-ip", "slave-announce-ip", "", text, kept},
    {"replica-announce-port", "slave-announce-port", "0", number, kept, 0, 65535},
    {"replica-announced", "", "yes", toggle, kept},
    {"replica-ignore-disk-write-errors", "", "no", toggle, kept},
    {"replica-ignore-maxmemory", "slave-ignore-maxmemory", "yes", toggle, kept},
    {"replica-lazy-flush", "slave-lazy-flush", "no", toggle, kept},
    {"replica-priority", "slave-priority", "100", number, kept, 0, most_int},
    {"replica-read-only", "slave-read-only", "yes", toggle, kept},
    {"replica-serve-stale-data", "slave-serve-stale-data", "yes", toggle, kept},
    {"replicaof", "slaveof", "", text, fixed},
    {"requirepass", "", "", text, obeyed},
    {"sanitize-dump-payload", "", "no", choice, kept, 0, 0, "no yes clients"},
    {"save", "", "", save_points, kept},
    {"server_cpulist", "", "", text, fixed},
    {"set-max-intset-entries", "", "512", number, obeyed, 0, most},
    {"set-proc-title", "", "yes", text, fixed},
    {"shutdown-on-sigint", "", "default", choice, kept, 0, 0, "default save nosave now force"},
    {"shutdown-on-sigterm", "", "default", choice, kept, 0, 0, "default save nosave now force"},
    {"shutdown-timeout", "", "10", number, kept, 0, most_int},
    {"slowlog-log-slower-than", "", "10000", number, obeyed, -1, most},
    {"slowlog-max-len", "", "128", number, obeyed, 0, most},
    {"socket-mark-id", "", "0", text, fixed},
    {"stop-writes-on-bgsave-error", "", "yes", toggle, kept},
    {"stream-node-max-bytes", "", "4096", size, kept, 0, most},
    {"stream-node-max-entries", "", "100", number, kept, 0, most},
    {"supervised", "", "no", text, fixed},
    {"syslog-enabled", "", "no", text, fixed},
    {"syslog-facility", "", "local0", text, fixed},
    {"syslog-ident", "", "redis", text, fixed},
    {"tcp-backlog", "", "511", text, fixed},
    {"tcp-keepalive", "", "300", number, unable, 0, most_int, "", keepalive},
    {"timeout", "", "0", number, obeyed, 0, most_int},
    {"tls-auth-clients", "", "yes", choice, unable, 0, 0, "no yes optional", no_tls},
    {"tls-ca-cert-dir", "", "", text, unable, 0, 0, "", no_tls},
    {"tls-ca-cert-file", "", "", text, unable, 0, 0, "", no_tls},
    {"tls-cert-file", "", "", text, unable, 0, 0, "", no_tls},
    {"tls-ciphers", "", "", text, unable, 0, 0, "", no_tls},
    {"tls-ciphersuites", "", "", text, unable, 0, 0, "", no_tls},
    {"tls-client-cert-file", "", "", text, unable, 0, 0, "", no_tls},
    {"tls-client-key-file", "", "", text, unable, 0, 0, "", no_tls},
    {"tls-client-key-file-pass", "", "", text, unable, 0, 0, "", no_tls},
    {"tls-cluster", "", "no", toggle, unable, 0, 0, "", no_tls},
    {"tls-dh-params-file", "", "", text, unable, 0, 0, "", no_tls},
    {"tls-key-file", "", "", text, unable, 0, 0, "", no_tls},
    {"tls-key-file-pass", "", "", text, unable, 0, 0, "", no_tls},
    {"tls-port", "", "0", number, unable, 0, 65535, "", no_tls},
    {"tls-prefer-server-ciphers", "", "no", toggle, unable, 0, 0, "", no_tls},
    {"tls-protocols", "", "", text, unable, 0, 0, "", no_tls},
    {"tls-replication", "", "no", toggle, unable, 0, 0, "", no_tls},
    {"tls-session-cache-size", "", "20480", number, unable, 0, most_int, "", no_tls},
    {"tls-session-cache-timeout", "", "300", number, unable, 0, most_int, "", no_tls},
    {"tls-session-caching", "", "yes", toggle, unable, 0, 0, "", no_tls},
    {"tracking-table-max-keys", "", "1000000", number, obeyed, 0, most},
    {"unixsocket", "", "", text, fixed},
    {"unixsocketperm", "", "0", text, fixed},
    {"zset-max-listpack-entries", "zset-max-ziplist-entries", "128", number, obeyed, 0, most},
    {"zset-max-listpack-value", "zset-max-ziplist-value", "64", size, obeyed, 0, most},
};

} // namespace

std::span<const parameter> all_parameters() {
  return parameter_table;
}

} // namespace troupe::resp
