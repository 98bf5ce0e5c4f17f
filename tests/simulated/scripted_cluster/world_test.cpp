// Several scripted clusters in one world.
#include "troupe/scripted_cluster.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <stdexcept>

namespace world_test {

using namespace troupe;
using namespace std::chrono_literals;

constexpr peer_id one{1}, two{2};

/// Two clusters. A command makes the service of its leader send it to peer 1 of `west`.
struct two_clusters {
  explicit two_clusters(std::uint64_t seed = 1) : world{seed} {}

  caf::behavior serve(caf::event_based_actor* self, peer_id id) {
    const auto far = world.service("west", one);
    self->set_error_handler([](caf::error&) {});
    self->attach_functor([far] { caf::anon_send(far, std::string{"last words"}); });
    return {[=, this](const applied_command& m) {
              const std::string text{m.command.view()};
              if (text == "throw")
                throw std::runtime_error{"a bad command"};
              if (id != two)
                return;
              if (text == "later")
                return void(self->delayed_send(far, 1s, text));
              self->request(far, 1s, text)
                  .then([this](const std::string& reply) { replies.push_back(reply); },
                        [this](const caf::error& why) {
                          replies.emplace_back(why == caf::sec::request_timeout ? "timeout" : "down");
                        });
            },
            [](const installed_snapshot&) {},
            [this](const std::string& text) { return received.emplace_back(text) + '!'; }};
  }

  /// Peer 2 of `east` sends it. Returns the reply.
  std::string call(const std::string& text) {
    const auto before = replies.size();
    REQUIRE(east.submit(text).is_answered());
    REQUIRE(world.run_until([&] { return replies.size() > before; }, 5s));
    return replies.back();
  }

