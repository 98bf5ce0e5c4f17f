// The metrics of every node. List a new one in docs/reference/metrics.md, and its INFO field in fields.md there.
#include "app/health/group_health.hpp"
#include "app/health/metric.hpp"
#include "app/health/shard_status.hpp"
#include "app/health/version.hpp"
#include "messages/disk_space.hpp"

#include <algorithm>

namespace troupe::resp {

namespace {

using from = const node_status&;

template <auto field>
metric_value by_link(from s) {
  labelled_values all{"peer"};
  for (const auto& each : s.links)
    all.values.emplace_back(std::to_string(each.peer.value()), each.*field);
  return all;
}

metric_value lag_by_follower(from s) {
  labelled_values all{"peer"};
  for (const auto& each : s.peer.followers)
    if (each.connected || each.match > log_index{}) // Of the others nothing is known.
      all.values.emplace_back(std::to_string(each.id.value()), each.match < s.peer.last ? s.peer.last - each.match : 0);
  return all;
}

metric_value clock_errors_by_member(from s) {
  labelled_values all{"peer"};
  for (const auto& [id, error] : s.peer.clock_errors)
    all.values.emplace_back(std::to_string(id.value()), error);
  return all;
}

metric_value version_in_force(from s) {
  if (!s.peer.groups)
    return s.peer.version;
  labelled_values all{"kind"};
  for (const auto& each : s.peer.groups->kinds)
    all.values.emplace_back(each.kind, each.version);
  return all;
}

metric_value full_disk_by_cause(from s) {
  labelled_values all{"cause"};
  for (const auto each : {disk_fault::no_space, disk_fault::no_inodes, disk_fault::quota, disk_fault::missing_files,
                          disk_fault::no_descriptors, disk_fault::file_too_large})
    all.values.emplace_back(std::string{name_of(each)}, s.peer.full_disk_cause == each);
  return all;
}

/// Returns nothing on a node that is not sharded.
template <class Read>
metric_value of_shards(from s, Read read) {
  return s.shards ? metric_value{read(*s.shards)} : metric_value{};
}

/// Returns one value for each data group.
template <class Read>
metric_value by_group(from s, Read read) {
  return of_shards(s, [&](const sharding::shard_view& view) {
    labelled_values all{"group"};
    for (const auto& [id, group] : view.map->groups)
      if (const std::optional<std::int64_t> value = read(view, id))
        all.values.emplace_back(std::to_string(id.value()), *value);
    return all;
  });
}

/// The same for the groups of which this node has a replica.
template <class Read>
metric_value by_replica(from s, Read read) {
  return by_group(s, [&](const sharding::shard_view& view, group_id id) {
    const auto found = view.replicas.find(id);
    return found != view.replicas.end() ? std::optional{static_cast<std::int64_t>(read(found->second))} : std::nullopt;
  });
}

template <std::uint64_t state_size::*field>
metric_value size_by_group(from s) {
  return by_group(s, [](const sharding::shard_view& view, group_id id) {
    const auto size = size_of_group(view, id);
    return size ? std::optional{static_cast<std::int64_t>((*size).*field)} : std::nullopt;
  });
}

template <std::uint64_t sharding::replica_load::*field>
metric_value load_by_replica(from s) {
  return by_group(s, [&](const sharding::shard_view& view, group_id id) {
    const auto* own = figures_at(view, id, s.peer.id);
    return own != nullptr ? std::optional{static_cast<std::int64_t>(own->load.*field)} : std::nullopt;
  });
}

/// Returns nothing unless the node is a `group_host`.
template <std::uint64_t group_counts::*field>
metric_value of_host(from s) {
  return s.peer.groups ? metric_value{(*s.peer.groups).*field} : metric_value{};
}

template <troubled_groups group_counts::*field>
metric_value count_at_host(from s) {
  return s.peer.groups ? metric_value{((*s.peer.groups).*field).count} : metric_value{};
}

/// Returns nothing unless the node serves remote clients.
template <std::uint64_t client_counts::*field>
metric_value of_clients(from s) {
  return s.peer.clients ? metric_value{(*s.peer.clients).*field} : metric_value{};
}

metric_value commit_times_by_replica(from s) {
  labelled_histograms all{"group"};
  if (s.shards)
    for (const auto& [id, replica] : s.shards->replicas)
      all.values.emplace_back(std::to_string(id.value()), &replica.commit_times);
  return all;
}

// clang-format off
#define READ(value) [](from s) -> metric_value { return value; }

constexpr metric_spec<node_status> node_metric_specs[] = {
    {"build_info", "", "Always 1. Its label is the release.",
     [](from) -> metric_value { return labelled_values{"version", {{std::string{release_version}, 1}}}; }},
    {"uptime_seconds", "server:uptime_in_seconds", "Time since the node started.", READ(s.uptime.count())},

    {"raft_node_id", "raft:raft_node_id", "This node's id.", READ(s.peer.id.value())},
    {"raft_is_leader", "", "1 while this node leads.", READ(s.peer.is_leader)},
    {"raft_has_leader", "", "1 while this node knows a leader.", READ(s.peer.leader != nobody)},
    {"raft_term", "raft:raft_current_term", "This node's term.", READ(s.peer.term.value())},
    {"raft_last_index", "raft:raft_last_index", "The last entry of the log.", READ(s.peer.last.value())},
    {"raft_durable_index", "raft:raft_durable_index", "The last entry that is synced.", READ(s.peer.durable.value())},
    {"raft_commit_index", "raft:raft_commit_index", "The last committed entry.", READ(s.peer.commit.value())},
    {"raft_applied_index", "raft:raft_applied_index", "The last applied entry.", READ(s.peer.applied.value())},
    {"raft_log_start_index", "raft:raft_log_start", "The log begins after this index.", READ(s.peer.log_start.value())},
    {"raft_snapshot_index", "raft:raft_snapshot_index", "The newest snapshot's last entry.",
     READ(s.peer.snapshot.value())},
    {"raft_snapshot_bytes", "raft:raft_snapshot_bytes", "The newest snapshot's size.", READ(s.peer.snapshot_bytes)},
    {"raft_founded", "raft:raft_founded", "1 once the cluster is founded.", READ(s.peer.waits_for.empty())},
    {"raft_members", "raft:raft_members", "Members of the cluster.", READ(s.peer.members.size())},
    {"raft_member_changes_total", "raft:raft_members_version", "Configuration entries so far.",
     READ(s.peer.members_version)},
    {"raft_feature_level", "raft:raft_feature_level", "The feature level in force.", READ(s.peer.level)},
    {"raft_promised_level", "raft:raft_promised_level", "The lowest feature level that can open this node's data.",
     READ(s.peer.promised_level)},
    {"raft_supported_level", "raft:raft_supported_level", "The highest feature level that this node supports.",
     READ(s.peer.supported_level)},
    {"program_version", "", "The version of an embedding program that is in force. A `group_host` has one for each kind.", version_in_force},
    {"raft_elections_started_total", "raft:raft_elections_started", "Elections that this node began.",
     READ(s.peer.elections_started)},
    {"raft_leader_changes_total", "raft:raft_leader_changes", "Times that this node learned of a new leader.",
     READ(s.peer.leader_changes)},
    {"raft_stale_replies_total", "raft:raft_stale_replies_dropped", "Replies of other nodes that came too late.",
     READ(s.peer.stale_replies_dropped)},
    {"raft_lease_reads_total", "raft:raft_lease_reads", "Batches of reads confirmed under a lease.",
     READ(s.peer.lease_reads)},
    {"raft_longest_leader_silence_seconds", "raft:raft_longest_leader_silence_us",
     "The longest gap between two messages of this term's leader.", READ(s.peer.longest_leader_silence),
     metric::microseconds},
    {"raft_longest_pause_seconds", "raft:raft_longest_pause_us", "The longest time that the process did not run.",
     READ(s.peer.longest_pause), metric::microseconds},
    {"raft_time_ahead_seconds", "raft:raft_time_ahead_ms",
     "On a leader: how far the store's time is ahead of a majority's clocks.", READ(s.peer.time_ahead / 1000),
     metric::milliseconds},
    {"raft_clock_offset_seconds", "", "How far a member's clock is ahead, if it is off by over 500 ms.",
     clock_errors_by_member, metric::microseconds},
    {"raft_follower_lag_entries", "", "On a leader: entries that a follower lacks.", lag_by_follower},
    {"raft_rolled_back_followers", "", "As leader of any group: followers that lack entries which they acknowledged.",
     READ(s.peer.rolled_back.size())},
    {"raft_apply_wait_seconds", "", "How long the oldest committed entry that is not applied has waited.",
     READ(s.peer.apply_wait), metric::microseconds},
    {"raft_commit_duration_seconds", "raft:raft_commit", "As leader of any group: time from appending a batch to its commit.",
     READ(s.peer.commit_times)},
    {"disk_sync_duration_seconds", "raft:raft_sync", "Time to write and sync the log.", READ(s.peer.sync_times)},
    {"disk_sync_pending_seconds", "raft:raft_sync_pending_us", "How long the sync under way has lasted.",
     READ(s.peer.sync_pending_for), metric::microseconds},
    {"disk_free_bytes", "raft:raft_disk_free_bytes", "Room in the data directory's file system.",
     READ(s.disk_free_bytes)},
    {"disk_full", "raft:raft_disk_full", "1 while this node's disk is full.", READ(lacks_disk_space(s.peer))},
    {"disk_full_cause", "", "1 for the cause for which this node's disk counts as full.", full_disk_by_cause},
    {"snapshot_lacks_memory", "", "1 from a snapshot that was abandoned for lack of memory until one succeeds.",
     READ(s.peer.snapshot_lacks_memory)},
    // INFO's released name for this follows it.
    {"raft_can_vote", "raft:raft_can_vote", "0 while this node's damaged log waits for repair.", READ(s.peer.has_say)},

    {"link_up", "", "1 while the connection to another node is open.", by_link<&link_traffic::is_up>},
    {"link_connects_total", "", "Connections opened to another node.", by_link<&link_traffic::connects>},
    {"link_breaks_total", "", "Connections opened again to a node that had not restarted.",
     by_link<&link_traffic::breaks>},
    {"link_sent_messages_total", "", "Messages sent to another node.", by_link<&link_traffic::messages>},
    {"link_sent_bytes_total", "", "Bytes sent to another node.", by_link<&link_traffic::bytes>},

    {"tls_certificate_expiry_timestamp_seconds", "tls:tls_certificate_expires_at",
     "When this node's certificate or its CA expires.", READ(s.tls.expires_at)},

    {"shards", "cluster:shards", "The shards of the cluster.",
     READ(of_shards(s, [](const auto& view) { return view.groups.size(); }))},
    {"shards_held", "cluster:shards_held", "The shards of which this node has a replica.",
     READ(of_shards(s, held_shards))},
    {"shards_down", "cluster:shards_down", "The shards whose group has no leader that this node knows of.",
     READ(of_shards(s, down_shards))},
    {"shards_to_move", "cluster:shards_to_move", "The shards that are not where they are wanted.",
     READ(of_shards(s, [](const auto& view) { return view.map->shards_to_move(); }))},
    {"shard_moves_total", "cluster:shard_moves", "Moves that were opened, cancelled ones included.",
     READ(of_shards(s, [](const auto& view) { return view.map->last_move; }))},
    {"group_shards", "", "The shards that a data group owns.",
     READ(by_group(s, [](const auto& view, group_id id) { return std::ranges::count(view.map->owners, id); }))},
    {"group_has_leader", "", "1 while this node receives the reports of a data group's leader.",
     READ(by_group(s, [](const auto& view, group_id id) { return view.connected.count(view.leader_of(id)); }))},
    {"group_is_leader", "", "1 while this node leads a data group.",
     READ(by_replica(s, [](const peer_state& peer) { return peer.is_leader; }))},
    {"group_can_vote", "", "0 while the damaged log of this node's replica waits for repair.",
     READ(by_replica(s, [](const peer_state& peer) { return peer.has_say; }))},
    {"group_commit_index", "", "The last committed entry at this node's replica.",
     READ(by_replica(s, [](const peer_state& peer) { return peer.commit.value(); }))},
    {"group_applied_index", "", "The last applied entry at this node's replica.",
     READ(by_replica(s, [](const peer_state& peer) { return peer.applied.value(); }))},
    {"group_term", "", "The term of this node's replica.",
     READ(by_replica(s, [](const peer_state& peer) { return peer.term.value(); }))},
    {"group_leader_changes_total", "", "Times that this node's replica learned of a new leader.",
     READ(by_replica(s, [](const peer_state& peer) { return peer.leader_changes; }))},
    {"group_follower_lag_entries", "", "On a data group's leader: entries that its slowest follower lacks.",
     READ(by_replica(s, sharding::longest_lag))},
    {"group_commit_duration_seconds", "", "On a data group's leader: time from appending a batch to its commit.",
     commit_times_by_replica},
    {"group_commands_total", "", "Operations that went through a data group's log while this node led.",
     load_by_replica<&sharding::replica_load::commands>},
    {"group_queries_total", "", "Reads that this node has answered for a data group.",
     load_by_replica<&sharding::replica_load::queries>},
    {"group_keys", "", "Keys in a data group's shards.", size_by_group<&state_size::keys>},
    {"group_bytes", "", "The size of the data in a data group's shards.", size_by_group<&state_size::bytes>},

    {"host_groups", "", "At a `group_host`: the groups of which it has a replica.", of_host<&group_counts::replicas>},
    {"host_groups_running", "", "Of those, the groups that its program has made, and that have not ended.",
     of_host<&group_counts::running>},
    {"host_groups_led", "", "Of those, the groups that it leads.", of_host<&group_counts::led>},
    {"host_groups_without_leader", "", "Its running groups that know no leader.",
     count_at_host<&group_counts::leaderless>},
    {"host_groups_degraded", "", "Groups of all hosts that wait for a host, a new disk or a new member.",
     count_at_host<&group_counts::degraded>},
    {"host_groups_lagging", "", "Its running groups that have not caught up since they were made.",
     count_at_host<&group_counts::lagging>},
    {"host_groups_hanging", "", "Its replicas whose state machine or service hangs.",
     count_at_host<&group_counts::hanging>},
    {"host_leader_changes_total", "", "Times that one of its groups learned of a new leader.",
     of_host<&group_counts::leader_changes>},

    {"remote_clients", "", "With `config.clients`: the handles of `troupe::connect` that are connected.",
     of_clients<&client_counts::connected>},
    {"remote_clients_refused_total", "", "Connections that were refused there.", of_clients<&client_counts::refused>},
};

#undef READ
// clang-format on

} // namespace

std::span<const metric_spec<node_status>> node_metrics() {
  return node_metric_specs;
}

} // namespace troupe::resp
