// Nodes exchange their reports of data groups over links that a test may cut, and each node's status is read.
// Nothing relays the reports.
#include "actors/shards/routing/cluster_picture.hpp"
#include "app/health/group_health.hpp"
#include "app/health/placement_status.hpp"
#include "app/health/shard_status.hpp"
#include "messages/disk_space.hpp"

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

namespace troupe::groups_test {

namespace {

using namespace sharding;
using lines = std::vector<std::string>;

/// Five nodes. Node `n` leads group `n`, which has the nodes `n` to `n + 2` of the ring, and the shard `n - 1`.
struct ring {
  static constexpr std::uint32_t size = 5;

  ring() {
    for (std::uint32_t id = 1; id <= size; ++id) {
      const group_id group{id};
      map->owners.push_back(group);
      map->configuration.wanted.push_back(group);
      map->configuration.joined.insert(group);
      for (std::uint32_t i = 0; i < 3; ++i) {
        const peer_id member{(id - 1 + i) % size + 1};
        map->groups[group].members.push_back({member, {}});
        reports[member].replicas[group] = replica_health::sound;
        reports[member].sizes[group][id - 1] = {i == 0 ? 1000U : 900U, id}; // The followers lag.
        reports[member].figures[group] = {term_number{2}, peer_id{id}, {}, {}};
      }
      auto& leader = reports[peer_id{id}];
      leader.leads[group] = {term_number{2}, {{id - 1, 1}}};
      leader.figures[group] = {term_number{2}, peer_id{id}, log_index{70}, log_index{69}, 3, 50, 800, {60, 9}, 4};
    }
  }

  [[nodiscard]] shard_view seen_by(std::uint64_t node) const {
    const peer_id at{node};
    router_options options;
    options.shards = size;
    router routes{options};
    cluster_picture picture{at, size, routes};
    for (auto [from, report] : reports) {
      if (cuts.contains({from, at}))
        continue;
      for (const auto& other : reports)
        if (!cuts.contains({other.first, from}))
          report.senders.insert(other.first);
      const auto frame = status_exchange{1}.encode(report, {at}).front();
      picture.receive(from, status_exchange{1}.decode(from, frame.bytes).report.value(), {});
    }
    shard_view view;
    view.map = map;
    picture.describe(view);
    return view;
  }

  /// Returns each problem as "text; remedy".
  [[nodiscard]] lines problems(std::uint64_t node) const {
    peer_state root;
    root.id = peer_id{node};
    for (std::uint64_t id = 1; id <= size; ++id)
      root.members.push_back({peer_id{id}, member_role::voter, {}, {}});
    lines all;
    for (const auto& each : resp::shard_problems(seen_by(node), root))
      all.push_back(each.text + "; " + remedy_text(each));
    return all;
  }

  void cut(std::uint64_t a, std::uint64_t b) { cuts.insert({{peer_id{a}, peer_id{b}}, {peer_id{b}, peer_id{a}}}); }

