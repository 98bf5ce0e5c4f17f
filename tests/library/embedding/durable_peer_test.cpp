// troupe/durable_peer.hpp, with real disks and sockets. tests/release/examples runs it as three processes.
#include "tests/library/embedding/durable_hosts.hpp"
#include "troupe/logging.hpp"

#include "tests/support/certificates.hpp"
#include "tests/support/http_get.hpp"
#include "troupe/http.hpp"

#include <caf/io/middleman.hpp>
#include <spdlog/sinks/ringbuffer_sink.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <optional>
#include <stdexcept>

namespace troupe::embedding::durable {

TEST_CASE_FIXTURE(hosts<3>,
                  "Make: each service receives the commands in order, and without no-ops no index is skipped") {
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

TEST_CASE_FIXTURE(hosts<1>, "Make: a service from a factory knows its peer from its start, and ends with the owner") {
  service_actor service;
  const auto factory = [&](caf::actor_system& own, peer_id id, const peer_handle& peer) {
    CHECK(id == peer_id{1});
    inboxes[0]->send(caf::actor_cast<caf::actor>(peer), ask_state{}); // The peer does not exist yet.
    return service = own.spawn([peer](service_actor::pointer self) -> service_actor::behavior_type {
      return {[=](const applied_command& m) {
                self->send(peer, take_snapshot{m.index, m.command});
              },
              [](const installed_snapshot&) {}};
    });
  };
  owners[0] = make(system, configs[0], factory);
  const auto peer = peers[peer_id{1}] = owners[0]->handle();
  inboxes[0]->receive([](const peer_state& m) { CHECK(m.id == peer_id{1}); },
                      caf::after(patience) >> [] { FAIL("an early message was lost"); });
  const auto index = submit_to_leader("a");
  CHECK(eventually([&] { return state(peer).snapshot == index; }));

  const auto first = service;
  CHECK_THROWS_WITH(static_cast<void>(make(system, configs[0], factory)), doctest::Contains{"in use by"});
  await_end(service);
  owners[0].reset();
  await_end(first);
}

TEST_CASE_FIXTURE(hosts<1>,
                  "Make: a value or an error for a command means handled, wherever it stands in its portion") {
  const auto answer_all = [&](caf::actor_system& own, peer_id, const peer_handle&) {
    return caf::actor_cast<service_actor>(own.spawn([to = caf::actor{inboxes[0]}]() -> caf::behavior {
      return {[to](const applied_command& m) -> caf::result<int> {
        caf::anon_send(to, m);
        return m.command.view() == "error" ? caf::result<int>{caf::sec::runtime_error} : caf::result<int>{7};
      }};
    }));
  };
  std::vector<std::string> expected;
  for (const bool is_replay : {false, true}) { // A replay delivers all commands in one portion.
    owners[0].reset();
    owners[0] = make(system, configs[0], answer_all);
    peers[peer_id{1}] = owners[0]->handle();
    for (const auto& each : expected)
      CHECK(next(0) == each);
    for (const auto* command : {"error", "value", "error", is_replay ? "value" : "error"}) {
      expected.push_back(at(submit_to_leader(command), command));
      CHECK(next(0) == expected.back());
    }
  }
  CHECK(reported_end({}).empty());
}

TEST_CASE_FIXTURE(hosts<1>, "Make: a missing handler, or an error for a snapshot, calls on_end") {
  const auto peer = open_passing(0);
  const auto index = submit_to_leader("a");
  REQUIRE(next(0) == at(index, "a"));
  caf::anon_send(peer, take_snapshot{index, shared_bytes{"A"}});
  REQUIRE(eventually([&] { return state(peer).log_start == index; }));
  submit_to_leader("b");
  REQUIRE(next(0).ends_with(":b"));
  const auto end_with = [&](auto handler) {
    owners[0].reset();
    await_end(open(0, caf::actor_cast<service_actor>(system.spawn([=]() -> caf::behavior { return {handler}; }))));
    return reported_end(patience);
  };
  using doctest::Contains;
  CHECK(end_with([](const applied_command&) {}).c_str() == Contains("no handler for installed_snapshot"));
  CHECK(end_with([](const installed_snapshot&) {}).c_str() == Contains("no handler for applied_command"));
  const auto refuse = [](const installed_snapshot&) -> caf::result<void> { return caf::sec::invalid_argument; };
  CHECK(end_with(refuse).c_str() == Contains("refused the snapshot of index 2"));

  const auto gone = system.spawn([] {});
  await_end(gone);
  owners[0].reset();
  open(0, caf::actor_cast<service_actor>(system.spawn([gone](caf::event_based_actor* self) -> caf::behavior {
         return {[=](installed_snapshot& m) { return self->delegate(gone, std::move(m)); }};
       })));
  CHECK(reported_end(patience).c_str() == Contains("an actor that has ended"));
}

TEST_CASE_FIXTURE(hosts<1>, "Make: an offer of commands that wait behind the service is ignored") {
  const auto peer = open(0);
  submit_to_leader("a");
  inboxes[0]->receive([&](const applied_command&) {
    const auto last = submit_to_leader("b");
    REQUIRE(eventually([&] { return state(peer).commit == last; }));
    caf::anon_send(peer, take_snapshot{last, shared_bytes{"only a"}});
    static_cast<void>(state(peer)); // The peer has then passed the offer on, ahead of this handler's reply.
  });
  CHECK(next(0) == "3:b");
  caf::anon_send(peer, take_snapshot{log_index{2}, shared_bytes{"A"}});
  REQUIRE(eventually([&] { return state(peer).snapshot > log_index{}; }));
  CHECK(state(peer).snapshot == log_index{2});
}

TEST_CASE_FIXTURE(hosts<1>, "Make: small commands count what they cost, and the largest still fits") {
  auto& limits = configs[0].options.limits;
  limits.uncommitted_bytes = limits.apply_backlog_bytes = limits.proposal_bytes = 16 << 10;
  configs[0].gather.lot_bytes = limits.proposal_bytes;
  const auto peer = open(0);
  submit_to_leader(std::string(limits.proposal_bytes - entry_overhead_bytes, 'x'));
  REQUIRE(next(0).starts_with("2:x"));
  std::size_t accepted = 0;
  for (int i = 0; i < 1000; ++i)
    accepted += start(peer, "12345678").is_leader ? 1 : 0;
  CHECK(accepted > 0);
  CHECK(accepted * operation_cost_bytes <= limits.uncommitted_bytes + limits.apply_backlog_bytes);
}

TEST_CASE_FIXTURE(hosts<1>, "Make: no stray message or bounced error ends an actor of the peer, or its sender") {
  const auto peer = open(0);
  submit_to_leader("a");
  std::vector<caf::actor> actors{caf::actor_cast<caf::actor>(peer)};
  const auto note_sender = [&](const auto& self) {
    actors.push_back(caf::actor_cast<caf::actor>(self->current_sender()));
  };
  inboxes[0]->receive([&](const applied_command&) { note_sender(inboxes[0]); });
  test->request(peer, patience, ask_state{})
      .receive([&](const peer_state&) { note_sender(test); }, [](const caf::error&) {});
  actors.push_back(caf::actor_cast<caf::actor>(open_port(system, peer, placement::scheduled)));
  for (const auto& each : actors) {
    test->send(each, caf::make_error(caf::sec::unexpected_message));
    test->send(each, 42);
    test->send(each, caf::down_msg{test->address(), caf::exit_reason::unknown});
    test->request(each, patience, 42)
        .receive([] { FAIL("it has taken a stray request"); },
                 [](const caf::error& why) { CHECK(why == caf::sec::unexpected_message); });
  }
  CHECK(test->mailbox().empty());
  const auto deaf = system.spawn([peer](caf::event_based_actor* self) -> caf::behavior {
    self->send(peer, troupe::start{shared_bytes{"b"}});
    return {[](int) {}};
  });
  CHECK(next(0) == "3:b");
  submit_to_leader("c");
  CHECK(next(0) == "4:c");
  CHECK(reported_end({}).empty());
}

TEST_CASE_FIXTURE(hosts<4>, "Make: members join, move the leadership, and replace a disk, behind an older snapshot") {
  for (std::size_t i = 0; i < 4; ++i) {
    configs[i].peers.erase(peer_id{4});
    configs[i].max_feature_level = highest_feature_level;
  }
  for (std::size_t i = 0; i < 3; ++i)
    open_passing(i);
  const auto first = submit_to_leader("a");
  for (std::size_t i = 0; i < 3; ++i) {
    REQUIRE(next(i) == at(first, "a"));
    caf::anon_send(owners[i]->handle(), take_snapshot{first, shared_bytes{"A"}});
    REQUIRE(eventually([&] { return state(owners[i]->handle()).log_start == first; }));
  }
  const auto change = [&](const member_change& wanted) {
    change_result result;
    REQUIRE(eventually([&] { return (result = owners[0]->change_members(wanted)).what == change_result::kind::done; }));
    return result.ticket;
  };
  const auto join = [&](std::size_t i, const std::string& ticket) {
    configs[i].ticket = ticket;
    configs[i].data_directory += "-new";
    open_passing(i);
    CHECK(next(i) == "snapshot " + at(first, "A"));
  };
  using kind = member_change::kind;
  join(3, change({kind::add, peer_id{4}, addresses[3], true}));
  const auto second = submit_to_leader("b");
  CHECK(second > first + 1);
  CHECK(next(3) == at(second, "b"));
  CHECK(barrier(peers.at(peer_id{4})).index == second);
  change({kind::promote, peer_id{4}});

  REQUIRE(next(2) == at(second, "b"));
  owners[2].reset();
  join(2, change({kind::replace, peer_id{3}}));
  CHECK(next(2) == at(second, "b"));
  REQUIRE(eventually([&] {
    const auto leader = owners[0]->wait_for_leader(patience);
    return leader == peer_id{3} || owners[leader.value() - 1]->transfer(peer_id{3}).what == change_result::kind::done;
  }));
  CHECK(owners[0]->transfer().what == change_result::kind::not_done);
  CHECK(reported_end({}).empty());

  change({kind::remove, peer_id{2}});
  CHECK(reported_end(patience).find("removed") != std::string::npos);
  owners[1].reset();
  configs[0].peers[peer_id{4}] = addresses[3];
  const auto restarted = open_passing(0);
  const auto third = submit_to_leader("c");
  REQUIRE(eventually([&] { return barrier(restarted).index == third; }));
  CHECK(state(restarted).members.size() == 3);
  CHECK(state(restarted).supported_level == 1);
  owners[0].reset();
  CHECK(barrier(restarted).refused == refusal::stopped);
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

TEST_CASE_FIXTURE(hosts<1>, "Make refuses leases, bad tickets and wrong directories") {
  const auto good = configs[0];
  const auto changed = [&]() -> node_config& { return configs[0] = good; };
  CHECK_THROWS_AS(static_cast<void>(make(system, good, {})), std::invalid_argument);
  changed().max_feature_level = 99;
  check_refused("max_feature_level (99) must be at most");
  changed().options.times.read_lease = std::chrono::milliseconds{100};
  check_refused("read_lease must be 0");
  changed().ticket = "any";
  check_refused("ticket is damaged");
  CHECK_FALSE(std::filesystem::exists(good.data_directory));

  configs[0] = good;
  open(0);
  submit_to_leader("a");
  check_refused("in use by");
  owners[0].reset();
  changed().cluster = "other";
  check_refused("belongs to cluster");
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
    networked_config() { compat::load<caf::io::middleman>(*this); }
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
          && line.find("troupe::make(system, node_config, service)") != std::string::npos
          && line.contains("examples/over_middleman");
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
