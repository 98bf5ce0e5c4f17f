/// \file
/// What all clients of a node share: its settings, users and statistics, and the list of those clients.
#pragma once

#include "app/commands/table.hpp"
#include "app/health/memory_holders.hpp"
#include "app/node/access_control.hpp"
#include "app/node/channel_hub.hpp"
#include "app/node/client_state.hpp"
#include "app/node/command_statistics.hpp"
#include "app/node/denial_log.hpp"
#include "app/node/join_check.hpp"
#include "app/node/latency_events.hpp"
#include "app/node/long_scripts.hpp"
#include "app/node/memory_guard.hpp"
#include "app/node/memory_plan.hpp"
#include "app/node/recent_requests.hpp"
#include "app/node/repeated_output.hpp"
#include "app/node/sentinel.hpp"
#include "app/node/server_settings.hpp"
#include "app/node/shard_state.hpp"
#include "app/node/slow_log.hpp"
#include "app/node/store_clock.hpp"
#include "app/node/time_slice.hpp"
#include "app/node/tracking.hpp"
#include "app/store/store_statistics.hpp"
#include "messages/features.hpp"
#include "messages/membership.hpp"
#include "troupe/types.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace troupe::resp {

/// Counted since the node started, or since CONFIG RESETSTAT.
struct traffic_statistics {
  std::uint64_t connections = 0;
  std::uint64_t refused_connections = 0; ///< Beyond `maxclients`.
  std::uint64_t input_bytes = 0;
  std::uint64_t output_bytes = 0;
};

/// CLIENT PAUSE: commands wait until these times.
struct client_pause {
  instant all_until;
  instant writes_until;
  std::set<std::uint64_t> clients; ///< Those whose next command waits.
  bool has_publishers = false;     ///< Some of them wait only until the node has delivered its messages.
  // While keys are evicted or a data group has no limits yet, for commands that may take memory:
  /// A client with operations under way waits for them, if all clients together have so many bytes under way.
  std::optional<std::size_t> write_window;
  bool awaits_room = false; ///< All clients wait.
  bool has_writers = false; ///< Some do.
};

struct node_state {
  /// `table` must outlive the state.
  explicit node_state(const commands::command_table& table) : table{table} {}

  /// Returns the node's clock in milliseconds since 1970.
  [[nodiscard]] std::int64_t unix_time() const { return unix_microseconds / 1000; }
  [[nodiscard]] std::size_t voters() const { return members.ids().incoming.size(); }
  /// Returns the node's own password; empty if it has none.
  [[nodiscard]] const std::string& requirepass() const { return settings.flags().password; }
  /// Returns the ids of the other members that have a disk.
  [[nodiscard]] std::vector<std::uint64_t> other_nodes() const {
    std::vector<std::uint64_t> ids;
    for (const auto& [id, member] : members.members)
      if (id.value() != home.node && !member.is_invited())
        ids.push_back(id.value());
    return ids;
  }
  /// Returns whether the node is a new member without a password, and may not serve clients, or not yet.
  [[nodiscard]] bool is_held_by_join() const {
    return joining.result() == join_check::verdict::refuses
        || (joining.result() == join_check::verdict::undecided
            && access.find(users::default_user, requirepass())->needs_no_password);
  }
  /// Returns whether the node counts as full: by its own memory if it is sharded, and otherwise by the log's mark.
  [[nodiscard]] bool is_memory_full() const { return shards ? shards->is_memory_full : is_marked_full; }
  /// Returns `maxmemory`, or else the backstop; 0 if there is neither.
  [[nodiscard]] std::uint64_t memory_limit() const {
    const auto limit = settings.now().max_memory;
    return limit != 0 ? limit : static_cast<std::uint64_t>(backstop_within(guard.measured().allowed));
  }
  /// Returns the present bound of a cache that takes `most` bytes without a limit.
  [[nodiscard]] std::uint64_t share_of_cache(std::uint64_t most) const {
    return guard.has_reached(shortage::caches) ? least_cache_bytes : cache_share(memory_limit(), most);
  }
  /// Returns whether large values may go in pieces. A value waits in its client's input meanwhile, which must leave
  /// room for others.
  [[nodiscard]] bool allows_uploads() const { return has_feature(level, feature::uploads) && !is_input_scarce; }
  /// Returns how many followers certainly have an acknowledged write: a majority, without the leader.
  [[nodiscard]] std::size_t certain_followers() const {
    return !shards ? voters() / 2 : shards->view ? shards->view->map->replicas / 2 : 0;
  }

