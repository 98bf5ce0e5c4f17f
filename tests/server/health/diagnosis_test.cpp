// Three health monitors exchange reports on a virtual clock, and each node's diagnosis is read.
#include "actors/peer/policies/latency_meter.hpp"
#include "app/cli/members/applied_watch.hpp"
#include "app/health/diagnosis.hpp"
#include "app/health/shard_status.hpp"
#include "app/health/status.hpp"
#include "tests/server/health/virtual_cluster.hpp"

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include <set>

namespace troupe::diagnosis_test {

TEST_CASE("A healthy cluster has no problems, and a follower knows each member's role and lag") {
  virtual_cluster three;
  three.at(1).followers[1].match = log_index{93};
  three.run(2s);
  for (const std::uint64_t id : {1, 2, 3})
    CHECK(three.problems(id).empty());
  const auto members = three.seen_by(2).members();
  CHECK(members[0].role == "leader");
  CHECK(members[2].role == "follower");
  CHECK(members[0].lag == 0U);
  CHECK(members[2].lag == 7U);
  three.run(5s);
  CHECK(three.problems(2) == "node 3 lags: it has been behind for 7 s, and lacks 7 entries");
}

TEST_CASE("A follower that trails a growing log does not lag") {
  virtual_cluster three;
  for (int i = 0; i < 20; ++i) {
    auto& leader = three.at(1);
    leader.followers[0].match = leader.followers[1].match = leader.commit;
    leader.applied = leader.commit = leader.last = leader.last + 1'000'000;
    three.run(1s);
    CHECK(three.problems(1).empty());
  }
}

TEST_CASE("A stopped node is unreachable, and its old numbers are not shown") {
  virtual_cluster three;
  three.nodes[3].is_running = false;
  for (int i = 0; i < 10; ++i) {
    three.run(1s);
    CHECK(three.problems(2) == "node 3 is unreachable: no contact for 7 s");
  }
  const auto stopped = three.seen_by(2).members()[2];
  CHECK(stopped.role == "unknown");
  CHECK(!stopped.report);
  CHECK(!stopped.release.empty());
}

TEST_CASE("The diagnosis names why there is no leader") {
  virtual_cluster three;
  three.lose_leader();
  std::string expected;
  SUBCASE("an election") {
    expected = "no leader yet: an election is under way";
  }
  SUBCASE("two nodes are down") {
    three.nodes[2].is_running = three.nodes[3].is_running = false;
    expected = "no quorum: a leader needs 2 of 3 voters, and node 1 is cut off from nodes 2 and 3\n";
  }
  SUBCASE("a learner does not count") {
    three.at(1).members[1].role = member_role::learner;
    three.nodes[3].is_running = false;
    expected = "no quorum: a leader needs 2 of 2 voters, and node 1 is cut off from node 3\n";
  }
  SUBCASE("a damaged log and a hanging disk") {
    three.at(2).has_say = false;
    three.at(3).sync_pending_for = 9s;
    expected = "no quorum: a leader needs 2 of 3 voters, and nodes 2 and 3 cannot vote\n"
               "node 2 cannot vote: its log was damaged\n"
               "the disk of node 3 hangs: a sync has not finished for 9 s";
  }
  SUBCASE("only this node lacks the leader") {
    three.at(2).leader = three.at(3).leader = peer_id{3};
    three.cuts = {{1, 3}, {3, 1}};
    expected = "node 1 has no leader: it is cut off from node 3, which leads the others\n"
               "partition: nodes 1 and 3 are running, but cannot reach each other";
  }
  SUBCASE("the cluster is not founded") {
    three.at(1).waits_for = "no answer yet from node 3";
    expected = "the cluster is not founded yet: no answer yet from node 3";
  }
  three.run(5s);
  CHECK(three.problems(1).substr(0, expected.size()) == expected);
}

TEST_CASE("A node that nobody can dial does not advise a recovery") {
  virtual_cluster three;
  three.at(3).leader = nobody;
  three.cuts = {{1, 3}, {2, 3}};
  three.run(6s);
  const auto first = three.seen_by(3).problems().at(0);
  CHECK(first.text.starts_with("no quorum"));
  CHECK(first.advice.starts_with("enough voters are running"));
}

TEST_CASE("A follower whose match the leader has not found yet does not lack the whole log") {
  virtual_cluster three;
  three.at(1).followers[1].match = {};
  three.at(3).commit = log_index{98};
  three.run(2s);
  CHECK(three.seen_by(3).members()[2].lag == 2U);
}

TEST_CASE("Each trouble of a data group's replica is a problem") {
  using enum sharding::replica_health;
  const group_id group{1};
  const auto map = std::make_shared<shard_map>();
  map->configuration.wanted = map->owners = {group};
  map->configuration.joined = {group};
  sharding::shard_view view;
  view.map = map;
  view.leaders[group] = {peer_id{1}, term_number{1}};
  view.ahead = {group};
  for (const auto& [id, health] : {std::pair{peer_id{1}, damaged}, {peer_id{2}, lagging}, {peer_id{3}, not_open}}) {
    map->groups[group].members.push_back({id, {}});
    view.connected.insert(id);
    view.health[{group, id}] = health;
  }
  lines texts;
  for (const auto& each : resp::shard_problems(view, virtual_cluster{}.at(1)))
    texts.push_back(each.text);
  CHECK(texts
        == lines{"node 1 cannot vote in group 1: its log was damaged", "node 2 lags in group 1",
                 "node 3 has not opened its replica of group 1",
                 "the time of group 1 is ahead of the clocks, so keys expire too early"});
}

TEST_CASE("All nodes name a one-way partition alike, but not a link that is just reconnecting") {
  virtual_cluster three;
  three.cuts = {{2, 3}};
  three.run(2s);
  for (const std::uint64_t id : {1, 2, 3})
    CHECK(three.problems(id).empty());
  three.run(3s);
  for (const std::uint64_t id : {1, 2, 3})
    CHECK(three.problems(id) == "one-way partition: node 2 cannot reach node 3, but node 3 reaches node 2");
}

TEST_CASE("A node whose clock is wrong sees itself as off, and not the others") {
  virtual_cluster three;
  three.nodes[2].clock_ahead = -300'000;
  three.run(3s);
  for (const std::uint64_t id : {1, 2, 3}) {
    const auto members = three.seen_by(id).members();
    CHECK(members[0].clock_offset == 0);
    CHECK(members[1].clock_offset == -300'000);
    CHECK(members[2].clock_offset == 0);
  }
}

TEST_CASE("A slow disk is logged once at its node and at the leader, and so is its recovery") {
  virtual_cluster three;
  for (const auto took : {300ms, 90ms, 110ms, 2ms}) {
    three.set_sync(2, took);
    three.run(3s);
    CHECK(three.problems(3).starts_with("the disk of node 2 is slow") == (took >= 100ms));
  }
  const lines expected{"event=disk_slow node=2 sync_ms=300", "event=disk_recovered node=2 sync_ms=2"};
  CHECK(three.nodes[1].log == expected);
  CHECK(three.nodes[2].log == expected);
  CHECK(three.nodes[3].log.empty());
}

TEST_CASE("Syncs of long ago make no disk slow") {
  virtual_cluster three;
  three.set_sync(2, 300ms);
  three.at(2).since_last_sync = 2min;
  three.run(2s);
  CHECK(three.problems(1).empty());
}

TEST_CASE("The leader logs a follower's resource limit as such, although the cause arrives later") {
  virtual_cluster three;
  three.run(2s);
  three.at(1).full_disks = {peer_id{2}};
  three.run(1s);
  three.at(2).full_disks = {peer_id{2}};
  three.at(2).full_disk_cause = disk_fault::no_descriptors;
  three.run(2s);
  three.at(1).full_disks = three.at(2).full_disks = {};
  three.run(2s);
  CHECK(three.nodes[1].log
        == lines{"event=follower_resource_limit node=2 cause=no_descriptors",
                 "event=follower_resource_limit_passed node=2"});
}

TEST_CASE("A write that waits for room is no hanging disk, and only disks that stop writes are the cause of BUSY") {
  virtual_cluster three;
  three.at(2).sync_pending_for = 9s;
  three.at(1).full_disks = three.at(2).full_disks = {peer_id{2}};
  three.run(2s);
  CHECK(three.problems(3) == "the disk of node 2 is full");
  CHECK(three.nodes[1].log == lines{"event=follower_disk_full node=2"});
  CHECK(three.seen_by(1).why_busy(true) == "too many writes wait to be committed and applied (--max-uncommitted)");
  CHECK(three.seen_by(3).why_busy(true) == "too many writes wait for the leader, node 1");
  CHECK(three.seen_by(3).why_busy(false) == "too many reads wait for the leader, node 1");
  three.at(1).full_disks.emplace_back(3);
  three.at(1).lacks_room = true;
  three.run(2s);
  CHECK(three.seen_by(3).why_busy(true) == "the disks of nodes 2 and 3 are full");
  CHECK(three.seen_by(3).why_busy(false).starts_with("the disks of nodes 2 and 3 are full, and a read needs the log"));
  three.at(1).lacks_room = false;
  three.at(2).lacks_room = true; // It leads a data group.
  three.at(2).full_disks = three.at(1).full_disks;
  three.run(2s);
  CHECK(three.seen_by(3).why_busy(true) == "the disks of nodes 2 and 3 are full");
}

TEST_CASE("A new disk is not called full because a leader remembers the one that it has replaced") {
  virtual_cluster three;
  three.at(1).full_disks = {peer_id{2}};
  three.run(2s);
  CHECK(three.problems(3).empty());
}

TEST_CASE("A report survives the wire without its control characters, and a cut one is refused") {
  resp::health_report report;
  report.release = "0.3\033[2J";
  report.disk_free_bytes = 77;
  report.skipped_scripts = 3;
  report.clock_errors = {{peer_id{2}, -5}};
  report.links = {{peer_id{2}, true, false, 3s, 4, 5, "refused", 6}};
  report.followers = {{peer_id{2}, log_index{9}, true, 1s}};
  const auto bytes = encode(report);
  const auto read = resp::decode_health_report(bytes + "members of a later release");
  REQUIRE(read);
  report.release = "0.3?[2J";
  CHECK(encode(*read) == encode(report));
  for (std::size_t size = 0; size < bytes.size(); ++size)
    CHECK_FALSE(resp::decode_health_report(bytes.substr(0, size)));
  report.http_address = "[::1]:7201";
  CHECK(resp::decode_health_report(encode(report)).value().http_address == report.http_address);
}

TEST_CASE("A wait ends when all have applied what any log held, by reports from after its start") {
  virtual_cluster three;
  const auto began = three.now;
  applied_watch watch;
  const auto missing = [&] { return watch.step(three.status_at(2), three.now - began); };
  three.at(1).last = three.at(1).commit = three.at(1).applied = log_index{120};
  for (auto& [id, node] : three.nodes)
    node.peer.durable = log_index{120};
  three.at(3).applied = log_index{5}; // It has restarted, and its last report says 100.
  CHECK(missing() == "node 1 has sent no new report to node 2");
  three.run(2s);
  CHECK(missing() == "node 3 has applied 5 of 120 entries");
  three.at(3).applied = log_index{120};
  SUBCASE("the log grows meanwhile") {
    three.at(1).last = three.at(1).applied = log_index{900};
    three.run(1s);
    CHECK(missing() == "node 2 has applied 100 of 120 entries");
    three.at(2).applied = log_index{120};
  }
  SUBCASE("a disk is behind its applier") {
    three.at(2).applied = log_index{120};
    three.at(3).durable = log_index{110};
    three.run(1s);
    CHECK(missing() == "node 3 has stored 110 of 120 entries");
    three.at(3).durable = log_index{120};
    three.run(1s);
  }
  SUBCASE("a new leader cuts the log") {
    for (auto& [id, node] : three.nodes)
      node.peer.last = node.peer.applied = log_index{101};
    three.run(1s);
  }
  CHECK(missing().empty());
}

TEST_CASE("A wait covers each data group") {
  virtual_cluster three;
  const auto began = three.now;
  applied_watch watch;
  const auto missing = [&] {
    three.run(2s);
    return watch.step(three.status_at(3, R"([{"id": 7, "members": [1, 2], "shards": 256},
                                             {"id": 8, "members": [2, 3], "shards": 0}])"),
                      three.now - began);
  };
  three.at(1).replicas = {{group_id{7}, log_index{50}, log_index{50}}};
  CHECK(missing() == "node 2 has not opened its replica of group 7");
  three.at(2).replicas = {{group_id{7}, log_index{40}, log_index{9}}};
  CHECK(missing() == "node 2 has applied 9 of 50 entries of group 7");
  three.at(2).replicas = {{group_id{7}, log_index{50}, log_index{50}}};
  CHECK(missing().empty());
}

TEST_CASE("A wait at a group_host covers its groups, except those that are created meanwhile") {
  for (const auto problem :
       {&group_counts::stopped, &group_counts::leaderless, &group_counts::degraded, &group_counts::lagging}) {
    virtual_cluster three;
    const auto began = three.now;
    applied_watch watch;
    auto& groups = three.at(3).groups.emplace(group_counts{.newest = group_id{7}});
    const auto missing = [&] {
      three.run(2s);
      return watch.step(three.status_at(3), three.now - began);
    };
    groups.*problem = {2, group_id{7}, {"a", "b"}};
    CHECK(missing().ends_with(": 2"));
    CHECK(three.json_at(3)["problems"].at(0)["text"].get<std::string>().ends_with(R"(: "a", "b")"));
    groups.newest = group_id{8};
    groups.*problem = {1, group_id{8}, {"c"}};
    CHECK(missing().empty());
  }
}

TEST_CASE("Status suggests upgrade finish only if every member supports the level") {
  virtual_cluster three;
  for (auto& [id, node] : three.nodes) {
    node.peer.level = node.peer.promised_level = 2;
    node.peer.supported_level = 3;
  }
  const auto level_line = [&] {
    three.run(1s);
    const auto table = status_table_text(three.status_at(1));
    const auto at = table.find("level  ");
    return table.substr(at, table.find('\n', at) - at);
  };
  CHECK(level_line() == "level     2; this node supports 3: see troupe upgrade finish --help");
  SUBCASE("--max-feature-level") {
    three.at(3).supported_level = 2;
  }
  SUBCASE("stopped") {
    three.nodes[3].is_running = false;
  }
  CHECK(level_line() == "level     2; this node supports 3: node 3 is not upgraded, or sends no reports");
}

TEST_CASE("The meter counts each batch that a leader commits, and one slow sync is not the recent time") {
  latency_meter meter;
  const instant start{1h};
  meter.note_log(false, log_index{5}, log_index{0}, start);
  meter.note_log(true, log_index{9}, log_index{5}, start);
  meter.note_log(true, log_index{20}, log_index{5}, start + 1ms);
  meter.note_log(true, log_index{30}, log_index{20}, start + 2ms);
  meter.note_log(false, log_index{30}, log_index{30}, start + 9s);
  for (const auto took : {900ms, 900ms, 1ms, 2ms, 9000ms, 3ms, 4ms})
    meter.note_sync(start, start + took);
  peer_state state;
  meter.describe(state, start + 10ms);
  CHECK(state.commit_times.count() == 2);
  CHECK(state.commit_times.sum == 3ms);
  CHECK(state.commit_times.counts[4] == 1); // Up to and including 1 ms.
  CHECK(state.sync_times.counts.back() == 1);
  CHECK(state.recent_sync == 3ms);
  CHECK(state.since_last_sync == 6ms);
}

TEST_CASE("status --wait goes on while shards are down, although all logs are applied") {
  node_status status;
  status.json = R"({"id":1,"cluster":[],"shards":{"down":64}})";
  CHECK(applied_watch{}.step(status, 1s) == "64 shards are down");
  status.json = R"({"id":1,"cluster":[],"shards":{"down":0}})";
  CHECK(applied_watch{}.step(status, 1s).empty());
}

} // namespace troupe::diagnosis_test
