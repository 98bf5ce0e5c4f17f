// The scripted cluster with state machines: faults, typed requests, and what it reports.
#include "troupe/scripted_cluster.hpp"

#include <doctest/doctest.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

using namespace troupe;
using namespace std::chrono_literals;

namespace {

struct total {
  using messages = tags<tag<"add", int>, tag<"get", caf::get_atom>>;
  caf::expected<int> handle(int amount) {
    if (amount == 13)
      throw std::runtime_error{"unlucky"};
    if (amount < 0)
      return caf::make_error(caf::sec::invalid_argument);
    return value += amount + noise++ * is_noisy;
  }
  [[nodiscard]] int handle(caf::get_atom) const { return value; }
  friend auto inspect(auto& f, total& x) { return f(x.value); }

  int value = 0;
  static inline int noise = 0;
  static inline bool is_noisy = false;
};

/// Emits 1 when its timer fires, and 2 when its sender is gone.
struct alarm_clock {
  using version = state_version<2>;
  using messages = tags<tag<"set", int, 2>>;
  using timers = tags<tag<"ring", bool>, tag<"down", monitor_down>>;
  using effects = tags<tag<"event", int>>;
  using context = handler_context<alarm_clock>;
  bool handle(int seconds, context& with) {
    with.set_timer("ring", std::chrono::seconds{seconds}, true);
    return !with.monitor("sender", 3s);
  }
  void handle(bool, context& with) { with.emit(last = 1); }
  void handle(const monitor_down&, context& with) { with.emit(last = 2); }
  friend auto inspect(auto& f, alarm_clock& x) { return f(x.last); }

  int last = 0;
};

peer_id next_of_three(peer_id id) {
  return peer_id{id.value() % 3 + 1};
}

struct scratch_diagram {
  std::string path = std::filesystem::temp_directory_path() / ("troupe-scripted-" + std::to_string(getpid()) + ".html");
  ~scratch_diagram() { std::filesystem::remove(path); }
  [[nodiscard]] std::string read() const {
    std::ifstream file{path};
    return {std::istreambuf_iterator<char>{file}, {}};
  }
};

} // namespace

TEST_CASE("A scripted cluster answers typed requests at each peer, and logs only commands") {
  for (const unsigned peers : {1U, 2U, 9U}) {
    replicated_cluster<total> cluster{{.peers = peers}};
    int sum = 0;
    for (const auto id : cluster.peers()) {
      CHECK(cluster.request(1, id) == ++sum);
      CHECK(cluster.request(caf::get_atom_v, id) == sum);
      CHECK(cluster.status(id).level == highest_feature_level);
    }
    CHECK(cluster.applied(cluster.leader()).size() == peers);
    CHECK((cluster.request(-1) == caf::sec::invalid_argument));
  }
}

TEST_CASE("A scripted cluster without a quorum refuses, and serves again afterwards") {
  replicated_cluster<total> cluster;
  const auto first = cluster.leader();
  cluster.disconnect(first);
  CHECK(cluster.leader() == nobody);
  CHECK(refusal_in(cluster.request(0, first).error()) == refusal::uncertain);
  cluster.restart(first); // It stays disconnected.
  cluster.crash(next_of_three(first));
  CHECK(refusal_in(cluster.request(1, next_of_three(first)).error()) == refusal::stopped);
  cluster.advance(3s);
  CHECK(refusal_in(cluster.request(1).error()) == refusal::no_leader);
  cluster.reconnect(first);
  CHECK(cluster.request(2) == 2);
  cluster.lose_messages(100);
  cluster.advance(3s);
  CHECK(cluster.leader() == nobody);
  cluster.lose_messages(0);
  CHECK(cluster.request(2) == 4);
}

TEST_CASE("A scripted cluster keeps each answered command through losses, crashes and snapshots") {
  for (unsigned seed = 1; seed <= 20; ++seed) {
    scripted_options options{.seed = seed};
    options.options.snapshots = {.log_entries = 8, .ratio_percent = 0, .trailing_entries = 0};
    replicated_cluster<total> cluster{options};
    INFO(cluster.report());
    cluster.lose_messages(20);
    int answered = 0;
    for (unsigned round = 0; round < 30; ++round) {
      answered += cluster.request(1, peer_id{round % 3 + 1}) ? 1 : 0;
      if (round % 4 == 0)
        cluster.restart(peer_id{(round + seed) % 3 + 1});
    }
    cluster.lose_messages(0);
    cluster.advance(10s);
    const auto sum = cluster.state(cluster.leader()).value;
    CHECK((answered > 10 && answered <= sum && sum <= 30));
    for (const auto id : cluster.peers()) {
      CHECK(cluster.state(id).value == sum);
      CHECK(cluster.applied(id).size() == sum);
      CHECK(cluster.status(id).snapshot > log_index{});
    }
  }
}

