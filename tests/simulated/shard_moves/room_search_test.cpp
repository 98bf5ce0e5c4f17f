#include "actors/shards/map/placer.hpp"
#include "messages/features.hpp"
#include "stage/shards/placement_checker.hpp"
#include "tests/support/seeds.hpp"
#include "troupe/dice.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <bit>

namespace troupe::sharding {

namespace {

/// A placer and a controller, whose nodes have memory limits. Node 1 is silent. Moves end one by one, in any order.
struct tight_cluster {
  using node_mask = unsigned; ///< Bit 0 is node 1.

  /// Each letter is a node with its zone, and `-` is a node without one.
  explicit tight_cluster(std::string_view names) : zones{names}, limits(names.size()) {
    for (std::size_t node = 0; node < zones.size(); ++node) {
      const peer_id id{node + 1};
      roster.members[id] = {};
      facts.nodes[id] = {{id}, node > 0};
      if (zones[node] != '-')
        facts.zones[id] = std::string(1, zones[node]);
    }
  }

  void add_shard(std::uint64_t bytes, node_mask members) {
    facts.bytes.push_back(bytes);
    held.push_back(members);
  }

  /// Returns the sets of three nodes that spread over the zones as well as any.
  [[nodiscard]] std::vector<node_mask> allowed_groups() const {
    std::map<std::size_t, std::vector<node_mask>> by_most;
    for (node_mask nodes = 0; nodes < 1U << zones.size(); ++nodes)
      if (std::popcount(nodes) == 3)
        by_most[most_in_one_zone(facts.zones, members_of(nodes))].push_back(nodes);
    return by_most.begin()->second;
  }

  [[nodiscard]] member_list members_of(node_mask nodes) const {
    member_list members;
    for (std::size_t node = 0; node < zones.size(); ++node)
      if ((nodes >> node & 1) != 0)
        members.push_back({peer_id{node + 1}});
    return members;
  }

  [[nodiscard]] std::uint64_t used(const std::vector<node_mask>& placement, std::size_t node) const {
    std::uint64_t bytes = 0;
    for (std::size_t shard = 0; shard < placement.size(); ++shard)
      bytes += (placement[shard] >> node & 1) * facts.bytes[shard];
    return bytes;
  }

  [[nodiscard]] bool may_move(const std::vector<node_mask>& placement, shard_id shard, node_mask to) const {
    for (std::size_t node = 0; node < zones.size(); ++node)
      if (((to & ~placement[shard]) >> node & 1) != 0
          && used(placement, node) + memory_for_move(facts.bytes[shard]) >= limits[node])
        return false;
    const auto staying = placement[shard] & ~1U;
    return (to & 1) == 0 && (!pinned.contains(shard) || (to & staying) == staying);
  }

  static bool is_healed(const std::vector<node_mask>& placement) {
    return std::ranges::none_of(placement, [](node_mask members) { return (members & 1) != 0; });
  }

  /// The oracle: it tries all moves of any shard to any group, in all orders.
  [[nodiscard]] bool can_heal() const {
    const auto groups = allowed_groups();
    std::set<std::vector<node_mask>> seen{held};
    for (std::vector<std::vector<node_mask>> open{held}; !open.empty();) {
      const auto placement = std::move(open.back());
      open.pop_back();
      if (is_healed(placement))
        return true;
      for (shard_id shard = 0; shard < placement.size(); ++shard)
        for (const auto to : groups)
          if (may_move(placement, shard, to)) {
            auto next = placement;
            next[shard] = to;
            if (seen.insert(next).second)
              open.push_back(std::move(next));
          }
    }
    return false;
  }

  void found() {
    root = controller{static_cast<std::uint32_t>(held.size())};
    shard_plan plan{0, 3, {}, {}, {facts.zones, pinned}};
    for (const auto nodes : held) {
      const auto group = std::ranges::find(plan.groups, members_of(nodes));
      plan.wanted.push_back(static_cast<std::uint32_t>(group - plan.groups.begin()));
      if (group == plan.groups.end())
        plan.groups.push_back(members_of(nodes));
    }
    REQUIRE(read_result(root.apply(encode(plan))).why == "");
    while (!root.map().moves.empty()) {
      const auto [shard, move] = *root.map().moves.begin();
      static_cast<void>(root.apply(close_command(shard, move.number, true)));
    }
  }

