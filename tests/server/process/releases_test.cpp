// What releases since 0.2 stored opens whole, and the names of the last release remain. See tests/release/released.
#include "app/health/version.hpp"
#include "tests/server/process/real_cluster.hpp"

#include <nlohmann/json.hpp>

namespace troupe {

namespace {

/// The data directories, `backup.rdb` and `contents.txt` of one cluster.
struct stored_cluster {
  const char* commit;
  const char* folder; ///< Within the release's archive.
  feature_level level;
  std::uint64_t nodes = 3;
  bool is_sharded = false;
};

constexpr stored_cluster stored_by_0_2{"c60195c", "", 1};
constexpr stored_cluster stored_by_0_3{"530e518f", "plain/", 2};
constexpr stored_cluster sharded_by_0_3{"530e518f", "sharded/", 2, 4, true};
constexpr stored_cluster stored_by_0_4{"b1b3121b", "plain/", 3};
constexpr stored_cluster sharded_by_0_4{"b1b3121b", "sharded/", 3, 4, true};
constexpr stored_cluster stored_by_0_5{"95e6fb1e", "plain/", 4};
constexpr stored_cluster sharded_by_0_5{"95e6fb1e", "sharded/", 4, 4, true};
constexpr stored_cluster stored_by_0_6{"8919122e", "plain/", 5};
constexpr stored_cluster sharded_by_0_6{"8919122e", "sharded/", 5, 4, true};
constexpr stored_cluster stored_by_0_7{"0c384e42", "plain/", 6};
constexpr stored_cluster sharded_by_0_7{"0c384e42", "sharded/", 6, 4, true};
constexpr stored_cluster stored_by_0_9{"c001f402", "plain/", 7};
constexpr stored_cluster sharded_by_0_9{"c001f402", "sharded/", 7, 4, true};

std::string released_file(const std::string& commit, const std::string& name) {
  return TROUPE_RELEASED "/" + commit + '/' + name;
}

/// Nodes, with the files of a stored cluster in their scratch directory.
struct unpacked_cluster : real_cluster {
  unpacked_cluster(const stored_cluster& what, std::uint64_t nodes)
      : real_cluster{nodes, what.is_sharded ? std::vector<std::string>{"--sharded"} : std::vector<std::string>{}},
        stored{what} {
    const auto command = "tar -xzf '" + released_file(what.commit, "data.tar.gz") + "' -C '" + scratch.path()
        + "' --wildcards '*" + what.folder + "*'";
    REQUIRE(std::system(command.c_str()) == 0);
  }

  [[nodiscard]] std::string file(const std::string& name) const { return scratch / (stored.folder + name); }

  /// Starts the stored members. One that has joined later starts with its ticket.
  void start_stored() {
    for (auto& each : cluster.members()) {
      std::vector<std::string> flags{"node", "--client", to_string(each.client), "--data", each.data_directory};
      const auto id = std::to_string(each.id.value());
      if (const auto ticket = file(id + ".ticket"); std::filesystem::exists(ticket))
        flags.insert(flags.end(), {"--ticket", ticket});
      else
        flags.insert(flags.end(), {"--id", id, "--peers", "1=127.0.0.1:23101,2=127.0.0.1:23102,3=127.0.0.1:23103"});
      if (stored.is_sharded)
        flags.emplace_back("--sharded");
      if (stored.is_sharded && stored.level >= 3)
        flags.insert(flags.end(), {"--zone", id == "4" ? "z1" : "z" + id});
      std::string why;
      each.process = child_process::start(troupe_program, testing::patient(flags), each.log, {}, why);
      REQUIRE_MESSAGE(each.process, why);
      REQUIRE_MESSAGE(each.process->read_line(fault_patience), contents(each.log));
    }
  }

