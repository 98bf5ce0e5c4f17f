// The scenarios of the course's labs 4A and 4B. Each of 4B ends with a check of the clerks' history.
#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "tester.hpp"

#include <doctest/doctest.h>

#include <cstdio>
#include <random>
#include <ranges>

namespace shards {

namespace {

using troupe::peer_id;
using group_list = std::vector<group_number>;

void print_statistics(tester& test, std::size_t operations) {
  std::size_t peers = 0;
  unsigned long long requests = 0;
  for (auto& [name, each] : test.clusters) {
    peers += each.peers().size();
    requests += each.count_sent<troupe::append_entries>();
  }
  if (std::getenv("TROUPE_STATISTICS") != nullptr)
    std::printf("passed: %6.1f s %2zu peers %6llu RPCs %5zu operations\n", test.world.elapsed() / 1ms / 1000.0, peers,
                requests, operations);
}

// -- 4A --------------------------------------------------------------------------------------------------------------

/// The latest configuration must have exactly these groups, and balance its shards among them.
configuration check_groups(tester& test, group_list expected) {
  auto latest = test.ask(query{});
  std::ranges::sort(expected);
  REQUIRE(std::ranges::equal(std::views::keys(latest.groups), expected));
  std::vector<std::ptrdiff_t> loads;
  for (const auto each : expected) {
    CHECK(latest.groups.at(each) == servers_of(std::to_string(each)));
    loads.push_back(std::ranges::count(latest.owners, each));
  }
  for (const auto each : latest.owners)
    CHECK((expected.empty() ? each == 0 : latest.groups.contains(each)));
  CHECK((loads.empty() || std::ranges::max(loads) - std::ranges::min(loads) <= 1));
  return latest;
}

/// No shard may move between two groups that are in both configurations. Returns how many shards have moved.
std::size_t check_moves(const configuration& before, const configuration& after) {
  std::size_t moved = 0;
  for (const auto [from, to] : std::views::zip(before.owners, after.owners)) {
    moved += from != to ? 1 : 0;
    CHECK((from == to || !after.groups.contains(from) || !before.groups.contains(to)));
  }
  return moved;
}

/// Ten clerks make their changes at the same time. `changes_of(i)` returns those of clerk i, in order.
void change_together(tester& test, const std::function<std::vector<change>(group_number)>& changes_of) {
  std::vector<caf::actor> clerks(10);
  std::ranges::generate(clerks, [&] { return test.add_clerk(); });
  for (std::size_t step = 0; step < changes_of(0).size(); ++step) {
    std::vector<std::shared_ptr<std::optional<configuration>>> replies(10);
    for (group_number i = 0; i < 10; ++i)
      replies[i] = test.begin<configuration>(changes_of(i)[step], clerks[i]);
    const auto has_come = [](const auto& reply) { return reply->has_value(); };
    REQUIRE(test.world.run_until([&] { return std::ranges::all_of(replies, has_come); }, 60s));
  }
}

group_list ten_groups(group_number first, group_number step) {
  group_list all;
  for (group_number i = 0; i < 10; ++i)
    all.push_back(first + i * step);
  return all;
}

void print_changes(tester& test) {
  print_statistics(test, test.ask(query{}).number);
}

TEST_CASE("4A-1: groups join and leave, shards move, and old configurations stay") {
  tester test{0};
  INFO(test.world.report());
  std::vector seen{check_groups(test, {})};
  test.join({1});
  seen.push_back(check_groups(test, {1}));
  test.join({2});
  seen.push_back(check_groups(test, {1, 2}));
  test.leave({1});
  seen.push_back(check_groups(test, {2}));
  test.leave({2});
  seen.push_back(check_groups(test, {}));

  auto& controller = test.cluster("controller");
  for (const auto id : controller.peers()) {
    controller.crash(id);
    for (const auto& each : seen)
      CHECK(test.ask(query{each.number}) == each);
    controller.restart(id);
  }

  auto last = test.join({503, 504});
  for (std::uint32_t shard = 0; shard < shard_count; ++shard) {
    const auto next = test.ask(change{.moves = {{shard, shard < 5 ? 503 : 504}}});
    CHECK(next.number > std::exchange(last, next).number);
  }
  CHECK(test.ask(query{}).owners == group_list{503, 503, 503, 503, 503, 504, 504, 504, 504, 504});
  test.leave({503, 504});

  change_together(test, [](group_number i) {
    return std::vector{joining({10 * i + 1100}), joining({10 * i + 100}), change{.leaving = {10 * i + 1100}}};
  });
  last = check_groups(test, ten_groups(100, 10));
  for (group_number each = 11; each <= 15; ++each)
    CHECK(check_moves(last, test.join({each})) == 0);
  for (group_number each = 11; each <= 15; ++each)
    CHECK(check_moves(last, test.leave({each})) == 0);
  print_changes(test);
}

TEST_CASE("4A-2: a join and a leave move as few shards as possible") {
  tester test{0};
  INFO(test.world.report());
  test.join({1});
  const auto two = test.join({2});
  const auto three = test.join({3});
  CHECK(check_moves(two, three) <= 4);
  CHECK(check_moves(three, test.leave({1})) <= 4);
  check_groups(test, {2, 3});
  print_changes(test);
}

TEST_CASE("4A-3: several groups join and leave at once, and all servers agree") {
  tester test{0};
  INFO(test.world.report());
  test.join({1, 2});
  check_groups(test, {1, 2});
  test.join({3});
  check_groups(test, {1, 2, 3});
  test.leave({1, 3});
  check_groups(test, {2});
  test.leave({2});

  change_together(test, [](group_number i) {
    return std::vector{joining({1000 + i, 2000 + i, 3000 + i}), change{.leaving = {2000 + i, 3000 + i}}};
  });
  const auto ten = check_groups(test, ten_groups(1000, 1));
  CHECK(check_moves(ten, test.join({11, 12, 13, 14, 15})) == 0);
  CHECK(check_moves(ten, test.leave({11, 12, 13, 14, 15})) == 0);

  const auto latest = test.ask(query{});
  auto& controller = test.cluster("controller");
  for (const auto id : controller.peers())
    CHECK(test.ask(query{}, test.add_clerk(server_names{"controller/" + std::to_string(id.value())})) == latest);
  controller.crash(controller.leader());
  CHECK(test.ask(query{}) == latest);
  print_changes(test);
}

// -- 4B --------------------------------------------------------------------------------------------------------------

/// Three groups, and the value that each key must have.
struct store : tester {
  explicit store(std::size_t snapshot_bytes, bool is_unreliable = false)
      : store{options{snapshot_bytes}, is_unreliable} {}
  store(const options& with, bool is_unreliable) : tester{3, with} { set_unreliable(is_unreliable); }

