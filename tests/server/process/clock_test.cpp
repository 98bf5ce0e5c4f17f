// Real nodes whose wall clocks jump (libfaketime), and whose process stands still.
#include "tests/server/process/freeze.hpp"
#include "tests/server/process/real_cluster.hpp"
#include "tests/server/process/wall_clocks.hpp"

#include <future>
#include <thread>

namespace troupe::clock_test {

namespace {

using namespace std::chrono_literals;

std::string in_ten_minutes() {
  return std::to_string(std::time(nullptr) + 600);
}

bool logs(real_cluster& nodes, peer_id id, const std::string& text) {
  return comes_true([&] { return contents(nodes.cluster.at(id).log).find(text) != std::string::npos; });
}

/// Lets a key expire under a clock that is a day ahead, and then sets the clock right.
void write_a_day_ahead(real_cluster& one, const wall_clocks& clocks) {
  const peer_id self{1};
  one.start_all();
  one.set(self, "kept", "1");
  REQUIRE(one.call(self, {"SET", "expired", "1", "EX", "3600"}).is_ok());
  clocks.set(self, "+1d");
  one.set(self, "kept", "2");
  REQUIRE(one.call(self, {"EXISTS", "expired"}).number == 0);
  clocks.set(self, "+0");
}

} // namespace

TEST_CASE("A leader whose clock jumps ahead expires no key, and is named") {
  const wall_clocks clocks;
  real_cluster three{3, {}, clocks.program()};
  three.start_all();
  const auto leader = three.await_leader();
  const auto id = std::to_string(leader.value());
  three.set(leader, "any", "1");
  REQUIRE(three.call(leader, {"SET", "before", "1", "EX", "600"}).is_ok());

  clocks.set(leader, "+1d");
  CHECK(logs(three, leader, "event=clock_off node=" + id));
  CHECK(three.info(leader).find("raft_clocks_off:" + id + "=86") != std::string::npos);
  CHECK(three.status(leader, "table").out.find("clock     node " + id + " is 86") != std::string::npos);
  REQUIRE(three.call(leader, {"SET", "during", "1", "EXAT", in_ten_minutes()}).is_ok());
  for (const auto& each : three.cluster.members()) {
    CHECK(three.get(each.id, "before") == "1");
    CHECK(three.get(each.id, "during") == "1");
  }

  clocks.set(leader, "+0");
  CHECK(logs(three, leader, "event=clock_right node=" + id));
}

TEST_CASE("A lone node sets the store's time back when its clock is repaired") {
  const wall_clocks clocks;
  real_cluster one{1, {}, clocks.program()};
  const peer_id self{1};
  write_a_day_ahead(one, clocks);
  SUBCASE("while it runs") {}
  SUBCASE("after a restart") {
    one.kill_all();
    one.start_all();
  }
  REQUIRE(logs(one, self, "event=time_set_back"));
  REQUIRE(one.call(self, {"SET", "session", "alice", "EXAT", in_ten_minutes()}).is_ok());
  one.kill_all();
  one.start_all();
  CHECK(one.get(self, "session") == "alice");
  CHECK(one.get(self, "kept") == "2");
  CHECK(one.call(self, {"EXISTS", "expired"}).number == 0);

  // DBSIZE touches no key, so only the idle node itself can remove this one.
  REQUIRE(one.call(self, {"SET", "short", "1", "PX", "100"}).is_ok());
  CHECK(comes_true([&] { return one.call(self, {"DBSIZE"}).number == 2; }));
}

TEST_CASE("Below feature level 2, a node whose time is ahead names the remedy") {
  const wall_clocks clocks;
  real_cluster one{1, {"--max-feature-level", "1"}, clocks.program()};
  write_a_day_ahead(one, clocks);
  CHECK(logs(one, peer_id{1}, "event=log_time_ahead"));
  CHECK(one.status(peer_id{1}, "table").out.find("sets it back from feature level 2 on: see") != std::string::npos);
}

TEST_CASE("A restore keeps the keys that have expired only by the clock of its own machine") {
  real_cluster one{1};
  const peer_id self{1};
  one.start_all();
  one.set(self, "any", "1");
  REQUIRE(one.call(self, {"SET", "session", "alice", "EX", "600"}).is_ok());
  const auto at = to_string(one.cluster.at(self).client);
  const auto file = one.scratch / "backup.rdb";
  REQUIRE(run_to_end({"backup", "--at", at, file}).end.words() == "exit code 0");
  REQUIRE(one.call(self, {"FLUSHALL"}).is_ok());
  const auto restore = std::string{"FAKETIME=+1d FAKETIME_DONT_FAKE_MONOTONIC=1 "} + wall_clocks::preload + " '"
      + troupe_program + "' restore --at " + at + " '" + file + "'";
  REQUIRE(std::system(restore.c_str()) == 0);
  CHECK(one.get(self, "session") == "alice");
}

TEST_CASE("A follower that stood still does not take old heartbeats for a fresh state") {
  real_cluster three;
  three.start_all();
  const auto leader = three.await_leader();
  const auto follower = three.other_than(leader);
  auto reader = resp_client::connect(three.cluster.at(follower).client, fault_patience);
  REQUIRE(reader.call({"TROUPE", "READS", "STALE", "200"}, fault_patience).is_ok());
  three.set(leader, "key", "old");
  REQUIRE(comes_true([&] { return reader.call({"GET", "key"}, fault_patience).text == "old"; }));

  const auto& process = *three.cluster.at(follower).process;
  freeze(process);
  for (int i = 0; i < 100; ++i) // The follower receives these before it learns of the new value.
    three.set(leader, "other", std::string(100'000, 'x'));
  three.set(leader, "key", "new");
  std::this_thread::sleep_for(250ms); // The old value is now beyond the bound.
  auto reply = std::async(std::launch::async, [&] { return reader.call({"GET", "key"}, fault_patience); });
  REQUIRE(reply.wait_for(50ms) == std::future_status::timeout);
  process.send_signal(SIGCONT);
  CHECK(reply.get().text != "old");
}

} // namespace troupe::clock_test
