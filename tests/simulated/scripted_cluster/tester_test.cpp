// What the course's tester needs of a scripted cluster, and the controls of a peer.
#include "tests/simulated/scripted_cluster/slow_counter.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>

namespace troupe::tester_test {

using namespace std::chrono_literals;

enum class flaw { none, reply, effect, timer, effect_of_timer };

/// Takes a ticket number from a static counter, and puts it where `chosen` says. It never reaches the state.
struct hall {
  using messages = tags<tag<"book", int>, tag<"count", caf::get_atom>>;
  using timers = tags<tag<"remind", long>>;
  using effects = tags<tag<"booked", int>>;

  int handle(int, handler_context<hall>& with) {
    ++seats;
    with.emit(ticket_if(flaw::effect));
    with.set_timer("remind", 10ms, long{ticket_if(flaw::timer)});
    return ticket_if(flaw::reply);
  }
  void handle(long, handler_context<hall>& with) { with.emit(ticket_if(flaw::effect_of_timer)); }
  [[nodiscard]] int handle(caf::get_atom) const { return seats; }
  friend auto inspect(auto& f, hall& x) { return f(x.seats); }

  static int ticket_if(flaw where) { return where == chosen ? ++last_ticket : 0; }

  int seats = 0;
  static inline int last_ticket = 0;
  static inline flaw chosen = flaw::none;
};

TEST_CASE("A scripted cluster names a reply, an effect or a timer that differs, with its command and both peers") {
  const auto failure_of = [](flaw chosen) -> std::string {
    hall::chosen = chosen;
    replicated_cluster<hall> cluster;
    try {
      static_cast<void>(cluster.request(1));
      cluster.advance(2s);
      cluster.restart(cluster.leader());
      cluster.advance(2s);
    } catch (const cluster_failure& failure) {
      return failure.what();
    }
    return "none";
  };
  using doctest::Contains;
  CHECK(failure_of(flaw::reply).c_str() == Contains("the reply of peer "));
  CHECK(failure_of(flaw::reply).c_str() == Contains("after the command \"book\" at index "));
  CHECK(failure_of(flaw::reply).c_str() == Contains("differs from that of peer "));
  CHECK(failure_of(flaw::effect).c_str() == Contains("the list of effects of peer "));
  CHECK(failure_of(flaw::timer).c_str() == Contains("the list of timers of peer "));
  CHECK(failure_of(flaw::effect_of_timer).c_str() == Contains("after the timer's command \"remind\""));
  CHECK(failure_of(flaw::none) == "none");
}

TEST_CASE("Operations of a scripted cluster overlap, and their numbers order them") {
  hall::chosen = flaw::none;
  replicated_cluster<hall> cluster;
  const auto began = cluster.elapsed();
  const auto first = cluster.begin_request(1, peer_id{1});
  const auto second = cluster.begin_request(2, peer_id{2});
  CHECK(cluster.elapsed() == began);
  CHECK_THROWS_AS(static_cast<void>(first.get()), std::logic_error);
  REQUIRE(cluster.run_until([&] { return first.is_ready() && second.is_ready(); }, 10s));
  CHECK(cluster.elapsed() - began < 1s);
  CHECK(first.invoked() < second.invoked());
  CHECK(second.invoked() < first.returned());
  const auto count = cluster.begin_request(caf::get_atom_v, peer_id{3});
  CHECK(count.invoked() > std::max(first.returned(), second.returned()));
  REQUIRE(cluster.run_until([&] { return count.is_ready(); }, 10s));
  CHECK(count.get() == 2);

  const auto open = cluster.begin_submit(replicated_machine<hall>::encode(3), peer_id{1});
  cluster.crash(peer_id{1});
  CHECK(open.get().refused == refusal::uncertain);
  CHECK(cluster.begin_read("", peer_id{1}).get().refused == refusal::stopped);
  const auto before = cluster.elapsed();
  CHECK_FALSE(cluster.run_until([] { return false; }, 3s));
  CHECK(cluster.elapsed() == before + 3s);
}

TEST_CASE("A partition outlasts reconnects and restarts, and healing reconnects nobody") {
  scripted_cluster cluster{slow_counter::spawn, {.peers = 5}};
  const auto ids = cluster.peers();
  cluster.partition({ids[0], ids[1]});
  cluster.disconnect(ids[0]);
  cluster.reconnect(ids[0]);
  cluster.restart(ids[1]);
  cluster.advance(3s);
  REQUIRE(cluster.submit("a").is_answered());
  cluster.disconnect(ids[0]);
  cluster.advance(3s);
  CHECK(cluster.applied(ids[0]).empty());
  CHECK(cluster.applied(ids[1]).empty());
  cluster.heal();
  cluster.advance(3s);
  CHECK(cluster.applied(ids[0]).empty());
  CHECK(cluster.applied(ids[1]).size() == 1);
}

TEST_CASE("Requests to a service are lost and overtaken as the network is told") {
  const auto echo = [](caf::actor_system& system, peer_id, const peer_handle&) {
    return caf::actor_cast<service_actor>(system.spawn([]() -> caf::behavior { return {[](int n) { return n; }}; }));
  };
  scripted_cluster cluster{echo, {.peers = 1}};
  cluster.lose_messages(20);
  cluster.reorder_messages(50ms);
  std::vector<pending_reply<caf::expected<int>>> all;
  for (int i = 0; i < 100; ++i, cluster.advance(2ms))
    all.push_back(cluster.ask<int>(peer_id{1}, i));
  cluster.advance(1s);
  std::erase_if(all, [](const auto& each) { return !each.is_ready(); });
  CHECK(all.size() > 45);
  CHECK(all.size() < 80);
  CHECK_FALSE(std::ranges::is_sorted(all, {}, &pending_reply<caf::expected<int>>::returned));

  cluster.lose_messages(0);
  const auto mistyped = cluster.ask<std::string>(peer_id{1}, 1);
  cluster.advance(1s);
  CHECK_THROWS_WITH(static_cast<void>(mistyped.get()), doctest::Contains{"another type"});
  cluster.crash(peer_id{1});
  const auto refused = cluster.ask<int>(peer_id{1}, 1);
  cluster.advance(1s);
  CHECK(refused.get().error() == caf::sec::request_receiver_down);
}

TEST_CASE("Q15, Q16: behind a read barrier, a service has every command that was committed before it") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed)
    CHECK_MESSAGE(slow_counter::play_barriers(seed).value_or("").empty(), "seed ", seed);
}

