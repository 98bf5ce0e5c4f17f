// troupe/durable_peer.hpp, with real disks and sockets. tests/examples runs it as three processes.
#include "tests/embedding/trio.hpp"
#include "tests/security/certificates.hpp"
#include "tests/support/http_get.hpp"
#include "troupe/durable_peer.hpp"
#include "troupe/http.hpp"
#include "troupe/logging.hpp"

#include <caf/io/middleman.hpp>
#include <spdlog/sinks/ringbuffer_sink.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <deque>
#include <filesystem>
#include <memory>
#include <optional>
#include <stdexcept>

struct meet_peer {
  troupe::peer_handle peer;
};
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(meet_peer)

namespace troupe::embedding::durable {

namespace {

/// Adds `Count` durable peers to the system and the requests of `trio`.
template <std::size_t Count>
struct hosts : trio {
  std::vector<std::string> addresses = free_addresses(Count);
  std::vector<node_config> configs;
  std::deque<caf::scoped_actor> inboxes; ///< The services.
  caf::scoped_actor ends{system};        ///< Receives the words of each `on_end`.
  std::vector<std::optional<durable_peer>> owners{Count};

  hosts() {
    for (std::size_t i = 0; i < Count; ++i) {
      configs.push_back(config_of(i, addresses, disk));
      configs[i].on_end = [to = caf::actor{ends}](const node_end& end) { caf::anon_send(to, end.words); };
      inboxes.emplace_back(system);
    }
  }

  peer_handle open(std::size_t i, const service_actor& service = {}) {
    owners[i] = make(system, configs[i], service ? service : caf::actor_cast<service_actor>(inboxes[i]));
    return peers[configs[i].id] = owners[i]->handle();
  }

  /// Returns the index at which a leader has accepted the command.
  log_index submit_to_leader(const std::string& command) {
    start_reply reply;
    REQUIRE(eventually([&] { return (reply = start(peers.at(await_leader()), command)).is_leader; }));
    return reply.index;
  }

  /// Returns the next message of a service, as text.
  std::string next(std::size_t i) {
    std::string text = "nothing";
    inboxes[i]->receive([&](const applied_command& m) { text = at(m.index, m.command.view()); },
                        [&](const installed_snapshot& m) { text = "snapshot " + at(m.index, m.state.view()); },
                        caf::after(patience) >> [] {});
    return text;
  }

  static std::string at(log_index index, std::string_view content) {
    return std::to_string(index.value()) + ':' + std::string{content};
  }

  std::string reported_end(std::chrono::seconds timeout) {
    std::string words;
    ends->receive([&](const std::string& m) { words = m; }, caf::after(timeout) >> [] {});
    return words;
  }

