// A service's errors end only the service, and a damaged snapshot of it keeps no member out.
#include "actors/seam/seam.hpp"
#include "tests/library/embedding/durable_hosts.hpp"

#include <filesystem>
#include <fstream>

namespace troupe::embedding::durable {

namespace {

/// Has a stored snapshot at each of the `founders`. The last host is no member yet.
struct hosts_with_snapshots : hosts<4> {
  static constexpr std::size_t joiner = 3;
  log_index index;

  void found(std::size_t founders) {
    for (std::size_t i = 0; i < founders; ++i) {
      std::erase_if(configs[i].peers, [&](const auto& each) { return each.first.value() > founders; });
      open_passing(i);
    }
    if (founders == 1) { // A cluster of one grows only with a longer list.
      REQUIRE(owners[0]->wait_for_leader(patience) != nobody);
      configs[0].peers[configs[joiner].id] = addresses[joiner];
      open_passing(0);
    }
    index = submit_to_leader("a");
    for (std::size_t i = 0; i < founders; ++i) {
      REQUIRE(next(i) == at(index, "a"));
      offer(i, std::string(200'000, 's'));
      REQUIRE(eventually([&] { return state(owners[i]->handle()).log_start == index; }));
    }
  }

  void offer(std::size_t i, std::string bytes) {
    caf::anon_send(owners[i]->handle(), take_snapshot{index, shared_bytes{std::move(bytes)}});
  }

  void damage_snapshot(std::size_t i) {
    int damaged = 0;
    for (const auto& each : std::filesystem::recursive_directory_iterator{configs[i].data_directory})
      if (each.path().extension() == ".snap" && std::fstream{each.path()}.seekp(150'000) << "rot!")
        ++damaged;
    REQUIRE(damaged == 1);
  }

  void join() {
    const member_change add{member_change::kind::add, configs[joiner].id, addresses[joiner]};
    configs[joiner].peers.clear();
    REQUIRE(eventually([&] { return !(configs[joiner].ticket = owners[0]->change_members(add).ticket).empty(); }));
    open_passing(joiner);
  }

  /// Returns the size of the snapshot that the joiner's service has received; 0 if none has come.
  std::size_t received_bytes() {
    std::size_t bytes = 0;
    inboxes[joiner]->receive([&](const installed_snapshot& m) { bytes = m.state.size(); },
                             caf::after(std::chrono::seconds{0}) >> [] {});
    return bytes;
  }
};

} // namespace

TEST_CASE_FIXTURE(hosts<1>, "Make: a service that ends with an error of its own only stops its peer") {
  const auto peer = open(0, system.spawn([](service_actor::pointer self) -> service_actor::behavior_type {
    return {[=](const applied_command&) { self->quit(caf::make_error(caf::sec::runtime_error, "no leader")); },
            [](const installed_snapshot&) {}};
  }));
  submit_to_leader("a");
  await_end(peer);
  CHECK(reported_end({}).empty());
}

TEST_CASE_FIXTURE(hosts<1>, "Make: an error that a service passes on is not taken for one of CAF") {
  const auto reply_with = [&](const caf::error& why) {
    owners[0].reset();
    owners[0] = make(system, configs[0], [&](caf::actor_system& own, peer_id, const peer_handle&) {
      return caf::actor_cast<service_actor>(own.spawn([why]() -> caf::behavior {
        return {[why](const applied_command&) -> caf::result<void> { return why; },
                [why](const installed_snapshot&) -> caf::result<void> { return why; }};
      }));
    });
    return peers[peer_id{1}] = owners[0]->handle();
  };
  log_index last;
  for (const auto& why :
       {caf::make_error(caf::sec::unexpected_message, "at a worker"), caf::make_error(seam::failure_reason)}) {
    const auto peer = reply_with(why);
    submit_to_leader("a");
    last = submit_to_leader("b");
    REQUIRE(eventually([&] { return state(peer).applied == last; }));
    CHECK(reported_end({}).empty());
  }
  caf::anon_send(owners[0]->handle(), take_snapshot{last, shared_bytes{"A"}});
  REQUIRE(eventually([&] { return state(owners[0]->handle()).log_start == last; }));
  reply_with(caf::make_error(caf::sec::unexpected_response, "of a worker"));
  CHECK(reported_end(patience).c_str() == doctest::Contains("refused the snapshot"));
}

TEST_CASE_FIXTURE(hosts<1>, "Make: an exception is fatal, and the same error as a reply is not") {
  for (const bool throws : {false, true}) {
    owners[0].reset();
    configs[0].data_directory += "+";
    const auto peer = open(0, system.spawn([throws]() -> service_actor::behavior_type {
      return {[throws](const applied_command&) -> caf::result<void> {
                if (throws)
                  throw std::runtime_error{"on purpose"};
                return caf::make_error(caf::sec::runtime_error, "unhandled exception of type int: at a worker");
              },
              [](const installed_snapshot&) {}};
    }));
    const auto index = submit_to_leader("a");
    if (throws) {
      CHECK(reported_end(patience).c_str() == doctest::Contains("has thrown an exception"));
    } else {
      CHECK(eventually([&] { return state(peer).applied == index; }));
      CHECK(reported_end({}).empty());
    }
  }
}

TEST_CASE_FIXTURE(hosts<1>, "Make: a service that ends while it owes the reply to a batch only stops its peer") {
  const auto service = system.spawn([to = caf::actor{inboxes[0]}](caf::event_based_actor* self) -> caf::behavior {
    return {[self, to](const applied_commands&) {
      auto promise = self->make_response_promise();
      self->request(to, caf::infinite, 1).then([promise]() mutable { promise.deliver(caf::unit); });
      return promise;
    }};
  });
  owners[0] = make(system, configs[0], caf::actor_cast<batch_service_actor>(service));
  const auto peer = peers[peer_id{1}] = owners[0]->handle();
  submit_to_leader("a");
  caf::response_promise unanswered;
  inboxes[0]->receive([&](int) { return unanswered = inboxes[0]->make_response_promise(); });
  caf::anon_send_exit(service, caf::exit_reason::user_shutdown);
  await_end(peer);
  CHECK(reported_end({}).empty());
}

TEST_CASE_FIXTURE(hosts<1>, "Make: a dropped promise ends no actor, and its command does not count as handled") {
  configs[0].options.client_deadline = std::chrono::seconds{1};
  const auto service = system.spawn([](caf::event_based_actor* self) -> caf::behavior {
    return {[self](const applied_command&) { return self->make_response_promise(); }};
  });
  const auto peer = open(0, caf::actor_cast<service_actor>(service));
  const auto index = submit_to_leader("a");
  REQUIRE(eventually([&] { return state(peer).commit == index; }));
  CHECK(barrier(peer).refused == refusal::not_ready);
  CHECK(state(peer).applied < index);
  CHECK(reported_end({}).empty());
  caf::anon_send_exit(service, caf::exit_reason::user_shutdown);
  await_end(peer);
}

TEST_CASE_FIXTURE(hosts_with_snapshots, "Make: a leader whose snapshot is damaged hands over for a new member") {
  found(3);
  const auto leader = await_leader();
  damage_snapshot(leader.value() - 1);
  join();
  CHECK(eventually([&] { return received_bytes() == 200'000; }));
  CHECK(await_leader() != leader);
  CHECK(reported_end({}).empty());
}

TEST_CASE_FIXTURE(hosts_with_snapshots, "Make: a lone leader serves on with a damaged snapshot, and takes a new one") {
  found(1);
  damage_snapshot(0);
  const auto term = state(owners[0]->handle()).term;
  join();
  const auto later = submit_to_leader("b");
  CHECK(next(0) == at(later, "b"));
  REQUIRE(eventually([&] {
    offer(0, std::string(300'000, 't')); // A service's bytes may differ at the same index.
    return received_bytes() == 300'000;
  }));
  CHECK(next(joiner) == at(later, "b"));
  CHECK(state(owners[0]->handle()).term == term);
  owners[0].reset();
  open_passing(0);
  CHECK(next(0) == "snapshot " + at(index, std::string(300'000, 't')));
}

} // namespace troupe::embedding::durable
