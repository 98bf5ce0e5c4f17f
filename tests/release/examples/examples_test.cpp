// The examples as their users run them, and kill them.
#include "examples/sqlite/sql_machine.hpp"
#include "tests/release/examples/example_process.hpp"
#include "tests/server/process/chance.hpp"
#include "tests/server/process/power_failure.hpp"
#include "tests/support/free_ports.hpp"
#include "tests/support/network.hpp"

#include <algorithm>
#include <array>
#include <cstdio>
#include <filesystem>
#include <map>
#include <set>

namespace troupe::examples {

using namespace std::chrono_literals;

namespace {

const std::string programs = TROUPE_EXAMPLES "/";

[[nodiscard]] bool comes_true(const auto& holds) {
  const auto until = std::chrono::steady_clock::now() + testing::longest_wait;
  for (; std::chrono::steady_clock::now() < until; ::poll(nullptr, 0, 5))
    if (holds())
      return true;
  return false;
}

struct three_processes {
  three_processes() { REQUIRE(::mkdtemp(root.data()) != nullptr); }
  three_processes(const three_processes&) = delete;
  ~three_processes() {
    for (auto& each : nodes)
      each.reset();
    std::error_code ignored;
    std::filesystem::remove_all(root, ignored);
  }

  [[nodiscard]] std::string directory(std::size_t i) const { return root + '/' + std::to_string(i + 1); }

  /// Runs `command`, with the id, the directory, `more` and all addresses behind it.
  void start(std::size_t i, std::vector<std::string> command, const std::vector<std::string>& more = {}) {
    command.insert(command.end(), {std::to_string(i + 1), directory(i)});
    command.insert(command.end(), more.begin(), more.end());
    for (const auto port : ports)
      command.push_back("127.0.0.1:" + std::to_string(port));
    nodes.at(i).emplace(std::move(command));
  }

  std::string root = std::filesystem::temp_directory_path() / "troupe-examples-XXXXXX";
  std::vector<std::uint16_t> ports = testing::free_ports(3);
  std::array<std::optional<example_process>, 3> nodes;
};

/// Three of `program`: in network namespaces where that is permitted, and otherwise on loopback.
struct raft_peers : three_processes {
  /// The newest index of each kind of log line, since the peer's start.
  struct progress {
    unsigned long started = 0;
    unsigned long applied = 0;
    unsigned long snapshot = 0;
    unsigned long installed = 0;
  };

  raft_peers() {
    if (const auto why = testing::no_network_because())
      MESSAGE("on loopback, because of ", *why);
    else
      network.emplace(3);
  }

  void start_peer(std::size_t i) {
    seen.at(i) = {};
    if (!network)
      return start(i, {programs + program});
    std::vector<std::string> command{"RAFT_INSECURE=1", programs + program, std::to_string(i + 1), directory(i)};
    for (std::size_t host = 1; host <= 3; ++host)
      command.push_back(testing::host_network::address_of(host) + ":7301");
    const testing::inside there{network->at(i + 1)};
    nodes.at(i).emplace(std::move(command));
  }

  /// Also checks that indices rise, and that all peers have the same sum at an index.
  void note(progress& peer, const std::string& line) {
    const auto read = [&](const std::string& key, unsigned long& number) {
      const auto at = line.find(key);
      if (at != std::string::npos)
        number = std::stoul(line.substr(at + key.size()));
      return at != std::string::npos;
    };
    read("started index=", peer.started);
    read("event=snapshot index=", peer.snapshot);
    read("event=snapshot_installed index=", peer.installed);
    const auto before = peer.applied;
    if (unsigned long sum = 0; read("applied index=", peer.applied)) {
      REQUIRE(read("sum=", sum));
      CHECK(peer.applied > before);
      CHECK(sums.emplace(peer.applied, sum).first->second == sum);
    }
  }

  [[nodiscard]] bool logs_show(const auto& holds) {
    return comes_true([&] {
      for (std::size_t i = 0; i < 3; ++i)
        while (const auto line = nodes.at(i) ? nodes.at(i)->read_line(0ms) : std::nullopt)
          note(seen.at(i), *line);
      return holds();
    });
  }

  [[nodiscard]] bool have_all_applied(unsigned long index) {
    return logs_show([&] { return std::ranges::min(seen, {}, &progress::applied).applied >= index; });
  }

