/// \file
/// Messages between a peer and its clients, owner and service. Plain structs; the handles are in actors.hpp.
#pragma once

#include "troupe/disk_fault.hpp"
#include "troupe/members.hpp"
#include "troupe/raft_messages.hpp"
#include "troupe/shared_bytes.hpp"
#include "troupe/state_machine.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

namespace troupe {

/// Whose state machine answers a query.
struct read_policy {
  enum class kind : std::uint8_t {
    leader, ///< The leader's. Linearizable.
    local,  ///< This node's, once it has applied the index that the leader names. Linearizable.
    stale,  ///< This node's at once, if a leader has confirmed its state within `max_age`. Else as `local`.
  };
  kind what = kind::leader;
  duration max_age = {};
  friend bool operator==(const read_policy&, const read_policy&) = default;
};

/// The submitter of batch `number` first gets `submission_accepted` or `submission_refused`. After acceptance the
/// answers follow in order, in one or more parts, until every operation is answered or refused.
struct submission_accepted {
  std::uint64_t number = 0;
};

/// The answers to operations `offset`.. of batch `number`.
struct submission_answered {
  std::uint64_t number = 0;
  std::uint32_t offset = 0;
  std::shared_ptr<const answer_list> answers;
  /// The peer has passed them on, and another node may have computed them.
  /// Otherwise they come straight from this node's state machine, behind all that it has sent before.
  bool is_relayed = false;
};

/// Refuses all unanswered operations of batch `number`, from `offset` on.
struct submission_refused {
  std::uint64_t number = 0;
  std::uint32_t offset = 0;
  refusal why = refusal::no_leader;
};

/// The course's Start(): begins agreement on one command and answers at once.
struct start {
  shared_bytes command;
};

/// `auto [index, term, is_leader] = reply;` has three parts, as the course's Start() returns them.
struct start_reply {
  log_index index;
  term_number term;
  /// The command is in this leader's log, at `index`. False whenever it was refused, by a leader, too.
  bool is_leader = false;
  /// Why the command was not accepted, and so is certainly not carried out; nothing if it was accepted. `no_leader`:
  /// this peer does not lead. `busy`: it leads, and a bound is reached or its disk is full; try again later.
  /// `too_large`: it leads, and takes no command of that size. `stopped`: this peer is stopping.
  std::optional<refusal> refused = {};

  /// Serves that structured binding, which leaves `refused` out.
  template <std::size_t I>
  [[nodiscard]] constexpr auto& get() {
    return std::get<I>(std::tie(index, term, is_leader));
  }
  template <std::size_t I>
  [[nodiscard]] constexpr const auto& get() const {
    return std::get<I>(std::tie(index, term, is_leader));
  }
};

/// The course's GetState().
struct ask_state {};

/// One follower as its leader sees it.
struct follower_state {
  peer_id id;
  log_index match;
  /// Heard of within the last election timeout.
  bool connected = false;
  /// Whether the follower can vote. False from its report of lost entries (see `repair`) until it reports the repair.
  /// Reports to earlier leaders do not count: true until it has answered this one.
  bool has_say = true;
};

/// Counts durations in fixed buckets.
struct duration_histogram {
  /// Each bucket's upper bound in microseconds, included.
  static constexpr std::array<std::int64_t, 16> bounds_us{50,      100,       250,       500,      1'000,   2'500,
                                                          5'000,   10'000,    25'000,    50'000,   100'000, 250'000,
                                                          500'000, 1'000'000, 2'500'000, 5'000'000};

  /// A duration counts in one bucket only. The last is for those above all bounds.
  std::array<std::uint64_t, bounds_us.size() + 1> counts{};
  duration sum{};

  void add(duration took) {
    std::size_t bucket = 0;
    while (bucket < bounds_us.size() && took > std::chrono::microseconds{bounds_us[bucket]})
      ++bucket;
    ++counts[bucket];
    sum += took;
  }

  [[nodiscard]] std::uint64_t count() const {
    std::uint64_t all = 0;
    for (const auto each : counts)
      all += each;
    return all;
  }
};

/// How far a node's replica of one data group has come.
struct replica_progress {
  group_id group;
  log_index last;
  log_index applied;
};

/// Groups that have one problem.
struct troubled_groups {
  static constexpr std::size_t most_names = 5;

