// The managed interface: whole durable nodes in this process.
#include "tests/support/world.hpp"
#include "troupe/node.hpp"
#include "troupe/node_port.hpp"

#include <caf/all.hpp>
#include <caf/actor_registry.hpp>
#include <caf/io/middleman.hpp>

#include <future>
#include <memory>
#include <optional>

using namespace troupe;
using namespace troupe::embedding;
using namespace std::chrono_literals;

namespace {

/// Three counters.
struct cluster {
  scratch_directory disk;
  std::vector<std::string> addresses = free_addresses(3);
  std::vector<std::unique_ptr<node>> nodes{3};

  cluster() { be_quiet(); }

  [[nodiscard]] node_config config(std::size_t i) const {
    return config_of(i, addresses, disk);
  }

  void start(std::size_t i) { nodes[i] = std::make_unique<node>(config(i), std::make_shared<counter>()); }
  void start_all() {
    for (std::size_t i = 0; i < nodes.size(); ++i)
      start(i);
  }

  /// Adds, again and again while there is no leader yet; the counter's answer.
  [[nodiscard]] std::string add(std::size_t i, const std::string& number) {
    for (;;) {
      auto outcome = wait_for(nodes[i]->submit(number));
      if (outcome.refused != refusal::no_leader)
        return outcome.is_answered() ? outcome.answer : std::string{in_words(*outcome.refused)};
    }
  }

  static outcome wait_for(std::future<outcome> later) {
    REQUIRE(later.wait_for(patience) == std::future_status::ready);
    return later.get();
  }

  [[nodiscard]] std::string value_at(std::size_t i) {
    auto found = std::string{};
    CHECK(eventually([&] {
      const auto outcome = wait_for(nodes[i]->read(""));
      found = outcome.answer;
      return outcome.is_answered();
    }));
    return found;
  }
};

} // namespace

SCENARIO("a counter is replicated over three nodes, and any of them answers") {
  cluster three;
  three.start_all();
  CHECK(three.add(0, "5") == "5");
  CHECK(three.add(1, "7") == "12");
  CHECK(three.add(2, "-2") == "10");
  for (std::size_t i = 0; i < 3; ++i)
    CHECK(three.value_at(i) == "10");
  WHEN("one node is gone") {
    three.nodes[0].reset();
    // What is passed on to a leader just before its end is noticed has, truly, an unknown outcome.
    CHECK(eventually([&] {
      const auto leader = three.nodes[1]->state().leader;
      return leader != nobody && leader != peer_id{1};
    }));
    THEN("the others go on") {
      CHECK(three.add(1, "1") == "11");
      CHECK(three.value_at(2) == "11");
    }
  }
  WHEN("all are stopped and started again") {
    for (auto& each : three.nodes)
      each.reset();
    three.start_all();
    THEN("nothing is lost") {
      CHECK(three.value_at(1) == "10");
      CHECK(three.add(2, "1") == "11");
    }
  }
}

TEST_CASE("plain threads are called back, and CAF actors request") {
  cluster three;
  three.start_all();
  REQUIRE(three.add(0, "1") == "1");
  for (const std::size_t i : {1u, 2u}) // A quorum answers before the third node knows the leader.
    REQUIRE(three.value_at(i) == "1");
  std::promise<std::string> called;
  three.nodes[1]->submit("1", [&](outcome how) { called.set_value(how.answer); });
  CHECK(called.get_future().get() == "2");

  caf::actor_system_config config;
  caf::actor_system system{config};
  caf::scoped_actor self{system};
  std::string answer;
  self->request(port_of(*three.nodes[2]), patience, carry_out{shared_bytes{"40"}})
      .receive([&](const outcome& how) { answer = how.answer; }, [&](const caf::error&) { answer = "error"; });
  CHECK(answer == "42");
  self->request(port_of(*three.nodes[0]), patience, look_up{})
      .receive([&](const outcome& how) { answer = how.answer; }, [&](const caf::error&) { answer = "error"; });
  CHECK(answer == "42");
}

