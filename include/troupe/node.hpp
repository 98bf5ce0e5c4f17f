/// \file
/// The managed interface: a whole durable node of a cluster in your process. Give it a state machine; submit commands
/// and ask queries; that is all. Includes no CAF. docs/develop/library.md compares the interfaces.
///
///     auto config = troupe::node_config::of(1, "/var/lib/counter", {"127.0.0.1:7101", ...});
///     troupe::node node{config, std::make_shared<counter>()};
///     auto outcome = node.submit("+1").get();
#pragma once

#include "troupe/client_messages.hpp"
#include "troupe/peer_options.hpp"
#include "troupe/state_machine.hpp"
#include "troupe/tls.hpp"
#include "troupe/types.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

namespace caf {
class actor_system;
}

namespace troupe {

namespace typed_parts {
struct typed_interface;
}
namespace sharding {
struct setup;
}

/// Why a running node must end.
struct node_end {
  enum class reason {
    failed,   ///< A disk failed, or an essential actor died.
    bad_data, ///< Its peers refuse it: its disk is not the one they know it by. It neither votes nor acknowledges now.
  } why = reason::failed;
  std::string words; ///< What happened and what to do; one line.
  /// With `bad_data`: it was removed from its cluster.
  bool is_removed = false;
};

/// Called at most once per reason, from any of the node's threads. Must not throw, nor stop the node on that thread.
/// After `failed` it must end the process: the node may acknowledge nothing afterwards.
/// After `bad_data` it may return. The node keeps its directory locked until another thread stops it.
using node_end_handler = std::function<void(const node_end&)>;

/// The node cannot listen: the address is taken, foreign, or exposed without required TLS or `insecure`.
struct listen_error : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// Where a node calls its state machine. Either way a command that takes seconds holds up no heartbeat.
enum class applier_mode {
  /// On the event loop, beside sockets and Raft: no thread is woken for a command. The loop may change its thread.
  loop,
  /// On a thread of its own: for commands that compute much. `apply`, `query`, `save` and `load` all run there.
  thread,
};

/// Where a replicated actor's host serves the handles of `troupe::connect`, and which ones it admits.
/// `node_config::tls`, `certificates` and `insecure` apply as they do to the links between nodes.
struct client_access {
  /// `HOST:PORT` or `[V6]:PORT`. If it is empty, the host serves no remote client.
  /// Beyond loopback it needs `tls_mode::require`, or `node_config::insecure`.
  std::string listen = {};
  /// The NAME of each admitted certificate, as in `troupe://CLUSTER/client/NAME`. Each may run every request.
  /// With `tls_mode::require` nobody else is admitted, not even on loopback. With `allow`, plain clients are, too.
  std::vector<std::string> certificates = {};
  /// Further handles are refused. So are those that would take the process's last file descriptors.
  std::size_t max_connections = 10'000;
};

class group_host;
/// The callback of a `submit`, `submit_all` or `read`. It may be move-only. An empty one is not called.
template <class Result>
class node_callback : public std::move_only_function<void(Result)> {
  using base = std::move_only_function<void(Result)>;

public:
  using base::base;
  node_callback() = default;
  node_callback(base then) : base{std::move(then)} {}
  template <class Signature>
  node_callback(std::function<Signature> then) : base{then ? base{std::move(then)} : base{}} {}
};

class node_observer;
struct node_config;
/// See `node_config::http`.
using observer_maker = std::function<std::shared_ptr<node_observer>(const node_config&)>;

/// A node's identity, addresses and settings. A duration above a year counts as a year.
struct node_config {
  /// Which of `peers` this is; from 1.
  peer_id id;
  /// The founders of the cluster and where the others reach each, `HOST:PORT` or `[V6]:PORT`; the same everywhere. Once
  /// members have changed, it only says where to look first.
  std::map<peer_id, std::string> peers;
  /// Holds the node's durable state. Created if missing; locked while in use; never shared between nodes.
  std::string data_directory;