  std::string program = "raft_peer";
  std::optional<testing::host_network> network;
  std::array<progress, 3> seen;
  std::map<unsigned long, unsigned long> sums;
};

struct lock_cluster : three_processes {
  std::string certificates; ///< Their folder; empty without TLS.

  void make_certificates() {
    certificates = root + "/certs";
    const auto make = "for words in 'init --cluster locks' 'client --name front' 'node --hosts any --id '{1,2,3}; "
                      "do \"$0\" cert $words --dir \"$1\" >&2 || exit; done; echo made";
    REQUIRE(example_process{{"bash", "-c", make, programs + "troupe", certificates}}.read_line(testing::longest_wait)
            == "made");
  }

  void start_server(std::size_t i) {
    start(i, {"LOCKS_CERTS=" + certificates, programs + "lock_server"}, {client_host, std::to_string(client_ports[i])});
  }

  /// Its first server is `first`.
  [[nodiscard]] example_process client(const std::string& owner, std::size_t first) const {
    std::vector<std::string> command{"LOCKS_CERTS=" + certificates, programs + "lock_client", owner};
    for (std::size_t i = 0; i < 3; ++i)
      command.insert(command.end(), {client_host, std::to_string(client_ports[(first + i) % 3])});
    return example_process{command};
  }

  void read_servers() {
    for (auto& each : nodes)
      while (const auto line = each ? each->read_line(0ms) : std::nullopt)
        if (line->starts_with("node "))
          leader = std::stoul(line->substr(5)) - 1;
        else
          effects.insert(*line);
  }

  std::size_t await_leader() {
    REQUIRE(comes_true([&] { return read_servers(), leader && nodes.at(*leader); }));
    return *leader;
  }

  std::string client_host = "127.0.0.1"; ///< Where the servers publish their actors.
  std::vector<std::uint16_t> client_ports = testing::free_ports(3);
  std::optional<std::size_t> leader;
  std::set<std::string> effects;
};

struct sql_cluster : three_processes {
  [[nodiscard]] std::string journals(std::size_t i) const { return directory(i) + "-disk.undo"; }

  void start_node(std::size_t i) {
    std::filesystem::create_directories(journals(i));
    start(i, {"DISK_FAULTS=" + directory(i) + "-disk", "LD_PRELOAD=" TROUPE_DISK_SHIM, programs + "sql_node"});
  }

  /// Takes from the node all that it has not synced, or any sectors of that.
  void cut_power(std::size_t i) {
    nodes.at(i).reset();
    const auto survivors_in_ten = dice.below(2) == 0 ? 0 : dice.below(10);
    lost_sectors += lose_power(directory(i), journals(i), [&] { return dice.below(10) < survivors_in_ten; }).lost;
  }

  [[nodiscard]] std::string next_insert() { return "insert into t values(" + std::to_string(++last) + ")"; }

  /// Writes until so many more rows are acknowledged.
  void write(std::size_t at, std::size_t rows) {
    const auto goal = acknowledged.size() + rows;
    REQUIRE(comes_true([&] {
      if (nodes.at(at)->ask(next_insert()) == "ok")
        acknowledged.push_back(last);
      return acknowledged.size() == goal;
    }));
  }

  /// Returns the rows in a node's own file.
  [[nodiscard]] std::multiset<int> rows_at(std::size_t i) const {
    std::multiset<int> rows;
    for (const auto& row : database{directory(i) + "/data.sqlite"}.run("select n from t"))
      rows.insert(std::stoi(row.front()));
    return rows;
  }

