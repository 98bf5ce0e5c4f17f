// The settings of `troupe node`. Defaults come from the structs they fill, so that library and program agree; but for
// what large values of Redis clients need.
#include "app/cli/options/security_tables.hpp"
#include "app/cli/options/settings.hpp"
#include "app/cli/options/units.hpp"
#include "app/cli/options/value_kinds.hpp"
#include "troupe/shards.hpp"

#include <sys/un.h>

#include <algorithm>
#include <cctype>
#include <set>

namespace troupe {

namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t operator""_KiB(unsigned long long n) {
  return n << 10;
}
constexpr std::uint64_t operator""_MiB(unsigned long long n) {
  return n << 20;
}
constexpr std::uint64_t operator""_GiB(unsigned long long n) {
  return n << 30;
}

// A frame of a link holds 64 MiB; a proposal and what goes with it must fit in one.
constexpr std::uint64_t largest_message = 48_MiB;

/// What `troupe node --help` shows. All other settings need `--help-all`.
// clang-format off
const std::set<std::string_view> everyday_settings{
    "id", "peers", "ticket", "join", "listen", "client", "http", "data", "cluster", "announce-client",
    "insecure", "password-file", "tls", "tls-cert", "tls-key", "tls-ca",
    "heartbeat", "election-timeout", "max-memory", "max-memory-policy", "max-clients",
    "sharded", "replicas", "zone", "repair-after", "cluster-client", "announce-cluster-client", "sentinel-client",
    "log-level", "log-format"};
// clang-format on

/// A value of `resp::client_limits::argument_bytes` passes, encoded; and several clients may write such values at once.
bounds usual_bounds() {
  bounds usual;
  usual.proposal_bytes = 40_MiB;
  usual.uncommitted_bytes = usual.forwarded_bytes = 128_MiB;
  return usual;
}

node_settings& node_of(program_options& options) {
  return std::get<node_settings>(options);
}
timing& times_of(program_options& options) {
  return node_of(options).peer.times;
}
bounds& limits_of(program_options& options) {
  return node_of(options).peer.limits;
}
// The bounds are size_t, which is the same 64 bits here.
static_assert(sizeof(std::size_t) == sizeof(std::uint64_t));
place<std::uint64_t> limit(std::size_t bounds::*member) {
  return [member](program_options& options) -> std::uint64_t& { return limits_of(options).*member; };
}
place<std::uint64_t> limit(std::size_t resp::client_limits::*member) {
  return [member](program_options& options) -> std::uint64_t& { return node_of(options).client_limits.*member; };
}

problem take_peer(std::string_view text, std::vector<peer_address>& peers) {
  auto quoted = '"' + std::string{text} + '"';
  auto equals = text.find('=');
  if (equals == std::string_view::npos)
    return "has an entry " + quoted + " without '='";
  auto id = parse_count(text.substr(0, equals));
  if (!id || *id == 0)
    return "has an entry " + quoted + " whose id is not a whole number from 1";
  auto same_id = [&](const peer_address& peer) { return peer.id.value() == *id; };
  if (std::any_of(peers.begin(), peers.end(), same_id))
    return "names id " + std::to_string(*id) + " twice";
  peer_address added{peer_id{*id}, {}};
  if (auto wrong = take_endpoint(text.substr(equals + 1), 1, added.address))
    return "has an entry " + quoted + " whose address " + *wrong;
  auto same_address = [&](const peer_address& peer) { return to_string(peer.address) == to_string(added.address); };
  if (std::any_of(peers.begin(), peers.end(), same_address))
    return "names the address " + to_string(added.address) + " twice";
  peers.push_back(std::move(added));
  return std::nullopt;
}

problem take_peers(program_options& options, std::string_view text) {
  std::vector<peer_address> peers;
  for (std::size_t at = 0; at <= text.size();) {
    auto comma = std::min(text.find(',', at), text.size());
    if (auto wrong = take_peer(text.substr(at, comma - at), peers))
      return wrong;
    at = comma + 1;
  }
  std::sort(peers.begin(), peers.end(), [](const auto& a, const auto& b) { return a.id < b.id; });
  node_of(options).peers = std::move(peers);
  return std::nullopt;
}

problem take_election_timeout(program_options& options, std::string_view text) {
  auto dots = text.find("..");
  if (dots == std::string_view::npos)
    return "is not a range MIN..MAX";
  auto min = parse_duration(text.substr(0, dots));
  auto max = parse_duration(text.substr(dots + 2));
  if (!min || !max)
    return "has an end that is not a time with a unit";
  if (*min < 2ms || *max > 600s)
    return *min < 2ms ? "begins too short" : "ends too long";
  if (*max < *min)
    return "ends before it begins";
  if (*max == *min)
    return "leaves nothing to draw from, so nodes would always stand for election together";
  times_of(options).election_timeout_min = *min;
  times_of(options).election_timeout_max = *max;
  return std::nullopt;
}

void add_identity(std::vector<setting>& table) {
  const std::string section = "Who and where";
  auto id = named("id", section, "This node's number among --peers.");
  id.value_name = "N";
  id.form = setting::shape::count;
  id.accepted = "a whole number from 1";
  id.required = true;
  id.take = [](program_options& options, std::string_view text) -> problem {
    auto value = parse_count(text);
    if (!value || *value == 0)
      return "is not a whole number from 1";
    node_of(options).id = peer_id{*value};
    return std::nullopt;
  };
  table.push_back(std::move(id));

  table.push_back(a_toggle(named("stateful-set", section,
                                 "Run as a pod of a Kubernetes StatefulSet. The id is the host name's ordinal plus 1. The "
                                 "node waits until its own name resolves. After a lost volume it waits for the file "
                                 "ticket in --data."),
                           [](program_options& options) -> bool& { return node_of(options).is_pod; }));

  auto peers =
      named("peers", section, "The founders, this one included, each with the address at which the others reach it. Once members have"
            " changed, it only says where to look first.");
  peers.value_name = "ID=HOST:PORT,...";
  peers.accepted = "ID=HOST:PORT for each member, separated by commas, such as "
                   "1=127.0.0.1:7101,2=127.0.0.1:7102,3=127.0.0.1:7103";
  peers.required = true;
  peers.take = take_peers;
  table.push_back(std::move(peers));

  table.push_back(a_file(named("ticket", section,
                               "Join a running cluster with this file of troupe member add. It stands for --id, --peers "
                               "and --cluster, also at later starts."),
                         "/etc/troupe/ticket", [](program_options&, std::string_view) {})); // See `complete_by_ticket`.
  table.push_back(an_endpoint(named("join", section,
                                    "The client address of any member. At the first start it checks the ticket, and says "
                                    "where the members are today."),
                              1, [](program_options& options) -> endpoint& { return node_of(options).join; }));

  table.push_back(an_endpoint(named("listen", section,
                                    "Where to accept the other members, if that is not this node's own entry of "
                                    "--peers."),
                              1, [](program_options& options) -> endpoint& { return node_of(options).listen; }));

  auto client = an_endpoint(named("client", section, "Where to accept Redis clients. Port 0 picks a free one."), 0,
                            [](program_options& options) -> endpoint& { return node_of(options).client; });
  client.required = true;
  table.push_back(std::move(client));

  table.push_back(an_endpoint(named("http", section,
                                    "Where to serve metrics, probes and the live view. By default nowhere. Port 0 picks a "
                                    "free one."),
                              0, [](program_options& options) -> endpoint& { return node_of(options).http; }));

  auto data =
      a_directory(named("data", section, "Where this node keeps what it must never forget. Made if missing."),
                  [](program_options& options, std::string_view path) { node_of(options).data_directory = path; });
  data.required = true;
  table.push_back(std::move(data));

  auto cluster =
      a_plain_name(named("cluster", section, "The cluster's name; nodes of different clusters refuse each other."),
                   [](program_options& options) -> std::string& { return node_of(options).cluster; });
  cluster.fallback = "troupe";
  table.push_back(std::move(cluster));

  table.push_back(
      a_toggle(named("insecure", section,
                     "Allow addresses other than loopback without TLS, and serve clients there without a password. "
                     "Only for a network that keeps strangers out."),
               [](program_options& options) -> bool& { return node_of(options).insecure; }));
  table.push_back(a_count(named("max-feature-level", section,
                                "The highest feature level that this node supports. A new cluster takes no higher one."),
                          highest_feature_level, 1, highest_feature_level,
                          [](program_options& options) -> std::uint64_t& { return node_of(options).max_feature_level; }));
}

problem take_zone(program_options& options, std::string_view text) {
  const auto is_plain = [](unsigned char c) { return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.'; };
  if (text.empty() || text.size() > longest_zone_name || !std::ranges::all_of(text, is_plain))
    return "is not a zone's name";
  node_of(options).zone = text;
  return std::nullopt;
}

problem take_repair_after(program_options& options, std::string_view text) {
  auto& target = node_of(options).repair_after;
  target.reset();
  if (text == "off")
    return std::nullopt;
  const auto time = parse_long_duration(text);
  if (!time)
    return "is neither a time with a unit nor off";
  if (*time < 1s || *time > 720h)
    return *time < 1s ? "is too short" : "is too long";
  target = *time;
  return std::nullopt;
}

void add_shards(std::vector<setting>& table) {
  const std::string section = "Shards";
  table.push_back(a_toggle(named("sharded", section,
                                 "Spread the keys over many Raft groups. Give it to all founders, at every start. A "
                                 "ticket says it by itself. See troupe shard --help."),
                           [](program_options& options) -> bool& { return node_of(options).is_sharded; }));
  auto replicas = a_choice(named("replicas", section, "How many nodes hold each shard. It counts only at founding."),
                           {"3", "5"}, "3",
                           [](program_options& options, std::string_view word) { node_of(options).replicas = word == "5" ? 5 : 3; });
  replicas.form = setting::shape::count;
  table.push_back(std::move(replicas));
  auto zone = named("zone", section,
                    "What may fail together with this node, such as its rack or data centre. A shard's replicas are in "
                    "different zones. By default the node is a zone of its own.");
  zone.value_name = "NAME";
  zone.accepted = "up to 63 letters, digits, '-', '_' and '.', such as eu-west-1a";
  zone.take = take_zone;
  table.push_back(std::move(zone));
  auto repair = named("repair-after", section,
                      "Other nodes take the replicas of a node that has been silent for so long. Give all nodes the same.");
  repair.value_name = "TIME|off";
  repair.accepted = "a whole number of s, m or h from 1s to 720h, such as 10m; or off";
  repair.fallback = "10m";
  repair.take = take_repair_after;
  table.push_back(std::move(repair));
}

void add_unix_socket(std::vector<setting>& table) {
  const std::string section = "Clients on a Unix socket";
  auto path = a_file(named("unix-socket", section,
                           "Also accept Redis clients at this path. They count as loopback clients, and use no TLS."),
                     "/run/troupe/troupe.sock",
                     [](program_options& options, std::string_view text) { node_of(options).unix_socket = text; });
  path.take = [take = path.take](program_options& options, std::string_view text) -> problem {
    if (text.size() >= sizeof(sockaddr_un::sun_path))
      return "is longer than the 107 bytes that a socket's path may have";
    if (std::ranges::any_of(text, [](unsigned char each) { return each <= ' '; }))
      return "has a blank or a control character, which would break the lines of CLIENT LIST";
    return take(options, text);
  };
  table.push_back(std::move(path));

  // Redis's users write 700 or 770. A socket's x bits have no meaning.
  auto mode = a_choice(named("unix-socket-mode", section,
                             "Who may connect there, as for chmod: this user (600), also its group (660), or all (666)."),
                       {"600", "660", "666", "700", "770", "777"}, "600",
                       [](program_options& options, std::string_view word) {
                         node_of(options).unix_socket_mode = std::stoul(std::string{word}, nullptr, 8);
                       });
  mode.form = setting::shape::count;
  mode.take = [take = mode.take](program_options& options, std::string_view text) {
    return take(options, text.substr(text.starts_with('0') ? 1 : 0));
  };
  table.push_back(std::move(mode));
}

void add_sentinel(std::vector<setting>& table) {
  const std::string section = "Clients that fail over";
  auto name = a_plain_name(named("sentinel-name", section,
                                 "The master name that clients ask SENTINEL for. Give all nodes the same one."),
                           [](program_options& options) -> std::string& { return node_of(options).sentinel_name; });
  name.fallback = "mymaster";
  table.push_back(std::move(name));
  table.push_back(an_endpoint(
      named("announce-client", section,
            "The address at which clients reach this node, such as behind NAT or a container's port. SENTINEL names it. "
            "Unless you set it: --client, with this node's host in --peers in place of 0.0.0.0 or [::]."),
      1, [](program_options& options) -> endpoint& { return node_of(options).announced_client; }));
  table.push_back(
      an_endpoint(named("sentinel-client", section,
                        "Where to be only a sentinel, as StackExchange.Redis and Lettuce expect. By default "
                        "nowhere. Port 0 picks a free one."),
                  0, [](program_options& options) -> endpoint& { return node_of(options).sentinel_client; }));
  table.push_back(
      an_endpoint(named("cluster-client", section,
                        "Where to accept clients in their mode for Redis Cluster, with or without shards. By "
                        "default nowhere. Port 0 picks a free one."),
                  0, [](program_options& options) -> endpoint& { return node_of(options).cluster_client; }));
  table.push_back(an_endpoint(
      named("announce-cluster-client", section,
            "The address at which those clients reach this node, such as behind NAT. CLUSTER SLOTS and MOVED name it."),
      1, [](program_options& options) -> endpoint& { return node_of(options).announced_cluster_client; }));
}

/// The default is no bound, which no size could say.
setting max_memory(const std::string& section) {
  auto made = a_size(named("max-memory", section,
                           "The most data that this node may hold. At the fullest voter's limit, writes get OOM or keys "
                           "are evicted. Give the process over twice as much. CONFIG SET maxmemory overrides it, until "
                           "this flag changes."),
                     1_GiB, 64_KiB, 16384_GiB,
                     [](program_options& options) -> std::uint64_t& { return node_of(options).max_memory; });
  made.fallback.clear();
  return made;
}

void add_client_access(std::vector<setting>& table) {
  const std::string section = "What Redis clients may do";
  table.push_back(a_choice(named("enable-debug-command", section,
                                 "Whether clients may say DEBUG: all, or those of this machine. For tests alone."),
                           {"no", "yes", "local"}, "no", [](program_options& options, std::string_view word) {
                             node_of(options).debug_command = word;
                           }));
  table.push_back(max_memory(section));
  table.push_back(a_choice(named("max-memory-policy", section,
                                 "Which keys are evicted near --max-memory, as in Redis. The leader's is in force. "
                                 "CONFIG SET maxmemory-policy overrides it for the whole cluster, and for good."),
                           {"noeviction", "allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-lru",
                            "volatile-lfu", "volatile-random", "volatile-ttl"},
                           "noeviction", [](program_options& options, std::string_view word) {
                             node_of(options).max_memory_policy = word;
                           }));
  table.push_back(a_choice(named("memory-backstop", section,
                                 "Whether a node sheds memory, and at last refuses writes, before it reaches what its "
                                 "cgroup, its resource limits or its machine allow."),
                           {"yes", "no"}, "yes", [](program_options& options, std::string_view word) {
                             node_of(options).has_memory_backstop = word == "yes";
                           }));
}

void add_timing(std::vector<setting>& table) {
  const std::string section = "Timing";
  const timing usual;
  table.push_back(a_duration(named("heartbeat", section,
                                   "How often a leader sends to a follower that gets no entries. Raise it together "
                                   "with --election-timeout."), usual.heartbeat,
                             1ms, 60s,
                             [](program_options& options) -> duration& { return times_of(options).heartbeat; }));

  table.push_back(a_duration(
      named("idle-heartbeat", section,
            "The heartbeat of an idle leader, if longer than --heartbeat. Idle means no request for the longest election "
            "timeout. Unless you set it: 200ms, or --heartbeat if you give that or shorten --election-timeout."),
      2 * usual.heartbeat, 1ms, 60s,
      [](program_options& options) -> duration& { return times_of(options).idle_heartbeat; }));
  table.back().fallback.clear(); // It depends on other settings: see `derive`.

  auto election = named("election-timeout", section,
                        "How long to hear of no leader before standing for election; drawn anew each time, after "
                        "a start from MIN / 2..MIN. Begins above 2 x --heartbeat and 2 x --idle-heartbeat.");
  election.value_name = "MIN..MAX";
  election.accepted = "MIN..MAX, each a whole number of us, ms or s, from 2ms to 600s, such as 500ms..1000ms";
  election.fallback = duration_text(usual.election_timeout_min) + ".." + duration_text(usual.election_timeout_max);
  election.take = take_election_timeout;
  table.push_back(std::move(election));

  table.push_back(a_duration(
      named("commit-notice", section,
            "The longest time that a new commit index waits for a message to a follower. Lower it to wake a busy "
            "follower's subscribers sooner, with more messages."),
      usual.commit_notice, 100us, 1s,
      [](program_options& options) -> duration& { return times_of(options).commit_notice; }));
  table.push_back(a_duration(
      named("spare-interval", section,
            "A follower that the quorum does not need gets entries in batches, this far apart. Clients wait up to so "
            "much longer when a needed follower stalls. 0ms: all followers get every entry at once."),
      usual.spare_interval, 0us, 1s,
      [](program_options& options) -> duration& { return times_of(options).spare_interval; }));
  table.push_back(a_duration(
      named("read-lease", section,
            "Lets the leader answer reads without a round to its followers; 20ms suit a local network. Reads can then "
            "be stale if the leader's clock runs a quarter slower than another node's, or stops. 0ms: no leases."),
      usual.read_lease, 0us, longest_read_lease,
      [](program_options& options) -> duration& { return times_of(options).read_lease; }));
  table.push_back(a_duration(
      named("batch-wait", section,
            "How long a few commands wait, at most, for the answer to the batch before them, so that more can join "
            "them. 0ms: they go at once."),
      resp::usual_batch_wait, 0us, 1s,
      [](program_options& options) -> duration& { return node_of(options).batch_wait; }));
  table.push_back(a_duration(named("client-deadline", section,
                                   "How long a command or read waits for a leader's reply before it gets an error. "
                                   "Keep it above the time of a failover."),
                             peer_options{}.client_deadline, 10ms, 600s, [](program_options& options) -> duration& {
                               return node_of(options).peer.client_deadline;
                             }));
  table.push_back(a_duration(named("script-timeout", section,
                                   "The processor time that a script may take. Then it ends with an error, and has "
                                   "had no effect. Other commands wait meanwhile."),
                             30s, 10ms, 600s, [](program_options& options) -> duration& {
                               return node_of(options).peer.evaluation_limit;
                             }));
}

void add_event_loop(std::vector<setting>& table) {
  const std::string section = "Event loop";
  table.push_back(a_choice(named("io", section,
                                 "How sockets are read and written. Where the kernel forbids io_uring, the node takes "
                                 "epoll; INFO shows it as multiplexing_api."),
                           {"io_uring", "epoll"}, "io_uring",
                           [](program_options& options, std::string_view word) { node_of(options).io = word; }));
  table.push_back(a_count(named("io-threads", section,
                                "Threads that receive, decrypt and send for clients; 0: the event loop does that. They "
                                "pay when many clients keep the loop busy, and each has a free core. At most 16."),
                          0, 0, 16,
                          [](program_options& options) -> std::uint64_t& { return node_of(options).io_threads; }));
  table.push_back(a_choice(named("applier", section,
                                 "Where commands are executed: on the event loop, or on a thread of their own. A "
                                 "thread pays when commands compute much and a core is free."),
                           {"loop", "thread"}, "loop", [](program_options& options, std::string_view word) {
                             node_of(options).has_applier_thread = word == "thread";
                           }));
}

void add_peer_bounds(std::vector<setting>& table) {
  const std::string section = "Bounds of replication";
  const bounds usual = usual_bounds();
  auto size = [&](const char* name, const char* help, std::size_t bounds::*member, std::uint64_t most) {
    table.push_back(a_size(named(name, section, help), usual.*member, 1_KiB, most, limit(member)));
  };
  auto count = [&](const char* name, const char* help, std::size_t bounds::*member) {
    table.push_back(a_count(named(name, section, help), usual.*member, 1, 100'000'000, limit(member)));
  };
  size("max-uncommitted",
       "The bytes that a leader may have accepted and not yet committed. Further writes get BUSY. Raise it for "
       "bursts of large values.",
       &bounds::uncommitted_bytes, 16_GiB);
  size("max-request",
       "The bytes of entries in one AppendEntries request. Lower it for thin links.",
       &bounds::request_bytes, largest_message);
  count("max-request-entries",
        "The number of entries in one AppendEntries request. Lower it for shorter pauses at a follower that catches "
        "up.",
        &bounds::request_entries);
  size("max-in-flight",
       "The bytes that a leader sends to one follower before it waits for a reply. Raise it for fast links to far "
       "nodes.",
       &bounds::in_flight_bytes, 1_GiB);
  count("max-in-flight-entries",
        "The entries that a leader sends to one follower before it waits for a reply. Raise it for many small "
        "writes to far nodes.",
        &bounds::in_flight_entries);
  count("max-in-flight-requests",
        "The requests that a leader sends to one follower before it waits for a reply. Raise it for far nodes.",
        &bounds::in_flight_requests);
  size("max-snapshot-piece",
       "The largest piece in which a snapshot goes to a follower. Pieces shrink on thin links by themselves, so "
       "this seldom needs a change.",
       &bounds::snapshot_piece_bytes,
       largest_message);
  size("log-window",
       "How much of the newest log stays in memory; the rest is read from disk. Each group keeps that much. Unless "
       "you set it, it shrinks on a node with little memory, down to 4 MiB. Lower it to save memory.",
       &bounds::log_window_bytes, 16_GiB);
  size("apply-backlog",
       "The bytes of committed entries that queue at the applier; further ones wait in the log. Lower it to save "
       "memory.",
       &bounds::apply_backlog_bytes, 16_GiB);
  size("max-proposal",
       "The size of the largest command or transaction, encoded. A larger one is refused. Raise it with "
       "--max-command-size.",
       &bounds::proposal_bytes, largest_message);
  count("max-waiting-reads",
        "How many batches of reads may wait for their replies. Further ones get BUSY. It seldom needs a change.",
        &bounds::waiting_reads);
  size("max-waiting-read-bytes",
       "The bytes of reads that may wait for a quorum. Further ones get BUSY. Raise it for reads with very many "
       "keys.",
       &bounds::waiting_read_bytes, 16_GiB);
  size("max-forwarded",
       "The bytes that a follower may have forwarded to the leader without a reply. Further commands get BUSY. "
       "Raise it for bursts of large values.",
       &bounds::forwarded_bytes, 16_GiB);
}

void add_storage(std::vector<setting>& table) {
  const std::string section = "Storage";
  const snapshot_policy usual;
  table.push_back(a_size(named("segment-size", section,
                               "The size of one file of the log. Lower it on a small disk."), 64_MiB, 4_KiB, 1_GiB,
                         [](program_options& options) -> std::uint64_t& { return node_of(options).segment_bytes; }));
  auto policy = [](std::size_t snapshot_policy::*member) -> place<std::uint64_t> {
    return [member](program_options& options) -> std::uint64_t& { return node_of(options).peer.snapshots.*member; };
  };
  table.push_back(a_size(
      named("snapshot-log-size", section,
            "A snapshot is due when this much log follows the newest one, and --snapshot-ratio is met. Lower it for "
            "less disk space and faster restarts."),
      usual.log_bytes, 1_KiB, 1024_GiB, policy(&snapshot_policy::log_bytes)));
  table.push_back(a_count(
      named("snapshot-log-entries", section,
            "A snapshot is due when this many entries follow the newest one, and --snapshot-ratio is met. Entries "
            "that are slow to apply bring it on sooner. Lower it for faster restarts."), usual.log_entries, 1,
      1'000'000'000'000,
      [](program_options& options) -> std::uint64_t& { return node_of(options).peer.snapshots.log_entries; }));
  table.push_back(
      a_count(named("snapshot-ratio", section,
                    "A snapshot waits until the log after the newest one has this many percent of that one's size. "
                    "Raise it to write large data less often."),
              usual.ratio_percent, 0, 10'000, policy(&snapshot_policy::ratio_percent)));
  table.push_back(a_size(named("snapshot-max-log", section,
                               "A snapshot is due when this much log follows the newest one, whatever "
                               "--snapshot-ratio is. Lower it to bound the log of large data."), usual.most_log_bytes,
                         1_KiB, 1024_GiB, policy(&snapshot_policy::most_log_bytes)));
  table.push_back(a_count(named("trailing-entries", section,
                                "How many entries stay in the log though a snapshot covers them. Raise it if "
                                "followers need snapshots after short pauses."),
                          default_trailing_entries, 0, 1'000'000'000'000,
                          [](program_options& options) -> std::uint64_t& {
                            return node_of(options).peer.snapshots.trailing_entries.emplace();
                          }));
  table.push_back(a_count(named("snapshots-kept", section,
                                "How many snapshots stay on disk, with the log back to the oldest. 1 saves space, "
                                "but leaves no fallback for a damaged one."),
                          default_snapshots_kept, 1, 100, [](program_options& options) -> std::uint64_t& {
                            return node_of(options).peer.snapshots.kept.emplace();
                          }));
  table.push_back(a_count(
      named("state-hash-entries", section,
            "Replicas compare checksums of their states once in this many entries; 0: never. Lower it to find a "
            "difference sooner."),
      default_state_hash_entries, 0, 1'000'000'000'000,
      [](program_options& options) -> std::uint64_t& { return node_of(options).peer.state_hash_entries.emplace(); }));
}

void add_client_bounds(std::vector<setting>& table) {
  const std::string section = "Bounds of Redis clients";
  using limits = resp::client_limits;
  const limits usual;
  auto count = [&](const char* name, const char* help, std::size_t limits::*member) {
    table.push_back(a_count(named(name, section, help), usual.*member, 1, 100'000'000, limit(member)));
  };
  auto size = [&](const char* name, const char* help, std::size_t limits::*member) {
    table.push_back(a_size(named(name, section, help), usual.*member, 64, 1_GiB, limit(member)));
  };
  table.push_back(a_count(named("max-clients", section,
                                "How many clients may be connected. One more gets an error, and is closed. Raise it "
                                "with ulimit -n."),
                          10'000, 1, 1'000'000,
                          [](program_options& options) -> std::uint64_t& { return node_of(options).max_clients; }));
  count("max-args",
        "How many arguments a command may have. More close the connection. Raise it for very long MSETs or SADDs.",
        &limits::arguments);
  size("max-argument-size",
       "The size of the largest key or value in a command. A larger one closes the connection. Lower it to keep "
       "large values out.",
       &limits::argument_bytes);
  size("max-command-size",
       "The size of all arguments of a command together. More closes the connection. Keep it above "
       "--max-argument-size.",
       &limits::command_bytes);
  size("max-inline",
       "The length of a command that is typed as a plain line. A longer one closes the connection. Client libraries "
       "send none.",
       &limits::inline_bytes);
  count("max-pipeline",
        "How many commands of one connection may wait for replies; then the node stops reading it. Raise it for "
        "bulk loads with far nodes.",
        &limits::pipeline);
  table.push_back(a_size(named("upload-rate", section,
                               "Bytes a second, at least 1MiB, at which each value over 1 MiB is replicated while other "
                               "clients use this node. More is faster, and less is gentler on them."),
                         usual.upload_rate, 1_MiB, 1024_GiB, limit(&limits::upload_rate)));
  table.push_back(a_size(named("transfer-rate", section,
                               "Bytes a second for each value over 1 MiB, while other clients use this node. It holds "
                               "for values that clients send, and for replies. At least 1MiB."),
                         usual.transfer_rate, 1_MiB, 1024_GiB, limit(&limits::transfer_rate)));
  size("output-pause",
       "A client's next commands wait while it has this much of unread replies. Raise it for long pipelines of "
       "reads with far nodes.",
       &limits::output_pause_bytes);
  size("max-output",
       "A client is closed once it has this much of unread replies and messages. Raise it for subscribers that "
       "pause.",
       &limits::output_bytes);
  table.push_back(a_size(named("max-output-all", section,
                               "The unread replies of all clients together. Beyond it, the client with most is "
                               "closed. Lower it to save memory."),
                         resp::gateway_limits{}.output_bytes, 64, 1024_GiB,
                         [](program_options& options) -> std::uint64_t& { return node_of(options).max_output_all; }));
  gather_limits usual_gathering;
  usual_gathering.waiting_bytes = usual_bounds().uncommitted_bytes;
  auto gathered = [&](const char* name, const char* help, std::size_t gather_limits::*member, std::uint64_t most) {
    table.push_back(
        a_size(named(name, section, help), usual_gathering.*member, 1_KiB, most,
               [member](program_options& options) -> std::uint64_t& { return node_of(options).gather.*member; }));
  };
  table.push_back(a_size(named("max-input-all", section,
                               "The bytes of all clients' commands that are incomplete or wait for earlier ones. "
                               "Beyond it, the client with most gets BUSY, and is closed. Raise it for many uploads "
                               "at once."),
                         resp::gateway_limits{}.input_bytes, 64_KiB, 1024_GiB,
                         [](program_options& options) -> std::uint64_t& { return node_of(options).max_input_all; }));
  table.push_back(a_duration(
      named("client-keepalive", section,
            "A client is closed once its machine has been silent for this long, or its pipeline has stood still "
            "behind unread replies. Raise it for clients that pause. If a silent client's receive buffer is full, the "
            "kernel gives up after 15 to 30 minutes (net.ipv4.tcp_retries2). With data in flight, it may do so "
            "after 2 minutes."),
      120s, 3s, 24h, [](program_options& options) -> duration& { return node_of(options).client_vanished_after; }));
  gathered("batch-size",
           "The size at which a batch of clients' commands is full. Lower it for shorter pauses under bulk loads.",
           &gather_limits::lot_bytes, largest_message);
  gathered("max-gathered",
           "The bytes of all clients' commands that may wait for a batch. Further ones get BUSY. Raise it for "
           "larger bursts.",
           &gather_limits::waiting_bytes, 16_GiB);
  gathered("max-unanswered",
           "The bytes of all clients' commands without a reply yet, and 128 more for each. Further ones get BUSY. "
           "Lower it to save memory.",
           &gather_limits::unanswered_bytes, 1024_GiB);
  gathered("batch-answers",
           "The expected size of replies at which a batch is full. Lower it for shorter pauses beside large reads.",
           &gather_limits::lot_answer_bytes, 1_GiB);
  gathered("max-answers",
           "The expected size of the replies to all commands under way. Further reads wait. Lower it to save "
           "memory.",
           &gather_limits::answer_bytes, 1024_GiB);
}

} // namespace

std::vector<setting> node_table() {
  std::vector<setting> table;
  add_identity(table);
  add_node_security(table);
  add_timing(table);
  add_event_loop(table);
  add_storage(table);
  add_peer_bounds(table);
  add_client_access(table);
  add_shards(table);
  add_unix_socket(table);
  add_sentinel(table);
  add_client_bounds(table);
  auto level = a_choice(named("log-level", "Logging (to stderr)",
                              "The least important events that are logged. Use debug to trace a fault. SIGHUP "
                              "reloads it from the TOML file."),
                        {"trace", "debug", "info", "warn", "warning", "error", "critical", "off"}, "info",
                        [](program_options& options, std::string_view word) { node_of(options).log_level = word; });
  level.is_reloadable = true;
  table.push_back(std::move(level));
  table.push_back(a_choice(named("log-format", table.back().section, "One line for each event: key=value pairs, or a JSON object."),
                           {"text", "json"}, "text", [](program_options& options, std::string_view word) {
                             node_of(options).logs_as = word == "json" ? log_format::json : log_format::text;
                           }));
  for (auto& each : table)
    each.is_advanced = !everyday_settings.contains(each.name);
  return table;
}

} // namespace troupe