  std::uint64_t count = 0;
  group_id oldest = {};
  std::vector<std::string> names = {}; ///< Of the oldest `most_names`.
};

/// The program version of one kind, at one `group_host`.
struct kind_version {
  std::string kind;
  program_version version = 1;           ///< The lowest that is in force among its running replicas of that kind.
  program_version supported_version = 1; ///< By its program, within its `max_program_version`.
};

/// The groups of one `group_host`, without its catalog.
struct group_counts {
  std::uint64_t replicas = 0;       ///< On its disk.
  std::uint64_t running = 0;        ///< Those that its program has made, and that have not ended.
  std::uint64_t led = 0;            ///< Those that it leads.
  std::uint64_t leader_changes = 0; ///< How often one has learned of a new leader, since the host's start.
  troubled_groups stopped = {};     ///< Replicas that do not run.
  troubled_groups leaderless = {};  ///< Running ones that know no leader.
  troubled_groups degraded = {};    ///< Groups of all hosts with a member that is away, lacks its disk, or is new.
  group_id newest = {};             ///< The highest id that this host knows.
  troubled_groups lagging = {};     ///< Running ones that have not caught up with their leader since they were made.
  troubled_groups hanging = {};     ///< Replicas whose state machine or service hangs, also deleted ones.
  std::vector<kind_version> kinds = {}; ///< Of its running replicas, in the order of their names.
  peer_id version_held_by = {};         ///< The host with the lowest `max_program_version`; `nobody` if none has one.
};

/// The remote clients of one host. See `node_config::clients`.
struct client_counts {
  std::uint64_t connected = 0;   ///< Handles that the host has admitted, and that are still connected.
  std::uint64_t refused = 0;     ///< Connections that it has refused since its start.
  std::string last_refusal = {}; ///< The address and the reason of the last one.
};

/// What a peer knows of itself, at one instant.
struct peer_state {
  peer_id id;
  std::string role; ///< "follower", "candidate" (pre-candidates included), "leader", "stopped"
  term_number term;
  bool is_leader = false;
  peer_id leader; ///< `nobody` if unknown.
  log_index commit;
  log_index applied;
  log_index last;
  log_index log_start;                   ///< A snapshot has replaced the entries up to here.
  log_index snapshot;                    ///< The newest snapshot; 0 if there is none.
  std::uint64_t snapshot_bytes = 0;      ///< Its size.
  bool is_disk_full = false;             ///< Commands are refused for lack of room; reads go on.
  bool has_say = true;                   ///< Whether it can vote and lead. False while its damaged log
                                         ///< waits for a leader's repair (`hard_state::lost`).
  std::vector<follower_state> followers; ///< Only while leading.
  std::uint64_t stale_replies_dropped = 0;
  std::uint64_t elections_started = 0;
  std::uint64_t leader_changes = 0;
  /// The longest gap between two messages of this term's leader. Compare it with the election timeout to see how close
  /// an election was. 0 while leading.
  duration longest_leader_silence{};
  /// The longest pause of the process since its start (SIGSTOP, a suspended or overloaded machine), measured by the
  /// peer's timer. 0 if no pause reached half the minimum election timeout.
  duration longest_pause{};
  /// For a managed node: why its cluster is not founded yet. The text gives the addresses of members that are missing
  /// or disagree. A node with a ticket names the members here until it has joined.
  /// A node that its cluster refuses has `why_refused` here. Empty otherwise.
  std::string waits_for;
  /// The term of the entry at `last`, or of the snapshot's last entry if the log is empty behind it; 0 before any. With
  /// `last` it tells which of two logs is more up to date (paper §5.4.1).
  term_number last_term = {};
  /// What the newest part of the log takes up in memory; `bounds::log_window_bytes` bounds it.
  /// A sharded node reports the sum over its groups.
  std::uint64_t log_window_bytes = 0;
  /// The newest configuration that it knows, committed or not, and how many configuration entries have led to it.
  std::vector<member_info> members = {};
  std::uint64_t members_version = 0;
  /// The time since it last heard a leader and had all that leader's committed entries. On a leader: the time since a
  /// quorum heard it. Nothing if that has not happened since its start.
  std::optional<duration> leader_heard_ago = {};
  /// Batches of reads that it has confirmed as leader without a round (`timing::read_lease`).
  std::uint64_t lease_reads = 0;
  /// The feature level in force at `applied`. After a restart it may lag until the log is applied again.
  feature_level level = 1;
  /// The highest level that this node supports.
  feature_level supported_level = 1;
  /// The node has durably promised never to support less. From level 2 on, older releases refuse its data directory.
  feature_level promised_level = 1;
  /// The state machine's time at an entry made now, in microseconds of log time. Nothing without wall clocks, or until
  /// a leader has set log time.
  std::optional<std::int64_t> machine_time = {};
  /// At the leader: the microseconds by which that time is ahead of a majority's clocks, if that is over 500 ms.
  std::int64_t time_ahead = 0;
  /// The members whose wall clocks are off by over 500 ms, and the microseconds by which each is ahead.
  /// A leader knows that of all members, and a follower only of itself.
  std::vector<std::pair<peer_id, std::int64_t>> clock_errors = {};
  /// The last entry of its log that is durable on its own disk.
  log_index durable = {};
  /// How long the log's writes took to become durable, since the start. Writes that share a sync count once.
  duration_histogram sync_times = {};
  /// How long batches took from their append to their commit, since the start. Only a leader measures that.
  /// A sharded node counts the batches of all its groups.
  duration_histogram commit_times = {};
  /// The median of the last five syncs, and the time since the last. Both are 0 before the first.
  duration recent_sync = {};
  duration since_last_sync = {};
  /// How long the present sync has been under way; 0 if there is none.
  duration sync_pending_for = {};
  /// The members whose disks are full, in order of id. A leader knows that of all, and a follower only of itself.
  std::vector<peer_id> full_disks = {};
  /// It leads, and refuses commands because of those disks.
  bool lacks_room = false;
  /// At a sharded node: its open replicas, in order of group. The other members describe group 0.
  std::vector<replica_progress> replicas = {};
  /// The program version in force at `applied`, and the highest that this node supports.
  program_version version = 1;
  program_version supported_version = 1;
  /// The newest 16 terms of the log, each behind its first index.
  std::vector<std::pair<log_index, term_number>> terms = {};
  /// Its recent log lines about timeouts, votes, leaders, members, snapshots and moves, with their times.
  std::vector<std::pair<instant, shared_bytes>> events = {};
  /// Why its own disk is among `full_disks`; `none` if it is not.
  disk_fault full_disk_cause = disk_fault::none;
  /// With `disk_fault::missing_files`: the path of one such file.
  std::string missing_file = {};
  /// Its last snapshot was abandoned for lack of memory, and one is still due. Meanwhile its log grows.
  bool snapshot_lacks_memory = false;
  /// It leads, and refuses commands until effects are acknowledged (`peer_options::effect_bytes`).
  bool has_too_many_effects = false;
  /// How long the oldest committed entry that it has not applied has waited. 0 if there is none.
  duration apply_wait = {};
  /// At the leader: the followers that lack entries which they have acknowledged, as after a revert of their machine.
  std::vector<peer_id> rolled_back = {};
  /// How long ago its state machine or service last finished entries. Unlike `applied`, it follows each command.
  duration last_apply_ago = {};
  /// Its state machine or service has not finished loading a snapshot, be it after a start or from the leader.
  bool is_loading_snapshot = false;
  /// Why its cluster refuses this node, and the remedy; empty if it does not.
  /// After a refusal of its disk the role is "stopped". Otherwise the node keeps trying.
  std::string why_refused = {};
  /// Only at a `group_host`. The other members then describe its peer of the catalog.
  std::optional<group_counts> groups = {};
  /// Only at a host that serves remote clients.
  std::optional<client_counts> clients = {};
};

/// Who leads, as one node knows it. A node that is cut off learns late that it leads no more. So this is no lock.
struct leadership_change {
  peer_id leader;                   ///< `nobody` if unknown.
  term_number term;                 ///< The leader's. 0 without one.
  std::string role;                 ///< This node's, as in `peer_state`.
  bool is_leader = false;           ///< Whether this node leads.
  std::vector<member_info> members; ///< The newest committed configuration.
};

/// Identifies a request that was lost, or whose reply was. Built from the request, and small enough to keep while that
/// is in flight. See `report_lost`.
struct lost_request {
  envelope about;
  std::uint32_t incarnation = 0;
  std::uint64_t number = 0; ///< 0: a request for a vote.

