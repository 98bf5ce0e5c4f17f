// The steps of an operator in a scripted cluster: members, transfers, disks and versions.
#include "troupe/scripted_cluster.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <random>
#include <sstream>

#include <unistd.h>

namespace operations_test {

using namespace troupe;
using namespace std::chrono_literals;
using change_kind = member_change::kind;
using ids = std::vector<peer_id>;

constexpr peer_id one{1}, two{2}, three{3}, four{4};

struct sum_1 {
  using messages = tags<tag<"add", int>, tag<"get", caf::get_atom>, tag<"note", std::string>>;
  int handle(int amount) { return value += amount; }
  [[nodiscard]] int handle(caf::get_atom) const { return value; }
  int handle(const std::string& /*note*/) { return value; }
  friend auto inspect(auto& f, sum_1& x) { return compat::fields(f, x, x.value); }
  int value = 0;
};

struct sum_2 {
  using version = state_version<2, sum_1>;
  using messages = sum_1::messages;
  static sum_2 convert(const sum_1& old) { return {old.value, 0}; }
  int handle(int amount) { return ++additions, value += amount; }
  [[nodiscard]] int handle(caf::get_atom) const { return value; }
  int handle(const std::string& /*note*/) { return value; }
  friend auto inspect(auto& f, sum_2& x) { return compat::fields(f, x, x.value, x.additions); }
  int value = 0;
  int additions = 0;
};

bool is_done(const change_result& result) {
  INFO(result.why);
  return result.what == change_result::kind::done;
}

peer_id follower_of(scripted_cluster& cluster) {
  const auto all = cluster.peers();
  return all[all[0] == cluster.leader() ? 1 : 0];
}

void check_all_have(replicated_cluster<sum_1>& cluster, int value) {
  cluster.advance(3s);
  for (const auto id : cluster.peers())
    CHECK(cluster.state(id).value == value);
}

TEST_CASE("A scripted cluster grows from one peer, and then removes its founder") {
  replicated_cluster<sum_1> cluster{{.peers = 1}};
  REQUIRE(cluster.request(5) == 5);
  REQUIRE(is_done(cluster.change_members({change_kind::add, two})));
  REQUIRE(is_done(cluster.change_members({change_kind::add, three})));
  CHECK(cluster.peers() == ids{one, two, three});
  REQUIRE(cluster.request(1) == 6);
  REQUIRE(is_done(cluster.change_members({change_kind::remove, one})));
  CHECK(cluster.peers() == ids{two, three});
  REQUIRE(cluster.request(1) == 7);
  check_all_have(cluster, 7);
  CHECK(cluster.applied(three).size() == 3);
  CHECK_FALSE(cluster.is_running(one));
  CHECK_THROWS_WITH(cluster.restart(one), doctest::Contains{"peer 1 is removed"});
  CHECK(cluster.request(1, cluster.connect()) == 8);

  REQUIRE(is_done(cluster.change_members({change_kind::add, one, {}, /*stays_learner=*/true})));
  CHECK(cluster.status(two).members.front().role == member_role::learner);
  check_all_have(cluster, 8);
  REQUIRE(is_done(cluster.change_members({change_kind::promote, one})));
  cluster.crash(two);
  cluster.advance(3s);
  CHECK(cluster.request(1) == 9);
}

TEST_CASE("A replaced disk gets a new service from the factory, and the leader's snapshot") {
  std::map<peer_id, std::string> texts;
  std::map<peer_id, int> snapshots;
  const auto keep_text = [&](service_actor::pointer self, peer_id id, const peer_handle& peer) {
    texts[id].clear();
    return service_actor::behavior_type{[&, self, id, peer](const applied_command& m) {
                                          texts[id] += m.command.view();
                                          self->send(peer, take_snapshot{m.index, shared_bytes{texts[id]}});
                                        },
                                        [&, id](const installed_snapshot& m) {
                                          texts[id] = m.state.view();
                                          ++snapshots[id];
                                        }};
  };
  const auto page = std::filesystem::temp_directory_path() / ("troupe-members-" + std::to_string(::getpid()));
  scripted_cluster cluster{
      [&](caf::actor_system& system, peer_id id, const peer_handle& peer) { return system.spawn(keep_text, id, peer); },
      {.diagram_file = page}};
  const auto lost = cluster.leader();
  REQUIRE(cluster.submit("a").is_answered());
  cluster.lose_disk(lost);
  CHECK_THROWS_WITH(cluster.restart(lost), doctest::Contains{"has lost its disk"});
  REQUIRE(cluster.submit("b").is_answered());
  cluster.advance(3s);
  REQUIRE(is_done(cluster.change_members({change_kind::replace, lost})));
  REQUIRE(is_done(cluster.change_members({change_kind::add, four})));
  cluster.advance(1s);
  for (const auto id : {lost, four}) {
    CHECK(texts[id] == "ab");
    CHECK(snapshots[id] == 1);
    CHECK(cluster.applied(id) == std::vector<std::string>{"a", "b"});
  }
  REQUIRE(is_done(cluster.transfer(lost)));
  CHECK(cluster.submit("c", lost).is_answered());

  static_cast<void>(cluster.report());
  std::stringstream diagram;
  diagram << std::ifstream{page}.rdbuf();
  std::filesystem::remove(page);
  for (const auto* words : {"\"nodes\":[1,2,3,4]", "gets an empty disk and a ticket", "add peer 4"})
    CHECK(diagram.str().contains(words));
}

TEST_CASE("A scripted change or transfer reports what became of it") {
  replicated_cluster<sum_1> cluster;
  const auto first = cluster.leader(), other = follower_of(cluster);
  CHECK(is_done(cluster.change_members({change_kind::promote, first})));
  CHECK(cluster.change_members({change_kind::add, other}).why.contains("is a member already"));
  CHECK(cluster.change_members({change_kind::remove, peer_id{7}}).why.contains("is no member"));
  CHECK(cluster.change_members({change_kind::replace, first}, first).why.contains("cannot replace itself"));
  CHECK_THROWS_WITH(cluster.change_members({change_kind::add, peer_id{7}}), doctest::Contains{"next new one is 4"});
  CHECK(cluster.transfer(first, other).what == change_result::kind::not_done);

  const auto began = cluster.elapsed();
  const auto adding = cluster.begin_change_members({change_kind::add, four}, first);
  const auto handing = cluster.begin_transfer(other, first);
  CHECK(cluster.elapsed() == began);
  CHECK_FALSE(adding.is_ready());
  cluster.crash(first);
  REQUIRE(cluster.run_until([&] { return adding.is_ready() && handing.is_ready(); }, 1ms));
  CHECK(adding.get().what == change_result::kind::unknown);
  CHECK(handing.get().what == change_result::kind::unknown);
  CHECK_FALSE(cluster.is_running(four));
  CHECK(cluster.transfer(other, first).why.contains("is down"));
  cluster.restart(first);
  REQUIRE(is_done(cluster.change_members({change_kind::add, four})));

  const auto leader = cluster.leader(), cut_off = follower_of(cluster);
  cluster.partition({cut_off});
  CHECK_FALSE(is_done(cluster.transfer(cut_off)));
  CHECK(cluster.request(1) == 1);
  cluster.heal();
  cluster.advance(3s);
  CHECK(is_done(cluster.transfer(cut_off)));
  CHECK(cluster.leader() == cut_off);
  CHECK(is_done(cluster.transfer(leader)));
  CHECK(is_done(cluster.change_members({change_kind::remove, leader}, leader)));
}

TEST_CASE("A scripted disk is slow, or full") {
  replicated_cluster<sum_1> cluster;
  const auto time_of_command = [&] {
    const auto began = cluster.elapsed();
    REQUIRE(cluster.request(1));
    return cluster.elapsed() - began;
  };
  for (const auto id : cluster.peers())
    cluster.slow_disk(id, 100ms);
  CHECK(time_of_command() >= 100ms);
  for (const auto id : cluster.peers())
    cluster.slow_disk(id, 0ms);
  cluster.advance(1s);
  CHECK(time_of_command() < 20ms);

  for (const auto id : cluster.peers())
    cluster.fill_disk(id);
  int notes = 0;
  while (notes < 1000 && cluster.request(std::string(1000, 'x')))
    ++notes;
  CHECK(notes <= 130);
  cluster.advance(3s);
  CHECK(cluster.request(caf::get_atom_v) == 2);
  CHECK_FALSE(cluster.request(1));
  for (const auto id : cluster.peers())
    cluster.free_disk(id);
  cluster.advance(3s);
  CHECK(cluster.request(1) == 3);
}

TEST_CASE("A scripted cluster upgrades peer by peer, and goes back only until the switch") {
  replicated_cluster<sum_2> cluster{machine_of<sum_1>};
  REQUIRE(cluster.request(5) == 5);
  cluster.restart(one, machine_of<sum_2>);
  cluster.restart(two, machine_of<sum_2>);
  cluster.advance(3s);
  REQUIRE(cluster.request(1) == 6);
  CHECK(cluster.status(one).version == 1);
  CHECK_THROWS_WITH(static_cast<void>(cluster.state(three)), doctest::Contains{"runs another version"});
  cluster.restart(two, machine_of<sum_1>);
  cluster.restart(three, machine_of<sum_2>);
  cluster.advance(3s);
  CHECK(cluster.state<sum_1>(two).value == 6);
  CHECK(cluster.status(three).version == 1);

  cluster.restart(two, machine_of<sum_2>);
  cluster.advance(3s);
  REQUIRE(cluster.request(1) == 7);
  REQUIRE(is_done(cluster.change_members({change_kind::add, four})));
  cluster.advance(1s);
  for (const auto id : cluster.peers())
    CHECK(cluster.state(id).additions == 1);
  CHECK_THROWS_WITH(cluster.restart(two, machine_of<sum_1>), doctest::Contains{"needs program version 2"});
  CHECK_FALSE(cluster.is_running(two));
  cluster.restart(two, machine_of<sum_2>);
  CHECK(cluster.request(1) == 8);
  CHECK_THROWS_AS(cluster.restart(two, [](caf::actor_system&, peer_id, const peer_handle&) { return service_actor{}; }),
                  std::invalid_argument);
}

TEST_CASE("A scripted service is upgraded to one that takes batches") {
  std::string seen;
  const auto ignore_snapshot = [](const installed_snapshot&) {};
  const auto single = [&] { return service_actor::behavior_type{[](const applied_command&) {}, ignore_snapshot}; };
  const auto batched = [&] {
    return batch_service_actor::behavior_type{[&](const applied_commands& batch) {
                                                for (const auto& [index, term, command] : batch)
                                                  seen += command;
                                              },
                                              ignore_snapshot};
  };
  scripted_cluster cluster{
      [&](caf::actor_system& system, peer_id, const peer_handle&) { return system.spawn(single); }};
  REQUIRE(cluster.submit("a").is_answered());
  cluster.restart(one, [&](caf::actor_system& system, peer_id, const peer_handle&) { return system.spawn(batched); });
  cluster.advance(3s);
  REQUIRE(cluster.submit("b").is_answered());
  cluster.advance(1s);
  CHECK(seen == "ab");
}

/// Takes one random step of an operator, or causes one fault.
void disturb(replicated_cluster<sum_1>& cluster, std::mt19937_64& dice) {
  const auto members = cluster.peers();
  const auto any = members[dice() % members.size()], at = members[dice() % members.size()];
  const peer_id some_id{1 + dice() % 4};
  switch (dice() % 9) {
  case 0: static_cast<void>(cluster.begin_change_members({change_kind::add, some_id}, at)); break;
  case 1: static_cast<void>(cluster.begin_change_members({change_kind::remove, any}, at)); break;
  case 2: static_cast<void>(cluster.begin_change_members({change_kind::replace, any}, at)); break;
  case 3: static_cast<void>(cluster.begin_transfer(any, at)); break;
  case 4: cluster.restart(any); break;
  case 5: cluster.partition({any}); break;
  case 6: cluster.lose_messages(static_cast<unsigned>(dice() % 20)); break;
  default: cluster.heal();
  }
}

TEST_CASE("Changes of members under faults lose no answered command, and a seed repeats its run") {
  const auto play = [](std::uint64_t seed) {
    scripted_options options{.seed = seed};
    options.options.snapshots.log_entries = 20;
    replicated_cluster<sum_1> cluster{options};
    INFO(cluster.report());
    std::mt19937_64 dice{seed};
    std::vector<pending_reply<caf::expected<int>>> replies;
    for (int step = 0; step < 60; ++step) {
      disturb(cluster, dice);
      replies.push_back(cluster.begin_request(1, cluster.peers().front()));
      cluster.advance(dice() % 2 == 0 ? dice() % 10 * 1ms : dice() % 1500 * 1ms);
    }
    cluster.heal();
    cluster.lose_messages(0);
    cluster.advance(30s);
    const auto total = cluster.request(caf::get_atom_v);
    REQUIRE(total);
    CHECK(*total >= std::ranges::count_if(replies, [](const auto& each) { return each.is_ready() && each.get(); }));
    check_all_have(cluster, *total);
    return cluster.count_sent<append_entries>();
  };
  const auto* seeds = std::getenv("TROUPE_SEEDS");
  for (std::uint64_t seed = 1; seed <= (seeds != nullptr ? std::stoull(seeds) : 10); ++seed)
    play(seed);
  CHECK(play(1) == play(1));
}

} // namespace operations_test