TEST_CASE("A read barrier writes nothing, and only a follower forwards it") {
  scripted_cluster cluster{slow_counter::spawn};
  const auto read_at = [&](peer_id id) {
    const auto reply = cluster.ask<int>(id, caf::get_atom_v);
    REQUIRE(cluster.run_until([&] { return reply.is_ready(); }, 10s));
    return *reply.get();
  };
  for (const auto id : cluster.peers())
    CHECK(read_at(id) == 0); // The read index is that of a no-op.
  const auto leader = cluster.leader();
  CHECK(cluster.status(leader).last.value() == 1);
  CHECK(cluster.count_sent<forward>() == 2);
  cluster.disconnect(leader);
  CHECK(read_at(leader) == -1);
}

TEST_CASE("A burst of 400,000 barriers shares one request, and those beyond `waiting_reads` are busy") {
  constexpr std::size_t burst = 400'000;
  std::map<std::optional<refusal>, std::size_t> replies;
  std::size_t count = 0;
  scripted_cluster cluster{[&](caf::actor_system& system, peer_id, const peer_handle& peer) {
    return caf::actor_cast<service_actor>(system.spawn([&, peer](caf::event_based_actor* self) -> caf::behavior {
      return {[self, peer](int barriers) {
                for (int i = 0; i < barriers; ++i)
                  self->send(controls_of(peer), read_barrier{});
              },
              [&](const barrier_reply& m) {
                ++replies[m.refused];
                ++count;
              }};
    }));
  }};
  cluster.advance(1s);
  auto at = cluster.leader();
  std::uint64_t forwards = 0;
  std::optional<refusal> outcome;
  SUBCASE("at the leader") {}
  SUBCASE("at a follower") {
    at = peer_id{at.value() % 3 + 1};
    forwards = 1;
  }
  SUBCASE("without a leader") {
    cluster.disconnect(at);
    cluster.advance(3s);
    outcome = refusal::no_leader;
  }
  static_cast<void>(cluster.ask<void>(at, static_cast<int>(burst)));
  REQUIRE(cluster.run_until([&] { return count == burst; }, 6s));
  CHECK(cluster.count_sent<forward>() == forwards);
  CHECK(replies[outcome] == bounds{}.waiting_reads);
  CHECK(replies[refusal::busy] == burst - bounds{}.waiting_reads);
  static_cast<void>(cluster.ask<void>(at, 1)); // Their places are free again.
  CHECK(cluster.run_until([&] { return replies[outcome] > bounds{}.waiting_reads; }, 6s));
}

