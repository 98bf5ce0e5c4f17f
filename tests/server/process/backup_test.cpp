// `troupe backup` and `troupe restore` against real nodes, as their users start them.
#include "tests/server/process/real_cluster.hpp"

#include <sys/stat.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <thread>

using namespace troupe;
using namespace std::chrono_literals;

namespace {

std::string verdict(const program_end& of) {
  return of.end.words() + "\n" + of.out + of.err;
}

void check_verdict(const program_end& of, int code, const std::string& words) {
  CHECK_MESSAGE(of.end.words() == "exit code " + std::to_string(code), verdict(of));
  CHECK_MESSAGE(has(of.out + of.err, words), verdict(of));
}

/// A backup with small keys, and a string and a stream of 200 KB each.
struct mixed_backup {
  mixed_backup() {
    source.start_all();
    source.set(one, "text", std::string(200'000, 't'));
    std::vector<std::vector<std::string>> commands;
    for (int i = 1; i <= 2000; ++i) {
      commands.push_back({"XADD", "stream", std::to_string(i) + "-1", "body", std::string(100, 's')});
      commands.push_back({"SET", "small-" + std::to_string(i), std::string(1000, 'v')});
      commands.push_back({"RPUSH", "list", std::string(200, 'l')});
    }
    REQUIRE(resp_client::connect(source.cluster.at(one).client, 5s).call_all(commands, fault_patience).back().number
            == 2000);
    check_verdict(run_to_end({"backup", "--at", to_string(source.cluster.at(one).client), file}), 0, "2003 keys");
  }

  program_end restore_to(real_cluster& target, std::vector<std::string> flags = {}) const {
    target.await_level();
    flags.insert(flags.begin(), {"restore", file, "--at", to_string(target.cluster.at(one).client)});
    return run_to_end(flags, fault_patience);
  }

  void check_whole(real_cluster& target, peer_id at) {
    CHECK((target.get(at, "text") == source.get(one, "text")));
    CHECK(target.call(at, {"DBSIZE"}).number == 2003);
    for (const auto* key : {"stream", "list"})
      CHECK((target.call(at, {"DUMP", key}) == source.call(one, {"DUMP", key})));
  }

  const peer_id one{1};
  real_cluster source{1};
  const std::string file = source.scratch / "backup.rdb";
};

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

TEST_CASE("Restore writes values that exceed a node's limits, or refuses before its first write") {
  mixed_backup backup;
  const auto check_refused = [&](std::vector<std::string> node_flags, const std::string& cause) {
    real_cluster target{1, std::move(node_flags)};
    target.start_all();
    check_verdict(backup.restore_to(target), 1, cause);
    CHECK(target.call(backup.one, {"DBSIZE"}).number == 0);
  };
  check_refused({"--max-argument-size", "64KiB", "--max-feature-level", "1"}, "feature level 2");
  check_refused({"--max-args", "100"}, "--max-args");
  check_refused({"--max-memory", "2MiB"}, "maxmemory");

  real_cluster target{1, {"--max-argument-size", "64KiB"}};
  target.start_all();
  target.await_leader();
  const auto password = target.scratch / "password";
  std::ofstream{password} << "word\n";
  for (const auto* rule : {"~small-*", "allkeys"}) {
    REQUIRE(target.call(backup.one, {"ACL", "SETUSER", "ops", "on", ">word", "+@all", "-rpush", rule}).is_ok());
    check_verdict(backup.restore_to(target, {"--user", "ops", "--password-file", password}), 1, "NOPERM");
    CHECK(target.call(backup.one, {"DBSIZE"}).number == 0);
  }
  check_verdict(backup.restore_to(target), 0, "restored 2003 keys");
  backup.check_whole(target, backup.one);
}

TEST_CASE("Restore succeeds at the least maxmemory that its check accepts, and a repeat needs little more") {
  real_cluster source{1};
  source.start_all();
  const peer_id one{1};
  std::vector<std::vector<std::string>> commands{{"SET", "text", std::string(2'000'000, 't')}};
  for (int i = 0; i < 60'000; ++i) // Long names count twice if they have a deadline.
    commands.push_back({"SET", std::to_string(i) + std::string(200, 'k'), "v", "EX", "100000"});
  source.set(one, "text", "");
  REQUIRE(resp_client::connect(source.cluster.at(one).client, 5s).call_all(commands, fault_patience).back().is_ok());
  const auto file = source.scratch / "backup.rdb";
  check_verdict(run_to_end({"backup", "--at", to_string(source.cluster.at(one).client), file}), 0, "60001 keys");

  real_cluster target{1};
  target.start_all();
  const auto at = to_string(target.cluster.at(target.await_level()).client);
  const auto restore_with = [&](int megabytes) {
    REQUIRE(target.call(one, {"CONFIG", "SET", "maxmemory", std::to_string(megabytes) + "mb"}).is_ok());
    return run_to_end({"restore", file, "--at", at, "--replace"});
  };
  int limit = 20;
  auto result = restore_with(limit);
  for (; limit < 100 && has(result.err, "Nothing was written"); result = restore_with(limit += 3))
    check_verdict(result, 1, "maxmemory");
  CHECK(limit > 20);
  check_verdict(result, 0, "restored 60001 keys");
  CHECK_FALSE(has(contents(target.cluster.at(one).log), "event=memory_full"));
  check_verdict(restore_with(limit + 25), 0, "restored 60001 keys");

  // Keys of other names stay, and leave no room.
  REQUIRE(target.call(one, {"FLUSHALL", "SYNC"}).is_ok());
  for (int i = 0; i < 40; ++i)
    target.set(one, "other-" + std::to_string(i), std::string(1'000'000, 'o'));
  check_verdict(restore_with(limit), 1, "Nothing was written");
}

TEST_CASE("Restore writes the directories of a whole cluster, and three separate restores do not start as one") {
  mixed_backup backup;
  real_cluster three{3};
  std::vector<std::string> together{"restore", backup.file};
  for (auto& each : three.cluster.members()) {
    const auto id = std::to_string(each.id.value());
    check_verdict(run_to_end({"restore", backup.file, "--data", each.data_directory, "--id", id}), 0, "keys: 2003");
    for (int start = 0; start < 2; ++start)
      check_verdict(run_to_end(three.cluster.flags(each)), 5, "Each restore makes a separate cluster");
    together.insert(together.end(), {"--data", each.data_directory += "-together"});
  }
  auto twice = together;
  twice.insert(twice.end(), {"--data", together.back() + "/"});
  check_verdict(run_to_end(twice), 2, "twice");
  check_verdict(run_to_end(together), 0, "--id 3 --peers 1=HOST:PORT,2=HOST:PORT,3=HOST:PORT");
  three.start_all();
  for (const auto& each : three.cluster.members())
    backup.check_whole(three, each.id);
  three.set(peer_id{1}, "owner", "one");
  CHECK(three.get(peer_id{3}, "owner") == "one");
}

TEST_CASE("After its first start, a restored node only warns of peers that are no members") {
  real_cluster one{1};
  one.start_all();
  const auto& node = one.cluster.at(one.await_leader());
  one.set(node.id, "key", "value");
  const auto file = one.scratch / "backup.rdb";
  check_verdict(run_to_end({"backup", "--at", to_string(node.client), file}), 0, "1 key");
  one.kill_all();
  std::filesystem::remove_all(node.data_directory);
  check_verdict(run_to_end({"restore", file, "--data", node.data_directory}), 0, "keys: 1");
  one.start_all();
  one.kill_all();

  real_cluster two{2};
  two.cluster.at(node.id).data_directory = node.data_directory;
  two.start(node.id);
  CHECK(two.get(node.id, "key") == "value");
  CHECK(comes_true([&] { return has(contents(two.cluster.at(node.id).log), "event=not_a_member peer=2"); }));
}

TEST_CASE("Restore does not advise a file of an append-only directory") {
  const scratch_directory scratch;
  std::filesystem::create_directory(scratch / "appendonlydir");
  std::ofstream{scratch / "appendonlydir/appendonly.aof.manifest"} << "file appendonly.aof.1.base.rdb seq 1 type b\n";
  for (const std::string& folder : {scratch.path(), scratch / "appendonlydir"})
    check_verdict(run_to_end({"restore", folder, "--data", scratch / "new"}), 2, "redis-cli --rdb");
}
