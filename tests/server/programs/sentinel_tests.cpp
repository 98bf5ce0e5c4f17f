// Clients in Sentinel mode find the leader, and find the next one when it is killed or frozen.

#include "tests/server/process/freeze.hpp"
#include "tests/server/programs/running_program.hpp"

#include <fstream>

namespace troupe::sentinel_tests {

namespace {

using command_line = std::vector<std::string>;

/// Three nodes, which the test asks as a Sentinel client does.
struct watched_cluster : real_cluster {
  explicit watched_cluster(const command_line& flags = {}, std::string password = {})
      : real_cluster{3, flags}, password{std::move(password)} {
    start_all();
  }

  resp_client connect(peer_id at) {
    auto client = resp_client::connect(cluster.at(at).client, fault_patience);
    if (!password.empty())
      REQUIRE_MESSAGE(client.call({"AUTH", password}, fault_patience).is_ok(), log_tails());
    return client;
  }

  resp_reply ask(peer_id at, const command_line& words) { return connect(at).call(words, fault_patience); }

  std::string port_of(peer_id id) { return std::to_string(cluster.at(id).client.port); }

  /// Returns `nobody` if the node names no master.
  peer_id master_at(peer_id at) {
    const auto reply = ask(at, {"SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"});
    for (const auto& each : cluster.members())
      if (reply.elements.size() == 2 && reply.elements[0].text == each.client.host
          && reply.elements[1].text == port_of(each.id))
        return each.id;
    REQUIRE_MESSAGE(reply.what == resp_reply::kind::null, reply.text);
    return nobody;
  }

  /// Waits until all nodes but `absent` name the same master, and that one leads.
  peer_id await_master(peer_id absent = nobody) {
    peer_id master;
    const auto agrees = [&](const auto& each) { return each.id == absent || master_at(each.id) == master; };
    REQUIRE_MESSAGE(comes_true([&] {
                      master = master_at(other_than(absent));
                      return master != nobody && master != absent && std::ranges::all_of(cluster.members(), agrees)
                          && has(ask(master, {"INFO"}).text, "raft_role:leader");
                    }),
                    log_tails());
    return master;
  }

