// Batches at durable and bare peers, beside services of the plain form.
#include "tests/library/embedding/durable_hosts.hpp"

#include <future>

namespace troupe::embedding::durable {

namespace {

/// Passes each command on, as a service of the plain form receives it.
batch_service_actor::behavior_type take_apart(batch_service_actor::pointer, const caf::actor& test) {
  return {[=](const applied_commands& batch) {
            for (const auto& [index, term, command] : batch)
              caf::anon_send(test, applied_command{batch.peer(), index, term, batch.share(index)});
          },
          [=](const installed_snapshot& m) { caf::anon_send(test, m); }};
}

start_all_reply start_numbers(trio& world, const peer_handle& peer, std::size_t from, std::size_t count) {
  start_all request;
  for (auto i = from; i < from + count; ++i)
    request.commands.emplace_back(std::to_string(i));
  start_all_reply reply;
  world.test->request(starter_of(peer), patience, std::move(request))
      .receive([&](const start_all_reply& m) { reply = m; }, [](const caf::error&) {});
  return reply;
}

struct mixed_hosts : hosts<4> {
  void open_with_batches(std::size_t i) {
    owners[i].reset();
    owners[i] = make(system, configs[i], [&](caf::actor_system& own, peer_id, const peer_handle&) {
      return own.spawn(take_apart, caf::actor{inboxes[i]});
    });
    peers[peer_id{i + 1}] = owners[i]->handle();
  }

  /// Starts the next commands at a leader. Each call continues the numbers.
  void start_more(std::size_t count) {
    start_all_reply reply;
    REQUIRE(eventually([&] {
      reply = start_numbers(*this, peers.at(await_leader()), expected.size(), count);
      return reply.count > 0;
    }));
    for (std::size_t i = 0; i < reply.count; ++i)
      expected.push_back(at(reply.first + i, std::to_string(expected.size())));
    last = reply.first + (reply.count - 1);
  }

  void check_received(std::size_t i, std::size_t from) {
    for (; from < expected.size(); ++from)
      REQUIRE(next(i) == expected[from]);
  }

  std::vector<std::string> expected;
  log_index last;
};

} // namespace

TEST_CASE_FIXTURE(mixed_hosts, "Batches: one cluster mixes both forms, through a change of members and a restart") {
  for (std::size_t i = 0; i < 3; ++i) {
    configs[i].peers.erase(peer_id{4});
    if (i == 0)
      open_passing(i);
    else
      open_with_batches(i);
  }
  start_more(1000);
  const member_change add{member_change::kind::add, peer_id{4}, addresses[3]};
  configs[3].peers.clear();
  auto adding = std::async(std::launch::async, [&] {
    return eventually([&] { return !(configs[3].ticket = owners[0]->change_members(add).ticket).empty(); });
  });
  do
    start_more(100);
  while (adding.wait_for(std::chrono::milliseconds{5}) != std::future_status::ready);
  REQUIRE(adding.get());
  open_with_batches(3);
  const auto is_voter = [&] { return state(peers.at(peer_id{1})).members.back().role == member_role::voter; };
  REQUIRE(eventually([&] { return start_more(100), is_voter(); }));
  start_more(1);
  for (std::size_t i = 0; i < 4; ++i)
    check_received(i, 0);
  CHECK(barrier(peers.at(peer_id{2})).index == last);

  caf::anon_send(peers.at(peer_id{1}), take_snapshot{last, shared_bytes{"S"}});
  REQUIRE(eventually([&] { return state(peers.at(peer_id{1})).snapshot == last; }));
  open_with_batches(0);
  CHECK(next(0) == "snapshot " + at(last, "S"));
  open_passing(1);
  check_received(1, 0);
  CHECK(reported_end({}).empty());
}

TEST_CASE_FIXTURE(hosts<1>, "Batches: an error or a missing handler ends the peer, and a value does not") {
  const auto serve = [&](auto handler) {
    owners[0].reset();
    services[peer_id{1}] = caf::actor_cast<service_actor>(system.spawn([=]() -> caf::behavior { return {handler}; }));
    owners[0] = make(system, configs[0], caf::actor_cast<batch_service_actor>(services[peer_id{1}]));
    peers[peer_id{1}] = owners[0]->handle();
    return submit_to_leader("a");
  };
  SUBCASE("an error") {
    const auto index = serve([](const applied_commands&) { return caf::make_error(caf::sec::invalid_argument); });
    const auto place = std::to_string(index.value());
    const auto words = "refused the batch of indices " + place + " to " + place;
    CHECK(reported_end(patience).c_str() == doctest::Contains(words.c_str()));
  }
  SUBCASE("the plain form's handler") {
    serve([](const applied_command&) {});
    CHECK(reported_end(patience).c_str() == doctest::Contains("no handler for applied_commands"));
  }
  SUBCASE("an empty error") {
    const auto index = serve([](const applied_commands&) { return caf::error{}; });
    CHECK(eventually([&] { return state(owners[0]->handle()).applied == index; }));
    CHECK(reported_end({}).empty());
  }
  SUBCASE("a value") {
    const auto index = serve([](const applied_commands&) { return 7; });
    CHECK(eventually([&] { return state(owners[0]->handle()).applied == index; }));
    CHECK(reported_end({}).empty());
  }
}

TEST_CASE_FIXTURE(trio, "Batches: a bare peer takes one form of service") {
  auto made_of = parts(ids[0]);
  made_of.members = configuration::of({ids[0]});
  made_of.batch_service = system.spawn(take_apart, caf::actor{test});
  CHECK_THROWS_WITH(static_cast<void>(make(system, made_of)), doctest::Contains{"not both"});
  caf::anon_send_exit(std::exchange(made_of.service, nullptr), caf::exit_reason::user_shutdown);
  services[ids[0]] = caf::actor_cast<service_actor>(made_of.batch_service);
  peers[ids[0]] = make(system, std::move(made_of));
  begin_all();
  CHECK(start_numbers(*this, peers.at(await_leader()), 7, 2).first == log_index{1});
  CHECK(hear(2).at(ids[0]).back() == std::pair{log_index{2}, std::string{"8"}});
}

} // namespace troupe::embedding::durable
