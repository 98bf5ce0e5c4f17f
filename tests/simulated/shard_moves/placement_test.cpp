#include "actors/shards/coordinator.hpp"
#include "actors/shards/map/placement_rules.hpp"
#include "actors/shards/map/placer.hpp"
#include "actors/shards/routing/cluster_picture.hpp"
#include "messages/features.hpp"
#include "stage/shards/healing_story.hpp"
#include "stage/shards/placement_checker.hpp"
#include "tests/simulated/shard_moves/lab_cluster.hpp"
#include "tests/support/seeds.hpp"

#include <algorithm>

namespace troupe::sharding {

namespace {

/// A controller and a placer, whose moves end at once.
struct placed_cluster {
  /// Each letter is a node with its zone, and `-` is a node without one.
  explicit placed_cluster(std::string_view zones, std::optional<duration> repair_after = std::chrono::seconds{60},
                          feature_level level = feature::shard_plans)
      : leader{shard_options{.repair_after = repair_after}}, levels{level, {level, level}} {
    facts.bytes.assign(256, 1000);
    add(zones);
    pass(1);
  }

  void add(std::string_view zones) {
    for (const auto zone : zones) {
      const peer_id id{++last_node};
      roster.members[id] = {};
      node(last_node) = {{id}};
      if (zone != '-')
        facts.zones[id] = std::string(1, zone);
    }
  }
  cluster_facts::node& node(std::uint64_t id) { return facts.nodes[peer_id{id}]; }
  [[nodiscard]] const shard_map& map() const { return root.map(); }

  void apply(const std::string& command) {
    const auto before = map();
    REQUIRE(read_result(root.apply(command)).why == "");
    if (is_plan(command))
      REQUIRE(broken_placement_rule(before, map()) == "");
    while (!map().moves.empty() && finishes_moves) {
      const auto [shard, move] = *map().moves.begin();
      if (move.from != no_group) {
        ++moved;
        for (const auto& each : map().groups.at(move.to).members)
          copied += std::ranges::count(map().groups.at(move.from).members, each) == 0 ? 1 : 0;
      }
      static_cast<void>(root.apply(close_command(shard, move.number, true)));
    }
  }

  void pass(int seconds) {
    for (; seconds > 0; --seconds) {
      const auto out = leader.step(map(), roster, facts, levels, now += std::chrono::seconds{1});
      blocked = out.blocked.why;
      if (!out.command.empty())
        apply(out.command);
    }
  }

  /// Returns why it is refused.
  std::string change(const shard_change& wanted) {
    moved = copied = 0;
    const auto plan = plan_change(wanted, map(), facts, 3);
    if (!plan)
      return plan.error();
    apply(encode(*plan));
    return {};
  }

  /// Returns how many shards the node holds, on any of its disks.
  [[nodiscard]] std::ptrdiff_t held_by(std::uint64_t id) const {
    return std::ranges::count_if(map().owners, [&](group_id owner) {
      return std::ranges::count(map().groups.at(owner).members, peer_id{id}, &group_member::id) > 0;
    });
  }

  /// Returns the bytes of the largest joined group, minus those of the smallest.
  [[nodiscard]] std::uint64_t gap() const {
    std::map<group_id, std::uint64_t> bytes;
    for (const auto id : map().configuration.joined)
      bytes[id] = 0;
    for (shard_id shard = 0; shard < 256; ++shard)
      bytes.at(map().owners[shard]) += facts.bytes[shard];
    std::set<std::uint64_t> sums;
    for (const auto& [id, sum] : bytes)
      sums.insert(sum);
    return *sums.rbegin() - *sums.begin();
  }

  [[nodiscard]] std::size_t most_in_a_zone() const {
    std::size_t most = 0;
    for (const auto owner : map().owners)
      most = std::max(most, most_in_one_zone(facts.zones, map().groups.at(owner).members));
    return most;
  }

