// `troupe backup` and `troupe restore` against real nodes, as their users start them.
#include "tests/process/real_cluster.hpp"

#include <sys/stat.h>

#include <atomic>
#include <thread>

using namespace troupe;
using namespace std::chrono_literals;

namespace {

std::string verdict(const outcome& of) {
  return of.end.words() + "\n" + of.out + of.err;
}

} // namespace

TEST_CASE("A backup made under load, from a follower, while the leader is killed, has every write before it") {
  real_cluster old{3};
  old.start_all();
  const auto leader = old.await_leader();
  const auto follower = old.other_than(leader);
  old.set(follower, "first", "1");
  std::vector<std::string> wide{"HSET", "wide"};
  for (int i = 0; i < 3000; ++i)
    wide.insert(wide.end(), {"field-" + std::to_string(i), std::string(200, 'v')});
  REQUIRE(old.call(follower, wide).number == 3000);
  REQUIRE(old.call(follower, {"SETEX", "leaves", "1000", "x"}).is_ok());

  std::atomic<bool> is_over{false};
  std::thread load{[&] {
    auto client = resp_client::connect(old.cluster.at(follower).client, 5s);
    for (int i = 0; !is_over; ++i)
      static_cast<void>(client.call({"SET", "load-" + std::to_string(i), std::string(1000, 'x')}, 10s));
  }};
  const auto file = old.scratch / "backup.rdb";
  const auto at = to_string(old.cluster.at(follower).client);
  old.cluster.kill_hard(leader);
  const auto made = run_to_end({"backup", "--at", at, file}, 60s);
  is_over = true;
  load.join();
  REQUIRE_MESSAGE(made.end.words() == "exit code 0", verdict(made));
  struct stat about {};
  REQUIRE(::stat(file.c_str(), &about) == 0);
  CHECK((about.st_mode & 0777) == 0600);

  const auto again = run_to_end({"backup", "--at", at, file});
  CHECK(again.end.words() == "exit code 1");
  CHECK_MESSAGE(again.err.find("is not overwritten") != std::string::npos, again.err);

  real_cluster anew{1};
  anew.start_all();
  anew.await_leader();
  const auto there = to_string(anew.cluster.at(peer_id{1}).client);
  const auto restored = run_to_end({"restore", "--at", there, file}, 60s);
  REQUIRE_MESSAGE(restored.end.words() == "exit code 0", verdict(restored));
  CHECK(anew.get(peer_id{1}, "first") == "1");
  CHECK(anew.call(peer_id{1}, {"HLEN", "wide"}).number == 3000);
  CHECK(anew.call(peer_id{1}, {"TTL", "leaves"}).number > 900);

  const auto twice = run_to_end({"restore", "--at", there, file});
  CHECK(twice.end.words() == "exit code 1");
  CHECK_MESSAGE(twice.err.find("--replace") != std::string::npos, twice.err);
  CHECK(run_to_end({"restore", "--replace", "--at", there, file}, 60s).end.words() == "exit code 0");
  CHECK(anew.call(peer_id{1}, {"HLEN", "wide"}).number == 3000);

  const auto nobody = to_string(old.cluster.at(leader).client);                                  // It was killed.
  const auto in_vain = run_to_end({"backup", "--at", nobody, old.scratch / "in-vain.rdb"}, 10s); // No patience there.
  CHECK(in_vain.end.words() == "exit code 4");
  CHECK(contents(old.scratch / "in-vain.rdb").empty());
  const auto no_backup = run_to_end({"restore", "--at", there, troupe_program});
  CHECK(no_backup.end.words() == "exit code 1");
  CHECK_MESSAGE(no_backup.err.find("it is no backup") != std::string::npos, no_backup.err);
}

TEST_CASE("Restore puts each key back into its own database") {
  real_cluster one{1};
  one.start_all();
  const auto door = one.cluster.at(one.await_leader()).client;
  auto client = resp_client::connect(door, 5s);
  const std::vector<std::string> databases{"0", "2", "15"};
  for (const auto& each : databases)
    REQUIRE(client.call_all({{"SELECT", each}, {"SET", "key", each}}, 10s).back().is_ok());
  const auto file = one.scratch / "backup.rdb";
  REQUIRE(run_to_end({"backup", "--at", to_string(door), file}).end.words() == "exit code 0");
  REQUIRE(client.call({"FLUSHALL"}, 10s).is_ok());
  const auto restored = run_to_end({"restore", "--at", to_string(door), file});
  REQUIRE_MESSAGE(restored.end.words() == "exit code 0", verdict(restored));
  for (const auto& each : databases) {
    REQUIRE(client.call({"SELECT", each}, 10s).is_ok());
    CHECK(client.call({"GET", "key"}, 10s).text == each);
  }
}
