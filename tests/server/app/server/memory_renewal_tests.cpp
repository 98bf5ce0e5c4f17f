// How a leader turns its voters' measurements into room.
#include "app/health/health_report.hpp"
#include "app/node/memory_plan.hpp"
#include "tests/server/app/fake_gateway.hpp"

#include <doctest/doctest.h>

namespace troupe::resp::memory_renewal_tests {

namespace {

constexpr std::int64_t mib = std::int64_t{1} << 20;
constexpr std::int64_t other_bytes = 5 * mib / 4;

/// A leader at level 3. It uses `other_bytes` beside its keys.
struct measured_leader : fake_gateway {
  explicit measured_leader(std::int64_t allowed_bytes = 0) {
    allowed = allowed_bytes;
    core.node().least_memory_limit = mib;
    core.node().level = 3;
    core.node().home.node = 1;
    memory = other_bytes;
    step(event::watch_memory{});
    step(node_status{});
    leads();
    ask("PING");
  }

  using fake_gateway::note;
  void note(const action::log& line) override { logged += line.text; }

  std::string ask(const std::string& command) { return asks(client, command + "\r\n"); }
  bool writes(std::int64_t bytes) {
    return !ask("SETRANGE k" + std::to_string(++keys) + ' ' + std::to_string(bytes) + " x").starts_with("-OOM");
  }
  std::int64_t data() { return static_cast<std::int64_t>(store.state().all.live_bytes()); }
  void measure() {
    memory = std::max(memory, other_bytes + data()); // Deleted keys leave holes.
    passed += std::chrono::seconds{1};
    wakes();
    step(node_status{});
    ask("PING");
  }

  std::uint64_t client = client_comes();
  std::string logged;
  int keys = 0;
};

/// Node 1, with a limit of 400 MiB. It follows in group 2, to which move 5 brings shard 0.
struct move_target : fake_gateway {
  move_target() : fake_gateway{sharded()} {
    core.node().level = 3;
    core.node().home.node = 1;
    core.node().settings = server_settings{server_settings::pairs{{"maxmemory", std::to_string(400 * mib)}}};
    more_data = 50 * mib;
    step(event::watch_memory{});
  }
  static server_limits sharded() {
    server_limits limits;
    limits.is_sharded = true;
    return limits;
  }

  /// With size 0 the move is closed.
  void learn_size(std::uint64_t shard_bytes) {
    auto map = std::make_shared<shard_map>();
    map->owners.assign(shard_count, group_id{2});
    map->owners[0] = group_id{1};
    map->groups[group_id{1}].members = source;
    map->groups[group_id{2}].members = {{peer_id{1}, {}}, {peer_id{2}, {}}};
    if (shard_bytes != 0)
      map->moves[0] = {5, group_id{1}, group_id{2}};
    auto view = std::make_shared<sharding::shard_view>();
    view->map = map;
    view->groups = map->owners;
    view->leaders[group_id{2}].leader = peer_id{2};
    view->leaders[group_id{1}].leader = source_leader;
    view->connected.insert(peer_id{2});
    view->cut_links = cut_links;
    view->health[{group_id{2}, peer_id{1}}] = health;
    view->sizes[0].bytes = shard_bytes;
    step(sharding::shard_news{view, {}, {}});
  }
  /// Returns the MiB that the node reports as used, while group 2 has that room.
  std::int64_t measure(std::int64_t room, std::uint64_t arrived = 0) {
    passed += std::chrono::seconds{1};
    wakes();
    commands::store_statistics stores;
    stores.accounts.push_back({2, true, 0, {.most_growth = room, .limit = 400 * mib}});
    stores.arrived_bytes[0] = arrived;
    stores.live_bytes = more_data + owned;
    stores.shard_bytes = {owned};
    step(stores);
    for (const auto& each : core.step(node_status{}, now()).actions)
      if (const auto* change = std::get_if<sharding::budget_changed>(&each))
        reserved = change->reserved.contains(5) ? change->reserved.at(5) >> 20 : 0;
    return core.node().memory.at(peer_id{1}).used / mib;
  }