TEST_CASE("operations that come together travel together, and each gets its own answer") {
  cluster three;
  three.start_all();
  REQUIRE(three.add(0, "0") == "0");
  constexpr int many = 2000;
  for (std::size_t i = 0; i < 3; ++i) {
    std::vector<std::future<outcome>> all;
    for (int k = 0; k < many; ++k)
      all.push_back(three.nodes[i]->submit("1"));
    auto before = std::stoll(three.value_at(i)) - many; // This read began behind them, on the same port.
    for (auto& each : all) {
      const auto outcome = cluster::wait_for(std::move(each));
      REQUIRE(outcome.is_answered());
      CHECK(std::stoll(outcome.answer) > before);
      before = std::stoll(outcome.answer);
    }
  }
  CHECK(three.value_at(0) == std::to_string(3 * many));
}

TEST_CASE("L6: what exceeds the bound of a port is refused as busy at once, and nothing of it is carried out") {
  cluster three;
  for (std::size_t i = 0; i < 3; ++i) {
    auto config = three.config(i);
    config.gather.waiting_bytes = 1000;
    config.gather.lot_bytes = 1000;
    three.nodes[i] = std::make_unique<node>(config, std::make_shared<counter>());
  }
  REQUIRE(three.add(0, "0") == "0");
  std::vector<std::future<outcome>> all;
  for (int k = 0; k < 3000; ++k)
    all.push_back(three.nodes[0]->submit("1"));
  long long answered = 0;
  long long busy = 0;
  for (auto& each : all) {
    const auto outcome = cluster::wait_for(std::move(each));
    answered += outcome.is_answered();
    busy += outcome.refused == refusal::busy;
  }
  CHECK(busy > 0);
  const auto huge = cluster::wait_for(three.nodes[0]->submit(std::string(1001, '1')));
  CHECK(huge.refused == refusal::too_large); // It would never fit: trying again is no use.
  CHECK(answered + busy == 3000);
  CHECK(three.value_at(0) == std::to_string(answered));
}

TEST_CASE("N8: a node that is stopped under load answers what waits, and leaves no thread and no file behind") {
  cluster three;
  three.start_all();
  REQUIRE(three.add(0, "0") == "0");
  three.nodes.clear();
  // CAF and the name service keep what they opened first; from here on nothing may be added.
  three.nodes.resize(3);
  CHECK(eventually([] { return threads_now() == 1; }));
  const auto files = open_files_now();
  for (int round = 0; round < 10; ++round) {
    three.start_all();
    std::vector<std::future<outcome>> all;
    for (int k = 0; k < 300; ++k)
      for (auto& each : three.nodes)
        all.push_back(each->submit("1"));
    for (auto& each : three.nodes)
      each.reset();
    for (auto& each : all)
      cluster::wait_for(std::move(each));
    CHECK(eventually([] { return threads_now() == 1; }));
  }
  // CAF now and then forgets the descriptor of a socket that was shut while it connected: about one in thirty stops. A
  // log, a lock or a listening socket left open would be thirty at least.
  CHECK_MESSAGE(open_files_now() <= files + 10, open_files_in_words());
}

TEST_CASE("an operation that comes when the node has stopped hears so") {
  cluster three;
  three.start_all();
  three.nodes[0]->stop();
  three.nodes[0]->stop();
  CHECK(cluster::wait_for(three.nodes[0]->submit("1")).refused == refusal::stopped);
  CHECK(cluster::wait_for(three.nodes[0]->read("")).refused == refusal::stopped);
  CHECK(three.nodes[0]->state().role == "stopped");
  caf::actor_system_config config;
  caf::actor_system system{config};
  caf::scoped_actor self{system};
  caf::error heard;
  self->request(port_of(*three.nodes[0]), patience, carry_out{shared_bytes{"1"}})
      .receive([](const outcome&) {}, [&](caf::error& error) { heard = std::move(error); });
  CHECK(heard == caf::sec::request_receiver_down);
}