  std::vector<std::string> received;
  std::vector<std::string> replies;
  scripted_world world;
  scripted_cluster::service_factory factory = [this](caf::actor_system& system, peer_id id, const peer_handle&) {
    return caf::actor_cast<service_actor>(
        system.spawn([this, id](caf::event_based_actor* self) { return serve(self, id); }));
  };
  scripted_cluster east{factory, {.world = &world, .name = "east"}};
  std::optional<scripted_cluster> west{std::in_place, factory, scripted_options{.world = &world, .name = "west"}};
};

TEST_CASE_FIXTURE(two_clusters, "A handle to another cluster's service outlasts restarts, and its cluster") {
  CHECK(call("a") == "a!");
  west->crash(one);
  CHECK(call("b") == "down");
  west->restart(one);
  CHECK(call("c") == "c!");
  west.reset();
  CHECK(call("d") == "down");
  west.emplace(factory, scripted_options{.peers = 1, .world = &world, .name = "west"});
  CHECK(call("e") == "e!");
  CHECK(received == std::vector<std::string>{"a", "c", "e"});
  CHECK(west->applied(one).empty());
  CHECK(west->elapsed() == east.elapsed());
}

TEST_CASE_FIXTURE(two_clusters, "Requests and replies between clusters suffer the faults of their receivers") {
  west->disconnect(one);
  CHECK(call("cut off") == "timeout");
  west->reconnect(one);
  west->partition({one});
  CHECK(call("partition") == "partition!");
  west->lose_messages(100);
  CHECK(call("lost request") == "timeout");
  west->lose_messages(0);
  west->reorder_messages(1000s);
  CHECK(call("late") == "timeout");
  west->reorder_messages(0s);
  REQUIRE(world.run_until([&] { return received.back() == "late"; }, 1000s));
}

TEST_CASE_FIXTURE(two_clusters, "Messages to another cluster keep their order, and a lost reply is a timeout") {
  std::vector<std::string> sent(50);
  for (std::size_t i = 0; i < sent.size(); ++i)
    sent[i] = std::to_string(i);
  for (const auto& each : sent)
    static_cast<void>(east.start(each, east.leader()));
  world.advance(1s);
  CHECK(received == sent);

  west->reorder_messages(100ms); // The request is under way when the loss begins.
  REQUIRE(east.submit("last").is_answered());
  REQUIRE(world.run_until([&] { return east.applied(two).back() == "last"; }, 1s));
  world.advance(0s);
  east.lose_messages(100);
  world.advance(2s);
  CHECK(received.back() == "last");
  CHECK(replies.back() == "timeout");
}

TEST_CASE_FIXTURE(two_clusters, "A crash hits only its own cluster, and the crashed service sends nothing more") {
  REQUIRE(east.submit("later").is_answered());
  world.advance(500ms);
  for (const auto id : east.peers())
    east.crash(id);
  world.advance(5s);
  CHECK(received.empty());
  for (const auto id : west->peers())
    CHECK(west->status(id).term == term_number{1});
  REQUIRE(west->submit("alive").is_answered());
  world.advance(1s);
  CHECK(replies == std::vector<std::string>{"alive!"});
}

TEST_CASE_FIXTURE(two_clusters, "A failure names its cluster, whichever cluster lets the time pass") {
  static_cast<void>(west->start("throw", west->leader()));
  CHECK_THROWS_WITH(east.advance(1s), doctest::Contains{"cluster west, seed 1 at"});
  CHECK_THROWS_WITH(world.advance(1s), doctest::Contains{"cluster west, seed 1 at"});
}

TEST_CASE_FIXTURE(two_clusters, "A world refuses mistakes, and goes on") {
  const auto make = [&](const scripted_options& options) { return scripted_cluster{factory, options}.peers(); };
  CHECK_THROWS_WITH(make({.world = &world}), doctest::Contains{"needs a `name`"});
  CHECK_THROWS_WITH(make({.world = &world, .name = "east"}), doctest::Contains{"has a cluster east already"});
  CHECK_THROWS_WITH(make({.seed = 2, .world = &world, .name = "north"}), doctest::Contains{"seed of that world"});
  CHECK_THROWS_WITH(make({}), doctest::Contains{"the same `scripted_world`"});
  CHECK_THROWS_WITH(scripted_world{}, doctest::Contains{"another simulated cluster"});
  CHECK_THROWS_WITH(world.spawn([](caf::actor_system&) { return caf::actor{}; }), doctest::Contains{"no actor"});
  std::optional<caf::error> failure;
  world.spawn([&](caf::actor_system& system) {
    return system.spawn([&](caf::event_based_actor* self) {
      self->request(world.service("west", peer_id{9}), 1s, std::string{"anybody?"})
          .then([](const std::string&) {}, [&](const caf::error& why) { failure = why; });
    });
  });
  world.advance(100ms);
  CHECK((failure && *failure == caf::sec::request_receiver_down));
  CHECK(to_string(failure.value_or(caf::error{})).contains("has no peer 9"));
  CHECK(call("a") == "a!");
  const auto thrower = [](caf::actor_system& system) {
    return system.spawn([] { throw std::runtime_error{"a bug"}; });
  };
  CHECK_THROWS_AS(world.spawn(thrower), cluster_failure);
}

TEST_CASE("A lone cluster has the run of a world of one, and a world's seed repeats its run") {
  const auto play = [](scripted_cluster& cluster) {
    cluster.lose_messages(10);
    for (int i = 0; i < 20; ++i)
      static_cast<void>(cluster.submit("x"));
    return std::pair{cluster.elapsed(), cluster.count_sent<append_entries>()};
  };
  const auto idle = [](caf::actor_system& system, peer_id, const peer_handle&) {
    return system.spawn([] {
      return service_actor::behavior_type{[](const applied_command&) {}, [](const installed_snapshot&) {}};
    });
  };
  const auto alone = [&] {
    scripted_cluster cluster{idle, {.seed = 7}};
    return play(cluster);
  }();
  {
    const scripted_world world{7};
    scripted_cluster cluster{idle, {.world = &world, .name = "only"}};
    CHECK((play(cluster) == alone));
  }
  const auto play_two = [&](std::uint64_t seed) {
    two_clusters both{seed};
    return std::pair{play(both.east), both.replies};
  };
  CHECK((play_two(3) == play_two(3)));
  CHECK((play_two(3) != play_two(4)));
}

} // namespace world_test
