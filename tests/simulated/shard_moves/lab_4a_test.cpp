// The shard controller's scenarios of the Raft course. Each group has one replica, on a controller's node.
#include "tests/simulated/shard_moves/lab_cluster.hpp"
#include "tests/support/seeds.hpp"

namespace troupe::lab {

namespace {

using change_kind = shard_change::kind;

void create_groups(lab_cluster& lab, const std::set<std::uint32_t>& ids) {
  for (const auto id : ids)
    lab.create(id, {peer_id{1 + id % 3}});
}

void check_groups(lab_cluster& lab, const std::vector<group_id>& expected) {
  const auto [number, joined, wanted] = lab.query().configuration;
  require(joined == std::set(expected.begin(), expected.end()), "other groups are joined");
  std::set<std::ptrdiff_t> counts;
  for (const auto group : joined)
    counts.insert(std::ranges::count(wanted, group));
  for (const auto group : wanted)
    require(joined.empty() ? group == no_group : joined.contains(group), "a shard is at no joined group");
  require(counts.empty() || *counts.rbegin() - *counts.begin() <= 1, "the shards are not balanced");
}

/// Returns how many shards have moved. None may move between groups that are joined before and after.
std::size_t check_minimal(const shard_configuration& before, const shard_configuration& after) {
  std::size_t moved = 0;
  for (shard_id shard = 0; shard < shards; ++shard) {
    if (before.wanted[shard] == after.wanted[shard])
      continue;
    ++moved;
    require(!after.joined.contains(before.wanted[shard]) || !before.joined.contains(after.wanted[shard]),
            "a shard has moved between two groups that stay");
  }
  return moved;
}

script join_and_leave(lab_cluster& lab, std::vector<std::vector<group_id>> joins, std::vector<group_id> leaving) {
  for (const auto& each : joins)
    co_await lab.send(change_kind::join, each);
  co_await lab.send(change_kind::leave, leaving);
}

} // namespace

TEST_CASE("4A-1 Basic") {
  over_seeds(3, [](std::uint64_t seed) {
    lab_cluster lab{seed, 3};
    std::vector<shard_configuration> kept{lab.query().configuration};
    require(kept.front().number == 0, "the first configuration is not number 0");
    check_groups(lab, {});
    lab.create(1, {peer_id{3}, peer_id{1}, peer_id{2}});
    lab.create(2, {peer_id{2}, peer_id{3}, peer_id{1}});
    const auto change = [&](change_kind what, std::uint32_t id, const std::vector<group_id>& then) {
      kept.push_back(lab.ask({.change = shard_change{what, {group_id{id}}}}).configuration);
      check_groups(lab, then);
    };
    change(change_kind::join, 1, groups({1}));
    change(change_kind::join, 2, groups({1, 2}));
    require(lab.query().groups.at(group_id{1}).members
                == std::vector<group_member>{{peer_id{3}}, {peer_id{1}}, {peer_id{2}}},
            "a group's nodes are not as given");
    change(change_kind::leave, 1, groups({2}));
    change(change_kind::leave, 2, {});

    for (peer_id id{1}; id.value() <= 3; id = id.next()) {
      lab.cluster().crash(id);
      for (const auto& each : kept)
        require(lab.query(each.number).configuration == each, "an earlier configuration has changed");
      lab.cluster().start(id);
    }

    std::set<std::uint32_t> many{11, 12, 13, 14, 15, 503, 504};
    for (std::uint32_t i = 0; i < 10; ++i)
      many.insert({10 * i + 100, 10 * i + 1100});
    create_groups(lab, many);
    lab.join({503});
    lab.join({504});
    for (shard_id shard = 0; shard < shards; ++shard) {
      const auto before = lab.query().configuration.number;
      const auto after =
          lab.ask({.change = shard_change{change_kind::move, groups({shard < 5 ? 504U : 503U}), {}, shard}});
      require(after.configuration.number > before, "a move makes no new configuration");
    }
    for (shard_id shard = 0; shard < shards; ++shard)
      require(lab.query().configuration.wanted[shard].value() == (shard < 5 ? 504 : 503), "a move has rebalanced");
    lab.leave({503, 504});

    std::vector<group_id> staying;
    for (std::uint32_t i = 0; i < 10; ++i) {
      staying.emplace_back(10 * i + 100);
      lab.keep(join_and_leave(lab, {groups({10 * i + 1100}), groups({10 * i + 100})}, groups({10 * i + 1100})));
    }
    lab.end_clerks();
    check_groups(lab, staying);

    for (const auto what : {change_kind::join, change_kind::leave})
      for (std::uint32_t id = 11; id <= 15; ++id) {
        const auto before = lab.query().configuration;
        check_minimal(before, lab.ask({.change = shard_change{what, groups({id})}}).configuration);
      }
    check_groups(lab, staying);
  });
}

TEST_CASE("4A-2 MinimalAgain") {
  over_seeds(3, [](std::uint64_t seed) {
    lab_cluster lab{seed, 3};
    create_groups(lab, {1, 2, 3});
    lab.join({1});
    lab.join({2});
    const auto of_two = lab.query().configuration;
    lab.join({3});
    const auto of_three = lab.query().configuration;
    require(check_minimal(of_two, of_three) <= 4, "a join moves too many shards");
    lab.leave({1});
    require(check_minimal(of_three, lab.query().configuration) <= 4, "a leave moves too many shards");
  });
}

TEST_CASE("4A-3 Multi") {
  over_seeds(3, [](std::uint64_t seed) {
    lab_cluster lab{seed, 3};
    std::set<std::uint32_t> many{1, 2, 3, 11, 12, 13, 14, 15};
    for (std::uint32_t i = 0; i < 10; ++i)
      many.insert({1000 + i, 2000 + i, 3000 + i});
    create_groups(lab, many);
    lab.join({1, 2});
    check_groups(lab, groups({1, 2}));
    lab.join({3});
    check_groups(lab, groups({1, 2, 3}));
    lab.leave({1, 3});
    check_groups(lab, groups({2}));
    lab.leave({2});

    std::vector<group_id> staying;
    for (std::uint32_t i = 0; i < 10; ++i) {
      staying.emplace_back(1000 + i);
      lab.keep(join_and_leave(lab, {groups({1000 + i, 2000 + i, 3000 + i})}, groups({2000 + i, 3000 + i})));
    }
    lab.end_clerks();
    check_groups(lab, staying);

    for (const auto what : {change_kind::join, change_kind::leave}) {
      const auto before = lab.query().configuration;
      check_minimal(before, lab.ask({.change = shard_change{what, groups({11, 12, 13, 14, 15})}}).configuration);
    }
    const auto before = lab.query().configuration;
    lab.cluster().crash(lab.cluster().leader());
    require(lab.query().configuration == before, "the next leader has another configuration");
  });
}

} // namespace troupe::lab
