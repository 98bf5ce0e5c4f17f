#include "actors/client/resp_client.hpp"
#include "tests/server/process/freeze.hpp"
#include "tests/server/process/growing_cluster.hpp"

#include <future>

namespace troupe::cluster_test {

namespace {

using words = std::vector<std::string>;

const std::string increment = "return redis.call('incr',KEYS[1])";
const std::string library = "#!lua name=l\nredis.register_function('f',function(k) return redis.call('incr',k[1]) end)";

resp_client client_of(real_cluster& nodes, peer_id at) {
  return resp_client::connect(nodes.cluster.at(at).client, std::chrono::seconds{5});
}

/// Returns once a script is running at that node.
void await_script(real_cluster& nodes, peer_id at) {
  REQUIRE(nodes.call(at, {"CONFIG", "SET", "busy-reply-threshold", "1"}).is_ok());
  REQUIRE(comes_true([&] { return nodes.call(at, {"PING"}).is_error("BUSY"); }));
}

} // namespace

TEST_CASE("Pipelined scripts run once each and in order while leaders are killed, without NOSCRIPT") {
  real_cluster three{3, {"--state-hash-entries", "50", "--snapshot-log-entries", "3000"}};
  three.start_all();
  auto leader = three.await_level();
  const auto digest = three.call(leader, {"SCRIPT", "LOAD", increment}).text;
  REQUIRE(three.call(leader, {"FUNCTION", "LOAD", library}).text == "l");
  std::vector<words> round;
  for (int i = 0; i < 100; ++i)
    round.insert(round.end(), {{"EVALSHA", digest, "1", "n"}, {"INCR", "n"}, {"FCALL", "f", "1", "n"}});
  std::int64_t count = 0;
  for (int kills = 0; kills < 3; ++kills) {
    const auto own = three.other_than(leader);
    auto client = client_of(three, own);
    auto killing = std::async([&, from = count] {
      while (std::stoll('0' + three.call(own, {"GET", "n"}).text) < from + 1000)
        std::this_thread::yield();
      three.cluster.kill_hard(leader);
    });
    for (bool is_last = false; !is_last;) {
      is_last = killing.wait_for(std::chrono::seconds{0}) == std::future_status::ready;
      for (const auto& each : client.call_all(round, fault_patience))
        REQUIRE_MESSAGE(each.number == ++count, each.text, three.log_tails());
    }
    three.start(leader);
    leader = three.await_leader();
  }
  three.kill_all();
  three.start_all();
  CHECK(three.call(three.await_leader(), {"EVALSHA", digest, "1", "n"}).number == count + 1);
}

TEST_CASE("As in Redis 7.2, a script can call INFO, and its blocking commands return at once") {
  real_cluster three{3};
  three.start_all();
  auto client = client_of(three, three.await_level());
  const auto run = [&](const std::string& code) {
    return client.call({"EVAL", "return " + code, "0"}, fault_patience);
  };
  CHECK(run("redis.call('blpop','none',0)").what == resp_reply::kind::null);
  CHECK(run("redis.call('xread','block',0,'streams','x','$')").what == resp_reply::kind::null);
  CHECK(run("redis.call('wait',1,0) + 1").number == 1);
  CHECK(run("redis.REDIS_VERSION").text == "7.2.4");
  CHECK(has(run("redis.call('info','server')").text, "redis_version:7.2.4"));
}

TEST_CASE("TROUPE.ONCE runs a script or its transaction once, at any node") {
  real_cluster three;
  three.start_all();
  const auto end =
      std::to_string(std::stoll(three.call(three.await_level(), {"TIME"}).elements.at(0).text) * 1000 + 600'000);
  const std::string random = "return redis.call('incr','n')..'/'..math.random(1e9)";
  const words once{"TROUPE.ONCE", std::string(16, 'i'), end, "1", "EVAL", random, "0"};
  const auto first = three.call(peer_id{1}, once);
  CHECK(first.text.starts_with("1/"));
  CHECK(three.call(peer_id{2}, once) == first);
  const std::vector<words> transaction{
      {"MULTI"}, {"INCR", "n"}, {"EVAL", random, "0"}, {"TROUPE.ONCE", std::string(16, 'i'), end, "2", "EXEC"}};
  const auto second = client_of(three, peer_id{2}).call_all(transaction, fault_patience).back();
  CHECK(second.elements.at(1).text.starts_with("3/"));
  CHECK(client_of(three, peer_id{3}).call_all(transaction, fault_patience).back() == second);
  CHECK(three.get(peer_id{1}, "n") == "3");
}

TEST_CASE("A script that never ends is undone at its limit, and the commands around it run") {
  real_cluster three{3, {"--script-timeout", "200ms"}};
  three.start_all();
  const auto leader = three.await_level();
  const words counts{"EVAL", increment, "1", "n"};
  const auto replies =
      client_of(three, three.other_than(leader))
          .call_all({counts, {"EVAL", "redis.call('incr','n') while true do end", "0"}, {"INCR", "n"}, counts},
                    fault_patience);
  CHECK(replies.at(0).number == 1);
  CHECK(replies.at(1).text == "ERR the script ran for more than 200 ms (--script-timeout); nothing was done");
  CHECK(replies.at(2).number == 2);
  CHECK(replies.at(3).number == 3);
  CHECK(comes_true([&] { return has(contents(three.cluster.at(leader).log), "event=script_limit"); }));
}

TEST_CASE("A script may exceed an entry and the client deadline, while others wait, and any node kills it") {
  words flags{"--client-deadline", "2s", "--max-proposal", "2MiB"};
  SUBCASE("without shards") {}
  SUBCASE("with shards") {
    flags.emplace_back("--sharded");
  }
  growing_cluster three{3, flags};
  three.await_all(1);
  const auto own = three.other_than(three.await_leader());
  const std::string large = "local s=('x'):rep(1e6) for i=1,5 do redis.call('rpush',KEYS[1],s) end return s:rep(3)";
  CHECK(three.call(own, {"EVAL", large, "1", "list"}).text.size() == 3'000'000);

  for (const auto& each : three.cluster.members())
    REQUIRE(three.call(each.id, {"CONFIG", "SET", "busy-reply-threshold", "1"}).is_ok());
  auto running = std::async(std::launch::async, [&] {
    return three.call(own, {"EVAL", "redis.call('del',KEYS[1]) while true do end", "1", "list"});
  });
  auto busy = own;
  REQUIRE(comes_true([&] {
    busy = peer_id{busy.value() % 3 + 1};
    return three.call(busy, {"PING"}).is_error("BUSY");
  }));
  const auto third = three.other_than(busy, own);
  auto writing = std::async(std::launch::async, [&] { return three.call(third, {"RPUSH", "list", "y"}); });
  auto reading = std::async(std::launch::async, [&] { return three.call(third, {"LINDEX", "list", "0"}); });
  CHECK(writing.wait_for(std::chrono::seconds{3}) == std::future_status::timeout);
  CHECK(three.call(third, {"SCRIPT", "KILL"}).is_ok());
  CHECK(running.get().text.starts_with("ERR Script killed by user"));
  CHECK(writing.get().number == 6);
  CHECK(reading.get().text.size() == 1'000'000);
}

TEST_CASE("FUNCTION STATS names a runaway function at every node, and FUNCTION KILL ends it") {
  words flags{"--script-timeout", "600s"};
  SUBCASE("without shards") {}
  SUBCASE("with shards") {
    flags.emplace_back("--sharded");
  }
  growing_cluster three{3, flags};
  three.await_all(1);
  const auto own = three.other_than(three.await_leader());
  REQUIRE(three.call(own, {"ACL", "SETUSER", "u"}).is_ok()); // Nodes then insist on fresh users.
  const std::string endless = "#!lua name=l\nredis.register_function('Spin',function() while true do end end)";
  REQUIRE(three.call(own, {"FUNCTION", "LOAD", endless}).text == "l");
  auto running = std::async(std::launch::async, [&] {
    return three.call(own, {"FCALL", "spin", "1", "k", std::string(200, 'x')});
  });
  for (const auto& each : three.cluster.members()) {
    resp_reply all;
    REQUIRE(comes_true([&] {
      all = three.call(each.id, {"FUNCTION", "STATS"});
      return !all.elements.at(1).elements.empty();
    }));
    const auto& function = all.elements[1].elements;
    CHECK(function.at(1).text == "Spin");
    CHECK(function.at(3).elements.at(4).text == std::string(128, 'x'));
    CHECK(function.at(5).number > 0);
    CHECK(all.elements.at(3).elements.at(1).elements.at(3).number == 1);
  }
  CHECK(three.call(own, {"FUNCTION", "KILL"}).is_ok());
  CHECK(running.get().text.starts_with("ERR Script killed by user"));
  CHECK(three.call(own, {"FUNCTION", "STATS"}).elements.at(1).elements.empty());
}

TEST_CASE("The first call of a script that no leader has begun survives a failover") {
  real_cluster three;
  three.start_all();
  const auto leader = three.await_level();
  three.set(leader, "n", "1");
  freeze(*three.cluster.at(leader).process);
  const auto reply = three.call(three.other_than(leader), {"EVAL", increment, "1", "n"});
  CHECK_MESSAGE(reply.number == 2, reply.text);
  three.cluster.kill_hard(leader);
}

TEST_CASE("SCRIPT KILL at the leader ends a script, and undoes its writes") {
  real_cluster three{3, {"--script-timeout", "600s"}};
  three.start_all();
  const auto leader = three.await_level();
  auto killer = client_of(three, leader);
  CHECK(killer.call({"SCRIPT", "KILL"}, fault_patience).is_error("NOTBUSY"));
  auto running = std::async([&] {
    return three.call(leader, {"EVAL", "redis.call('set','a',1) while true do end", "0"});
  });
  REQUIRE(comes_true([&] { return killer.call({"SCRIPT", "KILL"}, fault_patience).is_ok(); }));
  CHECK(running.get().text.starts_with("ERR Script killed by user"));
  CHECK(three.call(leader, {"EXISTS", "a"}).number == 0);
}

TEST_CASE("After busy-reply-threshold the leader refuses commands, until the script is killed") {
  real_cluster one{1, {"--script-timeout", "600s"}};
  one.start_all();
  const auto id = one.await_level();
  auto client = client_of(one, id);
  client.call_all({{"MULTI"}, {"SET", "a", "1"}}, fault_patience).clear();
  auto running = std::async([&] { return one.call(id, {"EVAL", "while true do end", "0"}); });
  await_script(one, id);
  CHECK(client.call({"EXEC"}, fault_patience).text.starts_with("EXECABORT Transaction discarded because of: BUSY"));
  CHECK(client.call({"SET", "a", "1"}, fault_patience).is_error("BUSY"));
  CHECK(client.call({"SCRIPT", "KILL"}, fault_patience).is_ok());
  CHECK(client.call({"EXISTS", "a"}, fault_patience).what == resp_reply::kind::integer);
  CHECK(running.get().text.starts_with("ERR Script killed by user"));
}

TEST_CASE("A script whose first call its leader does not survive spares the next leader") {
  real_cluster three{3, {"--script-timeout", "600s"}};
  three.start_all();
  const auto leader = three.await_level();
  const auto own = three.other_than(leader);
  const words counts{"EVAL", increment, "1", "n"};
  REQUIRE(three.call(own, counts).number == 1);
  auto running = std::async([&] {
    return client_of(three, own).call_all({{"EVAL", "while true do end", "0"}, counts}, fault_patience);
  });
  await_script(three, leader);
  three.cluster.kill_hard(leader);
  const auto replies = running.get();
  CHECK_MESSAGE(replies.at(0).text.starts_with("TRYAGAIN the leader was lost"), replies.at(0).text);
  CHECK(replies.at(1).number == 2);
}

TEST_CASE("A queue of endless scripts is refused before it keeps other clients out") {
  real_cluster one{1, {"--script-timeout", "500ms", "--client-deadline", "4s"}};
  one.start_all();
  const auto id = one.await_level();
  const std::vector<words> endless(1000, {"EVAL", "while true do end", "0"});
  const auto last = client_of(one, id).call_all(endless, fault_patience).back();
  CHECK_MESSAGE(last.what == resp_reply::kind::error, last.text);
  one.set(id, "a", "1");
}

TEST_CASE("Members come and go while scripts always wait at the leader") {
  growing_cluster nodes{3, {"--script-timeout", "50ms"}};
  const auto leader = nodes.await_leader();
  const auto own = nodes.other_than(leader);
  std::promise<void> end;
  const auto ended = end.get_future().share();
  std::vector<std::future<void>> clients;
  clients.reserve(4);
  for (int i = 0; i < 4; ++i)
    clients.push_back(std::async(std::launch::async, [&nodes, own, ended] {
      const std::vector<words> endless(3, {"EVAL", "while true do end", "0"});
      for (auto client = client_of(nodes, own); ended.wait_for(std::chrono::seconds{0}) != std::future_status::ready;)
        client.call_all(endless, fault_patience).clear();
    }));
  const auto ends_with_scope = std::move(end);
  nodes.join(4, own.value());
  require_end(nodes.tool(own.value(), {"member", "remove", std::to_string(leader.value())}), 0);
  nodes.await_removed(leader.value());
}

TEST_CASE("Scripts that only read count as reads for CLIENT PAUSE and TROUPE.ONCE") {
  real_cluster one{1};
  one.start_all();
  auto client = client_of(one, one.await_level());
  const words reads{"EVAL_RO", "return 7", "0"};
  const auto replies = client.call_all({{"ACL", "SETUSER", "u", "on", "nopass", "+eval_ro"},
                                        {"CLIENT", "PAUSE", "600000", "WRITE"},
                                        reads,
                                        {"MULTI"},
                                        reads,
                                        {"EXEC"},
                                        {"AUTH", "u", "x"},
                                        {"TROUPE.ONCE", std::string(16, 'i'), "1", "1", "EVAL_RO", "return 7", "0"}},
                                       fault_patience);
  CHECK(replies.at(2).number == 7);
  CHECK(replies.at(5).elements.at(0).number == 7);
  CHECK(replies.at(7).is_error("NOPERM"));
}

TEST_CASE("A pattern that cannot be interrupted costs only its leader") {
  real_cluster three;
  three.start_all();
  const auto leader = three.await_level();
  const auto follower = three.other_than(leader);
  three.set(follower, "kept", "yes");
  const auto reply = three.call(
      follower, {"EVAL", "redis.call('del','kept') return string.rep('a',99):find(string.rep('a*',30)..'b')", "0"});
  CHECK_MESSAGE(reply.text.starts_with("ERR the leader gave up"), reply.text, three.log_tails());
  const auto next = three.await_leader(leader);
  CHECK(three.call(next, {"EVAL", "return redis.call('get','kept')", "0"}).text == "yes");
  const auto end = three.cluster.at(leader).process->wait(fault_patience);
  CHECK(end.value().code == 1);
  CHECK(has(contents(three.cluster.at(leader).log), "cannot be interrupted. It has had no effect"));
  three.cluster.kill_hard(leader);
  three.start(leader);
  CHECK(three.get(leader, "kept") == "yes");
}

TEST_CASE("A command that a script was denied is in the ACL LOG of the client's node") {
  real_cluster three;
  three.start_all();
  auto client = client_of(three, three.other_than(three.await_level()));
  REQUIRE(client.call({"ACL", "SETUSER", "u", "on", "nopass", "+@all", "~a*"}, fault_patience).is_ok());
  REQUIRE(client.call({"AUTH", "u", "x"}, fault_patience).is_ok());
  CHECK(client.call({"EVAL", "redis.pcall('get','b') return 5", "0"}, fault_patience).number == 5);
  const auto entry = client.call({"ACL", "LOG"}, fault_patience).elements.at(0).elements;
  CHECK(words{entry.at(3).text, entry.at(5).text, entry.at(7).text, entry.at(9).text} == words{"key", "lua", "b", "u"});
}

TEST_CASE("Functions travel in a backup, into a running cluster and into a new one") {
  real_cluster one{1};
  one.start_all();
  const auto at = to_string(one.cluster.at(one.await_level()).client);
  const peer_id id{1};
  REQUIRE(one.call(id, {"FUNCTION", "LOAD", library}).text == "l");
  one.set(id, "n", "5");
  CHECK(has(one.info(id), "number_of_cached_scripts:0\r\nnumber_of_functions:1\r\nnumber_of_libraries:1\r\n"));
  const auto file = one.scratch / "backup.rdb";
  REQUIRE(run_to_end({"backup", "--at", at, file}).end.code == 0);
  REQUIRE(one.call(id, {"FLUSHALL"}).is_ok());
  CHECK(has(run_to_end({"restore", "--at", at, file}).err, "has functions already"));
  REQUIRE(one.call(id, {"FUNCTION", "FLUSH"}).is_ok());
  CHECK(run_to_end({"restore", "--at", at, "--keys-only", file}).end.code == 0);
  CHECK(one.call(id, {"FUNCTION", "LIST"}).elements.empty());
  CHECK(has(run_to_end({"restore", "--at", at, "--replace", file}).out, "libraries of functions: 1"));
  CHECK(one.call(id, {"FCALL", "f", "1", "n"}).number == 6);

  const auto directory = one.scratch / "new";
  const auto restored = run_to_end({"restore", "--cluster", "new", "--data", directory, file});
  REQUIRE_MESSAGE(restored.end.code == 0, restored.err);
  const auto address = "127.0.0.1:" + std::to_string(testing::cluster_ports(1));
  std::string why;
  auto node = child_process::start(troupe_program,
                                   {"node", "--cluster", "new", "--id", "1", "--peers", "1=" + address, "--client",
                                    "127.0.0.1:0", "--data", directory},
                                   one.scratch / "new.log", {}, why);
  REQUIRE_MESSAGE(node, why);
  const auto ready = node->read_line(fault_patience).value();
  const auto port = static_cast<std::uint16_t>(std::stoi(ready.substr(ready.find(':') + 1)));
  auto client = resp_client::connect({"127.0.0.1", port}, std::chrono::seconds{5});
  CHECK(client.call({"FUNCTION", "LIST"}, fault_patience).elements.size() == 1);
  CHECK(client.call({"FCALL", "f", "1", "n"}, fault_patience).number == 6);
}

TEST_CASE("Below feature level 2 there are no scripts: listing, flushing and running them is refused") {
  real_cluster one{1, {"--max-feature-level", "1"}};
  one.start_all();
  const auto id = one.await_level();
  using words = std::vector<std::string>;
  for (const auto& each :
       {words{"SCRIPT", "FLUSH"}, {"SCRIPT", "EXISTS", "a"}, words{"FUNCTION", "LIST"}, {"EVAL", "return 1", "0"}})
    CHECK(one.call(id, each).text.starts_with("ERR not done"));
}

} // namespace troupe::cluster_test