  /// A node takes part only in the cluster of its name.
  std::string cluster = "troupe";
  /// Where to listen for the others, if that is not this node's address in `peers` (say, `0.0.0.0:7101`).
  std::string listen = {};
  /// Allows addresses that other machines reach even if `tls` is not `require`. Anyone there can then pose as a member.
  bool insecure = false;
  /// Size of a file of the log.
  std::size_t segment_bytes = std::size_t{64} << 20;
  /// Timing and bounds. The seed is drawn anew at each start.
  peer_options options = {};
  /// Bounds of what waits between `submit` and the peer. A node always has room for 64 bytes.
  gather_limits gather = {};
  /// Called when the node cannot go on. If empty, the reason goes to stderr and the process exits at once with code 1,
  /// without destructors.
  node_end_handler on_end = {};
  /// Where the state machine runs.
  applier_mode applier = applier_mode::loop;
  /// Whether links to the other nodes are encrypted and authenticated, and by which files. Give both or neither.
  tls_mode tls = tls_mode::off;
  tls_files certificates = {};
  /// A ticket from `change_members`: this node joins that cluster instead of founding one. `id`, `cluster` and `peers`
  /// are then optional. Later starts need either the ticket or those three. A new directory refuses the ticket if
  /// `cluster` is neither the default nor the ticket's.
  std::string ticket = {};
  /// With 0, a new cluster takes `highest_feature_level`, and an existing one keeps its level unless the program needs
  /// more. Otherwise the cluster rises to this level as soon as all members support it, and cannot go back then.
  feature_level max_feature_level = 0;
  /// Holds the cluster back at this program version and at its feature level, so that hosts can still return to that
  /// version's program. One host with it is enough. By default the cluster switches once all members know a version.
  /// On a `group_host` it holds every group, also while this host is away, until it starts without it or is removed.
  program_version max_program_version = 65'535;
  /// Serves metrics, probes, the status, the live view and operators. Set it to `serve_http(...)` of http.hpp.
  observer_maker http = {};
  /// Which replica answers this node's reads. By default the leader's. A `sharded_node` takes only the default.
  read_policy reads = {};
  /// Serves remote clients. Only a `replicated` actor takes it, and none on a `group_host`.
  client_access clients = {};

  /// Returns the settings for a program's arguments `ID DIR ADDRESS-OF-1 [ADDRESS-OF-2 ...]`.
  /// Throws `std::invalid_argument` with a usage line if one is missing, or if ID is not the number of an address.
  [[nodiscard]] static node_config of(int argc, const char* const* argv);
  /// Returns the settings of member `id`. The first of `addresses` is that of member 1, and so on.
  /// Every member gets the same list. The start of the node checks all three arguments.
  [[nodiscard]] static node_config of(std::uint64_t id, std::string directory,
                                      const std::vector<std::string>& addresses);
};

/// A running node. Any thread may call its members, constructor and destructor. The state machine may call none, and a
/// callback none that waits. Constructor, destructor and `stop` need no free worker of CAF, so an actor may own a node.
/// "In your process" in docs/develop/nodes.md has more on that, and covers signals and `fork`.
///
/// Logs warnings to stderr by default (see logging.hpp). One thread runs sockets, Raft and the state machine; a second
/// takes over while a command, a sync or one of your actors lasts there. None takes over from a callback.
/// Two threads use the disk, and one records peers' identities. CAF adds two workers, unless you supply the actor
/// system. `applier_mode::thread` and a name lookup add one each.
class node {
public:
  /// Starts a node in its own actor system: recovers the data directory, listens, and takes part in Raft. A new cluster
  /// first waits until all its members have met, and `state().waits_for` says who is missing. Operations wait for the
  /// node's first leader, each up to `options.client_deadline`.
  /// Throws `std::invalid_argument` for a bad configuration, `listen_error` if it cannot listen, and `tls_error` for
  /// unusable certificates. Throws another `std::runtime_error` if the data directory is in use, foreign, damaged or
  /// unreadable, and `std::system_error` if a thread cannot start. `what()` says what to do.
  /// After a throw nothing is left running or locked.
  node(node_config config, std::shared_ptr<state_machine> machine);

  /// The same in an actor system of yours, which must outlive the node. `node_system` has the right settings.
  node(caf::actor_system& system, node_config config, std::shared_ptr<state_machine> machine);

  /// Makes this host's node of a group. It throws as `make` of group_host.hpp does, and for a state on disk.
  /// `stop` keeps the data. A failure ends only this group. There is no `backup`, and `change_members` takes hosts.
  node(group_host& host, group_id id, std::shared_ptr<state_machine> machine);

  /// `stop`.
  ~node();

  node(const node&) = delete;
  node& operator=(const node&) = delete;

  /// Submits one command; any node forwards it to the leader. The outcome arrives within about
  /// `options.client_deadline`. A committed command waits longer while the commands before it keep finishing.
  /// An answered command is durable on a majority and applied. From feature level 2 on, the node retries it at each
  /// new leader until its deadline, and it runs at most once. You must resolve an uncertain outcome.
  [[nodiscard]] std::future<outcome> submit(std::string command);
  /// The same with a callback. `then` is called once, on one of the node's threads. It may submit more, and must not
  /// block. If the node has stopped, `then` runs on the caller's thread before this returns.
  /// Callbacks run in slices of 5 ms, so a burst of short ones delays no heartbeat.
  void submit(std::string command, node_callback<outcome> then);

  /// Submits commands in their order, at less cost than a `submit` for each. Returns one outcome for each command.
  /// They are no transaction: others may run between them, and some may be refused while later ones run.
  /// They wait for room at any node. Those that exceed `node_config::gather` are refused as `busy`.
  [[nodiscard]] std::future<std::vector<outcome>> submit_all(std::vector<std::string> commands);
  /// The same with a callback. It is called once, when all have their outcomes, by the rules of `submit`.
  void submit_all(std::vector<std::string> commands, node_callback<std::vector<outcome>> then);

