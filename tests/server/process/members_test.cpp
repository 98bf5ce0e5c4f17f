// Clusters of real processes whose members change.
#include "tests/server/process/freeze.hpp"
#include "tests/server/process/growing_cluster.hpp"
#include "tests/server/process/steady_client.hpp"

#include <future>

using namespace troupe;
using namespace std::chrono_literals;

namespace {

const std::vector<std::string> small{"--segment-size", "1MiB", "--snapshot-log-entries", "500"};

/// Moves a founder to the address of the unused id `place`, and restarts it there.
void move_founder(growing_cluster& all, std::uint64_t id, std::uint64_t place) {
  const auto address = to_string(all.node(place).peer);
  REQUIRE(comes_true([&] { return all.tool(id, {"member", "move", std::to_string(id), address}).end.code == 0; }));
  all.set(peer_id{id}, "moved", address); // Its entry takes the move's commit to the others.
  auto flags = all.cluster.flags(all.node(id));
  flags.insert(flags.end(), {"--listen", address});
  all.run(id, flags);
}

void await_remedy(growing_cluster& all, std::uint64_t id) {
  const auto log = [&] { return contents(all.node(id).log); };
  REQUIRE_MESSAGE(comes_true([&] { return log().find("member's address in --peers") != std::string::npos; }), log());
}

} // namespace

TEST_CASE("members: a cluster grows from 1 to 5 nodes and back, and no client of a node that stays sees an error") {
  growing_cluster all{1, small};
  all.name_in_peers(2);
  std::map<std::uint64_t, steady_client> clients;
  const auto await_writes = [&] {
    for (const auto& each : clients)
      REQUIRE(comes_true([&, before = each.second.written()] { return each.second.written() > before + 200; }));
  };
  const auto stop_client = [&](std::uint64_t id) {
    const auto failures = listed(clients.at(id).stop());
    CHECK_MESSAGE(failures.empty(), "at node ", id, ": ", failures);
    CHECK(all.ask(5, {"GET", to_string(all.node(id).client)}).text == std::to_string(clients.at(id).written()));
    clients.erase(id);
  };
  for (std::uint64_t id = 1; id <= 5; ++id) {
    if (id > 1)
      all.join(id, id - 1);
    clients.try_emplace(id, all.node(id).client);
    await_writes();
  }
  CHECK(all.roles(5) == "1 voter, 2 voter, 3 voter, 4 voter, 5 voter");
  CHECK(all.ask(5, {"WAIT", "2", "1"}).number >= 2);
  // The leader is asked to remove itself, a follower itself, and then others are asked.
  for (const auto& [id, at] : {std::pair{1U, 1U}, {4, 4}, {2, 5}, {3, 5}}) {
    stop_client(id);
    require_end(all.tool(at, {"member", "remove", std::to_string(id)}), 0, "is removed");
    all.await_removed(id);
    await_writes();
  }
  stop_client(5);
  require_end(run_to_end(all.with_ticket(4)), 5, "was removed from its cluster");
  all.run(5, all.with_ticket(5));
  CHECK(all.ask(5, {"DBSIZE"}).number == 5);
  CHECK(all.roles(5) == "5 voter");
}

TEST_CASE("members: a lost disk is replaced under its id, and the old one never returns") {
  growing_cluster all{3, small};
  all.set(peer_id{1}, "k", "v");
  auto old_flags = all.cluster.flags(all.node(3));
  all.node(3).process.reset();
  all.node(3).data_directory += "-new";
  all.join(3, 1, {"replace"});
  all.node(1).process.reset();
  all.set(peer_id{3}, "needs", "the new disk");
  CHECK(all.get(peer_id{3}, "k") == "v");
  all.node(3).process.reset();
  all.run(3, old_flags);
  all.await_removed(3);
}

TEST_CASE("members: a lone founder that has lost its disk does not go on as a second cluster") {
  growing_cluster all{1, small};
  all.join(2, 1);
  all.node(1).process.reset();
  all.node(1).data_directory += "-empty";
  for (int start = 0; start < 2; ++start)
    require_end(run_to_end(all.cluster.flags(all.node(1))), 5, "troupe recover");
}

TEST_CASE("members: a learner that is moved while it is stopped listens at its new address") {
  growing_cluster all{1, small};
  all.join(2, 1, {"add", "--learner"});
  all.node(2).process.reset();
  require_end(all.tool(1, {"member", "move", "2", to_string(all.node(3).peer)}), 0);
  all.run(1, all.cluster.flags(all.node(1))); // It forgets the old address.
  all.run(2, all.with_ticket(2));
  all.await_all(1);
}

