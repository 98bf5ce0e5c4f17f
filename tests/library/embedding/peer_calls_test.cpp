// What the first program uses: `node_config::of`, `node_system`, and the course's calls as members of `durable_peer`.
#include "tests/library/embedding/durable_hosts.hpp"

#include <caf/io/middleman.hpp>

#include <algorithm>
#include <array>
#include <set>
#include <thread>
#include <type_traits>

namespace troupe::embedding::durable {

TEST_CASE("node_config::of numbers the addresses from 1, and the start refuses an id without one") {
  const scratch_directory disk;
  const auto config = node_config::of(2, disk / "2", {"127.0.0.1:1", "127.0.0.1:2"});
  CHECK(config.id == peer_id{2});
  CHECK(config.data_directory == disk / "2");
  CHECK(config.peers == std::map<peer_id, std::string>{{peer_id{1}, "127.0.0.1:1"}, {peer_id{2}, "127.0.0.1:2"}});

  node_system system;
  const caf::scoped_actor service{system};
  const auto start_as = [&](std::uint64_t id) {
    static_cast<void>(make(system, node_config::of(id, disk / "2", free_addresses(1)), service));
  };
  CHECK_THROWS_WITH(start_as(0), doctest::Contains{"id is 0"});
  CHECK_THROWS_WITH(start_as(2), doctest::Contains{"peers does not name this node"});
}

TEST_CASE("node_config::of takes a program's arguments, and answers bad ones with a usage line") {
  const auto parse = [](std::vector<const char*> words) {
    words.insert(words.begin(), "bin/first");
    return node_config::of(static_cast<int>(words.size()), words.data());
  };
  const auto config = parse({"2", "data", "a:1", "b:2"});
  CHECK(config.id == peer_id{2});
  CHECK(config.data_directory == "data");
  CHECK(config.peers.at(peer_id{2}) == "b:2");
  for (const auto* id : {"0", "3", "-1", "1x", "", "--help"})
    CHECK_THROWS_WITH(parse({id, "data", "a:1", "b:2"}), doctest::Contains{"usage: first ID DIR"});
  CHECK_THROWS_AS(parse({"1", "data"}), std::invalid_argument);
  CHECK_THROWS_AS(parse({"1", "a:1", "b:2"}), std::invalid_argument);
  for (const auto* directory : {"7", "./a:1", "my data"})
    CHECK(parse({"1", directory, "a:1"}).data_directory == directory);
}

TEST_CASE("A node_system has the settings of a node, and loads only the modules that it names") {
  const node_system plain;
  CHECK_FALSE(plain.has_middleman());
  const auto settings = caf::deep_to_string(plain.config().content);
  CHECK(settings.c_str() == doctest::Contains{"sharing"});
  CHECK(settings.c_str() == doctest::Contains{"200"});
  CHECK(node_system<caf::io::middleman>{}.has_middleman());
}

TEST_CASE("A start_reply binds as index, term and is_leader, by value or by reference") {
  start_reply reply{log_index{7}, term_number{2}, true};
  auto [index, term, is_leader] = reply;
  static_assert(std::is_same_v<decltype(index), log_index>);
  CHECK((index == log_index{7} && term == term_number{2} && is_leader));
  const auto& [same_index, same_term, same_is_leader] = reply;
  CHECK((&same_index == &reply.index && &same_term == &reply.term && &same_is_leader == &reply.is_leader));
}

TEST_CASE_FIXTURE(hosts<1>, "Members: a service that blocks starts, asks and offers a snapshot while it handles one") {
  auto* raft = &owners[0].emplace(make(system, configs[0], inboxes[0]));
  REQUIRE(raft->wait_for_leader(patience) == peer_id{1});
  const auto first = raft->start("a");
  REQUIRE(first.is_leader);
  start_reply second;
  inboxes[0]->receive([&](const applied_command& m) {
    CHECK((m.index == first.index && m.term == first.term));
    second = raft->start("b");
    CHECK(raft->state().last == second.index);
    raft->snapshot(m.index, "A");
  });
  CHECK(next(0) == at(second.index, "b"));
  REQUIRE(eventually([&] { return raft->state().snapshot == first.index; }));
  CHECK(raft->start(std::string(configs[0].options.limits.proposal_bytes, 'x')).refused == refusal::too_large);

  owners[0].reset();
  owners[0] = make(system, configs[0], inboxes[0]);
  CHECK(next(0) == "snapshot " + at(first.index, "A"));
  CHECK(next(0) == at(second.index, "b"));
}

TEST_CASE_FIXTURE(hosts<3>, "Members: a follower refuses start, and names its leader") {
  open_passing(0);
  CHECK(owners[0]->start("early").refused == refusal::no_leader);
  CHECK_FALSE(owners[0]->state().waits_for.empty());
  open_passing(1);
  open_passing(2);
  const auto leader = await_leader();
  const auto other = leader.value() % 3;
  auto& follower = *owners[other];
  REQUIRE(follower.wait_for_leader(patience) == leader);
  const auto refused = follower.start("x");
  CHECK((!refused.is_leader && refused.refused == refusal::no_leader));
  const auto known = follower.state();
  CHECK((known.role == "follower" && known.leader == leader));

  start_all_reply started;
  test->request(owners[leader.value() - 1]->starter(), patience, start_all{{shared_bytes{"a"}, shared_bytes{"b"}}})
      .receive([&](const start_all_reply& m) { started = m; }, [](const caf::error&) {});
  REQUIRE(started.count == 2);
  CHECK(next(other) == at(started.first, "a"));
  CHECK(next(other) == at(started.first + 1, "b"));
  test->request(follower.controls(), patience, read_barrier{})
      .receive([&](const barrier_reply& m) { CHECK(m.index == started.first + 1); },
               [](const caf::error&) { FAIL("the barrier has failed"); });
  follower.snapshot(started.first, "A");
  CHECK(eventually([&] { return follower.state().snapshot == started.first; }));
}

TEST_CASE_FIXTURE(hosts<1>, "Members: threads start commands until the peer stops, and each is refused from then on") {
  const auto peer = open_passing(0);
  auto& raft = *owners[0];
  REQUIRE(raft.wait_for_leader(patience) == peer_id{1});
  std::array<std::vector<log_index>, 4> accepted;
  std::vector<std::jthread> threads;
  threads.reserve(accepted.size());
  for (auto& own : accepted)
    threads.emplace_back([&raft, &own] {
      for (start_reply reply; reply.refused != refusal::stopped && raft.state().role != "stopped";)
        if ((reply = raft.start("x")).is_leader)
          own.push_back(reply.index);
    });
  CHECK(eventually([&] { return raft.state().applied > log_index{200}; }));
  caf::anon_send(peer, stop_peer{});
  threads.clear();
  std::set<log_index> indices;
  for (const auto& own : accepted)
    CHECK(std::ranges::all_of(own, [&](log_index each) { return indices.insert(each).second; }));
  CHECK(indices.size() >= 200);

  await_end(peer);
  const auto late = raft.start("late");
  CHECK((!late.is_leader && late.refused == refusal::stopped));
  CHECK(raft.state().role == "stopped");
  raft.snapshot(log_index{2}, "ignored");
  CHECK(reported_end({}).empty());
}

} // namespace troupe::embedding::durable