  void ask_placer() {
    for (std::size_t node = 0; node < zones.size(); ++node)
      facts.nodes.at(peer_id{node + 1}).budget = limits[node] - std::min(limits[node], used(held, node));
    const auto before = root.map();
    const level_state levels{feature::shard_plans, {feature::shard_plans, feature::shard_plans}};
    const auto out = leader.step(before, roster, facts, levels, now += std::chrono::seconds{1});
    blocked = out.blocked.why;
    if (out.command.empty())
      return;
    REQUIRE(read_result(root.apply(out.command)).why == "");
    REQUIRE(broken_placement_rule(before, root.map()) == "");
  }

  void end_a_move(dice& chance) {
    const auto& moves = root.map().moves;
    const auto [shard, move] = *std::next(moves.begin(), static_cast<std::ptrdiff_t>(chance.below(moves.size())));
    node_mask to = 0;
    for (const auto& each : root.map().groups.at(move.to).members)
      to |= 1U << (each.id.value() - 1);
    REQUIRE(may_move(held, shard, to));
    held[shard] = to;
    ++moved;
    static_cast<void>(root.apply(close_command(shard, move.number, true)));
  }

  /// Returns whether all shards have their copies once the placer has been idle for a while.
  bool heals(dice& chance, int moves_per_second = 1) {
    for (int idle = 0; idle < 8; ++idle) {
      ask_placer();
      for (int count = 0; count < moves_per_second && !root.map().moves.empty(); ++count, idle = 0)
        end_a_move(chance);
      REQUIRE(moved <= 10 * held.size());
    }
    return is_healed(held);
  }