  seeded_dice dice;
  int last = 0;
  std::vector<int> acknowledged;
  std::uint64_t lost_sectors = 0;
};

} // namespace

TEST_CASE_FIXTURE(three_processes, "The replicated counter counts at any host, and after all were killed") {
  const auto value_at = [&](std::size_t i) {
    std::string reply;
    REQUIRE(comes_true([&] { return !(reply = nodes.at(i)->ask("0")).starts_with("failed"); }));
    return reply;
  };
  for (std::size_t i = 0; i < 3; ++i)
    start(i, {programs + "replicated_counter"});
  CHECK(value_at(0) == "0");
  const auto sum = nodes[0]->ask("5");
  REQUIRE_MESSAGE((sum == "5" || sum.find("outcome unknown") != std::string::npos), sum); // The machine may be busy.
  const auto value = value_at(1);
  CHECK((value == "5" || sum != "5"));
  for (std::size_t i = 0; i < 3; ++i)
    nodes.at(i).reset();
  for (std::size_t i = 1; i < 3; ++i)
    start(i, {programs + "replicated_counter"});
  CHECK((value_at(2) == "5" || sum != "5"));
}

TEST_CASE_FIXTURE(lock_cluster, "Remote clients keep their locks while the leader is killed, and leases end") {
  for (std::size_t i = 0; i < 3; ++i)
    start_server(i);
  const auto first = await_leader();
  const auto ada = client("ada", first);
  const auto bob = client("bob", first + 1);
  CHECK(ada.ask("acquire printer 3600000") == "token 1");
  CHECK(bob.ask("acquire printer 3600000") == "held by ada");
  CHECK(ada.ask("acquire scanner 3600000") == "token 2");
  CHECK(ada.ask("acquire scanner 1500") == "token 2");

  bob.send("acquire plotter 3600000");
  nodes.at(first).reset();
  CHECK(bob.read_line(testing::longest_wait) == "token 3");
  CHECK(ada.ask("acquire printer 3600000") == "token 1");
  REQUIRE(comes_true([&] { return read_servers(), !effects.empty(); }));
  CHECK(bob.ask("holder scanner") == "nobody");
  CHECK(bob.ask("acquire scanner 3600000") == "token 4");
  CHECK(ada.ask("release scanner 2") == "released");
  CHECK(ada.ask("holder scanner") == "bob");

  start_server(first);
  nodes.at(await_leader()).reset();
  CHECK(ada.ask("release printer 1") == "released");
  CHECK(bob.ask("acquire printer 3600000") == "token 5");
  read_servers();
  CHECK(effects == std::set<std::string>{"effect 1: the lease of ada on scanner has ended"});
}

TEST_CASE_FIXTURE(raft_peers, "Three Raft peers lose their leader, and it returns after its entries were compacted") {
  for (std::size_t i = 0; i < 3; ++i)
    start_peer(i);
  REQUIRE(have_all_applied(3));
  const std::size_t leader = std::ranges::max_element(seen, {}, &progress::started) - seen.begin();
  nodes.at(leader).reset();
  auto& one = seen.at((leader + 1) % 3);
  auto& other = seen.at((leader + 2) % 3);
  one.started = other.started = 0;
  REQUIRE(logs_show([&] { return one.started + other.started > 0; }));
  const auto missed = std::max(one.started, other.started);
  REQUIRE(logs_show([&] { return std::min(one.snapshot, other.snapshot) >= missed; }));
  // A further snapshot shows that the compaction behind that one is on the disk.
  const auto compacted = std::max(one.applied, other.applied);
  REQUIRE(logs_show([&] { return std::min(one.snapshot, other.snapshot) > compacted; }));
  // The new leader's replicator still has the entries in memory. So the others restart first.
  for (std::size_t i = 1; i <= 3; ++i)
    start_peer((leader + i) % 3);
  REQUIRE(logs_show([&] { return seen.at(leader).installed >= missed; }));
  CHECK(have_all_applied(seen.at(leader).installed + 1));
}

TEST_CASE_FIXTURE(raft_peers, "Peers over the middleman lose their leader, which reconnects and catches up") {
  program = "over_middleman";
  for (std::size_t i = 0; i < 3; ++i)
    start_peer(i);
  REQUIRE(have_all_applied(3));
  // In the second round, the peer that has returned is part of each majority.
  for (int round = 0; round < 2; ++round) {
    const std::size_t leader = std::ranges::max_element(seen, {}, &progress::started) - seen.begin();
    nodes.at(leader).reset();
    const auto missed = seen.at(leader).started + 4;
    const auto applied = [&](std::size_t offset) { return seen.at((leader + offset) % 3).applied; };
    REQUIRE(logs_show([&] { return std::min(applied(1), applied(2)) >= missed; }));
    start_peer(leader);
    REQUIRE(have_all_applied(applied(1) + 1));
  }
}

TEST_CASE_FIXTURE(three_processes,
                  "A peer over the middleman stays on 127.0.0.1, and names what keeps it from starting") {
  const auto port = ':' + std::to_string(ports[0]);
  const auto run = [&](const std::string& id, const std::string& address) {
    return example_process{{"-u", "RAFT_INSECURE", programs + "over_middleman", id, root + '/' + address, address}};
  };
  const auto prints = [](const example_process& peer, const std::string& words) {
    return comes_true([&] { return peer.read_line(0ms).value_or("").contains(words); });
  };
  CHECK(prints(run("1", "127.0.0.2" + port), "set RAFT_INSECURE=1"));
  CHECK(prints(run("1", "127.0.0.1:70000"), "write HOST:PORT"));
  CHECK(prints(run("2", "127.0.0.1" + port), "usage:"));
  const auto first = run("1", "127.0.0.1" + port);
  REQUIRE(prints(first, "applied index="));
  CHECK(prints(run("1", "127.0.0.1:0" + port.substr(1)), "cannot listen")); // The same port, and another directory.
}

TEST_CASE_FIXTURE(three_processes, "The key/value service loses and doubles no append over a kill and a lost disk") {
  std::vector<std::string> client_command{programs + "kv_client"};
  for (const auto port : testing::free_ports(3))
    client_command.push_back(std::to_string(port));
  const auto start_server = [&](std::size_t i, const std::string& ticket = {}) {
    start(i, {"TICKET=" + ticket, programs + "kv_server"}, {client_command[i + 1]});
  };
  for (std::size_t i = 0; i < 3; ++i)
    start_server(i);
  const std::array<example_process, 3> clients{example_process{client_command}, example_process{client_command},
                                               example_process{client_command}};
  std::string expected;
  int count = 0;
  // `disturb` runs when each client has had 20 of its 100 appends acknowledged.
  const auto append_while = [&](const auto& disturb) {
    for (int i = 0; i < 100; ++i) {
      const auto text = std::to_string(++count) + ',';
      for (std::size_t c = 0; c < 3; ++c)
        clients[c].send("append " + std::to_string(c) + ' ' + text);
      expected += text;
    }
    for (int i = 0; i < 100; ++i) {
      if (i == 20)
        disturb();
      for (const auto& each : clients)
        REQUIRE(each.read_line(testing::longest_wait) == "OK");
    }
  };
  const auto leader = [&] { return std::stoul(nodes[0]->ask("leader")) - 1; };
  append_while([&] {
    const auto first = leader();
    nodes.at(first).reset();
    start_server(first);
  });
  std::size_t lost = 0;
  append_while([&] {
    nodes.at(lost = leader()).reset();
    std::filesystem::remove_all(directory(lost));
  });
  std::string reply;
  const auto replace = "replace " + std::to_string(lost + 1);
  REQUIRE(comes_true([&] { return (reply = nodes.at((lost + 1) % 3)->ask(replace)).starts_with("ticket "); }));
  append_while([&] { start_server(lost, reply.substr(7)); });

  // Only the new member answers this client.
  const example_process reader{{programs + "kv_client", client_command[lost + 1]}};
  for (const auto* key : {"0", "1", "2"})
    CHECK(reader.ask(std::string{"get "} + key) == expected);
}

TEST_CASE_FIXTURE(lock_cluster, "A client on another host keeps its lock while the leader is killed") {
  if (const auto why = testing::no_network_because())
    return static_cast<void>(std::printf("skipped: this test needs network namespaces: %s\n", why->c_str()));
  const testing::host_network network{2};
  client_host = testing::host_network::address_of(1);
  make_certificates();
  const testing::inside at_servers{network.at(1)};
  for (std::size_t i = 0; i < 3; ++i)
    start_server(i);
  const auto first = await_leader();
  const testing::inside at_clients{network.at(2)};
  const auto ada = client("ada", first);
  CHECK(ada.ask("acquire printer 3600000") == "token 1");
  nodes.at(first).reset();
  CHECK(ada.ask("holder printer") == "ada");
  CHECK(client("bob", first).ask("acquire printer 3600000") == "held by ada");
}

TEST_CASE_FIXTURE(sql_cluster, "The SQLite nodes lose no row and double none when the power fails") {
  INFO(dice.words());
  for (std::size_t i = 0; i < 3; ++i)
    start_node(i);
  REQUIRE(comes_true([&] { return nodes[0]->ask("create table if not exists t(n)") == "ok"; }));
  for (int round = 0; round < rounds(8); ++round) {
    const auto at = dice.below(3);
    write(at, 1 + dice.below(60));
    nodes.at(at)->send(next_insert());
    const auto victim = dice.below(4); // The fourth stands for all.
    if (victim != at && victim != 3) {
      cut_power(victim);
      if (nodes.at(at)->read_line(testing::longest_wait) == "ok")
        acknowledged.push_back(last);
      start_node(victim);
      continue;
    }
    for (std::size_t i = 0; i < 3; ++i)
      if (victim == i || victim == 3)
        cut_power(i);
    for (std::size_t i = 0; i < 3; ++i)
      if (!nodes.at(i))
        start_node(i);
  }
  cut_power(2);
  write(0, 250); // The others compact their logs, so the third needs a copy.
  start_node(2);
  write(2, 1);
  for (std::size_t i = 0; i < 3; ++i)
    REQUIRE(comes_true([&] { return rows_at(i).contains(last); }));

  const auto rows = rows_at(0);
  CHECK(std::ranges::includes(rows, acknowledged));
  CHECK(std::ranges::adjacent_find(rows) == rows.end());
  CHECK(rows_at(1) == rows);
  CHECK(rows_at(2) == rows);
  CHECK(database{directory(2) + "/data.sqlite"}.run("pragma integrity_check") == database::rows{{"ok"}});
  CHECK(lost_sectors > 0);
}

TEST_CASE_FIXTURE(three_processes, "Bad or nondeterministic SQL fails alone, and a view keeps its state") {
  sql_machine machine{root + "/one"};
  const auto run = [](sql_machine& on, std::string_view sql, bool is_read = false) {
    answer_list answers;
    const command one{{}, {}, 0, sql};
    is_read ? on.query(sql, answers) : static_cast<void>(on.apply({&one, 1}, answers));
    return answers.bytes;
  };
  REQUIRE(run(machine, "create table t(n unique, at default current_timestamp); insert into t values(1, 0)") == "ok");
  for (const auto* sql :
       {"insert into t values(2, 0); insert into t values(1, 0)", "insert or rollback into t values(1, 0)",
        "insert into t values(random(), 0)", "insert into t values(3, date('now'))", "insert into t(n) values(4)",
        "commit", "release command", "pragma foreign_keys = on", "create temp table u(n)", "create table temp.u(n)",
        "drop table troupe_checkpoint", "delete from troupe_checkpoint", "nonsense",
        "insert into t(rowid, n, at) values(9223372036854775807, 5, 0)",
        "create table u(n integer primary key autoincrement); insert into u values(9223372036854775807), (null)"})
    CHECK_MESSAGE(run(machine, sql).starts_with("error: "), std::string{sql});
  CHECK(run(machine, "select 1; delete from t", true).starts_with("error: "));
  CHECK(run(machine, "select * from t", true) == "ok 1|0");

  machine.store_checkpoint({log_index{7}, std::string{"a\0b", 3}}, true);
  const auto view = machine.save();
  REQUIRE(run(machine, "insert into t values(2, 0)") == "ok");
  machine.store_checkpoint({log_index{8}, "c"}, false);
  sql_machine other{root + "/other"};
  other.load(*view);
  CHECK(run(other, "select n from t", true) == "ok 1");
  CHECK(other.stored_checkpoint().value().index == log_index{7});
  CHECK(other.stored_checkpoint().value().node_state.size() == 3);
}

TEST_CASE("bank_branches: a branch keeps its accounts through a move, and through kill -9 of all nodes") {
  three_processes bank;
  const auto start_all = [&] {
    for (std::size_t i = 0; i < 3; ++i)
      bank.start(i, {programs + "bank_branches"});
  };
  const auto comes_to = [&](std::size_t i, const std::string& line, const std::string& reply) {
    return comes_true([&] { return bank.nodes.at(i)->ask(line) == reply; });
  };
  start_all();
  REQUIRE(comes_to(0, "7 coins ann", "nothing"));
  REQUIRE(bank.nodes[0]->ask("7 open ann 100") == "ok");
  REQUIRE(bank.nodes[1]->ask("7 open bob 5") == "ok");
  REQUIRE(comes_to(1, "7 where", "2"));
  CHECK(bank.nodes[1]->ask("7 to 9").starts_with("there is no group 9"));
  REQUIRE(bank.nodes[1]->ask("7 to 3") == "ok");
  REQUIRE(bank.nodes[2]->ask("7 move ann bob 30") == "ok");
  REQUIRE(comes_to(0, "7 where", "3"));
  start_all();
  CHECK(comes_to(2, "7 coins bob", "35"));
  CHECK(comes_to(0, "7 coins *", "105"));
  CHECK(comes_to(1, "8 coins bob", "nothing"));
}

} // namespace troupe::examples
