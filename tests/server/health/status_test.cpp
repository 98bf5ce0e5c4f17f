// An operator who has only `troupe status` names the cause of each trouble of a real cluster.
#include "tests/server/process/disk_faults.hpp"
#include "tests/server/process/freeze.hpp"
#include "tests/server/process/real_cluster.hpp"
#include "tests/server/process/wall_clocks.hpp"

#include <nlohmann/json.hpp>

#include <map>

namespace troupe::status_test {

namespace {

using namespace std::chrono_literals;

std::string id_of(peer_id id) {
  return std::to_string(id.value());
}

/// Three running nodes, and who is who.
struct watched_cluster : real_cluster {
  explicit watched_cluster(const std::string& program = troupe_program, std::vector<std::string> flags = {})
      : real_cluster{3, std::move(flags), program} {
    start_all();
    leader = await_leader();
    set(leader, "key", "value");
    follower = other_than(leader);
    third = other_than(leader, follower);
  }

  /// Waits until `troupe status` at that node prints `words`. `meanwhile` runs before each try.
  program_end shows(
      peer_id at, const std::string& words, const std::function<void()>& meanwhile = [] {}) {
    program_end last;
    REQUIRE_MESSAGE(comes_true([&] {
                      meanwhile();
                      return has((last = status(at, "table")).out, words);
                    }),
                    "no '", words, "' in\n", last.out, last.err, log_tails());
    return last;
  }

  void all_show(const std::string& words) {
    for (const auto id : {leader, follower, third})
      shows(id, words);
  }

  void logs(peer_id at, const std::string& words) {
    REQUIRE_MESSAGE(comes_true([&] { return has(contents(cluster.at(at).log), words); }), words, log_tails());
  }

  /// Writes until `words` are gone. Other problems may remain, as a busy machine has slow disks.
  void stops_showing(peer_id at, const std::string& words) {
    program_end last;
    REQUIRE_MESSAGE(comes_true([&] {
                      set(at, "key", "value");
                      last = status(at, "table");
                      return last.end.code == 0 && !has(last.out, words);
                    }),
                    last.out, log_tails());
  }