TEST_CASE("A scripted cluster runs versions, timers, effects and monitors") {
  replicated_cluster<alarm_clock> cluster;
  const auto leader = cluster.leader();
  CHECK(cluster.request(60, next_of_three(leader)) == true);
  cluster.advance(59s);
  CHECK(cluster.effects().empty());
  cluster.advance(2s);
  CHECK(cluster.state(leader).last == 1);
  cluster.crash(next_of_three(leader));
  cluster.advance(10s);
  CHECK(cluster.state(leader).last == 2);
  CHECK(cluster.effects().size() == 2);
  CHECK(cluster.applied(leader) == std::vector{replicated_machine<alarm_clock>::encode(60)});
}

TEST_CASE("A scripted cluster repeats the run of a seed") {
  const auto draw = [](unsigned seed) {
    const scratch_diagram diagram;
    replicated_cluster<total> cluster{{.seed = seed, .diagram_file = diagram.path}};
    cluster.lose_messages(10);
    cluster.restart(cluster.leader());
    cluster.request(1);
    cluster.disconnect(peer_id{2});
    CHECK(cluster.report().ends_with("(diagram: " + diagram.path + ')'));
    return diagram.read();
  };
  CHECK(draw(1).find("node 2 is disconnected") != std::string::npos);
  CHECK((draw(1) == draw(1)));
  CHECK(draw(1).size() != draw(2).size());
}

TEST_CASE("A scripted cluster reports replicas that differ, with its seed and a diagram") {
  const scratch_diagram diagram;
  replicated_cluster<total> cluster{{.seed = 7, .diagram_file = diagram.path}};
  total::is_noisy = true;
  CHECK_THROWS_WITH_AS((cluster.request(1), cluster.advance(1s)), doctest::Contains{"not deterministic"},
                       cluster_failure);
  total::is_noisy = false;
  CHECK(diagram.read().find("differs from that of peer") != std::string::npos);
  CHECK_THROWS_WITH_AS(cluster.advance(1s), doctest::Contains{"seed 7 at "}, cluster_failure);
}

TEST_CASE("A scripted cluster reports a handler's exception, even if it cannot write the diagram") {
  replicated_cluster<total> cluster{{.diagram_file = "no-such-folder/run.html"}};
  CHECK_THROWS_WITH_AS(cluster.request(13), doctest::Contains{"unlucky"}, cluster_failure);
  CHECK(cluster.report().find("cannot write no-such-folder/run.html: No such") != std::string::npos);
}

TEST_CASE("A scripted cluster serves with an endless deadline") {
  scripted_options patient;
  patient.options.client_deadline = duration::max();
  replicated_cluster<total> cluster{patient};
  CHECK((cluster.request(2) == 2));
}

TEST_CASE("A scripted cluster refuses mistakes, and goes on") {
  CHECK_THROWS_AS(replicated_cluster<total>({.peers = 0}), std::invalid_argument);
  scripted_options slow;
  slow.options.times.heartbeat = 1h;
  CHECK_THROWS_WITH(replicated_cluster<total>{slow}, doctest::Contains{"heartbeat"});
  peer_id broken{2};
  const auto make = [&](peer_id id) { return id == broken ? nullptr : std::make_shared<replicated_machine<total>>(); };
  CHECK_THROWS_WITH(scripted_cluster{make}, doctest::Contains{"no state machine"});
  broken = nobody;
  scripted_cluster cluster{make};
  CHECK_THROWS_WITH(scripted_cluster{make}, doctest::Contains{"another simulated cluster"});
  CHECK_THROWS_WITH(cluster.crash(nobody), doctest::Contains{"advance time first"});
  CHECK_THROWS_WITH(cluster.disconnect(peer_id{4}), doctest::Contains{"no peer 4"});
  CHECK_THROWS_AS(cluster.lose_messages(101), std::invalid_argument);
  CHECK_THROWS_AS(cluster.advance(-1s), std::invalid_argument);
  broken = cluster.leader();
  CHECK_THROWS_AS(cluster.restart(broken), std::invalid_argument);
  CHECK_THROWS_WITH(static_cast<void>(cluster.status(broken)), doctest::Contains{"is down"});
  CHECK_THROWS_WITH(static_cast<void>(cluster.machine(broken)), doctest::Contains{"is down"});
  CHECK(cluster.submit(replicated_machine<total>::encode(1)).is_answered());
}