  void set_unreliable(bool is_unreliable) {
    for (auto& [name, each] : clusters) {
      each.lose_messages(is_unreliable ? 10 : 0);
      each.reorder_messages(is_unreliable ? 26ms : 0ms);
    }
  }

  std::string text(std::size_t bytes) {
    std::string made(bytes, ' ');
    std::ranges::generate(made, [&] { return static_cast<char>('a' + dice() % 26); });
    return made;
  }

  void put(const std::string& key, const std::string& value) { call({verb::put, key, values[key] = value}); }
  void put_keys(int count, std::size_t bytes = 20) {
    for (int i = 0; i < count; ++i)
      put(std::to_string(i), text(bytes));
  }
  void check(const std::string& key) { require(call({verb::get, key}) == values.at(key), "key " + key + " is wrong"); }
  void check_all() {
    for (const auto& [key, value] : values)
      check(key);
  }
  void append(const std::string& key) {
    const auto more = text(5);
    call({verb::append, key, more});
    values.at(key) += more;
  }
  void check_and_append() {
    for (const auto& [key, value] : values) {
      check(key);
      append(key);
    }
  }

  /// Without `id`, these two take all servers of the groups.
  void crash(const group_list& groups, peer_id id = {}) {
    for_servers(groups, id, [](auto& its, peer_id each) { its.crash(each); });
  }
  void restart(const group_list& groups, peer_id id = {}) {
    for_servers(groups, id, [](auto& its, peer_id each) { its.restart(each); });
  }
  void for_servers(const group_list& groups, peer_id only, const auto& act) {
    for (const auto group : groups)
      for (const auto id : cluster(group).peers())
        if (only == troupe::nobody || id == only)
          act(cluster(group), id);
  }