  std::string password;
};

user_program node_program(const std::string& library) {
  return {library, {"node", place / "source" / "sentinel_node.js", library}};
}

/// Each program increments the key that is its name. The master is killed twice, and returns in between.
void count_while_masters_are_killed(watched_cluster& three) {
  std::vector<user_program> programs{{"python", script("/usr/bin/python3", "sentinel_python.py").words},
                                     {"ruby", script("/usr/bin/ruby", "sentinel_ruby.rb").words}};
  programs.insert(programs.end(), {node_program("ioredis"), node_program("node-redis")});
  const auto await_counting_at = [&](peer_id master) {
    for (const auto& each : programs) {
      const auto count = [&] { return three.ask(master, {"INCRBY", each.name, "0"}).number; };
      const auto before = count();
      REQUIRE_MESSAGE(comes_true([&] { return before > 0 && count() > before + 20; }), each.name, " has stopped:\n",
                      contents(three.scratch / (each.name + ".log")), three.log_tails());
    }
  };

  // The master comes first in the list, so the programs lose their sentinel, too.
  auto master = three.await_master();
  const auto second = three.other_than(master);
  command_line more{three.port_of(second), three.port_of(three.other_than(master, second))};
  if (!three.password.empty())
    more.push_back(three.password);
  std::vector<running_program> all;
  all.reserve(programs.size());
  for (const auto& each : programs)
    all.emplace_back(each, three, master, more).await_opening();

  for (int kills = 0; kills < 2; ++kills) {
    const auto killed = master;
    three.cluster.kill_hard(killed);
    master = three.await_master(killed);
    await_counting_at(master);
    three.start(killed);
    master = three.await_master();
  }
  for (auto& each : all)
    each.close();
  for (auto& each : all)
    each.await_success();
}

/// Returns the next message of a subscriber, as channel and text. Empty if the connection ends.
std::string next_message(resp_client& subscriber) {
  resp_reply reply;
  REQUIRE(comes_true([&] {
    reply = subscriber.call({"PING"}, fault_patience);
    return reply.is_lost() || reply.elements.at(0).text == "message";
  }));
  return reply.is_lost() ? "" : reply.elements.at(1).text + ' ' + reply.elements.at(2).text;
}

} // namespace

TEST_CASE("Sentinel: redis-py, redis-rb, ioredis and node-redis go on when their node is killed") {
  NEEDS_NPM_PACKAGES();
  watched_cluster three;
  count_while_masters_are_killed(three);
}

TEST_CASE("Sentinel: they do so with a password, too") {
  NEEDS_NPM_PACKAGES();
  const scratch_directory secrets;
  std::ofstream{secrets / "password"} << "secret\n";
  watched_cluster three{{"--password-file", secrets / "password"}, "secret"};
  CHECK(three.call(peer_id{1}, {"SENTINEL", "MASTERS"}).is_error("NOAUTH"));
  CHECK(three.call(peer_id{1}, {"SUBSCRIBE", "+switch-master"}).is_error("NOAUTH"));
  count_while_masters_are_killed(three);
}

// A follower names a dead leader until it notices the closed link. Here, `stale` names a dead address until it ends.
TEST_CASE("Sentinel: node-redis asks again after a node has named a dead master") {
  NEEDS_NPM_PACKAGES();
  const peer_id only{1};
  real_cluster stale{1, {"--announce-client", "127.0.0.1:" + std::to_string(testing::free_port())}};
  stale.start_all();
  static_cast<void>(stale.await_leader());
  watched_cluster three;
  const auto master = three.await_master();

  running_program program{
      node_program("node-redis"), stale, only, {three.port_of(master), three.port_of(three.other_than(master))}};
  // It subscribes to events when it has accepted the master's address.
  REQUIRE(comes_true([&] { return has(stale.call(only, {"CLIENT", "LIST"}).text, "cmd=psubscribe"); }));
  stale.kill_all();
  program.await_opening();
  program.close();
  program.await_success();
}

TEST_CASE("Sentinel: subscribers learn who follows a frozen leader, and a node that is alone sends its clients away") {
  watched_cluster three{{"--client-deadline", "1s"}};
  const auto first = three.await_master();
  const auto follower = three.other_than(first);
  auto subscriber = three.connect(follower);
  REQUIRE(subscriber.call({"SUBSCRIBE", "+switch-master"}, fault_patience).elements.at(2).number == 1);

  freeze(*three.cluster.at(first).process);
  const auto second = three.await_master(first);
  const auto address = [&](peer_id id) { return three.cluster.at(id).client.host + ' ' + three.port_of(id); };
  CHECK(next_message(subscriber) == "+switch-master mymaster " + address(first) + ' ' + address(second));

  auto writer = three.connect(follower);
  three.cluster.kill_hard(three.other_than(first, follower));
  REQUIRE(comes_true([&] { return three.master_at(follower) == nobody; }));
  resp_reply last;
  REQUIRE(comes_true([&] {
    auto reply = writer.call({"SET", "k", "v"}, fault_patience);
    return reply.is_lost() || (last = std::move(reply)).is_lost();
  }));
  CHECK_MESSAGE(last.is_error("CLUSTERDOWN"), last.text);
  CHECK(next_message(subscriber).empty());

  three.cluster.at(first).process->send_signal(SIGCONT);
  static_cast<void>(three.await_master(three.other_than(first, follower)));
}

TEST_CASE("Sentinel: nodes report the name and address that their flags give") {
  real_cluster three{3, {"--sentinel-name", "orders", "--announce-client", "orders.example:6379"}};
  three.start_all();
  const auto follower = three.other_than(three.await_leader());
  resp_reply others;
  REQUIRE(comes_true([&] {
    return (others = three.call(follower, {"SENTINEL", "SENTINELS", "orders"})).elements.size() == 2;
  }));
  CHECK(others.elements[0].elements.at(3).text == "orders.example");
  CHECK(others.elements[0].elements.at(5).text == "6379");
  CHECK(three.call(follower, {"SENTINEL", "MASTER", "mymaster"}).is_error("ERR"));
}

} // namespace troupe::sentinel_tests
