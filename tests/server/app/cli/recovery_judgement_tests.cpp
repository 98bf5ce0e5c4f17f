// Which copy of a cluster's disks is the best, and what can be promised of it.
#include "app/cli/recover/judgement.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <random>

using namespace troupe;

namespace {

constexpr std::int64_t noon = 1'700'000'000'000'000;
constexpr std::int64_t minute = 60'000'000;

uuid disk_of(std::uint64_t node) {
  return uuid_of_name("disk " + std::to_string(node));
}

std::vector<peer_id> ids_upto(std::uint64_t count) {
  std::vector<peer_id> ids;
  for (std::uint64_t id = 1; id <= count; ++id)
    ids.emplace_back(id);
  return ids;
}

/// A sound copy of the disk of one of `of` members, in its first life, whose last entry was written `minutes` after
/// noon.
disk_copy copy_of(std::uint64_t node, std::uint64_t of, std::uint64_t term, std::uint64_t index, std::int64_t minutes) {
  disk_copy copy;
  copy.directory = "n" + std::to_string(node);
  copy.owner = {uuid_of_name("troupe"), disk_of(node), peer_id{node}};
  copy.cluster = "troupe";
  copy.cluster_id = 7;
  copy.members = ids_upto(of);
  copy.boot = 1;
  copy.start_ids = {node};
  for (const auto id : copy.members)
    if (id != copy.owner.node)
      copy.peers[id] = {disk_of(id.value()), 1, id.value(), 0};
  copy.is_sound = true;
  copy.last = log_position{term_number{term}, log_index{index}};
  copy.last_time = noon + minutes * minute;
  return copy;
}

/// Starts its node once more, and has `witnesses` meet it.
void start_again(disk_copy& copy, start_id_type start_id, const std::vector<disk_copy*>& witnesses) {
  ++copy.boot;
  copy.start_ids.insert(copy.start_ids.begin(), start_id);
  for (auto* each : witnesses)
    each->peers[copy.owner.node] = {copy.owner.disk, copy.boot, start_id, 0};
}

using places = std::vector<std::size_t>;
using lists = std::vector<places>;

} // namespace

TEST_CASE("the best copy has the last entry of the highest term, and of those the highest index") {
  CHECK(judge({copy_of(1, 3, 4, 90, 0), copy_of(2, 3, 5, 80, 0), copy_of(3, 3, 5, 79, 0)}).best == 1);
  CHECK(judge({copy_of(1, 3, 5, 81, 0), copy_of(2, 3, 5, 80, 0)}).best == 0);
  auto damaged = copy_of(1, 3, 5, 80, 0);
  damaged.is_sound = false;
  CHECK(judge({damaged, copy_of(2, 3, 5, 80, 0)}).best == 1);
  damaged.last->index = log_index{81};
  CHECK(judge({damaged, copy_of(2, 3, 5, 80, 0)}).best == 0);
}

TEST_CASE("sound copies of enough members have everything up to the last entry of the oldest that is needed") {
  const auto all = judge({copy_of(1, 3, 1, 10, 0), copy_of(2, 3, 1, 20, 60), copy_of(3, 3, 1, 30, 120)});
  CHECK(all.is_complete());
  CHECK(all.best == 2);
  CHECK(all.needed == 2);
  CHECK(all.vouching == places{1, 2});
  CHECK(all.complete_until == noon + 60 * minute);
  CHECK(all.missing.empty());
  const auto two = judge({copy_of(3, 3, 1, 30, 120), copy_of(1, 3, 1, 10, 0)});
  CHECK(two.is_complete());
  CHECK(two.complete_until == noon);
  CHECK(two.missing == std::vector{peer_id{2}});
}

TEST_CASE("with fewer sound copies nobody can know what is missing") {
  const auto one = judge({copy_of(1, 3, 1, 10, 0)});
  CHECK(one.best == 0);
  CHECK_FALSE(one.is_complete());
  CHECK(one.complete_until == 0);
  CHECK(one.missing == std::vector{peer_id{2}, peer_id{3}});
  auto damaged = copy_of(2, 3, 1, 10, 0);
  damaged.is_sound = false;
  const auto result = judge({copy_of(1, 3, 1, 10, 0), damaged});
  CHECK_FALSE(result.is_complete());
  CHECK(result.sound == 1);
}

TEST_CASE("every quorum must have one of the copies, no more") {
  for (const auto& [members, needed] :
       std::vector<std::pair<std::uint64_t, std::size_t>>{{1, 1}, {2, 1}, {3, 2}, {4, 2}, {5, 3}, {6, 3}, {7, 4}}) {
    std::vector<disk_copy> copies;
    while (copies.size() < needed) {
      CHECK_FALSE(judge(copies).is_complete());
      copies.push_back(copy_of(copies.size() + 1, members, 1, 10, 0));
    }
    CHECK(judge(copies).is_complete());
    CHECK(judge(copies).needed == needed);
  }
}