  /// One client for each key appends to it, until `stop_clients`.
  void start_appending(troupe::duration pause) {
    for (auto& [key, value] : values)
      start(
          [this, &key, &value]() -> std::optional<operation> {
            const auto more = text(3);
            value += is_stopping ? "" : more;
            return is_stopping ? std::nullopt : std::optional{operation{verb::append, key, more}};
          },
          pause);
  }
  /// Ten clients share all keys, until `stop_clients`.
  void start_mixing(troupe::duration pause) {
    for (int i = 0; i < 10; ++i)
      start(
          [this]() -> std::optional<operation> {
            const auto roll = dice() % 100;
            const auto what = roll < 50 ? verb::append : roll < 55 ? verb::put : verb::get;
            const operation next{what, std::to_string(dice() % 10), what == verb::get ? "" : text(5)};
            return is_stopping ? std::nullopt : std::optional{next};
          },
          pause);
  }
  void stop_clients() {
    is_stopping = true;
    finish();
  }

  /// A log may have eight times the bytes that make a snapshot due. No command has fewer bytes than these.
  void check_logs() {
    constexpr std::size_t least_command_bytes = 15;
    world.advance(1s);
    for_servers(all, {}, [&](auto& its, peer_id id) {
      const auto state = its.is_running(id) ? its.status(id) : troupe::peer_state{};
      if (chosen.snapshot_bytes == 0)
        CHECK(state.snapshot_bytes == 0);
      else // A new leader's no-op is no command, and so makes no snapshot due.
        CHECK((state.last - state.log_start) <= 8 * chosen.snapshot_bytes / least_command_bytes + state.term.value());
    });
  }

  void check_end() {
    const auto operations = check_history();
    check_logs();
    print_statistics(*this, operations);
  }

