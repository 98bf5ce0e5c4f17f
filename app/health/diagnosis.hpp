/// \file
/// Turns a node's health records into words: what is wrong with the cluster, and what to do.
/// `troupe status` and the web page show these words unchanged.
#pragma once

#include "app/health/health_report.hpp"
#include "app/health/problem.hpp"
#include "troupe/shard_map.hpp"

namespace troupe::resp {

/// One member, as the diagnosing node sees it. What is not known is empty.
struct member_health {
  member_info member;
  std::string role = "unknown"; ///< Or "leader", "follower", "candidate", "learner".
  std::string release = {};
  bool is_reachable = false; ///< At least one of the two links with it is up.
  std::optional<duration> silent_for = {};
  std::optional<health_report> report = {};
  std::optional<std::uint64_t> lag = {}; ///< Entries of the leader's log that it lacks.
  std::optional<bool> is_disk_full = {};
  std::optional<std::int64_t> clock_offset = {}; ///< Microseconds ahead of the median clock.
  std::optional<instant> reported_after = {};    ///< See `member_record`. Nothing for the diagnosing node.

  /// Returns why its disk counts as full; `none` if it reports no cause.
  [[nodiscard]] disk_fault fault() const { return report ? report->full_disk_cause : disk_fault::none; }
};

/// Returns "300 ms", "7 s" or "10 min".
[[nodiscard]] std::string rounded_time(duration span);
/// Returns "node 2", "nodes 2 and 3", or "nodes 2, 3 and 4".
[[nodiscard]] std::string node_names(const std::vector<peer_id>& ids);

class diagnosis {
public:
  /// Links must stay as they are for this long to count as a partition. Until then they may just be reconnecting.
  static constexpr duration partition_after = std::chrono::seconds{3};
  /// A link keeps breaking from this many `link_report::recent_breaks` on.
  static constexpr std::uint64_t unstable_after = 3;
  /// A follower lags if it lacks a committed entry for this long.
  static constexpr duration lagging_after = std::chrono::seconds{5};

  /// `peer` may be newer than `records`. `shards` is null unless the node is sharded.
  diagnosis(const peer_state& peer, const health_records& records, const shard_map* shards = nullptr);

  /// Adds the reasons for which the state machine refuses writes.
  void check_store(bool is_importing, bool is_memory_full);

  /// Returns the members in order of id.
  [[nodiscard]] const std::vector<member_health>& members() const { return members_; }
  /// Returns the problems. Those that stop the whole cluster come first.
  [[nodiscard]] const std::vector<cluster_problem>& problems() const { return problems_; }
  /// Returns why the peer would refuse such an operation as busy now.
  [[nodiscard]] std::string why_busy(bool is_write) const;

private:
  void list_members(const peer_state& peer, const health_records& records);
  void center_clocks();
  void check_files(const shard_map* shards);
  void check_leader();
  void check_disk_space();
  void check_links(const member_health& observer);
  void check_breaks(const member_health& observer);
  void check_contact(const member_health& one);
  void check_disk(const member_health& one);
  void check_log(const member_health& one);
  void check_clocks(feature_level level);

  [[nodiscard]] const member_health* find(peer_id id) const;
  [[nodiscard]] const health_report& own() const { return *find(self_)->report; }
  /// Returns the report of the leader with the highest term; null if there is none.
  [[nodiscard]] const health_report* leader_report() const;
  /// Returns the report of a leader that refuses writes for full disks, also in a data group; null if none does.
  [[nodiscard]] const health_report* leader_without_disk_space() const;
  /// Returns the cause of each full disk that `leader` knows.
  [[nodiscard]] std::map<peer_id, disk_fault> faults_at(const health_report& leader) const;
  [[nodiscard]] bool is_running(peer_id id) const;
  [[nodiscard]] bool has_problem(peer_id id) const;
  void add_partition(cluster_problem found, peer_id from, peer_id to);

  peer_id self_;
  std::vector<member_health> members_;
  std::vector<cluster_problem> problems_;
  std::vector<std::pair<peer_id, peer_id>> partitions_; ///< The pairs that `problems_` names, lower id first.
};

} // namespace troupe::resp