TEST_CASE("members: a node that was away finds a cluster whose members are all new to it, once --peers has one") {
  growing_cluster all{3, small};
  all.node(3).process.reset();
  for (const std::uint64_t id : {4, 5}) {
    all.invite(id, 2);
    all.run(id, all.with_ticket(id));
    REQUIRE(comes_true([&] { return all.roles(2).ends_with(std::to_string(id) + " voter"); }));
  }
  for (const auto* id : {"1", "2"})
    REQUIRE(all.ask(4, {"RAFT.NODE", "REMOVE", id}).is_ok());
  REQUIRE(all.ask(4, {"SET", "k", "v"}).is_ok());
  for (const std::uint64_t id : {1, 2, 5}) // Now nobody leads without node 3's vote.
    all.node(id).process.reset();
  all.run(4, all.with_ticket(4));
  all.start(peer_id{3});
  await_remedy(all, 3);
  auto longer = all.cluster.flags(all.node(3));
  *(std::ranges::find(longer, "--peers") + 1) += ",4=" + to_string(all.node(4).peer);
  all.run(3, longer);
  CHECK(all.get(peer_id{3}, "k") == "v");
}

TEST_CASE("members: a node that was away follows a leader that has joined meanwhile") {
  growing_cluster all{3, small};
  all.node(3).process.reset();
  all.invite(4, 2);
  all.run(4, all.with_ticket(4));
  REQUIRE(comes_true([&] { return all.roles(2).ends_with("4 voter"); }));
  REQUIRE(comes_true([&] { return all.tool(1, {"transfer", "--to", "4"}).end.code == 0; }));
  REQUIRE(all.ask(4, {"SET", "k", "v"}).is_ok());
  all.start(peer_id{3});
  CHECK(all.get(peer_id{3}, "k") == "v");
}

TEST_CASE("members: all move one by one, and a node that is down during a move learns of it from another") {
  growing_cluster all{3, small};
  all.node(3).process.reset();
  move_founder(all, 1, 4);
  all.start(peer_id{3});
  all.await_all(3);
  move_founder(all, 2, 5);
  all.await_all(3);
  move_founder(all, 3, 6);
  all.await_all(1);
  all.node(2).process.reset();
  all.set(peer_id{3}, "needs", "nodes 1 and 3");
}

TEST_CASE("members: a node with a ticket that was down while all others moved finds them by --peers") {
  growing_cluster all{1, small};
  all.join(2, 1, {"add", "--learner"});
  all.node(2).process.reset();
  move_founder(all, 1, 4);
  all.set(peer_id{1}, "k", "v");
  all.run(2, all.with_ticket(2));
  await_remedy(all, 2);
  all.run(2, all.with_ticket(2, {"--peers", "1=" + to_string(all.node(4).peer) + ",2=" + to_string(all.node(2).peer)}));
  all.await_all(1);
  all.run(2, all.with_ticket(2)); // It has recorded the new address.
  CHECK(comes_true([&] { return all.ask(2, {"GET", "k"}).text == "v"; }));
}

TEST_CASE("members: a learner serves without a vote, is moved, and is promoted") {
  growing_cluster all{1, small};
  all.join(2, 1, {"add", "--learner"});
  CHECK(all.ask(2, {"SET", "k", "v"}).is_ok());
  require_end(all.tool(1, {"transfer", "--to", "2"}), 1, "is no voter");
  require_end(all.tool(2, {"member", "move", "2", to_string(all.node(3).peer)}), 0);
  REQUIRE(comes_true([&] { return contents(all.node(2).log).find("event=members version=4") != std::string::npos; }));
  all.node(2).process.reset();
  CHECK(all.ask(1, {"SET", "k", "w"}).is_ok());
  all.run(2, all.with_ticket(2));
  all.await_all(1);
  CHECK(all.roles(1) == "1 voter, 2 learner");
  require_end(all.tool(2, {"member", "promote", "2"}), 0, "is a voter");
  require_end(all.tool(1, {"member", "list"}), 0, to_string(all.node(3).peer));

  // All move at once, and only --peers says where to.
  const auto peers = "1=" + to_string(all.node(4).peer) + ",2=" + to_string(all.node(5).peer);
  for (const std::uint64_t id : {1, 2})
    all.run(id,
            {"node", "--id", std::to_string(id), "--peers", peers, "--client", to_string(all.node(id).client), "--data",
             all.node(id).data_directory});
  CHECK(all.get(peer_id{1}, "k") == "w");
}