  const group_list all{100, 101, 102};
  std::map<std::string, std::string> values;
  std::mt19937_64 dice{chosen_seed()};
  bool is_stopping = false;
};

/// Ten clerks each get one key. Only five may finish.
void check_that_half_finish(store& test, const std::string& controller) {
  for (const auto& [key, value] : test.values)
    test.start(operation{verb::get, key}, test.add_clerk(servers_of(controller)));
  test.world.advance(5s);
  test.require(test.running() == 5, std::to_string(10 - test.running()) + " gets have finished, and not 5");
}

TEST_CASE("4B-1: a group that is down takes only its own shards with it") {
  store test{0};
  test.join({100});
  test.join({101});
  test.put_keys(10);
  test.check_all();
  test.crash({101});
  check_that_half_finish(test, "controller");
  test.restart({101});
  test.finish();
  test.check_all();
  test.check_end();
}

TEST_CASE("4B-2: a group refuses the shards of another") {
  store test{0};
  test.join({100});
  test.join({101});
  test.put_keys(10);
  test.check_all();
  test.add_controller("outdated");
  test.join({100}, test.add_clerk(servers_of("outdated")));
  check_that_half_finish(test, "outdated");
  test.check_end();
}

TEST_CASE("4B-3: the data move when a group joins and when one leaves") {
  store test{0};
  test.join({100});
  test.put_keys(10);
  test.check_all();
  test.join({101});
  test.check_and_append();
  test.leave({100});
  test.check_and_append();
  test.check_logs();
  test.crash({100});
  test.check_all();
  test.check_end();
}

TEST_CASE("4B-4: snapshots hold the shards and their moves") {
  store test{1000};
  test.join({100});
  test.put_keys(30);
  test.check_all();
  test.join({101}), test.join({102}), test.leave({100});
  test.check_and_append();
  test.leave({101}), test.join({100});
  test.check_and_append();
  test.world.advance(1s);
  test.check_all();
  test.check_logs();
  test.crash(test.all);
  test.restart(test.all);
  test.check_all();
  test.check_end();
}

TEST_CASE("4B-5: servers miss configurations") {
  store test{1000};
  test.join({100});
  test.put_keys(10);
  test.check_all();
  test.join({101});
  test.crash(test.all, peer_id{1});
  test.join({102}), test.leave({101}), test.leave({100});
  test.check_and_append();
  test.join({101});
  test.check_and_append();
  test.restart(test.all, peer_id{1});
  test.check_and_append();
  test.world.advance(2s);
  test.crash(test.all, peer_id{2});
  test.join({100}), test.leave({102});
  test.check_and_append();
  test.restart(test.all, peer_id{2});
  test.check_all();
  test.check_end();
}

TEST_CASE("4B-6: clients append while shards move and all groups crash") {
  store test{100};
  test.join({100});
  test.put_keys(10, 5);
  test.start_appending(10ms);
  test.world.advance(150ms), test.join({101});
  test.world.advance(500ms), test.join({102});
  test.world.advance(500ms), test.leave({100});
  for (const auto each : test.all)
    test.crash({each}), test.world.advance(100ms);
  test.leave({102});
  test.world.advance(100ms), test.restart(test.all);
  test.world.advance(100ms), test.join({100}), test.leave({101});
  test.world.advance(500ms), test.join({101});
  test.world.advance(1s);
  test.stop_clients();
  test.check_all();
  test.check_end();
}

TEST_CASE("4B-7: clients append while groups come and go") {
  store test{0};
  test.join({101}), test.join({100}), test.join({102});
  test.put_keys(10, 1);
  test.start_appending(50ms);
  test.leave({100}), test.leave({102});
  test.world.advance(3s), test.join({100}), test.join({102}), test.leave({101});
  test.world.advance(3s), test.join({101}), test.leave({100}), test.leave({102});
  test.world.advance(3s), test.crash({101, 102});
  test.world.advance(1s), test.restart({101, 102});
  test.world.advance(2s);
  test.stop_clients();
  test.check_all();
  test.check_end();
}

TEST_CASE("4B-8: clients append while all groups restart again and again") {
  store test{300};
  test.join({100});
  test.put_keys(10, 1);
  test.start_appending(20ms); // The course's calls take about that long, and ours a tenth of it.
  const auto pause = [&] { test.world.advance(test.dice() % 900 * 1ms); };
  for (const auto end = test.world.elapsed() + 12s; test.world.elapsed() < end;) {
    test.join({102}), test.join({101}), pause();
    test.crash(test.all), test.restart(test.all), pause();
    test.leave({101}), test.leave({102}), pause();
  }
  test.world.advance(2s);
  test.stop_clients();
  test.check_all();
  test.check_end();
}

TEST_CASE("4B-9: shards move over an unreliable network") {
  store test{100, true};
  test.join({100});
  test.put_keys(10, 5);
  test.join({101}), test.join({102}), test.leave({100});
  test.check_and_append(), test.check_and_append();
  test.join({100}), test.leave({101});
  test.check_all(), test.check_all();
  test.check_end();
}

void move_shards_around(store& test) {
  test.world.advance(150ms), test.join({101});
  test.world.advance(500ms), test.join({102});
  test.world.advance(500ms), test.leave({100});
  test.world.advance(500ms), test.leave({101});
  test.world.advance(500ms), test.join({101}), test.join({100});
  test.world.advance(2s);
}

TEST_CASE("4B-10: clients append while shards move over an unreliable network") {
  store test{100, true};
  test.join({100});
  test.put_keys(10, 5);
  test.start_appending({});
  move_shards_around(test);
  test.set_unreliable(false);
  test.stop_clients();
  test.check_all();
  test.check_end();
}

TEST_CASE("4B-11: clients that share keys are linearizable over an unreliable network") {
  store test{100, true};
  test.join({100});
  test.put_keys(10, 5);
  test.start_mixing({});
  move_shards_around(test);
  test.set_unreliable(false);
  test.stop_clients();
  test.check_end();
}

TEST_CASE("4B-12: a group deletes the shards that it has given away") {
  store test{1};
  test.join({100});
  test.put_keys(30, 1000);
  const auto wait_and_check = [&](troupe::duration span) {
    test.world.advance(span);
    for (const auto* key : {"0", "1", "2"})
      test.check(key);
  };
  for (int round = 0; round < 2; ++round) {
    test.join({101}), test.leave({100}), test.join({102}), wait_and_check(3s);
    test.leave({101}), test.join({100}), test.leave({102}), wait_and_check(3s);
  }
  test.join({101}), test.join({102});
  for (int i = 0; i < 3; ++i)
    wait_and_check(1s);

  // Three servers have each value, with its key. Each of the nine also has a configuration and a snapshot's header.
  constexpr std::size_t bound = 3 * 30 * (1000 + 10) + 9 * 600;
  std::size_t stored = 0;
  test.for_servers(test.all, {}, [&](auto& its, peer_id id) {
    const auto state = its.status(id);
    stored += state.snapshot_bytes;
    CHECK(state.last == state.log_start);
  });
  CHECK(stored <= bound);
  test.check_all();
  test.check_end();
}

/// Group 100 is down, so group 101 never gets its shards. The keys of `owner` in `before` must serve nonetheless.
void check_keys_of(store& test, group_number owner, const configuration& before) {
  test.world.advance(1s);
  for (const auto& [key, value] : test.values)
    if (before.owners[shard_of(key)] == owner) {
      test.check(key);
      test.append(key);
      test.check(key);
    }
  test.check_end();
}

TEST_CASE("4B-13: a group serves its own shards while it waits for others") {
  store test{100, true};
  test.join({100});
  test.put_keys(10);
  const auto before = test.join({101});
  test.world.advance(1s);
  test.put_keys(10);
  test.crash({100});
  test.leave({100});
  check_keys_of(test, 101, before);
}

TEST_CASE("4B-14: a group serves each shard as soon as it has arrived") {
  store test{100, true};
  const auto before = test.join(test.all);
  test.world.advance(1s);
  test.put_keys(10);
  test.crash({100});
  test.leave({100, 102});
  check_keys_of(test, 102, before);
}

TEST_CASE("4X-3: a join with another group's servers loses nothing, and can be corrected") {
  store test{1};
  test.join({100});
  test.put_keys(10);
  test.ask(change{.joining = {{102, servers_of("101")}}});
  test.world.advance(2s);
  test.join({102});
  test.check_all();
  test.check_end();
}

TEST_CASE("4X-4: clerks wait for disks that are slower than their first timeout") {
  store test{1000};
  test.join({100});
  test.for_servers(test.all, {}, [](auto& its, peer_id id) { its.slow_disk(id, 300ms); });
  test.put_keys(2);
  test.join({101});
  test.check_all();
  test.check_history();
}

/// All shards move once a second, while replies get lost.
void play_flaw(const options& flawed) {
  store test{flawed, true};
  test.join({100});
  test.start_mixing({});
  for (group_number i = 1; i <= 30; ++i) {
    auto swap = joining({100 + i % 2});
    swap.leaving = {101 - i % 2};
    test.ask(swap);
    test.world.advance(1s);
  }
  test.set_unreliable(false);
  test.stop_clients();
  test.check_history();
}

TEST_CASE("4X-1: the suite fails if a shard moves without its table of duplicates") {
  play_flaw({});
  CHECK_THROWS_WITH(play_flaw({.moves_duplicates = false}), doctest::Contains{"not linearizable"});
}

TEST_CASE("4X-2: the suite fails if a group serves a shard that it has given away") {
  CHECK_THROWS_WITH(play_flaw({.checks_owner = false}), doctest::Contains{"not linearizable"});
}

} // namespace

} // namespace shards