  /// Compares a node's keys and users with `contents.txt`. From level 2 on there is a function, too.
  void check_contents(peer_id id) {
    CAPTURE(id.value());
    REQUIRE_MESSAGE(comes_true([&] { return call(id, {"DBSIZE"}).number > 0; }), log_tails()); // All shards serve.
    const auto errors = scratch / "contents.err";
    std::string why;
    // Debian's interpreter has Debian's redis module.
    auto script = child_process::start("/usr/bin/python3",
                                       {"-u", released_file(stored.level >= 3 ? "95e6fb1e" : "c60195c", "contents.py"),
                                        std::to_string(cluster.at(id).client.port)},
                                       errors, {}, why);
    REQUIRE_MESSAGE(script, why);
    std::string listing; // It takes thousands of round trips, so the patience is for each line.
    while (const auto line = script->read_line(fault_patience))
      listing += *line + '\n';
    REQUIRE_MESSAGE(script->wait(fault_patience).value().words() == "exit code 0", contents(errors));
    CHECK(listing == contents(file("contents.txt")));
    if (stored.level >= 2)
      CHECK(call(id, {"FCALL_RO", "length", "1", "ready"}).number == 3);
  }

  stored_cluster stored;
};

void check_data_directories(const stored_cluster& stored) {
  unpacked_cluster nodes{stored, stored.nodes};
  for (auto& each : nodes.cluster.members()) {
    each.data_directory = nodes.file(std::to_string(each.id.value()));
    // The stored configuration names these ports, and nodes dial them. So these tests take turns.
    each.peer.port = static_cast<std::uint16_t>(23'100 + each.id.value());
    REQUIRE(testing::lock_port(each.peer.port, F_SETLKW));
    REQUIRE_MESSAGE(comes_true([&] { return testing::is_free_port(each.peer.port); }), "in use: ", each.peer.port);
  }
  nodes.start_stored();
  for (const auto& each : nodes.cluster.members())
    nodes.check_contents(each.id);

  const peer_id last{stored.nodes};
  if (stored.level >= 2)
    CHECK(nodes.call(last, {"EVALSHA", "ad95c310b0dfb7adea2c984de4adc78ec8fbeef6", "1", "ready"}).number == 1);
  if (stored.level >= 3)
    CHECK(comes_true([&] { return has(nodes.info(last), "maxmemory_policy:volatile-lfu"); }));
  if (stored.level >= 4)
    CHECK(nodes.call(peer_id{1}, {"CONFIG", "GET", "maxmemory"}).elements.at(1).text == "1073741824");
  nodes.set(peer_id{1}, "written", "today");
  nodes.kill_all();
  nodes.start_stored();
  CHECK(nodes.get(last, "written") == "today");
  CHECK(nodes.call(last, {"DEL", "written"}).number == 1);
  nodes.check_contents(last);
  for (const auto& each : nodes.cluster.members())
    CHECK(nodes.await_status(each.id).promised_level == stored.level); // The way back is still open.
}

std::string restore(unpacked_cluster& into, const std::string& flag, const std::string& value) {
  const auto run = run_to_end({"restore", into.file("backup.rdb"), flag, value});
  REQUIRE_MESSAGE(run.end.words() == "exit code 0", run.err);
  return run.out;
}

void check_backup_in_new_directory(const stored_cluster& stored) {
  const peer_id id{1};
  unpacked_cluster one{stored, 1};
  CHECK(has(restore(one, "--data", one.cluster.at(id).data_directory),
            "need feature level " + std::to_string(std::min(stored.level, 3U)))); // No data need a higher one.
  one.start_all();
  one.check_contents(id);
  CHECK(comes_true([&] { return one.await_status(id).promised_level == highest_feature_level; }));
}

void check_backup_in_running_cluster(const stored_cluster& stored) {
  const peer_id id{1};
  unpacked_cluster nodes{stored, stored.is_sharded ? 3U : 1U};
  nodes.start_all();
  const auto at = to_string(nodes.cluster.at(id).client);
  REQUIRE(run_to_end({"status", "--wait", "--timeout", "100s", "--at", at}).end.words() == "exit code 0");
  restore(nodes, "--at", at);
  nodes.check_contents(id);
}

} // namespace

TEST_CASE("Three data directories of release 0.2 open whole, and go on being written") {
  check_data_directories(stored_by_0_2);
}

TEST_CASE("Three data directories of release 0.3 open whole, and go on being written") {
  check_data_directories(stored_by_0_3);
}

TEST_CASE("Four sharded data directories of release 0.3 open whole, and go on being written") {
  check_data_directories(sharded_by_0_3);
}

TEST_CASE("Three data directories of release 0.4 open whole, and go on being written") {
  check_data_directories(stored_by_0_4);
}

TEST_CASE("Four sharded data directories of release 0.4 open whole, and go on being written") {
  check_data_directories(sharded_by_0_4);
}

TEST_CASE("Three data directories of release 0.5 open whole, and go on being written") {
  check_data_directories(stored_by_0_5);
}

TEST_CASE("Four sharded data directories of release 0.5 open whole, and go on being written") {
  check_data_directories(sharded_by_0_5);
}

TEST_CASE("Three data directories of release 0.6 open whole, and go on being written") {
  check_data_directories(stored_by_0_6);
}

TEST_CASE("Four sharded data directories of release 0.6 open whole, and go on being written") {
  check_data_directories(sharded_by_0_6);
}

TEST_CASE("Three data directories of release 0.7 open whole, and go on being written") {
  check_data_directories(stored_by_0_7);
}

TEST_CASE("Four sharded data directories of release 0.7 open whole, and go on being written") {
  check_data_directories(sharded_by_0_7);
}

TEST_CASE("Three data directories of release 0.9 open whole, and go on being written") {
  check_data_directories(stored_by_0_9);
}

TEST_CASE("Four sharded data directories of release 0.9 open whole, and go on being written") {
  check_data_directories(sharded_by_0_9);
}

TEST_CASE("A backup of release 0.2 is restored whole") {
  check_backup_in_new_directory(stored_by_0_2);
  check_backup_in_running_cluster(stored_by_0_2);
}

TEST_CASE("A backup of release 0.3 is restored whole") {
  check_backup_in_new_directory(stored_by_0_3);
}

TEST_CASE("A backup of release 0.3's shards is restored whole") {
  check_backup_in_running_cluster(sharded_by_0_3);
}

TEST_CASE("A backup of release 0.4 is restored whole") {
  check_backup_in_new_directory(stored_by_0_4);
}

TEST_CASE("A backup of release 0.4's shards is restored whole") {
  check_backup_in_running_cluster(sharded_by_0_4);
}

TEST_CASE("A backup of release 0.5 is restored whole") {
  check_backup_in_new_directory(stored_by_0_5);
}

TEST_CASE("A backup of release 0.5's shards is restored whole") {
  check_backup_in_running_cluster(sharded_by_0_5);
}

TEST_CASE("A backup of release 0.6 is restored whole") {
  check_backup_in_new_directory(stored_by_0_6);
}

TEST_CASE("A backup of release 0.6's shards is restored whole") {
  check_backup_in_running_cluster(sharded_by_0_6);
}

TEST_CASE("A backup of release 0.7 is restored whole") {
  check_backup_in_new_directory(stored_by_0_7);
}

TEST_CASE("A backup of release 0.7's shards is restored whole") {
  check_backup_in_running_cluster(sharded_by_0_7);
}

TEST_CASE("A backup of release 0.9 is restored whole") {
  check_backup_in_new_directory(stored_by_0_9);
}

TEST_CASE("A backup of release 0.9's shards is restored whole") {
  check_backup_in_running_cluster(sharded_by_0_9);
}

TEST_CASE("Every command and INFO field of release 0.9 remains") {
  real_cluster three{3, quick_elections()};
  three.start_all();
  three.set(peer_id{1}, "key", "value"); // Waits until the cluster serves.
  std::string info;
  REQUIRE(comes_true([&] { return has(info = three.info(three.await_leader()), "raft_follower0:"); }));
  std::set<std::string> commands;
  for (const auto& each : three.call(peer_id{1}, {"COMMAND", "LIST"}).elements)
    commands.insert(each.text);

  std::ifstream names{released_file("c001f402", "names.txt")};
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
  CHECK(checked["command"] == 386);
  CHECK(checked["info"] == 178);
}

TEST_CASE("A node reports its release, and the fields that the tool of 0.9 reads") {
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

  CHECK(has(info, "\nraft_can_vote:1\r\n"));
  CHECK(has(info, ",can_vote=1\r\n"));
  CHECK(has(table, "connected  can_vote\n"));
  CHECK(status["can_vote"] == true);
  CHECK(status["followers"][0]["can_vote"] == true);
}

} // namespace troupe