/// Writes are acknowledged once a quorum has them; copies are taken one by one meanwhile. Whatever was acknowledged
/// before the time that is named must be in the best copy.
TEST_CASE("random clusters, copied while they work: the best copy has all that was promised") {
  std::mt19937_64 chance{1};
  int complete = 0;
  for (int run = 0; run < 2000; ++run) {
    const auto members = 1 + chance() % 7;
    std::vector<std::uint64_t> has(members, 0); // The last entry on each disk: entry N is written in minute N.
    std::vector<std::uint64_t> acknowledged;    // By minute: how far.
    std::vector<disk_copy> copies;
    std::vector<std::size_t> taken; // In which minute.
    for (std::uint64_t now = 1; now <= 20; ++now) {
      for (auto& each : has)
        if (chance() % 2 == 0)
          each = now;
      auto sorted = has;
      std::ranges::sort(sorted, std::greater{});
      acknowledged.push_back(std::max(sorted[members / 2], acknowledged.empty() ? 0 : acknowledged.back()));
      const auto node = chance() % members;
      const auto is_copied =
          std::ranges::any_of(copies, [&](const auto& each) { return each.owner.node.value() == node + 1; });
      if (is_copied || has[node] == 0 || chance() % 4 != 0)
        continue;
      copies.push_back(copy_of(node + 1, members, 1, has[node], static_cast<std::int64_t>(has[node])));
      taken.push_back(now);
    }
    const auto result = judge(copies);
    if (!result.is_complete())
      continue;
    ++complete;
    auto first_taken = taken[result.vouching.front()];
    for (const auto at : result.vouching)
      first_taken = std::min(first_taken, taken[at]);
    CHECK(copies[*result.best].last->index.value() >= acknowledged[first_taken - 1]);
    CHECK(result.complete_until <= noon + static_cast<std::int64_t>(first_taken) * minute);
  }
  CHECK(complete > 500);
}

TEST_CASE("a copy is outdated if another shows that its node was started since") {
  auto first = copy_of(1, 3, 1, 10, 0);
  auto second = copy_of(2, 3, 1, 20, 0);
  const auto old = first;
  start_again(first, 77, {&second});
  CHECK(judge({old, second}).outdated == places{0});
  CHECK(judge({old, second}).is_complete());
  CHECK(judge({first, second}).outdated.empty());
  const auto both = judge({old, first, second});
  CHECK(both.outdated == places{0});
  CHECK(both.of_one_disk == lists{places{0, 1}});
  CHECK(both.sound == 2);
  CHECK_FALSE(both.has_two_histories);
}

TEST_CASE("nothing is promised where nodes ran on disks and on copies of them") {
  auto first = copy_of(1, 3, 1, 10, 0);
  auto second = copy_of(2, 3, 1, 20, 0);
  auto first_again = first;
  auto second_again = second;
  start_again(first, 77, {&second});
  start_again(second, 78, {&first});
  start_again(first_again, 87, {&second_again});
  start_again(second_again, 88, {&first_again});
  CHECK(judge({first, second}).is_complete());
  CHECK(judge({first_again, second_again}).is_complete());
  for (const auto& mixed : {judge({first, second_again}), judge({first, first_again, second})}) {
    CHECK(mixed.has_two_histories);
    CHECK(mixed.best);
    CHECK_FALSE(mixed.is_complete());
  }
}

TEST_CASE("disks of several clusters are told apart, and then nothing else is said") {
  const auto ours = copy_of(1, 3, 1, 10, 0);
  const auto differs = [&](auto change) {
    auto other = copy_of(2, 3, 1, 20, 0);
    change(other);
    const auto result = judge({ours, other});
    CHECK(result.clusters == lists{places{0}, places{1}});
    CHECK_FALSE(result.best);
  };
  differs([](disk_copy& copy) { copy.owner.cluster = uuid_of_name("other"); });
  differs([](disk_copy& copy) { copy.cluster_id = 8; });
  differs([](disk_copy& copy) { copy.members = ids_upto(2); });
  differs([](disk_copy& copy) { copy.owner.disk = disk_of(22); });
  differs([](disk_copy& copy) { copy.peers[peer_id{1}].uuid = disk_of(11); });
  differs([](disk_copy& copy) { copy.peers[peer_id{3}].uuid = disk_of(33); });
  CHECK(judge({ours, copy_of(2, 3, 1, 20, 0)}).clusters.size() == 1);
}

TEST_CASE("what has nothing to say is left out, and a disk without identity is used by what its log says") {
  auto fresh = copy_of(3, 3, 0, 0, 0);
  fresh.is_fresh = true;
  fresh.owner.disk = disk_of(33); // In the place of a lost one.
  fresh.last.reset();
  auto nameless = copy_of(1, 3, 1, 20, 0);
  nameless.cluster.clear();
  nameless.cluster_id = 0;
  nameless.members.clear();
  nameless.boot = 0;
  nameless.start_ids.clear();
  nameless.peers.clear();
  nameless.is_sound = false;
  disk_copy unknown;
  const auto result = judge({fresh, nameless, unknown, copy_of(2, 3, 1, 10, 0)});
  CHECK(result.left_out == places{0, 2});
  CHECK(result.clusters == lists{places{1, 3}});
  CHECK(result.best == 1);
  CHECK(result.missing == std::vector{peer_id{3}});
  CHECK_FALSE(judge({nameless}).is_complete());
  CHECK_FALSE(judge({fresh}).best);
}

TEST_CASE("a log that knows no clock names no time") {
  auto old = copy_of(1, 1, 1, 10, 0);
  old.last_time = 0;
  const auto result = judge({old});
  CHECK(result.is_complete());
  CHECK(result.complete_until == 0);
}