  /// Asks the state machine one query, linearizably: the answer reflects every command whose outcome was known before
  /// this was called, whichever node it went through. Only a stale `node_config::reads` weakens that.
  /// A query that throws is refused as `not_ready`.
  [[nodiscard]] std::future<outcome> read(std::string query);
  void read(std::string query, node_callback<outcome> then);

  /// What this node's peer knows of itself: role, leader, term, indices.
  [[nodiscard]] peer_state state() const;

  /// Calls `then` with the present leadership, and then at each change of leader, role or members, in order.
  /// It runs on one of the node's threads, and must not block. The last call has the role "stopped".
  /// A node that has stopped already never calls it.
  void watch_leadership(std::function<void(const leadership_change&)> then);

  /// Returns the leader as soon as this node knows one. Returns `nobody` after `timeout`, or if the node stops.
  [[nodiscard]] peer_id wait_for_leader(duration timeout) const;

  /// Hands this node's leadership to the voter `to`, or to any if that is `nobody`. Commands pause meanwhile.
  /// The result is `done` once that node leads, and `not_done` if this node does not lead or `to` cannot.
  /// A successor that has just started, or just followed this leader, may first have to catch up. The node serves on
  /// meanwhile, for `options.client_deadline` at most.
  /// It is `unknown` if another node has won, or none within `options.client_deadline`. Slow disks extend that.
  [[nodiscard]] change_result transfer(peer_id to = nobody);

  /// Changes the members, from any node, while the cluster serves. The result is there within `options.client_deadline`
  /// or so. `state().members` lists them. The last voter that can serve is not removed: the result is `not_done`.
  /// So it is for an `add` to a cluster of one, while `node_config::peers` names only this node.
  [[nodiscard]] change_result change_members(const member_change& change);

  /// Takes a snapshot of all that this node knows to be committed, and returns its index once it is durable.
  /// It needs no majority. The log is then compacted as far as `options.snapshots` allows.
  /// Throws `std::runtime_error` if the disk is full, or if the node lags, stops or is sharded.
  log_index snapshot();

  /// Writes all that any node has acknowledged before this call to the new file `path`. Returns its last entry's index
  /// once the file is durable. The calling thread reads the view of `state_machine::save`, while the node serves on.
  /// Throws `std::runtime_error` as `snapshot` does, without a majority, or if `path` exists or cannot be written.
  log_index backup(const std::string& path);

  /// Writes the data directories of a new cluster from the backup at `path`, and returns the backup's index.
  /// Call it once for all members. Each directory must be empty or missing. See docs/develop/production.md.
  /// If `program` is given, the backup must fit its versions and layout. Effect ids go on above `agenda::id_floor`.
  /// Throws `std::invalid_argument` for bad members, and `std::runtime_error` for an unusable file or directory.
  static log_index restore(const std::string& path, const std::map<peer_id, std::string>& directories,
                           const std::string& cluster = "troupe", const state_machine* program = nullptr);

  /// Writes the data directory of a new cluster of one for the state on disk that `machine` has, and returns its index.
  /// It is the last resort if that state's log is lost. Start a node with the same `config`, and take a `backup`.
  /// `config.peers` names only this node, and the directory must be empty or missing. No node may be using `machine`.
  /// Timers, effects, level and version stay. Effect ids go on above `agenda::id_floor`. See docs/develop/production.md.
  /// Throws `std::invalid_argument` for a bad `config`, and `std::runtime_error` for an unusable state or directory.
  static log_index adopt_state(const node_config& config, state_machine& machine);

  /// Where peers are accepted, with the port that was bound.
  [[nodiscard]] std::string listening_at() const;
  /// The same for `node_config::clients`. Empty if the node serves none.
  [[nodiscard]] std::string serving_clients_at() const;

  /// Reads `node_config::certificates` again, for new connections. Closes the links and clients whose certificate is
  /// now revoked or whose CA is gone. If it throws `tls_error`, nothing changes. Does nothing if TLS is off.
  void reload_certificates();

  /// Stops taking part and closes everything; idempotent. Operations that have no outcome by then get `stopped` or
  /// `uncertain`. May be called by several threads. When it returns, no actor and no file of the node is left. Only a
  /// name lookup's thread may remain. If the node owns its actor system, the destructor waits for that thread.
  void stop();

  /// What node_port.hpp's `port_of` hands out.
  struct inside;
  [[nodiscard]] const inside& internals() const { return *inside_; }

protected:
  /// For `replicated`: the port also takes the typed requests of `typed`, which must outlive the node.
  node(caf::actor_system& system, node_config config, std::shared_ptr<state_machine> machine,
       const typed_parts::typed_interface& typed);
  node(group_host& host, group_id id, std::shared_ptr<state_machine> machine, const typed_parts::typed_interface& typed);
  /// For `sharded_node`.
  node(node_config config, std::shared_ptr<state_machine> machine, const sharding::setup& shards);

private:
  std::unique_ptr<inside> inside_;
};

} // namespace troupe
