// What `troupe recover` takes from the logs that are left behind random moves and crashes.
#include "actors/shards/recovery/newest_copies.hpp"
#include "tests/simulated/shard_moves/plain_group.hpp"

#include <doctest/doctest.h>

#include <map>
#include <random>
#include <vector>

namespace troupe::sharding::newest_copies_test {

namespace {

class history {
public:
  explicit history(std::uint64_t seed) : random_{seed} {
    groups_[group_id{1}] = plain::first_owner();
    map_.owners = {group_id{1}};
    map_.last_move = 1;
  }

  /// Plays one move, which may be cancelled. Ahead of each step, leaders may crash and the cluster is recovered.
  void play_move() {
    const auto from = map_.owners[0];
    const group_id to{(from.value() + static_cast<std::uint32_t>(below(3))) % 4 + 1};
    const auto move = ++map_.last_move;
    map_.moves[0] = {move, from, to};
    const auto before = [&](plain::group& at, operation_kind kind, const move_step& asked) {
      const auto id = &at == &groups_[from] ? from : to;
      write(from);
      auto ahead = at.replica();
      ahead.machine->keep_released();
      ahead.step(kind, asked);
      crash(id, ahead);
      auto successor = groups_[from].replica();
      successor.step(operation_kind::cancel, {move});
      crash(from, successor);
      return kind == operation_kind::activate || below(15) != 0;
    };
    if (plain::move_shard(groups_[from], groups_[to], move, before)) {
      write(to);
      crash(to, groups_[to].replica());
      map_.owners[0] = to;
    } else {
      groups_[from].step(operation_kind::cancel, {move});
    }
    map_.moves.clear();
    write(map_.owners[0]);
    crash(map_.owners[0], groups_[map_.owners[0]].replica());
  }

private:
  std::uint64_t below(std::uint64_t bound) { return random_() % bound; }

  void write(group_id at) {
    const auto content = std::to_string(acknowledged_.size()) + ' ';
    if (below(2) == 0 && !groups_[at].write(content).empty())
      acknowledged_ += content;
  }

  /// `leader` has entries that its group never commits. It adds more, and leaves its disk behind.
  void crash(group_id id, plain::group leader) {
    for (auto left = below(2) * below(60); left > 0; --left)
      leader.write("x");
    old_disks_[id].push_back(leader);
    recover(id, leader);
  }

  /// A group in use has all committed entries. Of another one there is any disk, or none.
  void recover(group_id crashed, const plain::group& leader) {
    std::map<group_id, const plain::group*> left;
    for (const auto& [id, each] : groups_)
      if (const auto& old = old_disks_[id]; map_.is_in_use(id))
        left[id] = id == crashed && below(2) == 0 ? &leader : &each;
      else if (const auto which = below(old.size() + 2); which <= old.size())
        left[id] = which < old.size() ? &old[which] : &each;
    newest_copies copies{1};
    for (const auto& [id, each] : left)
      copies.add(id, *each->machine);
    REQUIRE_FALSE(copies.is_outdated(0, map_));
    REQUIRE(left.at(copies.holder_of(0))->text().substr(0, acknowledged_.size()) == acknowledged_);
  }

  std::mt19937_64 random_;
  shard_map map_;
  std::map<group_id, plain::group> groups_;
  std::map<group_id, std::vector<plain::group>> old_disks_;
  std::string acknowledged_;
};

} // namespace

TEST_CASE("The recovered copy of a shard has all acknowledged writes, whatever old disks hold") {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    history played{seed};
    for (int moves = 0; moves < 10; ++moves)
      played.play_move();
  }
}

TEST_CASE("A copy is outdated if it is partial, or a release or the map shows a newer one") {
  auto source = plain::first_owner();
  const auto old_source = source.replica();
  plain::group target;
  plain::group half_filled;
  source.write("a");
  REQUIRE(plain::move_shard(source, target, 2, [&](plain::group& /*at*/, operation_kind kind, const move_step&) {
    if (kind == operation_kind::freeze)
      half_filled = target.replica();
    return true;
  }));
  const auto is_outdated = [](std::uint32_t owner, std::uint64_t last_move, const plain::group& first,
                              const plain::group& second) {
    shard_map map;
    map.owners = {group_id{owner}};
    map.last_move = last_move;
    newest_copies copies{1};
    copies.add(group_id{1}, *first.machine);
    copies.add(group_id{2}, *second.machine);
    return copies.is_outdated(0, map);
  };
  CHECK_FALSE(is_outdated(2, 2, old_source, target));
  CHECK_FALSE(is_outdated(1, 1, source, target)); // Only the map is old.
  CHECK(is_outdated(2, 2, source, half_filled));
  CHECK(is_outdated(2, 2, old_source, plain::group{}));
  CHECK(is_outdated(2, 2, source, old_source));
}

} // namespace troupe::sharding::newest_copies_test