  /// Returns the client with this id; null if it is gone.
  [[nodiscard]] client_state* find_client(std::uint64_t id) const {
    const auto found = clients.find(id);
    return found == clients.end() || found->second->is_killed ? nullptr : found->second;
  }
  /// Returns how many writes to keys the replica has counted since `note_save`.
  [[nodiscard]] std::uint64_t changes_since_save() const {
    const bool has_begun_anew = stores.has_new_forms != saved_new_forms;
    return stores.changes - (has_begun_anew ? 0 : std::min(saved_changes, stores.changes));
  }
  void note_save() {
    saved_changes = stores.changes;
    saved_new_forms = stores.has_new_forms;
  }
  void reset_statistics() {
    statistics.reset();
    denials.reset_totals();
    traffic = {};
    expired_keys = evicted_keys = keyspace_hits = keyspace_misses = 0;
  }
  /// Returns what the node's stores are to go by.
  [[nodiscard]] commands::replica_options replica_options() const {
    const bool wants_changes = tracked->wants_changes() && !shards; // Shards go by their `kv::shard_reports`.
    return {settings.now().encodings, wants_changes, wants_changes ? home.node : 0, kv::is_lfu(settings.now().policy),
            share_of_cache(kv::script_catalog::most_bytes)};
  }

  const commands::command_table& table;
  server_settings settings;
  access_control access{table};
  join_check joining;
  member_logins logins; ///< This node's included.

  // The server reads both clocks once for each of its steps.
  instant now;
  std::int64_t unix_microseconds = 0;
  resp::store_clock store_clock;
  std::int64_t store_time = 0; ///< By `store_clock`, in milliseconds since 1970.

  // The node and its cluster.
  commands::node_start home;     ///< The log names this node's clients by it.
  std::string run_id;            ///< 40 hexadecimal digits, new at each start.
  std::string_view io = "epoll"; ///< How the event loop reads and writes sockets.
  feature_level level = 1;       ///< The feature level in force.
  feature_level promised = 1;    ///< The level in force is not above this, though `level` may lag after a restart.
  feature_level supported = highest_feature_level;
  /// Returns the level that is in force, or soon will be. The node's own replies follow it, but no entry may.
  [[nodiscard]] feature_level coming_level() const { return std::max(level, promised); }
  bool has_peer = true;     ///< False once the peer has stopped.
  bool is_stopping = false; ///< The node reads no further commands.
  bool is_removed = false;  ///< The cluster has removed this node, which will soon end.
  std::string waits_for;    ///< Why the cluster is not founded yet; empty once it is.
  membership members;       ///< As committed.
  resp::sentinel sentinel;
  slot_map slots;
  duration client_deadline = std::chrono::seconds{5};
  bool may_have_remote_members = false;
  std::vector<peer_id> listed_peers;   ///< The ids in its `--peers`; none if it has a ticket.
  std::unique_ptr<shard_state> shards; ///< Null unless the node is sharded.

  // The node's own replicas.
  commands::store_statistics stores; ///< As of the last status, unless an applier was too busy then.
  long_scripts scripts;

  // The causes that `-BUSY` names if the peer refuses. Empty: none is known.
  std::string why_writes_are_busy;
  std::string why_reads_are_busy;

  // Clients.
  std::map<std::uint64_t, client_state*> clients;      ///< Each connection adds and removes its own.
  std::set<std::uint64_t> monitors;                    ///< The clients that sent MONITOR.
  std::map<store_id, std::set<std::uint64_t>> waiters; ///< The clients that have ever blocked at each store.
  channel_hub channels;
  std::shared_ptr<tracking_table> tracked = std::make_shared<tracking_table>();
  bool awaits_replica = false; ///< A caching client holds an answer until the node's replica has applied its entry.
  client_pause paused;
  time_slice slice;
  recent_requests requests;
  bool is_input_scarce = false; ///< The input of all clients takes over half of its bound.

  // Memory.
  bool is_marked_full = false;                      ///< Group 0 refuses commands that may take memory, or is about to.
  std::map<peer_id, memory_report> memory;          ///< The recent reports, this node's included.
  std::int64_t memory_margin = usual_memory_margin; ///< The simulator's is smaller.
  std::int64_t least_memory_limit = std::int64_t{4} << 20; ///< Likewise. A lower limit refuses all writes.
  memory_guard guard;
  repeated_output repeated;
  std::uint64_t log_window_bytes = 0; ///< Of all its logs, as last reported.

  // Statistics.
  command_statistics statistics{table.listed().size()};
  traffic_statistics traffic;
  std::uint64_t expired_keys = 0;
  std::uint64_t evicted_keys = 0;
  std::uint64_t keyspace_hits = 0;
  std::uint64_t keyspace_misses = 0;
  std::uint64_t skipped_scripts = 0; ///< Since the start: see `store_statistics`.
  std::uint64_t saved_changes = 0;   ///< `store_statistics::changes` at the last SAVE or BGSAVE.
  bool saved_new_forms = false;
  resp::slow_log slow_log;
  latency_events latency;
  denial_log denials;
};

} // namespace troupe::resp