  peer_id leader;
  peer_id follower;
  peer_id third;
};

} // namespace

TEST_CASE("Status at a follower shows every member of a healthy cluster") {
  watched_cluster three;
  nlohmann::json rows;
  const auto is_complete = [](const nlohmann::json& row) {
    return std::ranges::none_of(row, &nlohmann::json::is_null) && row["lag"] == 0 && row["receives_from"].size() == 2;
  };
  REQUIRE_MESSAGE(comes_true([&] {
                    rows = nlohmann::json::parse(three.status(three.follower, "json").out)["cluster"];
                    return std::ranges::all_of(rows, is_complete) && rows[three.leader.value() - 1]["commit_count"] > 0;
                  }),
                  rows.dump());
  REQUIRE(rows.size() == 3);
  for (const auto& row : rows) {
    const peer_id id{row["id"].get<std::uint64_t>()};
    CHECK(row["role"] == (id == three.leader ? "leader" : "follower"));
    CHECK(row["address"] == to_string(three.cluster.at(id).peer));
    CHECK(row["disk_free_bytes"] > 0);
    CHECK(row["sync_us"] > 0);
    CHECK(std::abs(row["clock_offset_ms"].get<int>()) <= 400);
  }
  CHECK(rows[three.leader.value() - 1]["sent"][id_of(three.third)]["messages"] > 0);
  const auto table = three.shows(three.follower, "\nno problems found\n", [&] { three.set(three.leader, "a", "1"); });
  CHECK(table.end.code == 0);
  for (const auto* word : {"release", "lag", "contact", "disk_free", "sync", "clock", "this node", "ms ago"})
    CHECK_MESSAGE(has(table.out, word), table.out);
}

TEST_CASE("status --wait returns only when a restarted node has applied its logs") {
  std::vector<std::string> flags;
  SUBCASE("unsharded") {}
  SUBCASE("sharded") {
    flags = {"--sharded"};
  }
  real_cluster three{3, flags};
  three.start_all();
  const peer_id asked{1};
  const peer_id restarted{3};
  const auto wait = [&] {
    const auto waited =
        run_to_end({"status", "--at", to_string(three.cluster.at(asked).client), "--wait", "--timeout", "120s"});
    REQUIRE_MESSAGE(waited.end.code == 0, waited.err);
  };
  const auto applied_by_group = [&](peer_id id) {
    const auto own = nlohmann::json::parse(three.await_status(id).json).at("cluster").at(id.value() - 1);
    std::map<int, std::uint64_t> applied{{0, own.at("applied").get<std::uint64_t>()}};
    for (const auto& each : own.at("groups"))
      applied[each.at("id").get<int>()] = each.at("applied").get<std::uint64_t>();
    return applied;
  };
  wait();
  std::vector<std::string> add{"SADD", "{k}set"};
  for (int i = 0; i < 10'000; ++i)
    add.push_back("m" + std::to_string(i));
  REQUIRE(three.call(asked, add).number == 10'000);
  for (int i = 0; i < 30; ++i) // These take a while to replay.
    REQUIRE(three.call(asked, {"SUNIONSTORE", "{k}copy", "{k}set", "{k}set"}).number == 10'000);
  const auto before = applied_by_group(asked);
  CHECK(before.size() == (flags.empty() ? 1U : 4U));
  three.cluster.kill_hard(restarted);
  three.start(restarted);
  wait();
  const auto after = applied_by_group(restarted);
  for (const auto& each : before)
    CHECK_MESSAGE(after.at(each.first) >= each.second, "group ", each.first);
}

TEST_CASE("Status names a stopped follower, and so does --wait") {
  watched_cluster three;
  SUBCASE("killed") {
    three.cluster.kill_hard(three.follower);
  }
  SUBCASE("frozen") {
    freeze(*three.cluster.at(three.follower).process);
  }
  const auto words = "node " + id_of(three.follower) + " is unreachable: no contact ";
  for (const auto at : {three.leader, three.third}) {
    const auto shown = three.shows(at, "\nproblem   " + words);
    CHECK(shown.end.code == 0);
    CHECK(has(shown.out,
              "\nremedy    start it; if it runs, check its log, its machine and the network to "
                  + to_string(three.cluster.at(three.follower).peer)));
  }
  const auto waited =
      run_to_end({"status", "--at", to_string(three.cluster.at(three.third).client), "--wait", "--timeout", "8s"});
  CHECK(waited.end.code == 1);
  CHECK_MESSAGE(has(waited.err, words), waited.err);

  if (three.cluster.at(three.follower).is_running())
    three.cluster.kill_hard(three.follower);
  three.start(three.follower);
  three.stops_showing(three.third, "unreachable");
}

TEST_CASE("Status names another node that refuses new clients") {
  watched_cluster three{troupe_program, {"--max-clients", "8"}};
  const auto words = "node " + id_of(three.follower) + " refuses new clients";
  std::vector<resp_client> clients;
  three.shows(three.leader, words, [&] {
    clients.push_back(resp_client::connect(three.cluster.at(three.follower).client, std::chrono::seconds{5}));
  });
  clients.clear();
  three.stops_showing(three.leader, words);
}

TEST_CASE("Status names a lost quorum") {
  watched_cluster three;
  three.cluster.kill_hard(three.follower);
  three.cluster.kill_hard(three.third);
  const auto shown =
      three.shows(three.leader,
                  "no quorum: a leader needs 2 of 3 voters, and node " + id_of(three.leader) + " is cut off from nodes "
                      + id_of(three.follower) + " and " + id_of(three.third) + "\nremedy    bring back 1 of them");
  CHECK(shown.end.code == 3);
}

TEST_CASE("Status, the leader's log and BUSY name the full disks of both followers") {
  const scratch_directory controls;
  const disk_faults disks{controls.path()};
  watched_cluster three{disks.program()};
  disks.fill(three.follower);
  disks.fill(three.third);
  const auto full = "the disks of nodes " + id_of(three.follower) + " and " + id_of(three.third) + " are full";
  three.shows(three.leader, "writes are refused: " + full, [&] { three.call(three.leader, {"SET", "a", "1"}, 1s); });
  three.all_show("writes are refused: " + full);
  for (const auto id : {three.follower, three.third}) {
    three.all_show("\nproblem   the disk of node " + id_of(id) + " is full\nremedy    free some space");
    three.logs(id, "event=disk_full");
    three.logs(three.leader, "level=warning event=follower_disk_full node=" + id_of(id));
  }
  for (const auto at : {three.leader, three.third})
    CHECK(three.call(at, {"SET", "b", "1"}).text == "BUSY " + full + "; nothing was done, try again later");

  disks.mend(three.follower);
  disks.mend(three.third);
  three.stops_showing(three.leader, "full");
  three.logs(three.leader, "event=follower_disk_has_room node=" + id_of(three.third));
}

TEST_CASE("Status and the logs name a slow disk") {
  const scratch_directory controls;
  const disk_faults disks{controls.path()};
  watched_cluster three{disks.program()};
  disks.slow_down(three.follower, 300ms);
  const auto words = "the disk of node " + id_of(three.follower) + " is slow: a sync takes ";
  three.shows(three.leader, words, [&] { three.set(three.leader, "a", "1"); });
  three.all_show(words);
  for (const auto at : {three.follower, three.leader})
    three.logs(at, "level=warning event=disk_slow node=" + id_of(three.follower));

  disks.mend(three.follower);
  three.stops_showing(three.leader, words);
}

TEST_CASE("Status names the slow and the full disks of a sharded cluster, though group 0 writes nothing") {
  const scratch_directory controls;
  const disk_faults disks{controls.path()};
  watched_cluster three{disks.program(), {"--sharded"}};
  REQUIRE(run_to_end({"status", "--wait", "--at", to_string(three.doors().front()), "--timeout", "120s"}).end.code
          == 0);
  const auto write = [&] { three.call(three.leader, {"SET", "a", "1"}, 1s); };
  disks.slow_down(three.follower, 300ms);
  three.shows(three.third, "the disk of node " + id_of(three.follower) + " is slow", write);
  disks.mend(three.follower);
  disks.fill(three.follower);
  disks.fill(three.third);
  for (const auto id : {three.follower, three.third})
    three.shows(three.leader, "problem   the disk of node " + id_of(id) + " is full", write);
  disks.mend(three.follower);
  disks.mend(three.third);
  three.stops_showing(three.leader, "full");
  CHECK(three.get(three.third, "key") == "value");
}

TEST_CASE("Status and the logs name a sync that does not finish") {
  const scratch_directory controls;
  const disk_faults disks{controls.path()};
  watched_cluster three{disks.program()};
  disks.stall(three.follower);
  three.set(three.leader, "a", "1");
  const auto words = "the disk of node " + id_of(three.follower) + " hangs: a sync has not finished for ";
  three.all_show(words);
  for (const auto at : {three.follower, three.leader})
    three.logs(at, "level=warning event=disk_hangs node=" + id_of(three.follower));

  disks.mend(three.follower);
  three.stops_showing(three.leader, words);
}

TEST_CASE("Status at every node names a wrong clock") {
  const wall_clocks clocks;
  watched_cluster three{clocks.program()};
  clocks.set(three.follower, "-1h");
  three.all_show("the clock of node " + id_of(three.follower) + " is 60 min behind\nremedy    check the clocks");
  for (const auto at : {three.follower, three.third})
    CHECK(comes_true([&] {
      const auto rows = nlohmann::json::parse(three.await_status(at).json)["cluster"];
      const auto& offset = rows[three.follower.value() - 1]["clock_offset_ms"];
      return offset > -3'601'000 && offset < -3'599'000;
    }));
}

TEST_CASE("Status at every node names a one-way partition") {
  watched_cluster three;
  // One follower restarts with an address for the other at which nobody listens.
  const auto& target = three.cluster.at(three.third).peer;
  const auto program = three.scratch / "troupe-with-wrong-address";
  std::ofstream{program} << "#!/bin/bash\nexec \"" << troupe_program << "\" \"${@/=" << to_string(target)
                         << "/=127.0.0.2:" << target.port << "}\"\n";
  std::filesystem::permissions(program, std::filesystem::perms::owner_all);
  three.cluster.change_program(program);
  three.cluster.kill_hard(three.follower);
  three.start(three.follower);

  const auto from = "node " + id_of(three.follower);
  const auto to = "node " + id_of(three.third);
  three.all_show("one-way partition: " + from + " cannot reach " + to);
  three.all_show(", but " + to + " reaches " + from + "\nremedy    check firewalls, routes and names from " + from);
}

TEST_CASE("Status takes the address and the password from a node's file, and --watch outlasts a restart") {
  const scratch_directory files;
  std::ofstream{files / "password"} << "open sesame\n";
  std::filesystem::permissions(files / "password", std::filesystem::perms::owner_read);
  real_cluster one{1, {"--password-file", files / "password"}};
  one.start_all();
  const peer_id self{1};
  const auto settings =
      "id = 1\nheartbeat = \"100ms\"\nclient = \"0.0.0.0:" + std::to_string(one.cluster.at(self).client.port) + "\"\n";
  std::ofstream{files / "node.toml"} << settings << "password-file = \"" << (files / "password") << "\"\n";
  std::ofstream{files / "no-password.toml"} << settings;
  std::ofstream{files / "typo.toml"} << settings << "pasword-file = \"x\"\n";

  const auto shown = run_to_end({"status", "--config", files / "node.toml", "--wait"});
  CHECK_MESSAGE(has(shown.out, "role      leader"), shown.err);
  const auto refused = run_to_end({"status", "--config", files / "no-password.toml", "--watch", "--timeout", "60s"});
  CHECK(refused.end.code == 1);
  CHECK_MESSAGE(has(refused.err, "NOAUTH"), refused.err);
  const auto typo = run_to_end({"status", "--config", files / "typo.toml"});
  CHECK(typo.end.code == 2);
  CHECK_MESSAGE(has(typo.err, "line 4: 'pasword-file'"), typo.err);

  std::string why;
  auto watching =
      child_process::start(troupe_program, {"status", "--config", files / "node.toml", "--watch", "--output", "json"},
                           files / "err", {}, why);
  REQUIRE_MESSAGE(watching, why);
  const auto next_term = [&] {
    const auto line = watching->read_line(fault_patience);
    REQUIRE_MESSAGE(line, contents(files / "err"));
    return nlohmann::json::parse(*line)["term"].get<int>();
  };
  const auto first_term = next_term();
  one.cluster.kill_hard(self);
  CHECK(comes_true([&] { return has(contents(files / "err"), "troupe status: 127.0.0.1:"); }));
  one.start(self);
  CHECK(comes_true([&] { return next_term() > first_term; }));
}

} // namespace troupe::status_test
