// The scenarios of the course's labs 3A and 3B. Each ends with a check of the clerks' history.
#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "tester.hpp"

#include <doctest/doctest.h>

#include <cstdio>
#include <random>

namespace kv {

namespace {

constexpr options without_snapshots{.snapshot_bytes = 0};
constexpr options with_snapshots{.snapshot_bytes = 1000};

void make_unreliable(troupe::scripted_cluster& cluster) {
  cluster.lose_messages(10);
  cluster.reorder_messages(26ms);
}

/// A log may have eight times the bytes that make a snapshot due.
void check_logs(tester& test, const options& chosen) {
  constexpr std::size_t command_bytes = 40;
  for (const auto id : test.cluster.peers()) {
    const auto state = test.cluster.status(id);
    if (chosen.snapshot_bytes == 0)
      CHECK(state.snapshot_bytes == 0);
    else
      CHECK((state.last - state.log_start) * command_bytes <= 8 * chosen.snapshot_bytes);
  }
}

void check_end(tester& test, const options& chosen) {
  test.check_history();
  check_logs(test, chosen);
  if (std::getenv("TROUPE_STATISTICS") != nullptr)
    std::printf("passed: %6.1f s %2zu peers %6llu RPCs %5zu operations\n", test.cluster.elapsed() / 1ms / 1000.0,
                test.cluster.peers().size(),
                static_cast<unsigned long long>(test.cluster.count_sent<troupe::append_entries>()), test.operations());
}

struct scenario {
  std::size_t clients = 5;
  unsigned servers = 5;
  bool is_unreliable = false;
  bool crashes = false;
  bool partitions = false;
  bool shares_keys = false;
};

void partition_at_random(tester& test, std::mt19937_64& dice) {
  test.play(1s);
  for (int i = 0; i < 4; ++i) {
    auto side = test.cluster.peers();
    std::erase_if(side, [&](troupe::peer_id) { return dice() % 2 == 0; });
    test.cluster.partition(side);
    test.play(1s + dice() % 200 * 1ms);
  }
  test.cluster.heal();
}

/// The course's generic test: three rounds in which clients append and get for five seconds.
void play(const scenario& with, const options& chosen) {
  tester test{with.servers, chosen};
  std::mt19937_64 dice{chosen_seed()};
  if (with.is_unreliable)
    make_unreliable(test.cluster);
  auto& checker = test.add_client();
  std::size_t writes = 0;
  for (int round = 0; round < 3; ++round) {
    bool is_over = false;
    for (std::size_t own = 0; own < with.clients; ++own) {
      auto& client = test.add_client();
      client.pause = with.clients * 10ms;
      client.script = [&, own, is_first = !with.shares_keys]() mutable -> std::optional<operation> {
        const auto key = std::to_string(with.shares_keys ? dice() % with.clients : own);
        const auto roll = dice() % 100;
        if (is_over)
          return std::nullopt;
        if (std::exchange(is_first, false))
          return operation{verb::put, key};
        if (roll >= (with.shares_keys ? 55 : 50))
          return operation{verb::get, key};
        return operation{roll < 50 ? verb::append : verb::put, key, "x " + std::to_string(++writes) + " y"};
      };
    }
    with.partitions ? partition_at_random(test, dice) : static_cast<void>(test.play(5s));
    is_over = true;
    if (with.partitions)
      test.play(1s);
    if (with.crashes) {
      for (const auto id : test.cluster.peers())
        test.cluster.crash(id);
      test.play(1s);
      for (const auto id : test.cluster.peers())
        test.cluster.restart(id);
    }
    test.finish();
    for (std::size_t key = 0; key < with.clients; ++key)
      test.call(checker, {verb::get, std::to_string(key)});
    check_logs(test, chosen);
  }
  test.require(writes >= 10, "the clients have hardly written");
  check_end(test, chosen);
}

/// An operation must be replicated when it arrives, and not with the next heartbeat.
void play_speed(const options& chosen) {
  tester test{3, chosen};
  auto& client = test.add_client();
  test.call(client, {verb::get, "x"});
  const auto began = test.cluster.elapsed();
  for (int i = 0; i < 1000; ++i)
    test.call(client, {verb::append, "x", "x " + std::to_string(i) + " y"});
  CHECK(test.cluster.elapsed() - began <= 1000 * 100ms / 3);
  test.call(client, {verb::get, "x"});
  check_end(test, chosen);
}

} // namespace

TEST_CASE("3A-1: one client") {
  play({.clients = 1}, without_snapshots);
}

TEST_CASE("3A-3: many clients") {
  play({}, without_snapshots);
}

TEST_CASE("3A-4: an unreliable network") {
  play({.is_unreliable = true}, without_snapshots);
}

TEST_CASE("3A-7: partitions, one client") {
  play({.clients = 1, .partitions = true}, without_snapshots);
}

TEST_CASE("3A-8: partitions, many clients") {
  play({.partitions = true}, without_snapshots);
}

TEST_CASE("3A-9: restarts, one client") {
  play({.clients = 1, .crashes = true}, without_snapshots);
}

TEST_CASE("3A-10: restarts, many clients") {
  play({.crashes = true}, without_snapshots);
}

TEST_CASE("3A-11: an unreliable network and restarts") {
  play({.is_unreliable = true, .crashes = true}, without_snapshots);
}

TEST_CASE("3A-12: restarts and partitions") {
  play({.crashes = true, .partitions = true}, without_snapshots);
}

TEST_CASE("3A-13: an unreliable network, restarts and partitions") {
  play({.is_unreliable = true, .crashes = true, .partitions = true}, without_snapshots);
}

TEST_CASE("3A-14: all that, with seven servers and shared keys") {
  play({.clients = 15, .servers = 7, .is_unreliable = true, .crashes = true, .partitions = true, .shares_keys = true},
       without_snapshots);
}

TEST_CASE("3B-4: snapshots and restarts, one client") {
  play({.clients = 1, .crashes = true}, with_snapshots);
}

TEST_CASE("3B-5: snapshots and restarts, many clients") {
  play({.clients = 20, .crashes = true}, with_snapshots);
}

TEST_CASE("3B-6: snapshots on an unreliable network") {
  play({.is_unreliable = true}, with_snapshots);
}

TEST_CASE("3B-7: snapshots, an unreliable network and restarts") {
  play({.is_unreliable = true, .crashes = true}, with_snapshots);
}

TEST_CASE("3B-8: snapshots, an unreliable network, restarts and partitions") {
  play({.is_unreliable = true, .crashes = true, .partitions = true}, with_snapshots);
}

TEST_CASE("3B-9: all that, with seven servers and shared keys") {
  play({.clients = 15, .servers = 7, .is_unreliable = true, .crashes = true, .partitions = true, .shares_keys = true},
       with_snapshots);
}

TEST_CASE("3A-2: operations are quick") {
  play_speed(without_snapshots);
}

TEST_CASE("3B-3: operations are quick with snapshots") {
  play_speed(with_snapshots);
}

// Each append is followed by a get. Without those, the checker would have to try too many orders.
TEST_CASE("3A-5: concurrent appends to one key on an unreliable network") {
  tester test{3, without_snapshots};
  make_unreliable(test.cluster);
  for (const char name : std::string{"abcde"})
    test.add_client().script = [name, step = 0]() mutable -> std::optional<operation> {
      if (++step > 20)
        return std::nullopt;
      return step % 2 == 0 ? operation{verb::get, "k"} : operation{verb::append, "k", name + std::to_string(step / 2)};
    };
  test.finish();
  CHECK(test.call(test.add_client(), {verb::get, "k"}).size() == 100);
  check_end(test, without_snapshots);
}

TEST_CASE("3A-6: only the majority of a partition serves, and the minority's operations end after it") {
  tester test{5, without_snapshots};
  auto& anywhere = test.add_client();
  test.call(anywhere, {verb::put, "1", "13"});
  auto majority = test.cluster.peers();
  const auto leader = test.cluster.leader();
  std::erase(majority, leader);
  const std::vector minority{leader, majority.back()};
  majority.pop_back();
  test.cluster.partition(minority);

  auto& outside = test.add_client(majority);
  auto& writer = test.add_client(minority);
  auto& reader = test.add_client(minority);
  test.call(outside, {verb::put, "1", "14"});
  CHECK(test.call(outside, {verb::get, "1"}) == "14");
  tester::begin(writer, {verb::put, "1", "15"});
  tester::begin(reader, {verb::get, "1"});
  CHECK_FALSE(test.play(1s, [&] { return !writer.open || !reader.open; }));
  CHECK(test.call(outside, {verb::get, "1"}) == "14");
  test.call(outside, {verb::put, "1", "16"});
  CHECK(test.call(outside, {verb::get, "1"}) == "16");

  test.cluster.heal();
  writer.servers = reader.servers = test.cluster.peers();
  CHECK(test.play(4s, [&] { return !writer.open && !reader.open; }));
  CHECK(test.call(anywhere, {verb::get, "1"}) == "15");
  check_end(test, without_snapshots);
}

TEST_CASE("3B-1: a server that was cut off catches up by a snapshot") {
  tester test{3, with_snapshots};
  const auto ids = test.cluster.peers();
  auto& anywhere = test.add_client();
  test.call(anywhere, {verb::put, "a", "A"});
  CHECK(test.call(anywhere, {verb::get, "a"}) == "A");

  test.cluster.partition({ids[2]});
  auto& first = test.add_client({ids[0], ids[1]});
  for (int i = 0; i < 250; ++i) // The course's 50 would fit into the limit without any snapshot.
    test.call(first, {verb::put, std::to_string(i), std::to_string(i)});
  test.play(1s);
  test.call(first, {verb::put, "b", "B"});
  check_logs(test, with_snapshots);

  test.cluster.partition({ids[1]});
  test.cluster.restart(ids[0]); // If it led, its replicator still had the entries in memory.
  auto& second = test.add_client({ids[0], ids[2]});
  test.call(second, {verb::put, "c", "C"});
  test.call(second, {verb::put, "d", "D"});
  CHECK(test.cluster.count_sent<troupe::install_snapshot>() > 0);
  auto& at_third = test.add_client({ids[2]});
  for (const auto* key : {"a", "b", "1", "49"})
    CHECK_FALSE(test.call(at_third, {verb::get, key}).empty());

  test.cluster.heal();
  test.call(anywhere, {verb::put, "e", "E"});
  for (const auto* key : {"c", "e", "1"})
    CHECK_FALSE(test.call(anywhere, {verb::get, key}).empty());
  check_end(test, with_snapshots);
}

TEST_CASE("3B-2: a snapshot has one number for each clerk, and not one for each request") {
  tester test{3, with_snapshots};
  auto& client = test.add_client();
  for (int i = 0; i < 400; ++i) {
    test.call(client, {verb::put, "x", std::to_string(i % 2)});
    REQUIRE(test.call(client, {verb::get, "x"}) == std::to_string(i % 2));
  }
  for (const auto id : test.cluster.peers())
    CHECK(test.cluster.status(id).snapshot_bytes <= 500);
  check_end(test, with_snapshots);
}

TEST_CASE("3X-1: the suite fails without the table of duplicates") {
  CHECK_THROWS_WITH(play({.is_unreliable = true}, {.snapshot_bytes = 0, .skips_duplicates = false}),
                    doctest::Contains{"not linearizable"});
}

TEST_CASE("3X-2: the suite fails without the barrier") {
  CHECK_THROWS_WITH(
      play({.clients = 15, .partitions = true, .shares_keys = true}, {.snapshot_bytes = 0, .uses_barrier = false}),
      doctest::Contains{"not linearizable"});
}

} // namespace kv
