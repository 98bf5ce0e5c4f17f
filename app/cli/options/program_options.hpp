/// \file
/// What the program was asked to do, as plain values: checked, complete, and independent of where each came from.
#pragma once

#include "actors/link/endpoint.hpp"
#include "app/cli/server_access.hpp"
#include "app/protocol/limits.hpp"
#include "messages/membership.hpp"
#include "troupe/peer_options.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <variant>
#include <vector>

namespace troupe {

/// One member of the cluster and the address at which the others reach it.
struct peer_address {
  peer_id id;
  endpoint address;
};

enum class log_format { text, json };

/// `troupe node`.
struct node_settings {
  peer_id id;
  std::vector<peer_address> peers;   ///< Sorted by id; this node included.
  endpoint listen;                   ///< Where the peers' links are accepted.
  endpoint client;                   ///< Where Redis clients are accepted.
  endpoint cluster_client;           ///< Where clients of Redis Cluster are accepted. Without a host: nowhere.
  endpoint announced_cluster_client; ///< Where those reach the node. Without a host: see `announced_client`.
  endpoint sentinel_client;          ///< Where the node is only a sentinel. Without a host: nowhere.
  bool is_sharded = false;
  std::uint64_t replicas = 0;           ///< Of each shard.
  std::string zone;                     ///< May be empty.
  std::optional<duration> repair_after; ///< Nothing: off.
  endpoint announced_client;            ///< Where Sentinel clients are sent. Without a host: `client`.
  endpoint http;                        ///< Where HTTP is served. Without a host: nowhere.
  std::string unix_socket;              ///< A path at which clients are accepted, too. May be empty.
  unsigned unix_socket_mode = 0;        ///< As for chmod.
  bool is_pod = false;                  ///< `--stateful-set`.
  std::string sentinel_name;
  std::string data_directory;
  std::string cluster;
  std::optional<join_ticket> ticket;
  bool listens_as_configured = false; ///< `listen` is only the ticket's: the member may have been moved since.
  endpoint join;         ///< A member's client address, where the ticket is checked first. May have no host.
  bool insecure = false; ///< Addresses other than loopback are wanted, though nothing keeps strangers out.
  tls_mode tls = tls_mode::off;
  tls_mode tls_clients = tls_mode::off;
  tls_files certificates;
  bool wants_client_certificates = false;
  std::uint64_t segment_bytes = 0;
  std::string log_level;
  log_format logs_as = log_format::text;
  std::string io;                  ///< `io_uring` or `epoll`.
  bool has_applier_thread = false; ///< The state machine runs beside the event loop, not on it.
  std::uint64_t max_feature_level = highest_feature_level;
  peer_options peer;
  std::uint64_t max_clients = 0; ///< Redis connections at a time.
  duration client_vanished_after{};
  resp::client_limits client_limits;
  std::string client_password;      ///< Empty: there is none.
  std::string debug_command = "no"; ///< Who may say DEBUG: `yes`, `no` or `local`.
  std::uint64_t max_memory = 0;     ///< Bytes that the process may take up; 0: no bound.
  bool has_memory_backstop = true;
  bool is_log_window_given = false;  ///< Otherwise it shrinks on a small node.
  bool has_default_snapshots = true; ///< No setting for snapshots is given.
  std::string max_memory_policy = "noeviction";
  std::uint64_t max_input_all = 0;  ///< Commands of all of them that are not whole or wait for earlier ones, in bytes.
  std::uint64_t max_output_all = 0; ///< Replies that all of them have not taken, in bytes.
  gather_limits gather;
  std::uint64_t io_threads = 0;
  duration batch_wait{}; ///< See `resp::server_limits`.
  /// All of the above that are set, as text, by the names of their settings.
  std::map<std::string, std::string, std::less<>> written;
};

/// `troupe demo`.
struct demo_settings {
  std::uint64_t peers = 3;
  std::string directory;         ///< Empty: a fresh one, removed at the end.
  std::uint64_t client_port = 0; ///< 0: free ports are picked.
  bool once = false;
  bool is_sharded = false;
};

enum class output_format { table, json };

/// `troupe status`.
struct status_settings {
  endpoint_list at;
  output_format output = output_format::table;
  duration timeout{};
  server_access access;
  bool waits = false;   ///< Until all members have caught up.
  bool watches = false; ///< Prints the status again each second.
};

/// `troupe member`. What is empty or 0 was not given.
struct member_settings {
  std::string action;
  std::uint64_t id = 0;
  endpoint address;
  bool stays_learner = false;
  std::string ticket_file;
  endpoint_list at;
  output_format output = output_format::table;
  duration timeout{};
  server_access access;
};

/// `troupe shard`.
struct shard_settings {
  std::string action;
  std::uint64_t shard = 0;
  std::uint64_t group = 0;
  bool is_dry_run = false;
  bool accepts_loss = false;
  endpoint_list at;
  output_format output = output_format::table;
  duration timeout{};
  server_access access;
};

/// `troupe log`.
struct log_settings {
  enum class action { dump, verify };
  action what = action::verify;
  std::string directory; ///< A node's data directory.
  output_format output = output_format::table;
};

/// `troupe recover`.
struct recover_settings {
  std::vector<std::string> directories; ///< Of nodes, or copies of them.
  /// Where the members of a new cluster get their data. None: it is only looked.
  std::vector<std::string> to;
  std::string backup; ///< Instead of `to`, for a sharded cluster: the file that gets its keys.
  bool accepts_loss = false;
  output_format output = output_format::table;
};

/// `troupe sim`.
struct sim_settings {
  std::uint64_t seed = 1; ///< 0: the one that the scenario names.
  std::uint64_t seeds = 100;
  std::uint64_t milliseconds = 60'000; ///< Virtual, of the first phase.
  std::uint64_t peers = 0;             ///< 0: by the seed.
  bool sharded = false;                ///< The nodes run as with `troupe node --sharded`.
  std::string faults = "all";
  double rate = 1.5; ///< Faults per second.
  bool plain_knobs = false;
  std::string plan;     ///< A file; empty: drawn.
  std::string scenario; ///< A file; empty: none.
  std::string mutant;   ///< A bug to be found, in a build that has them.
  std::string out = ".";
  bool writes_page = false; ///< `--out` was given: the first run gets its page, also if it passes.
  bool tells = false;
  bool no_shrink = false;
  bool coverage = false;
  bool pairs = false;
  bool quiet = false;
  bool bench = false;
};

/// What the clients of `troupe bench` ask.
enum class bench_workload { set, get, mixed };

/// `troupe bench`.
struct bench_settings {
  endpoint at;
  bench_workload workload = bench_workload::mixed;
  std::uint64_t clients = 50;
  std::uint64_t pipeline = 1;
  std::uint64_t value_bytes = 100;
  std::uint64_t keys = 10'000;
  duration lasts{};
  std::uint64_t rate = 0; ///< Requests per second; 0: as fast as answers come.
  std::uint64_t seed = 1;
  output_format output = output_format::table;
  std::string plot; ///< A file; empty: none.
  duration timeout{};
  server_access access;
};

/// `troupe transfer`.
struct transfer_settings {
  endpoint_list at;
  std::uint64_t to = 0; ///< 0: any member that can lead.
  duration timeout{};
  server_access access;
  std::uint64_t group = 0;
  std::uint64_t from = 0; ///< Unless it is 0, this node hands over all its groups.
};

/// `troupe upgrade finish`.
struct upgrade_settings {
  endpoint_list at;
  duration timeout{};
  server_access access;
};

struct play_settings {
  std::uint64_t port = 0;
  std::string scenario; ///< Empty: the page begins with a free cluster.
  bool has_no_browser = false;
  std::string export_directory; ///< Empty: the page is served.
};

/// `troupe backup`.
struct backup_settings {
  endpoint_list at;
  std::string file;       ///< `-`: stdout. With `keep`, a directory.
  std::uint64_t keep = 0; ///< How many dated files stay in that directory; 0: `file` is the backup itself.
  bool verifies = false;  ///< `file` is read, and no cluster is asked.
  duration timeout{};
  server_access access;
};

/// `troupe import`.
struct import_settings {
  endpoint from; ///< May have no host with `aborts`.
  endpoint_list at;
  bool finishes = false; ///< Ends the import once switching is safe.
  bool flushes = false;  ///< Begins anew, and deletes the cluster's keys.
  bool aborts = false;   ///< Ends the import now, without the source.
  duration timeout{};
  server_access access;
  server_access source_access;
};

/// `troupe restore`.
struct restore_settings {
  endpoint_list at;
  std::string file;
  std::vector<std::string> data_directories; ///< Instead of `at`: one for each member of a new cluster.
  std::uint64_t id = 1;                      ///< Of the first member. The others count up from it.
  std::string cluster;
  bool replace = false;           ///< Also where there are keys already.
  bool keys_only = false;         ///< The users are left out.
  bool users = false;             ///< The users are restored, also if the cluster has changed its own.
  bool users_only = false;        ///< Nothing else is. It implies `users`.
  std::set<std::uint16_t> shards; ///< If there are any, only their keys are written.
  duration timeout{};
  server_access access;
};

/// `troupe cert`. What is empty or 0 was not given.
struct cert_settings {
  std::string action; ///< `init`, `node`, `client` or `revoke`.
  std::string directory;
  std::string cluster;
  std::uint64_t id = 0;
  std::vector<std::string> hosts;
  std::string name;
  std::uint64_t days = 0;
};

/// What to run: one alternative per verb.
using program_options =
    std::variant<node_settings, demo_settings, status_settings, log_settings, recover_settings, sim_settings,
                 bench_settings, backup_settings, restore_settings, transfer_settings, cert_settings, member_settings,
                 upgrade_settings, import_settings, shard_settings, play_settings>;

} // namespace troupe