  std::string zones;
  std::vector<std::uint64_t> limits;
  std::vector<node_mask> held; ///< By shard.
  std::set<shard_id> pinned;
  membership roster;
  cluster_facts facts;
  controller root{1};
  placer leader{shard_options{.repair_after = std::chrono::seconds{1}}};
  instant now = instant{} + std::chrono::minutes{1};
  std::size_t moved = 0;
  std::string blocked;
};

} // namespace

TEST_CASE("Room: a small cluster regains its copies exactly if some moves lead there, and otherwise says so") {
  over_seeds(1000, [](std::uint64_t seed) {
    dice chance{seed};
    const std::array layouts{"-----", "-----", "------", "aabbc", "aaabc", "aaabb", "aaabbc", "aab--"};
    tight_cluster all{layouts.at(chance.below(layouts.size()))};
    const auto groups = all.allowed_groups();
    const std::uint64_t unit = chance.chance(25) ? spare_memory / 4 : 1; // Large shards need more while they move.
    for (auto left = 3 + chance.below(all.zones.size() > 5 ? 2 : 4); left > 0; --left) {
      if (chance.chance(10))
        all.pinned.insert(static_cast<shard_id>(all.held.size()));
      all.add_shard(unit * (1 + chance.below(7)), groups.at(chance.below(groups.size())));
    }
    for (std::size_t node = 0; node < all.zones.size(); ++node)
      all.limits[node] = all.used(all.held, node) + 1;
    for (auto spare = all.used(all.held, 0) / unit + chance.below(5); spare > 0; --spare)
      all.limits[1 + chance.below(all.zones.size() - 1)] += unit;
    const bool can_heal = all.can_heal();
    all.found();
    CHECK(all.heals(chance) == can_heal);
    CHECK((can_heal ? all.blocked.empty() : all.blocked.ends_with("make room for all")));
  });
}

TEST_CASE("Room: many small shards make room for a large one, which fits at no node") {
  dice chance{1};
  tight_cluster all{"------"};
  all.add_shard(40'000, 0b000111);
  for (const auto nodes : {0b011010U, 0b101100U, 0b110010U})
    for (int count = 0; count < 85; ++count)
      all.add_shard(500 + chance.below(1000), nodes);
  for (std::size_t node = 0; node < 6; ++node)
    all.limits[node] = all.used(all.held, node) + (node < 3 ? 1 : 15'000);
  all.found();
  CHECK(all.heals(chance, 256));
  CHECK(all.moved <= 30);
}

TEST_CASE("Room: a search that reaches its bound says so, and moves nothing in vain") {
  dice chance{1};
  tight_cluster all{"------"};
  all.add_shard(21, 0b000111);
  for (const auto nodes : {0b011010U, 0b101100U, 0b110010U})
    for (int count = 0; count < 20; ++count)
      all.add_shard(10, nodes);
  for (std::size_t node = 0; node < 6; ++node) // Together they have room, but no node can gather more than 21.
    all.limits[node] = all.used(all.held, node) + (node == 3 ? 21 : 1);
  all.found();
  CHECK(!all.heals(chance));
  CHECK(all.moved == 0);
  CHECK(all.blocked.ends_with("has reached its bound"));
}

TEST_CASE("Room: the moves to a target that has filled up are called off, and the search goes on") {
  dice chance{1};
  tight_cluster all{"aaaabc"};
  all.add_shard(10, 0b110001);
  all.add_shard(3, 0b110010);
  all.add_shard(3, 0b110010);
  all.limits = {11, 13, 7, 7, 17, 17};
  all.found();
  all.ask_placer();
  all.ask_placer();
  REQUIRE(all.root.map().moves.contains(1));
  const auto move = all.root.map().moves.at(1);
  all.limits.at(all.root.map().groups.at(move.to).members.back().id.value() - 1) = 2;
  all.facts.cancelled = {1};
  all.ask_placer();
  static_cast<void>(all.root.apply(close_command(1, move.number, false)));
  CHECK(all.root.map().shards_to_move() == 0);
  CHECK(all.heals(chance));
}

TEST_CASE("Room: a move that is cancelled despite its room does not hide the lack of room") {
  dice chance{1};
  tight_cluster all{"aaaabc"};
  all.add_shard(10, 0b110001);
  all.add_shard(3, 0b110010);
  all.add_shard(3, 0b110010);
  all.limits = {11, 13, 7, 7, 17, 17};
  all.found();
  all.ask_placer();
  all.ask_placer();
  REQUIRE(all.root.map().moves.contains(1));
  CHECK(all.blocked == "");
  all.facts.cancelled = {1};
  all.ask_placer();
  CHECK(all.blocked.starts_with("1 shards find no connected node with room"));
  all.facts.cancelled = {};
  CHECK(all.heals(chance));
}

// Each node has room for what it holds now or in a hidden placement, and for one more shard.
TEST_CASE("Room: a cluster of 256 shards regains its copies if a placement fits with one shard to spare") {
  over_seeds(20, [](std::uint64_t seed) {
    dice chance{seed};
    const std::array layouts{"-----", "-------", "aaabbb", "abcabcabc", "abcdabcd", "abcdabcdabcdabcd"};
    tight_cluster all{layouts.at(chance.below(layouts.size()))};
    auto groups = all.allowed_groups();
    const auto some_groups = [&] {
      std::vector<unsigned> some(all.zones.size());
      std::ranges::generate(some, [&] { return groups.at(chance.below(groups.size())); });
      return some;
    };
    const auto present = some_groups();
    std::erase_if(groups, [](unsigned nodes) { return (nodes & 1) != 0; });
    const auto later = some_groups();
    const std::uint64_t least = chance.chance(50) ? 1 : 900;
    std::vector<unsigned> hidden;
    for (std::size_t shard = 0; shard < 256; ++shard) {
      all.add_shard(least + chance.below(1000 - least), present[shard % present.size()]);
      hidden.push_back((all.held.back() & 1) != 0 || chance.chance(30) ? later[shard % later.size()] : all.held.back());
    }
    for (std::size_t node = 0; node < all.zones.size(); ++node)
      all.limits[node] = std::max(all.used(all.held, node), all.used(hidden, node)) + 1000;
    all.found();
    CHECK(all.heals(chance, 256));
  });
}

} // namespace troupe::sharding
