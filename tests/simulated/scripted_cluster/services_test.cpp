// The scripted cluster with service actors.
#include "troupe/scripted_cluster.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <map>
#include <stdexcept>
#include <string>
#include <vector>

using namespace troupe;
using namespace std::chrono_literals;

namespace {

struct journal {
  std::string text;
  int snapshots = 0;
};

/// Joins its commands, and takes a snapshot at each full stop.
service_actor::behavior_type keep_journal(service_actor::pointer self, journal* own, const peer_handle& peer) {
  return {[=](const applied_command& m) {
            own->text += m.command.view();
            if (m.command.view() == ".")
              self->send(peer, take_snapshot{m.index, shared_bytes{own->text}});
            if (m.command.view() == "throw")
              throw std::runtime_error{"a bad command"};
            if (m.command.view() == "quit " + std::to_string(m.peer.value()))
              self->quit();
            if (m.command.view() == "stop " + std::to_string(m.peer.value()))
              self->send(peer, stop_peer{});
          },
          [=](const installed_snapshot& m) {
            *own = {std::string{m.state.view()}, own->snapshots + 1};
          }};
}

struct journals {
  std::map<peer_id, journal> of;
  scripted_cluster cluster{[this](caf::actor_system& system, peer_id id, const peer_handle& peer) {
    return system.spawn(keep_journal, &(of[id] = {}), peer);
  }};
  peer_id first = cluster.leader();
};

} // namespace

TEST_CASE_FIXTURE(journals, "A scripted service never receives the command of a leader that is cut off") {
  CHECK(cluster.submit("a").is_answered());
  CHECK(of[first].text == "a");
  CHECK(cluster.start("lost", first).is_leader);
  cluster.disconnect(first);
  CHECK(cluster.submit("b").is_answered());
  CHECK(cluster.applied(first) == std::vector<std::string>{"a"});
  cluster.reconnect(first);
  cluster.advance(2s);
  CHECK_FALSE(cluster.start("refused", first).is_leader);
  for (const auto id : cluster.peers()) {
    CHECK(of[id].text == "ab");
    CHECK(cluster.applied(id) == std::vector<std::string>{"a", "b"});
  }
}

TEST_CASE_FIXTURE(journals, "A scripted service restarts from its own snapshot, or from the leader's") {
  cluster.crash(first);
  CHECK(cluster.start("x", first).refused == refusal::stopped);
  for (const auto* command : {"a", ".", "b"})
    CHECK(cluster.submit(command).is_answered());
  CHECK(cluster.applied(first).empty());
  cluster.advance(20s);
  for (const auto id : cluster.peers())
    cluster.restart(id);
  cluster.advance(10s);
  for (const auto id : cluster.peers()) {
    CHECK(of[id].text == "a.b");
    CHECK(of[id].snapshots == 1);
    CHECK(cluster.applied(id).size() == 3);
  }
}

TEST_CASE_FIXTURE(journals, "A scripted service stops its peer by its end, and fails the test by an exception") {
  cluster.submit("quit " + std::to_string(first.value()));
  CHECK(cluster.submit("a", first).refused == refusal::stopped);
  CHECK(cluster.submit("b").is_answered());
  CHECK_THROWS_WITH_AS(cluster.submit("throw"), doctest::Contains{"the service of peer"}, cluster_failure);
}

TEST_CASE_FIXTURE(journals, "A scripted service takes its peer down with stop_peer") {
  cluster.submit("stop " + std::to_string(first.value()));
  cluster.advance(1s);
  CHECK(cluster.applied(first).empty());
  CHECK(cluster.submit("a", first).refused == refusal::stopped);
  CHECK(cluster.submit("b").is_answered());
}

TEST_CASE_FIXTURE(journals, "A scripted service answers no reads") {
  CHECK_THROWS_WITH(static_cast<void>(cluster.read("a")), doctest::Contains{"answers no reads"});
  CHECK_THROWS_WITH(static_cast<void>(cluster.machine(first)), doctest::Contains{"no state machines"});
}

TEST_CASE("A scripted service with a thread of its own is refused") {
  journal own;
  const auto detach = [&](caf::actor_system& system, peer_id, const peer_handle&) {
    return system.spawn<caf::detached>(keep_journal, &own, peer_handle{});
  };
  CHECK_THROWS_WITH(scripted_cluster{detach}, doctest::Contains{"event-based"});
}

TEST_CASE("The safety checker watches a scripted cluster") {
  journal own;
  std::map<peer_id, peer_handle> peers;
  scripted_cluster cluster{[&](caf::actor_system& system, peer_id id, const peer_handle& peer) {
    return system.spawn(keep_journal, &own, peers[id] = peer);
  }};
  const auto leader = cluster.leader();
  const peer_id follower{leader.value() % 3 + 1};
  cluster.advance(1s);
  cluster.disconnect(follower);
  // The follower receives a committed entry that the leader has never made.
  const auto state = cluster.status(follower);
  entry_block_builder block;
  block.add(entry_kind::command, "invented");
  append_entries invented;
  invented.about = {{}, leader, follower, state.term};
  invented.previous = {state.term, state.last};
  invented.commit = state.last.next();
  invented.batches.push_back(entry_batch::stamp(block.take(), state.term, invented.commit, 0));
  caf::anon_send(peers[follower], invented);
  peers.clear();
  CHECK_THROWS_WITH_AS(cluster.advance(1s), doctest::Contains{"entry 2"}, cluster_failure);
}

TEST_CASE("A failed check shows the values of ids and terms") {
  CHECK(doctest::toString(peer_id{3}) == "3");
  CHECK(doctest::toString(term_number{7}) == "7");
}