TEST_CASE("members: only the newest ticket lets a disk in, once, and only into its own cluster") {
  growing_cluster all{1, small};
  growing_cluster other{1, small};
  all.set(peer_id{1}, "k", "secret");
  all.invite(2, 1);
  const auto withdrawn = all.with_ticket(2);
  all.invite(2, 1);
  CHECK(std::filesystem::status(all.tickets[2]).permissions() == std::filesystem::perms{0600});
  require_end(run_to_end(all.with_ticket(2, {"--join", to_string(other.node(1).client)})), 1, "no such ticket");
  require_end(run_to_end(all.with_ticket(2, {"--join", to_string(all.node(6).client)})), 4, "leave --join out");
  require_end(run_to_end(all.with_ticket(2, {"--id", "3"})), 2, "is for node 2");
  require_end(run_to_end(withdrawn), 5, "used or withdrawn; get a new one with troupe member add\n");
  CHECK(std::system(("grep -rq secret " + all.node(2).data_directory).c_str()) != 0);
  all.run(2, all.with_ticket(2));
  all.await_all(1);
  CHECK(all.ask(2, {"GET", "k"}).text == "secret");

  all.node(2).process.reset();
  all.node(2).data_directory += "-second";
  require_end(run_to_end(all.with_ticket(2, {"--join", to_string(all.node(1).client)})), 1,
              "the ticket is used: it lets one disk join, once; start node 2 only on the data directory that has "
              "joined. If that is lost, no quorum is left");
  require_end(
      run_to_end(all.with_ticket(2)), 5,
      "used or withdrawn; start node 2 only on the data directory that has joined. If that is lost, no quorum is left");
  other.invite(2, 1);
  other.node(2).data_directory = all.scratch / "node-2";
  require_end(run_to_end(other.with_ticket(2)), 5,
              "belongs to a cluster already, and a ticket is for a new disk. Keep this");
  std::filesystem::resize_file(other.tickets[2], 100);
  require_end(run_to_end(other.with_ticket(2)), 2, "is damaged");
}

TEST_CASE("members: a change that cannot be made is not done, and says why") {
  growing_cluster all{3, {"--client-deadline", "8s"}}; // A node names the cause of a wait at its deadline.
  const auto free_address = to_string(all.node(4).peer);
  for (const auto* action : {"remove", "promote", "replace"}) {
    require_end(all.tool(6, {"member", action, "3"}), 4, "not done");
    require_end(all.tool(1, {"member", action, "9"}), 1, "not done: node 9 is no member");
    require_end(all.tool(1, {"member", action}), 2, "id: not set");
  }
  require_end(all.tool(1, {"member", "add", "2", free_address}), 1, "is a member already");
  require_end(all.tool(1, {"member", "add", "4", to_string(all.node(2).peer)}), 1, "is the address of node 2");
  require_end(all.tool(1, {"member", "add", "4", "192.0.2.1:7101"}), 1, "is not loopback");
  for (const auto& words : std::vector<growing_cluster::words>{{"RAFT.NODE", "ADD", "x", free_address},
                                                               {"RAFT.NODE", "ADD", "4", "nowhere"},
                                                               {"RAFT.CLUSTER", "JOIN", free_address},
                                                               {"TROUPE", "MEMBER", "ADD"},
                                                               {"TROUPE", "MEMBER", "REMOVE", "1", "2"}})
    CHECK(all.ask(1, words).text.starts_with("ERR not done: "));
  all.node(3).process.reset();
  all.set(peer_id{1}, "k", "v");
  require_end(all.tool(1, {"status", "--wait", "--timeout", "20s"}), 1, "node 3 is not connected");
  require_end(all.tool(1, {"member", "remove", "2"}), 1, "would have no majority");
  for (const auto* id : {"3", "3", "2"})
    require_end(all.tool(1, {"member", "remove", id}), 0);
  require_end(all.tool(1, {"member", "remove", "1"}), 1, "is the last voter");
}