  lost_request() = default;
  lost_request(const request_vote& m) : about{m.about} {}
  lost_request(const append_entries& m) : about{m.about}, incarnation{m.incarnation}, number{m.number} {}
  lost_request(const install_snapshot& m) : about{m.about}, incarnation{m.incarnation}, number{m.number} {}
};

/// Stops a peer for good: it says nothing more, its actors end, its files are closed (the course's Kill()).
struct stop_peer {};

/// A committed command (the course's ApplyMsg). It comes once per start of the peer, in order.
/// Indices have gaps: Raft's own entries, such as no-ops and changes of members, are not delivered.
struct applied_command {
  peer_id peer; ///< Whose service this is.
  log_index index;
  term_number term;
  shared_bytes command;
  progress_mark progress = {}; ///< The end of the message shows the peer that the service makes progress.
};

/// A state that replaces everything delivered so far: the next command has a higher index. It comes in order with
/// the commands. It comes first after a restart, if the peer has a snapshot. It also comes when a leader sends one to a
/// peer that is too far behind.
struct installed_snapshot {
  peer_id peer; ///< Whose service this is.
  log_index index;
  term_number term;
  shared_bytes state;
};

/// The bare service reports that `state` includes every command up to `index` (the course's Snapshot()). The peer
/// stores it as its snapshot and drops its log up to there. Deliveries go on meanwhile. Ignored if `index` is not after
/// the newest snapshot, or was not delivered yet. While one snapshot is being written, only the newest further one
/// waits. Commands in the service's mailbox count as delivered, so offer only an index that you have handled.
/// The peer shares `state` until it is written. An offer of the newest index replaces a snapshot that proved damaged.
struct take_snapshot {
  log_index index;
  shared_bytes state;
};

/// Requests a linearizable read, at the leader or a follower. It writes nothing to the log. See `controls_of`.
struct read_barrier {};

/// Answers `read_barrier`, within about `peer_options::client_deadline`.
struct barrier_reply {
  /// If empty, the service has handled every command that was committed before the request.
  /// Otherwise its state may be stale: try again, or at another peer.
  std::optional<refusal> refused;
  log_index index = {}; ///< Of the last command or snapshot that the service has handled. 0 if there is none.
};

/// One command, for a port: it goes through the log, and its outcome is the state machine's answer.
struct carry_out {
  shared_bytes command;
};

/// One query, for a port: answered from the state machine's present state, linearizably (thesis 6.4). Never logged. It
/// sees every command whose outcome was known when it was asked.
struct look_up {
  shared_bytes query;
};

/// What became of one operation.
struct outcome {
  /// Why there is no answer. With `refusal::uncertain` the operation may have been carried out, or may yet be. With any
  /// other refusal it certainly was not. If empty, it was carried out and `answer` is valid.
  /// `not_ready` may have its cause in `answer`: a program version, a query that threw, or bytes that are no message.
  /// A port's `busy` and `too_large` may name their limit there.
  std::optional<refusal> refused;
  std::string answer;

  [[nodiscard]] bool is_answered() const { return !refused.has_value(); }
};

/// A refusal in words for a log or an error message: "outcome unknown: ...".
[[nodiscard]] std::string_view in_words(refusal why);

} // namespace troupe

template <>
struct std::tuple_size<troupe::start_reply> : std::integral_constant<std::size_t, 3> {};
template <std::size_t I>
struct std::tuple_element<I, troupe::start_reply>
    : std::tuple_element<I, std::tuple<troupe::log_index, troupe::term_number, bool>> {};