TEST_CASE("several threads may stop a node at a time, and each finds it stopped when it returns") {
  for (int round = 0; round < 10; ++round) {
    cluster three;
    three.start_all();
    auto& node = *three.nodes[0];
    const auto stop = [&] {
      node.stop();
      CHECK(node.state().role == "stopped");
    };
    auto one = std::async(std::launch::async, stop);
    auto other = std::async(std::launch::async, stop);
    one.get();
    other.get();
  }
}

TEST_CASE("a node lives in an actor system of its user's, and leaves it as it was") {
  cluster three;
  caf::actor_system_config config;
  SUBCASE("without CAF's I/O module") {}
  SUBCASE("with it, as programs written for the first release have it") {
    compat::load<caf::io::middleman>(config);
  }
  compat::set_policy(config, "sharing");
  caf::actor_system system{config};
  for (std::size_t i = 0; i < 3; ++i)
    three.nodes[i] = std::make_unique<node>(system, three.config(i), std::make_shared<counter>());
  CHECK(three.add(1, "3") == "3");
  for (auto& each : three.nodes)
    each.reset();
  CHECK(eventually([&] { return system.registry().running() == 0; }));
}

TEST_CASE("a node that cannot be is refused with words, and nothing is left of it") {
  cluster three;
  const auto refused = [](const node_config& config) -> std::string {
    try {
      node{config, std::make_shared<counter>()};
    } catch (const std::exception& error) {
      return error.what();
    }
    return "accepted";
  };
  const auto says = [&](const node_config& config, const std::string& part) {
    const auto words = refused(config);
    CHECK_MESSAGE(words.find(part) != words.npos, words);
  };
  auto config = three.config(0);
  config.id = peer_id{};
  says(config, "id is 0");
  config = three.config(0);
  config.id = peer_id{4};
  says(config, "peers does not name this node, 4");
  config = three.config(0);
  config.peers[peer_id{2}] = "here";
  says(config, "peers: 2: \"here\" is no address");
  config.peers[peer_id{2}] = "tcp://ada:secret@here:1";
  says(config, "peers: 2: \"tcp://***@here:1\" is no address");
  config = three.config(0);
  config.data_directory.clear();
  says(config, "data_directory is empty");
  config = three.config(0);
  config.segment_bytes = 12;
  says(config, "segment_bytes (12)");
  config = three.config(0);
  config.options.times.heartbeat = config.options.times.election_timeout_min;
  says(config, "times.election_timeout_min");
  CHECK_FALSE(std::filesystem::exists(three.disk / "1"));

  config = three.config(0);
  config.listen = "0.0.0.0:0";
  says(config, "insecure");
  three.start_all();
  REQUIRE(three.add(0, "1") == "1"); // A new node could still become another.
  says(three.config(0), "in use");
  three.nodes[1].reset();
  three.nodes[2].reset();
  config = three.config(1);
  config.listen = three.addresses[0];
  says(config, "in use");
  three.nodes[0].reset();
  config = three.config(0);
  config.cluster = "another";
  says(config, "another");
  CHECK(eventually([] { return threads_now() == 1; }));
}

TEST_CASE("a state machine that throws ends its node through the handler") {
  struct broken final : state_machine {
    std::size_t apply(std::span<const command>, answer_list&) override { throw std::runtime_error{"cannot add"}; }
    void query(std::string_view, answer_list&) override {}
    std::unique_ptr<state_view> save() override { return view_of({}); }
    void load(chunk_source&) override {}
  };
  cluster three;
  three.addresses.resize(1);
  three.nodes.resize(1);
  auto config = three.config(0);
  std::promise<std::string> ended;
  // Several actors end with it; it is said once, or this would throw.
  config.on_end = [&](const node_end& end) { ended.set_value(end.words); };
  three.nodes[0] = std::make_unique<node>(config, std::make_shared<broken>());
  auto later = ended.get_future();
  REQUIRE(eventually([&] {
    (void)cluster::wait_for(three.nodes[0]->submit("1")); // Until it leads.
    return later.wait_for(0s) == std::future_status::ready;
  }));
  CHECK(later.get() == "state machine: cannot add");
}