  void check_refused(const char* cause) { CHECK_THROWS_WITH(open(0), doctest::Contains{cause}); }
};

} // namespace

TEST_CASE_FIXTURE(hosts<3>, "Make: each service receives the commands in order, and indices skip only no-ops") {
  for (std::size_t i = 0; i < 3; ++i) {
    configs[i].options.term_start_no_op = false;
    configs[i].options.state_hash_entries = 2;
    open(i);
  }
  for (std::uint64_t index = 1; index <= 6; ++index) {
    if (index == 4) { // The next leader goes on with the next index.
      const auto leader = await_leader();
      CHECK(start(peers.at(peer_id{leader.value() % 3 + 1}), "x").refused == refusal::no_leader);
      owners[leader.value() - 1].reset();
    }
    const auto command = "c" + std::to_string(index);
    CHECK(submit_to_leader(command).value() == index);
    for (std::size_t i = 0; i < 3; ++i)
      if (owners[i])
        CHECK(next(i) == at(log_index{index}, command));
  }
}

TEST_CASE_FIXTURE(hosts<1>, "Make: a restart delivers the snapshot and the later commands again") {
  const auto peer = open(0);
  const auto first = submit_to_leader("a");
  submit_to_leader("b");
  CHECK(next(0) == "2:a"); // A no-op opens each term.
  CHECK(next(0) == "3:b");
  caf::anon_send(peer, take_snapshot{first, shared_bytes{"A"}});
  REQUIRE(eventually([&] { return state(peer).log_start == first; }));
  owners[0].reset();
  open(0);
  submit_to_leader("c");
  CHECK(next(0) == "snapshot 2:A");
  CHECK(next(0) == "3:b");
  CHECK(next(0) == "5:c");
}

TEST_CASE_FIXTURE(hosts<1>, "Make: a spawned service receives its peer's handle, and offers snapshots") {
  using my_service = service_actor::extend<caf::reacts_to<meet_peer>>;
  const auto service = system.spawn([](my_service::pointer self) -> my_service::behavior_type {
    const auto own = std::make_shared<peer_handle>();
    const auto offer = [=](const applied_command& m) { self->send(*own, take_snapshot{m.index, m.command}); };
    return {offer, [](const installed_snapshot&) {}, [=](const meet_peer& m) { *own = m.peer; }};
  });
  const auto peer = open(0, service);
  caf::anon_send(service, meet_peer{peer});
  const auto index = submit_to_leader("a");
  CHECK(eventually([&] { return state(peer).snapshot == index; }));
}

TEST_CASE_FIXTURE(hosts<3>, "Make: start answers no_leader until the founders have met, and begin does nothing") {
  const auto peer = open(0);
  open(1);
  // A bare peer would begin, send its messages for the others to nowhere, and adopt this term.
  const auto nowhere = caf::actor_cast<raft_actor>(ends);
  caf::anon_send(peer, begin{{{peer_id{2}, nowhere}, {peer_id{3}, nowhere}}});
  append_entries heartbeat;
  heartbeat.about = {group_id{}, peer_id{2}, peer_id{1}, term_number{7}};
  caf::anon_send(peer, heartbeat);
  CHECK(eventually([&] { return state(peer).waits_for.find(addresses[2]) != std::string::npos; }));
  CHECK(state(peer).term.value() == 0);
  CHECK(start(peer, "early").refused == refusal::no_leader);
  open(2);
  const auto first = submit_to_leader("a");
  CHECK(next(0) == at(first, "a"));
  for (const auto& [id, each] : peers)
    caf::anon_send(each, begin{{{peer_id{1}, nowhere}, {peer_id{2}, nowhere}, {peer_id{3}, nowhere}}});
  const auto second = submit_to_leader("b");
  CHECK(next(0) == at(second, "b"));
  CHECK(ends->mailbox().empty());
}

TEST_CASE_FIXTURE(hosts<2>, "Make: an orderly stop frees the directory and the ports, and calls no on_end") {
  const auto http_address = free_addresses(1).front();
  configs[0].http = serve_http(http_address);
  const auto service = system.spawn([]() -> caf::behavior { return {[](const applied_command&) {}}; });
  const auto peer = open(0, caf::actor_cast<service_actor>(service));
  CHECK(testing::http_get(http_address, "/livez").starts_with("HTTP/1.1 200"));
  SUBCASE("stop_peer before the founding") {
    caf::anon_send(peer, stop_peer{});
  }
  SUBCASE("stop_peer after the founding") {
    open(1);
    submit_to_leader("a");
    caf::anon_send(peer, stop_peer{});
  }
  SUBCASE("the service is shut down") {
    caf::anon_send_exit(service, caf::exit_reason::user_shutdown);
  }
  SUBCASE("an exit message to the peer") {
    caf::anon_send_exit(peer, caf::exit_reason::user_shutdown);
  }
  SUBCASE("the owner is destroyed") {
    owners[0].reset();
  }
  await_end(peer);
  CHECK(state(open(0)).role == "follower"); // The first owner still exists while this one is made.
  owners.clear();
  CHECK(reported_end({}).empty());
}

TEST_CASE_FIXTURE(hosts<1>, "Make: a service that quits stops its peer, and one that throws calls on_end") {
  for (const bool throws : {false, true}) {
    configs[0].data_directory += "+";
    const auto peer = open(0, system.spawn([throws](service_actor::pointer self) -> service_actor::behavior_type {
      return {[=](const applied_command&) { throws ? throw std::runtime_error{"on purpose"} : self->quit(); },
              [](const installed_snapshot&) {}};
    }));
    submit_to_leader("a");
    await_end(peer);
    const auto words = reported_end({});
    CHECK_MESSAGE((throws ? words.find("has thrown") != std::string::npos : words.empty()), words);
  }
}

TEST_CASE_FIXTURE(hosts<1>, "Make refuses higher levels, other members and wrong directories") {
  const auto good = configs[0];
  const auto changed = [&]() -> node_config& { return configs[0] = good; };
  CHECK_THROWS_AS(static_cast<void>(make(system, good, {})), std::invalid_argument);
  changed().max_feature_level = 2;
  check_refused("max_feature_level must be 1");
  changed().options.times.read_lease = std::chrono::milliseconds{100};
  check_refused("read_lease must be 0");
  changed().ticket = "any";
  check_refused("members are fixed");
  CHECK_FALSE(std::filesystem::exists(good.data_directory));

  configs[0] = good;
  open(0);
  submit_to_leader("a");
  check_refused("in use by");
  owners[0].reset();
  changed().cluster = "other";
  check_refused("belongs to cluster");
  changed().peers[peer_id{2}] = free_addresses(1).front();
  check_refused("asked for were nodes");
  changed().peers = {{peer_id{2}, addresses[0]}};
  configs[0].id = peer_id{2};
  check_refused("belongs to node 1");
}

TEST_CASE_FIXTURE(hosts<2>, "Make: peers link over TLS, reload their certificates, and reconnect") {
  const testing::test_authority ca;
  const std::vector own{ca.node(1), ca.node(2)};
  for (std::size_t i = 0; i < 2; ++i) {
    configs[i].tls = tls_mode::require;
    configs[i].certificates = ca.write(configs[i].data_directory, own[i]);
    open(i);
  }
  const auto first = submit_to_leader("a");
  CHECK(next(1) == at(first, "a"));
  ca.write(disk / "1", own[0], own[1]); // Revokes the other's certificate.
  owners[0]->reload_certificates();
  for (const auto& each : owners)
    CHECK(eventually([&] { return state(each->handle()).leader == nobody; }));
  ca.write(disk / "1", own[0]);
  owners[0]->reload_certificates();
  const auto second = submit_to_leader("b");
  CHECK(next(1) == at(second, "b"));
}

TEST_CASE_FIXTURE(hosts<1>, "Make: a remote handle logs an error that names the call across hosts") {
  struct networked_config : quiet_config {
    networked_config() { load<caf::io::middleman>(); }
  } server_config, client_config;
  caf::actor_system server{server_config};
  caf::actor_system client{client_config};
  const caf::scoped_actor published{server};
  const auto port = server.middleman().publish(caf::actor{published}, 0, "127.0.0.1");
  REQUIRE(static_cast<bool>(port));
  const auto remote = client.middleman().remote_actor("127.0.0.1", *port);
  REQUIRE(static_cast<bool>(remote));

  const auto lines = std::make_shared<spdlog::sinks::ringbuffer_sink_mt>(1000);
  log_to(std::make_shared<spdlog::logger>("kept", lines));
  const auto errors_about = [&](const std::string& name) {
    return std::ranges::count_if(lines->last_formatted(), [&](const std::string& line) {
      return line.find("[error] peer=1 event=remote_handle of=" + name) != std::string::npos
          && line.find("troupe::make(system, node_config, service)") != std::string::npos;
    });
  };
  auto bare = parts(peer_id{1});
  // An actor of another system in this process is not remote.
  bare.others = {{peer_id{2}, caf::actor_cast<raft_actor>(*remote)}, {peer_id{3}, caf::actor_cast<raft_actor>(ends)}};
  const auto peer = make(client, std::move(bare));
  CHECK(state(peer).id == peer_id{1});
  CHECK(errors_about("2") == 1);
  CHECK(errors_about("3") == 0);
  caf::anon_send(peer, begin{{{peer_id{3}, caf::actor_cast<raft_actor>(*remote)}}});
  caf::anon_send(peer, stop_peer{});
  await_end(peer);
  CHECK(errors_about("3") == 1);
  CHECK_THROWS_WITH(open(0, caf::actor_cast<service_actor>(*remote)), doctest::Contains{"remote actor"});
  CHECK(errors_about("service") == 1);
}

} // namespace troupe::embedding::durable