TEST_CASE("A listener receives the present leadership, and each change once") {
  std::map<peer_id, std::vector<leadership_change>> seen;
  scripted_cluster cluster{[&](caf::actor_system& system, peer_id id, const peer_handle& peer) {
    const auto service = system.spawn([&seen, id]() -> caf::behavior {
      return {[&seen, id](const leadership_change& m) { seen[id].push_back(m); }, [](const applied_command&) {}};
    });
    caf::anon_send(controls_of(peer), subscribe_to_leadership{caf::actor_cast<leadership_actor>(service)});
    return caf::actor_cast<service_actor>(service);
  }};
  const auto leader = cluster.leader();
  CHECK(seen[leader].front().leader == nobody);
  CHECK(seen[leader].back().is_leader);
  const auto count = seen[leader].size();
  REQUIRE(cluster.submit("a").is_answered());
  cluster.advance(5s);
  CHECK(seen[leader].size() == count);
  cluster.disconnect(leader);
  cluster.advance(5s);
  CHECK_FALSE(seen[leader].back().is_leader);
  CHECK(seen[cluster.leader()].back().is_leader);
}

/// Counts its commands, and offers a snapshot behind each. With `lead` it names an index that is so much too high.
service_actor::behavior_type offer_counts(service_actor::pointer self, int* count, const peer_handle& peer, int lead) {
  return {[=](const applied_command& m) {
            self->send(peer, take_snapshot{m.index + lead, shared_bytes{std::to_string(++*count)}});
          },
          [=](const installed_snapshot& m) { *count = std::stoi(std::string{m.state.view()}); }};
}

struct counts {
  counts(const scripted_options& options, int lead)
      : cluster{[this, lead](caf::actor_system& system, peer_id id, const peer_handle& peer) {
                  return system.spawn(offer_counts, &(of[id] = 0), peer, lead);
                },
                options} {}

  std::map<peer_id, int> of;
  scripted_cluster cluster;
};

TEST_CASE("An offer for an index that is not delivered is dropped, and does not pass later") {
  counts test{{}, 1};
  for (int i = 0; i < 5; ++i, test.cluster.advance(1s))
    REQUIRE(test.cluster.submit("+").is_answered());
  for (const auto id : test.cluster.peers())
    CHECK(test.cluster.status(id).snapshot == log_index{});
}

// A follower may deliver, and so offer, what its own disk has not synced yet.
TEST_CASE("A crash of all peers anywhere between an offer and its compaction loses no command") {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    counts test{{.seed = seed}, 0};
    auto& cluster = test.cluster;
    for (int i = 0; i < 4; ++i)
      REQUIRE(cluster.submit("+").is_answered());
    cluster.advance(seed * seed * 5us);
    for (const auto id : cluster.peers())
      cluster.restart(id);
    cluster.advance(5s);
    for (const auto id : cluster.peers())
      CHECK(test.of[id] == 4);
  }
}

} // namespace troupe::tester_test
