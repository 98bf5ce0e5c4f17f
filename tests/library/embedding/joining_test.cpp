// What a peer does with a ticket, and what it reports while it waits for others.
#include "tests/library/embedding/durable_hosts.hpp"
#include "troupe/logging.hpp"
#include "troupe/shards.hpp"

#include <spdlog/sinks/ringbuffer_sink.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <filesystem>

namespace troupe::embedding::joining {

namespace {

using doctest::Contains;

/// The first host has founded the cluster "orders" alone.
struct founder_and_joiner : durable::hosts<2> {
  std::shared_ptr<spdlog::sinks::ringbuffer_sink_mt> log = std::make_shared<spdlog::sinks::ringbuffer_sink_mt>(1000);

  founder_and_joiner() {
    log_to(std::make_shared<spdlog::logger>("", log));
    configs[0].cluster = configs[1].cluster = "orders";
    configs[0].peers.erase(peer_id{2});
    open_passing(0);
    submit_to_leader("a");
    REQUIRE(next(0) == "2:a");
  }

  void invite() {
    configs[0].peers = configs[1].peers;
    open_passing(0);
    configs[1].peers.clear();
    configs[1].ticket = owners[0]->change_members({member_change::kind::add, peer_id{2}, addresses[1], true}).ticket;
    REQUIRE_FALSE(configs[1].ticket.empty());
  }

  [[nodiscard]] bool has_logged(const std::string& text) const {
    return std::ranges::any_of(log->last_formatted(), [&](auto& line) { return line.find(text) != std::string::npos; });
  }

  bool comes_to_wait_for(const peer_handle& peer, const std::string& text) {
    return eventually([&] { return state(peer).waits_for.find(text) != std::string::npos; });
  }
};

} // namespace

TEST_CASE_FIXTURE(founder_and_joiner, "A ticket of another cluster is refused, unless the directory has joined") {
  invite();
  configs[1].cluster = "users";
  CHECK_THROWS_WITH_AS(open_passing(1), Contains(R"(for the cluster "orders", but cluster is "users")"),
                       std::invalid_argument);
  CHECK_FALSE(std::filesystem::exists(configs[1].data_directory));

  configs[1].cluster = node_config{}.cluster;
  open_passing(1);
  CHECK(next(1) == "2:a");
  REQUIRE(eventually([&] {
    return has_logged("event=members version=" + std::to_string(state(peers.at(peer_id{2})).members_version));
  }));
  CHECK_FALSE(has_logged("event=cluster_name_ignored"));

  configs[1].cluster = "users";
  open_passing(1);
  CHECK(next(1) == "2:a");
  CHECK(has_logged("event=cluster_name_ignored"));
}

TEST_CASE("A ticket's cluster is compared by its name, whatever its shards") {
  struct factory final : shard_factory {
    std::shared_ptr<state_machine> make(shard_id /*shard*/) override { return std::make_shared<counter>(); }
  };
  be_quiet();
  const scratch_directory disk;
  const auto addresses = free_addresses(2);
  const auto start = [](const node_config& config) {
    return std::make_unique<sharded_node>(config, shard_options{.shards = 2, .replicas = 1},
                                          std::make_shared<factory>());
  };
  auto config = config_of(0, {addresses[0]}, disk);
  config.cluster = "orders";
  REQUIRE(start(config)->wait_for_leader(patience) == config.id);
  config.peers[peer_id{2}] = addresses[1];
  const auto founder = start(config);
  config = config_of(1, addresses, disk);
  REQUIRE(eventually([&] {
    config.ticket = founder->change_members({member_change::kind::add, config.id, addresses[1]}).ticket;
    return !config.ticket.empty();
  }));
  config.cluster = "users";
  CHECK_THROWS_WITH(start(config), Contains(R"(for the cluster "orders", but cluster is "users")"));
  for (const auto& name : {node_config{}.cluster, std::string{"orders"}}) {
    config.cluster = name;
    CHECK_NOTHROW(start(config));
  }
}

TEST_CASE_FIXTURE(founder_and_joiner, "A peer whose ticket reaches nobody names whom it waits for") {
  invite();
  owners[0].reset();
  const auto joiner = open_passing(1);
  const auto awaited = "waits for node 1 at " + addresses[0];
  CHECK(comes_to_wait_for(joiner, awaited));
  CHECK(eventually([&] { return has_logged("event=not_joined") && has_logged(awaited); }));
  open_passing(0);
  CHECK(next(1) == "2:a");
  CHECK(state(joiner).waits_for.empty());
}

TEST_CASE_FIXTURE(founder_and_joiner, "A durable peer's waits_for advises what the library has") {
  CHECK(comes_to_wait_for(open_passing(1), "call change_members at a member to add node 2"));
}

} // namespace troupe::embedding::joining