  std::uint64_t owned = 0;    ///< Of the shard, once it has arrived.
  std::uint64_t reserved = 0; ///< In MiB, as the movers know it.
  std::vector<group_member> source = {{peer_id{2}, {}}};
  peer_id source_leader{2};
  std::set<std::pair<peer_id, peer_id>> cut_links;
  sharding::replica_health health = sharding::replica_health::sound; ///< Of its replica of group 2.
};

memory_limits plan_for(const memory_account& own, const std::vector<memory_report>& voters) {
  return plan_limits(own, voters);
}

} // namespace

TEST_CASE("The fullest voter sets the room, by its own growth at the time of its report") {
  const memory_account own{0, true, 30 * mib};
  const memory_report leader{.limit = 200 * mib, .used = 40 * mib, .replicas = {{0, 30 * mib}}};
  const memory_report lagging{.limit = 100 * mib, .used = 20 * mib, .replicas = {{0, 10 * mib}}};
  const auto planned = plan_for(own, {leader, lagging, {}});
  CHECK(planned.most_growth == 90 * mib);
  CHECK(planned.limit == 100 * mib);
  CHECK(plan_for(own, {memory_report{}}) == memory_limits{});
}

TEST_CASE("A late report stops no writer early, and grants nothing twice") {
  const memory_report late{.limit = 400 * mib,
                           .used = 100 * mib,
                           .most_budget = 120 * mib,
                           .groups = 2,
                           .replicas = {{1, 10 * mib}, {2, 20 * mib}}};
  const auto room_at = [&](std::int64_t first, std::int64_t second) {
    const std::vector<memory_account> own{{1, true, first}, {2, true, second}};
    auto report = late;
    take_own_sizes(report, std::array{replica_size{1, first, 9}, replica_size{2, second, 9}});
    return plan_for(own[0], {report}).most_growth - first;
  };
  CHECK(room_at(210 * mib, 20 * mib) > 20 * mib);
  CHECK(room_at(210 * mib, 120 * mib) == 0);
  auto unknown = late;
  take_own_sizes(unknown, std::array{replica_size{1, 210 * mib, 9}});
  CHECK((unknown.replicas == late.replicas));
}

TEST_CASE("A lagging replica counts with the size of a newer one") {
  const auto used_after = [](const replica_size& newer) {
    memory_report restarted{.limit = 100, .used = 120, .groups = 2, .replicas = {{1, 70, 5, 80}, {2, 40, 5, 40}}};
    take_own_sizes(restarted, std::array{newer});
    return restarted.used;
  };
  CHECK(used_after({1, 20, 9, 30}) == 70);  // Keys were deleted.
  CHECK(used_after({1, 70, 9, 20}) == 60);  // A shard has left.
  CHECK(used_after({1, 20, 4, 30}) == 120); // The other one lags more.
}

TEST_CASE("A node's groups together get its room and one and a half margins at most") {
  const memory_report node{.limit = 1000 * mib, .used = 100 * mib, .margin = 64 * mib, .groups = 3};
  const auto planned = plan_for({1}, {node});
  CHECK(3 * (planned.most_growth + planned.margin) <= 996 * mib);
  CHECK(planned.most_growth > 300 * mib);
}

TEST_CASE("The backstop is nine tenths of what the system allows, and less on a small one") {
  CHECK(backstop_within(10'000 * mib) == 9000 * mib);
  CHECK(backstop_within(384 * mib) == 256 * mib);
  CHECK(backstop_within(128 * mib) == 64 * mib);
  CHECK(backstop_within(0) == 0);
}

TEST_CASE("A pipeline between two measurements stops at the limit") {
  measured_leader node;
  node.ask("CONFIG SET maxmemory 8mb");
  int written = 0;
  for (int each = 0; each < 20; ++each)
    written += node.writes(mib) ? 1 : 0;
  CHECK(written == 8);
  node.measure();
  CHECK_FALSE(node.writes(1));
  node.ask("CONFIG SET maxmemory 0");
  CHECK(node.writes(mib));
}

TEST_CASE("A steady writer reaches the backstop before it meets OOM, and an idle leader logs nothing") {
  measured_leader node{32 * mib};
  CHECK(node.ask("CONFIG GET maxmemory").ends_with("\r\n0\r\n"));
  const auto batches = node.last_batch;
  node.measure();
  node.measure();
  CHECK(node.last_batch == batches);
  while (node.keys < 100 && node.writes(mib))
    node.measure();
  CHECK(node.data() >= 16 * mib);
  CHECK(node.data() < 17 * mib);
}

TEST_CASE("A writer that is faster than the timer reaches the backstop, too") {
  measured_leader node{64 * mib};
  while (node.keys < 100 && node.writes(mib)) {
    node.memory = other_bytes + node.data();
    const auto questions = node.questions;
    for (const auto& each : std::exchange(node.news, {}))
      node.step(each);
    if (node.questions != questions)
      node.step(node_status{});
    node.ask("PING");
  }
  CHECK(node.data() >= 32 * mib);
  CHECK(node.data() < 33 * mib);
}

TEST_CASE("A limit above what the system allows is not reached") {
  measured_leader node{32 * mib};
  node.ask("CONFIG SET maxmemory 1gb");
  while (node.keys < 100 && node.writes(mib / 2))
    node.measure();
  CHECK(node.memory > 22 * mib);
  CHECK(node.memory < 25 * mib);
  CHECK(node.logged.find("event=memory_limit_too_high") != std::string::npos);
}

TEST_CASE("Deleted keys make room in a process that does not shrink, until it grows on") {
  measured_leader node{64 * mib};
  while (node.keys < 20 && node.writes(mib))
    node.measure();
  node.memory = 49 * mib;
  node.measure();
  REQUIRE_FALSE(node.writes(1));
  node.ask("DEL k1 k2 k3 k4 k5 k6 k7 k8 k9");
  for (int each = 0; each < 4; ++each) {
    node.measure();
    CHECK(node.writes(mib));
  }
  node.memory += 4 * mib; // The new values did not fit into the holes.
  node.measure();
  CHECK_FALSE(node.writes(1));
}

TEST_CASE("A shortage sheds caches first, and refuses writes last") {
  const system_memory half{.allowed = 1000 * mib, .left = 500 * mib};
  std::vector<std::int64_t> spare;
  for (const auto stage :
       {shortage::caches, shortage::clients, shortage::backups, shortage::snapshot, shortage::writes})
    spare.push_back(half.before(stage) / mib);
  CHECK(spare == std::vector<std::int64_t>{300, 325, 350, 375, 400});

  measured_leader node{1000 * mib};
  auto& tracked = *node.core.node().tracked;
  for (int key = 0; key < 30; ++key)
    tracked.remember(std::to_string(key) + std::string(100'000, 'k'), 99);
  REQUIRE(node.writes(8 * mib));
  const auto greedy = node.client_comes();
  node.says(greedy, "GET k1\r\n");
  for (const auto used : {790, 810, 890}) {
    node.memory = used * mib;
    for (int each = 0; each < 20; ++each)
      node.measure();
    CHECK((tracked.keys() == 30) == (used < 800));
    CHECK(node.is_there(greedy) == (used < 825));
    CHECK(node.writes(1));
  }
}

TEST_CASE("From level 4 on, a cache's limit is at most two thirds of what the system allows") {
  measured_leader node{900 * mib};
  node.ask("CONFIG SET maxmemory 800mb maxmemory-policy allkeys-lru");
  for (const feature_level level : {3, 4}) {
    node.core.node().level = level;
    node.measure();
    CHECK(node.store.state().account.limits.limit == (level == 3 ? 800 : 600) * mib);
  }
  CHECK(node.logged.find("from feature level 4 on, node 1 limits its cache to 600 MiB") != std::string::npos);

  memory_guard small;
  small.note({.allowed = 256 * mib, .stacks = 96 * mib}, 0);
  CHECK(small.cache_limit() == 76 * mib);
}

TEST_CASE("Every node shows the leader's policy, and logs flags that differ") {
  measured_leader node;
  node.step(event::memory_reported{
      {{peer_id{2}, {.max_memory = mib, .max_memory_flag = mib, .policy_flag = "allkeys-lfu"}}}});
  CHECK(node.ask("CONFIG GET maxmemory-policy").ends_with("noeviction\r\n"));
  node.leads(false);
  CHECK(node.ask("CONFIG GET maxmemory-policy").ends_with("allkeys-lfu\r\n"));
  node.measure();
  for (const auto* words :
       {"allkeys-lfu at node 2, noeviction at node 1", "1 MiB at node 2, none at node 1", "evicts nothing for node 1"})
    CHECK_MESSAGE(node.logged.find(words) != std::string::npos, node.logged);
}

TEST_CASE("A large value that cannot fit gets OOM before it is sent") {
  measured_leader node;
  node.ask("CONFIG SET maxmemory 3mb");
  REQUIRE(node.writes(1)); // Uploads need a log that release 0.1 cannot read.
  const auto value = "$4000000\r\n" + std::string(4'000'000, 'v');
  CHECK(node.ask("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n" + value).find("needs 4000000 bytes") != std::string::npos);
  CHECK(node.ask("*3\r\n$4\r\nSREM\r\n$1\r\nk\r\n" + value) == ":0\r\n");
  CHECK(node.writes(1));
}

TEST_CASE("A follower's limit counts until it falls silent") {
  measured_leader node;
  node.core.node().members = membership::of(configuration::of({peer_id{1}, peer_id{2}}));
  node.step(event::memory_reported{{{peer_id{2}, memory_report{.limit = mib, .used = 2 * mib}}}});
  node.ask("PING");
  CHECK(node.ask("SET k v").ends_with("(node 2 has a maxmemory of 1 MiB)\r\n"));
  node.passed += std::chrono::seconds{5};
  node.step(event::memory_reported{});
  node.measure();
  CHECK(node.writes(1));
}

TEST_CASE("A limit below what an empty node needs is accepted with a warning") {
  measured_leader node;
  node.ask("CONFIG SET maxmemory 8mb");
  CHECK(node.logged.find("event=memory_limit") == std::string::npos);
  CHECK(node.ask("CONFIG SET maxmemory 100kb") == "+OK\r\n");
  CHECK(node.logged.find("event=memory_limit_too_low") != std::string::npos);
  CHECK_FALSE(node.writes(1));
}

TEST_CASE("After an abandoned snapshot, writes get OOM until the next one has ended") {
  measured_leader node;
  node.ask("CONFIG SET maxmemory 8mb");
  REQUIRE(node.writes(1));
  node.store.note_abandoned_snapshot();
  node.measure();
  CHECK_FALSE(node.writes(1));
  auto view = node.store.save();
  for (int seconds = 0; seconds < 10; ++seconds)
    node.measure();
  CHECK_FALSE(node.writes(1));
  view.reset();
  node.measure();
  CHECK(node.writes(1));
}

TEST_CASE("A move's target takes the copy's memory from its groups' room, and only then lets the mover go on") {
  move_target node;
  CHECK(node.measure(350 * mib) == 50);
  node.learn_size(100 * mib);
  CHECK(node.measure(350 * mib) == 150);
  CHECK(node.reserved == 0);
  CHECK(node.measure(182 * mib) == 150);
  CHECK(node.reserved == 100);
  CHECK(node.measure(182 * mib, 60 * mib) == 150);
  node.learn_size(420 * mib); // That would pass the margin.
  CHECK(node.measure(0, 60 * mib) == 150);
  CHECK(node.reserved == 100);
  node.owned = 100 * mib;
  CHECK(node.measure(0) == 150);
  node.learn_size(0);
  CHECK(node.measure(0) == 150);
  CHECK(node.reserved == 0);
}

TEST_CASE("A move's target with three groups gets the renewals that its reservation awaits") {
  for (const auto policy : {kv::eviction_policy::noeviction, kv::eviction_policy::allkeys_lru}) {
    const memory_report idle{.limit = 1100 * mib, .used = 76 * mib, .margin = 64 * mib, .groups = 3};
    for (std::int64_t need = mib; need < 1088 * mib; need += mib) {
      memory_account each{1, true};
      each.limits = plan_limits(each, std::vector{idle}, {policy});
      const auto reserving = with_more_used(idle, need, need);
      if (const auto planned = plan_limits(each, std::vector{reserving}, {policy}); needs_renewal(each, planned))
        each.limits = planned;
      REQUIRE(3 * each.budget() <= reserving.budget() + reserving.margin);
    }
  }
}

TEST_CASE("A move's target does not wait for a replica that gets no new limits") {
  move_target node;
  SUBCASE("it is cut off from its leader") {
    node.cut_links.emplace(peer_id{2}, peer_id{1});
  }
  SUBCASE("it lags") {
    node.health = sharding::replica_health::lagging;
  }
  node.measure(350 * mib);
  node.learn_size(100 * mib);
  node.measure(350 * mib);
  CHECK(node.reserved == 100);
}

TEST_CASE("A move's target reserves nothing while the source is down") {
  move_target node;
  node.measure(350 * mib);
  node.learn_size(100 * mib);
  CHECK(node.measure(182 * mib) == 150);
  node.source_leader = peer_id{3};
  node.learn_size(100 * mib);
  CHECK(node.measure(182 * mib) == 50);
  CHECK(node.reserved == 0);
}

TEST_CASE("A move's target reserves nothing for a shard that does not fit, unless its disk was replaced") {
  move_target node;
  node.more_data = 328 * mib + mib / 2;
  node.measure(140 * mib);
  node.learn_size(100 * mib);
  CHECK(node.measure(140 * mib) == 328);
  node.source.push_back({peer_id{1}, {}});
  ++node.source.back().since;
  node.learn_size(100 * mib);
  CHECK(node.measure(0) == 428);
  CHECK(node.reserved == 100);
}

} // namespace troupe::resp::memory_renewal_tests