  std::shared_ptr<shard_map> map = std::make_shared<shard_map>();
  std::map<peer_id, node_report> reports; ///< Of the nodes that run.
  std::set<std::pair<peer_id, peer_id>> cuts;
};

} // namespace

TEST_CASE("Every node knows each group's size and its leader's figures") {
  const ring all;
  for (std::uint64_t node = 1; node <= ring::size; ++node) {
    CHECK(all.problems(node).empty());
    const auto json = resp::shards_json(all.seen_by(node));
    CHECK(json.at("down") == 0);
    const auto& second = json.at("groups").at(1);
    for (const auto& each : std::map<std::string, int>{{"keys", 2},
                                                       {"bytes", 1000},
                                                       {"term", 2},
                                                       {"commit", 70},
                                                       {"lag", 4},
                                                       {"leader_changes", 3},
                                                       {"commit_count", 50},
                                                       {"commit_sum_us", 800},
                                                       {"commands", 60},
                                                       {"queries", 9}})
      CHECK_MESSAGE(second.at(each.first) == each.second, each.first);
  }
}

TEST_CASE("A group whose leader only other nodes reach is not down") {
  ring all;
  all.cut(1, 3);
  const auto problems = all.problems(1);
  REQUIRE(problems.size() == 1);
  CHECK(problems[0].starts_with("group 3 serves, but node 1 is cut off from its leader, node 3"));
  const auto view = all.seen_by(1);
  CHECK(resp::down_shards(view) == 0);
  CHECK(resp::shards_json(view).at("groups").at(2).at("leader") == 3);
  CHECK(view.sizes.at(2).bytes == 900);
  CHECK(all.problems(2).empty());
}

TEST_CASE("Status and refusals name the nodes that a group lacks") {
  ring all;
  all.reports.erase(peer_id{2});
  all.reports.erase(peer_id{3});
  all.reports[peer_id{1}].leads.clear();
  const auto problems = all.problems(5);
  REQUIRE(problems.size() == 3);
  CHECK(problems[1].starts_with("group 2 has no leader, so its 1 shards do not serve; it needs 2 of the nodes 2, 3, 4, "
                                "and nodes 2 and 3 are unreachable"));
  CHECK(problems[2].find("enough of the nodes 3, 4, 5 run") != std::string::npos);
  const auto view = all.seen_by(5);
  CHECK(resp::down_shards(view) == 3);
  CHECK(resp::why_shard_is_silent(&view, 1)
        == "the group of shard 1 has no leader (group 2: nodes 2 and 3 are unreachable)");
  CHECK(resp::why_shard_is_silent(&view, 2).ends_with("an election is under way)"));
  CHECK(resp::why_shard_is_silent(&view, 3) == "the group of shard 3 did not answer in time (its leader is node 4)");
  CHECK(resp::why_shard_is_busy(&view, 3, true) == "too many writes wait for group 4, which node 4 leads");
}

TEST_CASE("A cut link between the last two members is the cause, and not an election") {
  ring all;
  all.reports.erase(peer_id{1});
  all.cut(2, 3);
  const auto view = all.seen_by(5);
  CHECK(resp::why_shard_is_silent(&view, 0).ends_with(
      "(group 1: node 1 is unreachable, and nodes 2 and 3 cannot reach each other)"));
  CHECK(all.problems(5).at(0).ends_with("repair the network between them"));
}

TEST_CASE("A replica that lags behind a cut link is not blamed on its disk") {
  ring all;
  all.cut(1, 3);
  all.reports[peer_id{1}].leads.at(group_id{1}).lagging.insert(peer_id{3});
  const auto problems = all.problems(2);
  REQUIRE(problems.size() == 1);
  CHECK(problems[0].starts_with("node 3 lags in group 1: it is cut off from the leader, node 1"));
}

TEST_CASE("A node that is cut off from all does not claim that the others have stopped") {
  ring all;
  for (const std::uint64_t other : {2, 3, 4, 5})
    all.cut(1, other);
  all.reports[peer_id{1}].leads.clear();
  const auto problems = all.problems(1);
  CHECK(problems.size() == ring::size);
  for (const auto& each : problems)
    CHECK_MESSAGE(each.find("has no leader that node 1 can reach") != std::string::npos, each);
}

TEST_CASE("A shard that its source has released is down while its target is") {
  ring all;
  all.map->moves[0] = {1, group_id{1}, group_id{4}};
  all.reports[peer_id{4}].leads.clear();
  CHECK(resp::down_shards(all.seen_by(2)) == 1);
  all.reports[peer_id{1}].leads.at(group_id{1}).served.clear();
  const auto view = all.seen_by(2);
  CHECK(resp::down_shards(view) == 2);
  CHECK(resp::why_shard_is_silent(&view, 0).starts_with("shard 0 is moving to a group that has no leader (group 4"));
}

TEST_CASE("A shard's first move is no move for its clients") {
  ring all;
  all.map->owners[0] = no_group;
  all.map->moves[0] = {1, no_group, group_id{1}};
  auto view = all.seen_by(2);
  CHECK(resp::why_shard_is_silent(&view, 0) == "the group of shard 0 did not answer in time (its leader is node 1)");
  all.reports[peer_id{1}].leads.clear();
  view = all.seen_by(2);
  CHECK(resp::why_shard_is_silent(&view, 0) == "shard 0 does not serve yet (group 1 is being founded)");
  all.reports.erase(peer_id{1});
  all.reports.erase(peer_id{3});
  view = all.seen_by(2);
  CHECK(resp::why_shard_is_silent(&view, 0).ends_with("is being founded: nodes 1 and 3 are unreachable)"));
}

TEST_CASE("A new group whose replicas are being created is starting, and not down") {
  ring all;
  const group_id next{6};
  all.map->groups[next] = all.map->groups.at(group_id{2});
  all.map->moves[0] = {1, group_id{1}, next};
  const auto problems = all.problems(1);
  REQUIRE(problems.size() == 1);
  CHECK(problems[0].starts_with("group 6 is starting, and gets its shards once it has a leader; wait"));
}

TEST_CASE("Status says whether the repair of an unreachable node is due, has begun or is done") {
  ring all;
  const peer_id lost{5};
  all.reports.erase(lost);
  const auto state = [&](std::optional<duration> repair_after) {
    auto view = all.seen_by(1);
    view.repair_after = repair_after;
    resp::cluster_problem problem{"unreachable", lost, "", ""};
    resp::add_repair_state(problem, view, resp::audience::server);
    return problem.text;
  };
  CHECK(state(std::nullopt).empty());
  CHECK(state(std::chrono::minutes{10})
        == "; a repair of its 3 shards is due after 10 min of silence (--repair-after)");
  all.map->notes.absent.insert(lost);
  CHECK(state(std::nullopt) == "; a repair has begun, and 3 of its shards still lack a copy");
  all.map->owners.assign(ring::size, group_id{1});
  CHECK(state(std::nullopt).starts_with("; the repair is done"));
}

TEST_CASE("A node has started once its own replicas have caught up, whatever other groups do") {
  ring all;
  const auto why = [&] {
    const auto view = all.seen_by(3);
    return resp::why_replicas_lag(&view, peer_id{3});
  };
  all.reports.erase(peer_id{4});
  all.reports.erase(peer_id{5});
  CHECK(why().empty());
  all.reports[peer_id{1}].leads.at(group_id{1}).lagging.insert(peer_id{3});
  CHECK(why() == "this node lags in group 1");
  all.reports[peer_id{3}].is_behind = true;
  CHECK(why().ends_with("have not caught up"));
  CHECK_FALSE(resp::why_replicas_lag(nullptr, peer_id{3}).empty());
}

TEST_CASE("A full disk is the cause only for the groups that it stops") {
  ring all;
  for (auto& [group, health] : all.reports[peer_id{3}].replicas)
    health = replica_health::disk_full;
  const auto view = all.seen_by(1);
  REQUIRE(view.full_disks.size() == 1);
  CHECK(disks_in_words(view.full_disks.at(group_id{3})) == "the disk of node 3 is full");
}

TEST_CASE("A report may lack the further fields, or have unknown ones, but no broken one") {
  const auto decoded = [](std::string_view bytes) { return status_exchange{1}.decode(peer_id{2}, bytes).report; };
  const auto encoded = [](const node_report& report) {
    return status_exchange{1}.encode(report, {peer_id{1}}).front().bytes;
  };
  node_report report;
  const auto released = encoded(report);
  CHECK(decoded(released).value().sizes.empty());
  report.sizes[group_id{1}][7] = {300, 2};
  auto bytes = encoded(report);
  CHECK(bytes.starts_with(released));
  CHECK_FALSE(decoded(bytes.substr(0, bytes.size() - 1)).has_value());
  put_numbers(bytes, 9999);
  put_bytes(bytes, "of a later release");
  CHECK(decoded(bytes).value().sizes == report.sizes);
}

} // namespace troupe::groups_test
