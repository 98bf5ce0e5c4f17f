// What release 0.2 stored and offered stays good. Its files are in tests/released/c60195c.
#include "app/node/version.hpp"
#include "tests/process/real_cluster.hpp"

#include <nlohmann/json.hpp>

namespace troupe {

namespace {

constexpr const char* release_0_2 = TROUPE_RELEASED "/c60195c";

/// Unpacks three data directories, `3.ticket`, `backup.rdb` and `contents.txt`.
void unpack_release_0_2(const scratch_directory& into) {
  const auto command = std::string{"tar -xzf '"} + release_0_2 + "/data.tar.gz' -C '" + into.path() + "'";
  REQUIRE(std::system(command.c_str()) == 0);
}

/// Returns a line for each key and user at a node, as `contents.txt` has them.
std::string listing_at(real_cluster& nodes, peer_id id) {
  static_cast<void>(nodes.get(id, "a:n")); // Waits until the node serves.
  const auto errors = nodes.scratch / "contents.err";
  std::string why;
  // Debian's interpreter has Debian's redis module.
  auto script = child_process::start(
      "/usr/bin/python3", {std::string{release_0_2} + "/contents.py", std::to_string(nodes.cluster.at(id).client.port)},
      errors, {}, why);
  REQUIRE_MESSAGE(script, why);
  auto listing = script->read_rest(fault_patience);
  REQUIRE_MESSAGE(script->wait(fault_patience).value().words() == "exit code 0", contents(errors));
  return listing;
}

/// Starts the three stored members. Node 3 replaced a lost disk, so it starts with its ticket.
void start_stored_members(real_cluster& nodes) {
  nodes.start(peer_id{1});
  nodes.start(peer_id{2});
  auto& third = nodes.cluster.at(peer_id{3});
  std::string why;
  third.process = child_process::start(troupe_program,
                                       testing::patient({"node", "--ticket", nodes.scratch / "3.ticket", "--client",
                                                         to_string(third.client), "--data", third.data_directory}),
                                       third.log, {}, why);
  REQUIRE_MESSAGE(third.process, why);
  REQUIRE_MESSAGE(third.process->read_line(fault_patience), contents(third.log));
}

} // namespace

TEST_CASE("Three data directories of release 0.2 open whole, and go on being written") {
  real_cluster nodes;
  unpack_release_0_2(nodes.scratch);
  for (auto& each : nodes.cluster.members()) {
    each.data_directory = nodes.scratch / std::to_string(each.id.value());
    // The stored configuration names these ports, and nodes dial them. So runs of this test take turns.
    each.peer.port = static_cast<std::uint16_t>(23'100 + each.id.value());
    REQUIRE(testing::lock_port(each.peer.port, F_SETLKW));
    REQUIRE_MESSAGE(comes_true([&] { return testing::is_free_port(each.peer.port); }), "in use: ", each.peer.port);
  }
  start_stored_members(nodes);
  for (const auto& each : nodes.cluster.members())
    CHECK(listing_at(nodes, each.id) == contents(nodes.scratch / "contents.txt"));

  nodes.set(peer_id{1}, "written", "today");
  nodes.kill_all();
  start_stored_members(nodes);
  CHECK(nodes.get(peer_id{3}, "written") == "today");
  CHECK(nodes.call(peer_id{3}, {"DEL", "written"}).number == 1);
  CHECK(listing_at(nodes, peer_id{3}) == contents(nodes.scratch / "contents.txt"));
}

TEST_CASE("A backup of release 0.2 is restored whole") {
  real_cluster one{1};
  unpack_release_0_2(one.scratch);
  const auto& node = one.cluster.at(peer_id{1});
  const auto restore = [&](const std::string& flag, const std::string& value) {
    const auto run = run_to_end({"restore", one.scratch / "backup.rdb", flag, value});
    REQUIRE_MESSAGE(run.end.words() == "exit code 0", run.err);
  };
  SUBCASE("into a new data directory") {
    restore("--data", node.data_directory);
    one.start_all();
  }
  SUBCASE("into a running cluster") {
    one.start_all();
    one.await_leader();
    restore("--at", to_string(node.client));
  }
  CHECK(listing_at(one, node.id) == contents(one.scratch / "contents.txt"));
}

TEST_CASE("Every command and INFO field of release 0.2 remains") {
  real_cluster one{1, quick_elections()};
  one.start_all();
  one.set(peer_id{1}, "key", "value"); // Waits until the node serves.
  const auto info = one.info(peer_id{1});
  std::set<std::string> commands;
  for (const auto& each : one.call(peer_id{1}, {"COMMAND", "LIST"}).elements)
    commands.insert(each.text);

  std::ifstream names{std::string{release_0_2} + "/names.txt"};
  std::map<std::string, int> checked;
  for (std::string line; std::getline(names, line);) {
    std::string kind, name;
    std::istringstream{line} >> kind >> name;
    if (kind == "command")
      CHECK_MESSAGE(commands.contains(name), line);
    else if (kind == "info")
      CHECK_MESSAGE(has(info, "\n" + name), line);
    ++checked[kind];
  }
  CHECK(checked["command"] == 219);
  CHECK(checked["info"] == 144);
}

TEST_CASE("A node reports its release, and each renamed field under both names") {
  real_cluster two{2, quick_elections()};
  two.start_all();
  std::string info, table;
  nlohmann::json status;
  REQUIRE(comes_true([&] { // Only a leader lists its followers, and the leader may change.
    const auto leader = two.await_leader();
    info = two.info(leader);
    table = two.status(leader, "table").out;
    status = nlohmann::json::parse(two.await_status(leader).json);
    return has(info, "raft_follower0:") && has(table, "\nfollower ") && !status["followers"].empty()
        && status.contains("age_ms");
  }));

  const std::string version{release_version};
  CHECK(run_to_end({"--version"}).out == "troupe " + version + "\n");
  CHECK(has(info, "\ntroupe_version:" + version + "\r\n"));
  CHECK(has(table, "\nversion   " + version + "\n"));
  CHECK(status["version"] == version);

  CHECK(has(info, "\nraft_can_vote:1\r\nraft_has_say:1\r\n"));
  CHECK(has(info, ",has_say=1,can_vote=1\r\n"));
  CHECK(has(table, "connected  can_vote\n"));
  for (const auto* name : {"can_vote", "has_say"}) {
    CHECK(status[name] == true);
    CHECK(status["followers"][0][name] == true);
  }
  CHECK(status["leader_heard_ago_ms"] == status["age_ms"]);

  // Today's `troupe status` also reads a node that lacks the new names.
  for (const auto* name : {"version", "can_vote", "age_ms"})
    status.erase(name);
  status["followers"][0].erase("can_vote");
  CHECK(has(status_table_text(read_status(status.dump()).value()), "\nversion   0.2 or older\n"));
}

} // namespace troupe