  controller root{256};
  placer leader;
  level_state levels;
  membership roster;
  cluster_facts facts;
  instant now{};
  std::uint64_t last_node = 0;
  bool finishes_moves = true;
  int moved = 0;
  int copied = 0; ///< Replicas that a node did not have before.
  std::string blocked;
};

shard_change drain_of(std::uint64_t id) {
  return {.what = shard_change::kind::drain, .nodes = {peer_id{id}}};
}

} // namespace

TEST_CASE("Founders in three zones get equal shares, and too few zones are used as well as they can be") {
  const placed_cluster six{"aabbcc"};
  CHECK(six.most_in_a_zone() == 1);
  for (std::uint64_t id = 1; id <= 6; ++id)
    CHECK(std::abs(six.held_by(id) - 128) <= 2);
  CHECK(controller::load(six.root.save()).map() == six.map());
  CHECK(read_result(six.root.query(map_query())).map.notes.zones == six.facts.zones);
  CHECK(placed_cluster{"aaabbb"}.most_in_a_zone() == 2);
  CHECK(placed_cluster{"aaab-"}.most_in_a_zone() == 1);
}

TEST_CASE("Below level 3 the placer logs only what release 0.3 knows, and says why it repairs nothing") {
  placed_cluster old{"aabbcc", std::chrono::seconds{60}, 2};
  old.node(3).is_connected = false;
  old.pass(100);
  CHECK(old.map().configuration.number == 1);
  CHECK(old.map().notes == placement_notes{});
  CHECK(old.blocked == "repairs need feature level 3");
}

TEST_CASE("Growing copies only what the new nodes are to hold") {
  placed_cluster doubled{"---"};
  doubled.add("---");
  REQUIRE(doubled.change({}) == "");
  CHECK(doubled.moved <= 129);
  CHECK(doubled.gap() <= 1000);

  placed_cluster full{"-----"};
  for (auto& [id, node] : full.facts.nodes)
    node.budget = 0;
  full.add("-");
  REQUIRE(full.change({}) == "");
  CHECK(full.held_by(6) > 100);
  CHECK(full.copied == full.held_by(6));
}

TEST_CASE("A rebalance evens out bytes with few moves, and moves pinned shards only if nothing else helps") {
  const auto kept_of = [](shard_id pins) {
    placed_cluster all{"---"};
    std::fill_n(all.facts.bytes.begin(), 30, 1'000'000);
    for (shard_id shard = 0; shard < pins; ++shard)
      all.apply(encode(
          change_command{.what = shard_change::kind::move, .groups = {group_id{1}}, .shard = shard, .pins = true}));
    REQUIRE(all.change({}) == "");
    CHECK(all.gap() < 1'000'000);
    for (const auto shard : all.map().notes.pinned)
      CHECK(all.map().owners[shard] == group_id{1});
    return all.map().notes.pinned.size();
  };
  CHECK(kept_of(8) == 8);
  CHECK(kept_of(25) <= 10);

  placed_cluster skewed{"---"};
  std::fill_n(skewed.facts.bytes.begin(), 30, 1'000'000);
  REQUIRE(skewed.change({}) == "");
  CHECK(skewed.moved <= 30);
  CHECK(skewed.gap() < 300'000);
}

TEST_CASE("A rebalance is refused while it is under way, unless its target has filled up") {
  placed_cluster all{"---"};
  all.add("---");
  all.finishes_moves = false;
  REQUIRE(all.change({}) == "");
  CHECK(all.change({}).starts_with("a rebalance is under way"));
  all.node(4).budget = 0;
  REQUIRE(all.change({}) == "");
  CHECK(all.map().configuration.wanted == all.map().owners);
}

TEST_CASE("A new disk gets the shards of its old one, though all other nodes are full") {
  placed_cluster all{"-----"};
  const auto held = all.held_by(1);
  for (std::uint64_t id = 2; id <= 5; ++id)
    all.node(id).budget = 0;
  all.node(1).disk.since = all.roster.members.at(peer_id{1}).since = all.roster.version = 7;
  all.pass(1);
  CHECK(all.moved == held);
  CHECK(all.copied == held);
  CHECK(all.held_by(1) == held);
}

TEST_CASE("A removed node keeps its place for a while, since a replacement invites it again") {
  placed_cluster all{"-----"};
  all.roster.members.erase(peer_id{1});
  all.facts.nodes.erase(peer_id{1});
  all.pass(10);
  CHECK(all.moved == 0);
  all.pass(1);
  CHECK(all.held_by(1) == 0);
}

TEST_CASE("A repair waits its time, moves only the silent node's shards, and is undone when the node returns") {
  placed_cluster all{"aabbcc"};
  const auto held = all.held_by(6);
  all.node(6).is_connected = false;
  all.pass(60);
  CHECK(all.moved == 0);
  all.pass(1);
  CHECK(all.held_by(6) == 0);
  CHECK(all.copied == held);
  CHECK(all.held_by(5) == 256);
  all.node(6).is_connected = true;
  all.pass(31);
  CHECK(std::abs(all.held_by(6) - 128) <= 6);
  CHECK(all.most_in_a_zone() == 1);
  CHECK(all.map().notes.absent.empty());
}

TEST_CASE("A return replaces only the groups that the repair has made") {
  for (const std::uint64_t id : {1, 6}) {
    placed_cluster all{"abcabc"};
    const auto founded = all.map().configuration.joined;
    const auto held = all.held_by(id);
    all.node(id).is_connected = false;
    all.pass(61);
    REQUIRE(all.moved == held);
    all.node(id).is_connected = true;
    all.pass(31);
    CHECK(all.map().configuration.joined == founded);
    CHECK(all.moved == 2 * held);
  }
}

TEST_CASE("A rebalance leaves out a repaired node, which still gets shards when it returns") {
  placed_cluster all{"abcabc"};
  all.node(6).is_connected = false;
  all.pass(61);
  REQUIRE(all.change({}) == "");
  CHECK(all.held_by(6) == 0);
  CHECK(all.most_in_a_zone() == 1);
  all.node(6).is_connected = true;
  all.pass(31);
  CHECK(all.held_by(6) > 100);
}

TEST_CASE("A rebalance is refused while a repair has found no room for some shards") {
  placed_cluster all{"abcabc"};
  all.node(3).budget = 10'000;
  all.node(6).is_connected = all.finishes_moves = false;
  all.pass(61);
  CHECK(all.change({}).starts_with("node 6 is not connected, and not all its shards were repaired"));
}

TEST_CASE("A node that keeps restarting delays a repair once, and the placer names it") {
  placed_cluster all{"aabbcc"};
  const auto restart_first_node = [&] {
    all.node(1).is_connected = false;
    all.pass(1);
    all.node(1).is_connected = true;
    all.pass(19);
  };
  all.node(6).is_connected = false;
  for (int restarts = 0; restarts < 4; ++restarts)
    restart_first_node();
  CHECK(all.moved == 0);
  CHECK(all.blocked == "node 1 has just returned, and node 6 may follow");
  restart_first_node();
  CHECK(all.held_by(6) == 0);
  CHECK(all.blocked == "");
}

TEST_CASE("A restart does not make a running repair count as blocked") {
  placed_cluster all{"aabbcc"};
  all.node(6).is_connected = all.finishes_moves = false;
  all.pass(61);
  REQUIRE(all.map().shards_to_move() > 0);
  for (const bool is_connected : {false, true}) {
    all.node(1).is_connected = is_connected;
    all.pass(1);
  }
  CHECK(all.blocked == "");
}

TEST_CASE("A node that follows the other one of its zone back keeps its shards") {
  placed_cluster all{"aabbcc"};
  all.node(5).is_connected = all.node(6).is_connected = false;
  all.pass(200);
  all.node(5).is_connected = true;
  all.pass(20);
  all.node(6).is_connected = true;
  all.pass(100);
  CHECK(all.moved == 0);
}

TEST_CASE("No repair begins if it is off, if several zones are silent, or if a zone would get two replicas") {
  const auto why_not = [](std::optional<duration> after, std::uint64_t one, std::uint64_t other) {
    placed_cluster all{"aabbcc", after};
    all.node(one).is_connected = all.node(other).is_connected = false;
    all.pass(100);
    CHECK(all.moved == 0);
    return all.blocked;
  };
  CHECK(why_not(std::nullopt, 1, 1) == "");
  CHECK(why_not(std::chrono::seconds{60}, 1, 4).starts_with("the silent nodes 1,4 share no zone"));
  CHECK(why_not(std::chrono::seconds{60}, 1, 2).starts_with("256 shards find no connected node"));
}

TEST_CASE("A repair splits a group among the nodes with room, and plans anew if one fills up") {
  placed_cluster all{"---"};
  all.add("---");
  all.node(4).budget = all.node(5).budget = all.node(6).budget = 130'000;
  all.node(3).is_connected = all.finishes_moves = false;
  all.pass(61);
  REQUIRE(all.map().shards_to_move() == 256);
  all.node(4).budget = 0;
  all.finishes_moves = true;
  all.pass(1);
  CHECK(all.blocked == "");
  CHECK(all.held_by(3) == 0);
  CHECK(all.held_by(4) == 0);
  CHECK(std::max(all.held_by(5), all.held_by(6)) < 130);
}

TEST_CASE("A new disk may pass its limit for the shards of its old one, if they all fit its margin") {
  placed_cluster all{"---"};
  all.node(1).disk.since = all.roster.members.at(peer_id{1}).since = all.roster.version = 7;
  router_options options;
  options.shards = 256;
  router routes{options};
  cluster_picture picture{peer_id{2}, 256, routes};
  const auto repair_with = [&](std::uint64_t room_in_mib) {
    node_report report;
    for (shard_id shard = 0; shard < 256; ++shard)
      report.sizes[all.map().owners[shard]][shard].bytes = 1 << 20;
    report.budget = 0;
    report.is_full = true;
    picture.receive(peer_id{2}, report, {});
    picture.receive(peer_id{3}, report, {});
    report.budget = room_in_mib << 20;
    report.is_full = false;
    picture.receive(peer_id{1}, report, {});
    return plan_successors(all.map(), picture.facts(all.map(), all.roster), {group_member{peer_id{1}}});
  };
  CHECK(repair_with(100).unplaced == 157);
  const auto whole = repair_with(240);
  CHECK(whole.unplaced == 0);
  all.finishes_moves = false;
  all.apply(encode(whole.plan));
  for (const auto& [shard, move] : all.map().moves) {
    CHECK(!picture.is_full(all.map(), move.to, move.from));
    CHECK(picture.why_no_memory(all.map(), shard, move) == "");
  }
}

// Each node gets the room for what some placement gives it, and no more.
TEST_CASE("A repair finds a placement if one fits") {
  over_seeds(100, [](std::uint64_t seed) {
    dice chance{seed};
    placed_cluster all{std::string(5 + chance.below(4), '-')};
    const group_member lost{peer_id{1 + chance.below(all.last_node)}};
    for (auto& [id, node] : all.facts.nodes)
      node.budget = 1;
    for (const auto& [id, group] : all.map().groups) {
      const auto has_member = [&members = group.members](std::uint64_t node) {
        return std::ranges::count(members, peer_id{node}, &group_member::id) > 0;
      };
      std::uint64_t to = lost.id.value();
      for (auto left = has_member(to) ? std::ranges::count(all.map().owners, id) : 0; left > 0; --left) {
        while (has_member(to) || chance.chance(3))
          to = 1 + chance.below(all.last_node);
        all.node(to).budget += 1000;
      }
    }
    CHECK(plan_successors(all.map(), all.facts, {lost}).unplaced == 0);
  });
}

TEST_CASE("A repair moves healthy shards to make room, and none if that does not help") {
  for (const std::ptrdiff_t most_at_others : {256, 0}) {
    placed_cluster all{"-----"};
    const auto held = all.held_by(1);
    std::map<std::uint64_t, std::ptrdiff_t> most;
    for (std::uint64_t id = 2; id <= 5; ++id) // Nodes 4 and 5 are full, and only they lack the shards of group 1.
      most[id] = std::max<std::ptrdiff_t>(all.held_by(id), id <= 3 ? most_at_others : 0);
    all.node(1).is_connected = false;
    for (int second = 0; second < 90; ++second) {
      for (const auto& [id, shards] : most) {
        REQUIRE(all.held_by(id) <= shards);
        all.node(id).budget = 1 + 1000 * static_cast<std::uint64_t>(shards - all.held_by(id));
      }
      all.pass(1);
    }
    const bool fits = most_at_others > 0;
    CHECK(all.held_by(1) == (fits ? 0 : held));
    CHECK(all.blocked.empty() == fits);
    CHECK(all.copied <= (fits ? held + 52 : 0));
  }
}

TEST_CASE("The largest cluster is planned like a small one") {
  placed_cluster all{"abc"};
  dice chance{1};
  for (auto& bytes : all.facts.bytes)
    bytes = 1000 + chance.below(1000);
  all.add("aaaaaaaaaaaaaabbbbbbbbbcccccc");
  REQUIRE(all.change({}) == "");
  CHECK(all.map().configuration.joined.size() == 32);
  CHECK(all.most_in_a_zone() == 1);
  CHECK(all.gap() < 3000);
  for (auto& [id, node] : all.facts.nodes)
    node.budget = 5000;
  CHECK(all.change(drain_of(3)).find("find no connected nodes with room") != std::string::npos);
  all.node(32).budget = 100'000;
  REQUIRE(all.change(drain_of(3)) == "");
  CHECK(all.held_by(3) == 0);
}

TEST_CASE("No plan sends shards to a node that is being drained, unless it is named") {
  placed_cluster all{"-----"};
  all.finishes_moves = false;
  const auto wanted_at_5 = [&] {
    return std::ranges::count_if(all.map().configuration.wanted, [&](group_id group) {
      return std::ranges::count(all.map().groups.at(group).members, peer_id{5}, &group_member::id) > 0;
    });
  };
  REQUIRE(all.change(drain_of(5)) == "");
  SUBCASE("another drain") {
    CHECK(all.change(drain_of(4)) == "");
    CHECK(all.change(drain_of(3)).starts_with("each shard needs 3 nodes"));
    CHECK(wanted_at_5() == 0);
  }
  SUBCASE("a repair") {
    all.node(2).is_connected = false;
    all.pass(70);
    CHECK(all.map().notes.absent == std::set{peer_id{2}});
    CHECK(wanted_at_5() == 0);
  }
  SUBCASE("a rebalance") {
    CHECK(check_keeps_drain({}, all.map(), all.roster).error_or("").starts_with("node 5 is giving up its shards"));
    CHECK(all.change({.nodes = {peer_id{1}, peer_id{2}, peer_id{3}, peer_id{4}, peer_id{5}}}) == "");
    CHECK(wanted_at_5() > 0);
  }
}

TEST_CASE("Below level 3, too, a rebalance of all nodes waits for a node that is being removed") {
  placed_cluster all{"----", std::nullopt, feature::shards};
  all.finishes_moves = false;
  all.apply(encode(resolve({.nodes = {peer_id{1}, peer_id{2}, peer_id{3}}}, all.roster, 3).value()));
  coordinator_options options;
  options.self = peer_id{1};
  coordinator node{options};
  static_cast<void>(node.step(all.roster, all.now));
  static_cast<void>(node.step(event::map_applied{std::make_shared<shard_map>(all.map())}, all.now));
  const auto out = node.step(event::controller_asked{{.change = shard_change{}}, 1}, all.now);
  REQUIRE(out.results.size() == 1);
  CHECK(out.results.front().second.why.starts_with("node 4 is giving up its shards"));
}

TEST_CASE("A drain moves only its node's shards, also while another node is down") {
  placed_cluster all{"-----"};
  const auto of_fourth = all.held_by(4);
  const auto of_fifth = all.held_by(5);
  all.node(4).is_connected = false;
  REQUIRE(all.change(drain_of(5)) == "");
  CHECK(all.held_by(5) == 0);
  CHECK(all.held_by(4) == of_fourth);
  CHECK(all.copied == of_fifth);
  CHECK(all.change(drain_of(9)).starts_with("node 9 is not a member"));
  CHECK(placed_cluster{"---"}.change(drain_of(1)).starts_with("each shard needs 3 nodes"));
}

TEST_CASE("The controller refuses a plan that is outdated or malformed") {
  placed_cluster all{"abc"};
  const auto before = all.root.save();
  const auto good = plan_rebalance(all.map(), all.facts, 3).plan;
  const auto why = [&](const auto& spoil) {
    auto plan = good;
    spoil(plan);
    return read_result(all.root.apply(encode(plan))).why;
  };
  CHECK(why([](shard_plan& plan) { --plan.based_on; }) == map_has_changed);
  CHECK(why([](shard_plan& plan) { plan.wanted.pop_back(); }) == "the plan is malformed");
  CHECK(why([](shard_plan& plan) { plan.wanted[0] = 3; }) == "the plan is malformed");
  CHECK(why([](shard_plan& plan) { plan.groups[0].clear(); }) == "the plan is malformed");
  CHECK(all.root.save() == before);
}

TEST_CASE("I43: random clusters grow, shrink and lose nodes within their zones, and a second rebalance moves nothing") {
  over_seeds(25, [](std::uint64_t seed) {
    dice chance{seed};
    const auto some_nodes = [&](std::uint64_t count) {
      std::string zones;
      while (zones.size() < count)
        zones += std::string_view{"abcd-"}.at(chance.below(5));
      return zones;
    };
    placed_cluster all{some_nodes(3 + chance.below(6))};
    for (int round = 0; round < 3; ++round) {
      for (auto& bytes : all.facts.bytes)
        bytes = chance.below(chance.chance(10) ? 100'000 : 5000);
      all.add(some_nodes(1 + chance.below(3)));
      REQUIRE(all.change({}) == "");
      CHECK(all.most_in_a_zone() == zone_limit(all.facts, 3));
      CHECK(all.map().configuration.joined.size() == all.facts.nodes.size());
      CHECK(all.gap() < 150'000);
      REQUIRE(all.change({}) == "");
      CHECK(all.moved == 0);

      const auto lost = 1 + chance.below(all.last_node);
      const auto held = all.held_by(lost);
      if (chance.chance(50)) {
        REQUIRE(all.change(drain_of(lost)) == "");
      } else {
        all.node(lost).is_connected = false;
        all.pass(61);
        all.node(lost).is_connected = true;
      }
      CHECK(all.copied == held - all.held_by(lost));
      CHECK((all.held_by(lost) == 0) == all.blocked.empty());
      all.pass(1);
    }
  });
}

TEST_CASE("I43, L15: a simulated cluster regains the copies of a lost zone, and takes its nodes back") {
  over_seeds(2, [](std::uint64_t seed) {
    const auto result = play_healing(seed);
    lab::require(!result.violation, result.violation.value_or(""));
  });
}

} // namespace troupe::sharding