TEST_CASE("members: two commands at once are made one after the other, and an unknown one may be sent again") {
  growing_cluster all{3};
  const auto add = [&](std::uint64_t id, std::uint64_t at) {
    return all.ask(at, {"RAFT.NODE", "ADD", std::to_string(id), to_string(all.node(id).peer)});
  };
  auto first = std::async(std::launch::async, add, 4, 1);
  CHECK(add(5, 2).text.starts_with("troupe-ticket-"));
  CHECK(first.get().text.starts_with("troupe-ticket-"));
  const auto leader = all.await_leader();
  all.set(leader, "k", "v"); // A node's first client makes it ask for the users, which needs a majority.
  for (auto& each : all.cluster.members())
    if (each.id != leader)
      freeze(*each.process);
  const auto answer = all.ask(leader.value(), {"TROUPE", "MEMBER", "REMOVE", "4"});
  // On a slow machine the leader has missed its followers by then.
  CHECK_MESSAGE((answer.is_error("UNCERTAIN") || answer.text.starts_with("ERR not done")), answer.text);
  for (auto& each : all.cluster.members())
    each.process->send_signal(SIGCONT);
  all.set(leader, "k", "v");
  require_end(all.tool(1, {"member", "remove", "4"}), 0);
  CHECK(all.roles(1) == "1 voter, 2 voter, 3 voter, 5 invited");
}

TEST_CASE("members: a backup founds a cluster of one, which grows, and recover knows its new members") {
  growing_cluster all{1, small};
  REQUIRE(all.ask(1, {"SET", "k", "v", "EX", "1000"}).is_ok());
  REQUIRE(all.ask(1, {"ACL", "SETUSER", "app", "on", ">word"}).is_ok());
  const auto file = all.scratch / "backup.rdb";
  require_end(all.tool(1, {"backup", file}), 0);
  all.node(1).process.reset();
  auto& first = all.node(1).data_directory;
  require_end(run_to_end({"restore", file, "--data", first}), 2, "is not empty");
  require_end(run_to_end({"restore", file, "--data", first += "-restored"}), 0, "keys: 1");
  all.start(peer_id{1});
  all.join(2, 1);
  all.join(3, 1);
  CHECK(all.ask(3, {"TTL", "k"}).number > 0);
  CHECK(all.ask(3, {"AUTH", "app", "word"}).is_ok());

  REQUIRE(all.ask(3, {"SET", "k", "w"}).is_ok());
  REQUIRE(
      comes_true([&] { return contents(all.node(3).log).find("voters=1,2,3 old_voters=none") != std::string::npos; }));
  for (const std::uint64_t id : {1, 2, 3})
    all.node(id).process.reset();
  require_end(run_to_end({"recover", "--dry-run", all.node(3).data_directory}), 4);
  require_end(
      run_to_end({"recover", "--to", first += "-recovered", all.node(2).data_directory, all.node(3).data_directory}), 0,
      "node 1 of the old cluster");
  all.start(peer_id{1});
  all.join(4, 1);
  CHECK(all.roles(1) == "1 voter, 4 voter");
  CHECK(all.ask(4, {"GET", "k"}).text == "w");
}

TEST_CASE("A connection that allows stale reads is answered without a leader, within its bound") {
  growing_cluster all{3};
  const auto leader = all.await_leader();
  const auto follower = all.other_than(leader);
  all.set(leader, "k", "v");
  REQUIRE(comes_true([&] { // A read confirms the follower only if it already has all that is committed.
    const auto commit = all.await_status(follower).commit;
    return all.get(follower, "k") == "v" && all.await_status(follower).commit == commit;
  }));
  REQUIRE(comes_true([&] { return all.status(follower, "table").out.find("\nage ") != std::string::npos; }));
  all.cluster.kill_hard(all.other_than(leader, follower));
  all.cluster.kill_hard(leader);
  auto client = resp_client::connect(all.cluster.at(follower).client, 5s);
  const auto read_with = [&](const std::vector<std::string>& how) {
    REQUIRE(client.call(how, fault_patience).is_ok());
    return client.call({"GET", "k"}, fault_patience);
  };
  CHECK(read_with({"TROUPE", "READS", "STALE", "600000"}).text == "v");
  CHECK(read_with({"TROUPE", "READS", "LINEARIZABLE"}).is_error("CLUSTERDOWN"));
  CHECK(read_with({"TROUPE", "READS", "STALE", "100"}).is_error("CLUSTERDOWN"));
  CHECK(client.call({"TROUPE", "READS", "STALE", "-1"}, 10s).is_error("ERR"));
}
