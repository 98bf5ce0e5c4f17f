// What plain clients of a sharded cluster see. With four nodes, each lacks a replica of one group.
#include "tests/server/sharded_server/sharded_nodes.hpp"

#include <future>
#include <set>

namespace troupe::sharded_tests {

namespace {

/// Returns how many items a scan finds. None may come twice. It keeps each cursor in an `int`.
std::size_t scanned(text_client& redis, const words& command) {
  std::set<std::string> found;
  for (std::string cursor = "0"; found.empty() || cursor != "0";) {
    auto next = command;
    next.insert(next.end(), {std::to_string(std::stoi(cursor)), "COUNT", "7"});
    const auto reply = redis.connection.call(next, fault_patience);
    REQUIRE_MESSAGE(reply.elements.size() == 2, reply.text);
    cursor = reply.elements[0].text;
    for (const auto& each : reply.elements[1].elements)
      REQUIRE(found.insert(each.text).second);
  }
  return found.size();
}

} // namespace

TEST_CASE("Without shards, too, a client or script that keeps its cursor as a number misses no key and no member") {
  growing_cluster one{1};
  text_client redis{one.node(1).client};
  words add{"SADD", "set"};
  words set{"MSET"};
  for (int i = 0; i < 2000; ++i) {
    add.push_back("member:" + std::to_string(i));
    set.insert(set.end(), {"key:" + std::to_string(i), "1"});
  }
  REQUIRE(redis(add) == "2000");
  REQUIRE(redis(set) == "OK");
  CHECK(scanned(redis, {"SCAN"}) == 2001);
  CHECK(scanned(redis, {"SSCAN", "set"}) == 2000);
  const std::string script = "local at, count = 0, 0 repeat local page = redis.call('SSCAN', KEYS[1], tostring(at)) "
                             "at, count = tonumber(page[1]), count + #page[2] until at == 0 return count";
  CHECK(redis({"EVAL", script, "1", "set"}) == "2000");
}

TEST_CASE("shards: a command, a transaction or a script with keys of several slots is refused, and does nothing") {
  sharded_nodes all;
  auto redis = all.client(2);
  CHECK(redis({"MSET", "a", "1", "b", "2"}).starts_with("CROSSSLOT"));
  CHECK(redis({"MSET", "{u}a", "1", "{u}b", "2"}) == "OK");
  CHECK(redis({"RENAME", "{u}a", "b"}).starts_with("CROSSSLOT"));

  CHECK(redis({"MULTI"}) == "OK");
  CHECK(redis({"SET", "a", "1"}) == "QUEUED");
  CHECK(redis({"SET", "b", "1"}).starts_with("CROSSSLOT"));
  CHECK(redis({"EXEC"}).starts_with("EXECABORT"));
  CHECK(redis({"WATCH", "a"}) == "OK");
  CHECK(redis({"WATCH", "b"}).starts_with("CROSSSLOT"));
  CHECK(redis({"MULTI"}) == "OK");
  CHECK(redis({"EXEC"}).starts_with("EXECABORT"));
  CHECK(redis({"WATCH", "a", "b"}).starts_with("CROSSSLOT"));
  CHECK(redis({"MULTI"}) == "OK");
  CHECK(redis({"EXEC"}).starts_with("EXECABORT"));
  CHECK(redis({"WATCH", "a"}) == "OK");
  CHECK(redis({"UNWATCH"}) == "OK");
  CHECK(redis({"MULTI"}) == "OK");
  CHECK(redis({"FLUSHALL"}).starts_with("ERR a transaction of a sharded cluster"));
  CHECK(redis({"DISCARD"}) == "OK");

  CHECK(has(redis({"EVAL", "return redis.call('set', 'b', 1)", "1", "a"}), "slot"));
  CHECK(has(redis({"EVAL", "return redis.call('set', 'b', 1)", "0"}), "slot"));
  CHECK(redis({"SORT", "{u}list", "BY", "weight_*"}).starts_with("ERR BY and GET patterns"));
  CHECK(redis({"SWAPDB", "0", "1"}).starts_with("ERR a sharded cluster"));
  CHECK(redis({"CLUSTER", "SLOTS"}) == "ERR This instance has cluster support disabled");
  CHECK(redis({"CLUSTER", "KEYSLOT", "a"}) == "15495");
  CHECK(redis({"CLUSTER", "KEYSLOT", "123456789"}) == "12739");
  CHECK(redis({"CLUSTER", "KEYSLOT", "\xff\xfe\xfd\xfc\xfb\xfa\xf9"}) == "11170");
  CHECK(redis({"DBSIZE"}) == "2");
  CHECK(redis({"MGET", "{u}a", "{u}b"}) == "[1 2]");
}

TEST_CASE("shards: SCAN, KEYS, DBSIZE, RANDOMKEY and FLUSHALL cover all shards") {
  constexpr std::size_t keys = 5000;
  sharded_nodes all{4};
  auto redis = all.client(4);
  CHECK(redis({"RANDOMKEY"}) == "nil");
  all.fill(keys);
  CHECK(redis({"DBSIZE"}) == "5000");
  CHECK(redis.connection.call({"KEYS", "key:1*"}, fault_patience).elements.size() == 1111);
  CHECK(redis({"RANDOMKEY"}).starts_with("key:"));
  CHECK(scanned(redis, {"SCAN"}) == keys);
  CHECK(redis({"SELECT", "3"}) == "OK");
  CHECK(redis({"SET", "key:1", "other"}) == "OK");
  CHECK(redis({"DBSIZE"}) == "1");
  CHECK(redis({"FLUSHALL"}) == "OK");
  CHECK(all.client(1)({"DBSIZE"}) == "0");
}

TEST_CASE("shards: a move carries watches, deadlines, sessions, large values and blocked clients") {
  sharded_nodes all{4};
  auto redis = all.client(4);
  auto watching = all.client(2);
  auto overtaken = all.client(3);
  const std::string large(std::size_t{5} << 20, 'x');
  REQUIRE(redis({"SET", "{u}large", large}) == "OK");
  REQUIRE(redis({"SET", "{u}later", "1", "EX", "1000"}) == "OK");
  REQUIRE(watching({"WATCH", "{u}untouched"}) == "OK");
  REQUIRE(overtaken({"WATCH", "{u}count"}) == "OK");
  const auto end = std::chrono::system_clock::now().time_since_epoch() + std::chrono::minutes{10};
  const words once{"TROUPE.ONCE", std::string(32, 'a'), std::to_string(end / std::chrono::milliseconds{1}), "1", "INCR",
                   "{u}count"};
  REQUIRE(redis(once) == "1");
  std::vector<std::future<std::string>> popped;
  for (std::uint64_t id = 1; id <= 4; ++id) {
    popped.push_back(std::async(std::launch::async, [&, id] { return all.client(id)({"BLPOP", "{u}jobs", "100"}); }));
    REQUIRE(comes_true([&] { return has(all.ask(id, {"INFO", "clients"}).text, "blocked_clients:1"); }));
  }

  all.move_around("u");
  CHECK(redis({"GET", "{u}large"}) == large);
  CHECK(std::stoi(redis({"TTL", "{u}later"})) > 500);
  CHECK(all.client(1)(once) == "1");
  for (auto* each : {&watching, &overtaken}) {
    CHECK((*each)({"MULTI"}) == "OK");
    CHECK((*each)({"INCR", "{u}count"}) == "QUEUED");
  }
  CHECK(watching({"EXEC"}) == "[2]");
  CHECK(overtaken({"EXEC"}) == "nil");
  CHECK(redis({"RPUSH", "{u}jobs", "a", "b", "c", "d"}) == "4");
  std::set<std::string> jobs;
  for (auto& each : popped)
    jobs.insert(each.get());
  CHECK(jobs == std::set<std::string>{"[{u}jobs a]", "[{u}jobs b]", "[{u}jobs c]", "[{u}jobs d]"});
  CHECK(redis({"BLPOP", "{u}jobs", "0.05"}) == "nil");
}

TEST_CASE("shards: a key expires in its new group, though nobody asks for it") {
  sharded_nodes all;
  REQUIRE(all.client(1)({"SET", "soon", "1", "PX", "2000"}) == "OK");
  all.move_around("soon");
  CHECK(comes_true([&] { return !has(all.ask(2, {"INFO", "keyspace"}).text, "keys="); }));
  CHECK(all.client(2)({"GET", "soon"}) == "nil");
}

TEST_CASE("shards: scripts, functions, users and messages of one node count at all others") {
  sharded_nodes all{4};
  auto first = all.client(1);
  const auto digest = first({"SCRIPT", "LOAD", "return redis.call('incr', KEYS[1])"});
  REQUIRE(first({"FUNCTION", "LOAD",
                 "#!lua name=counts\nredis.register_function('add', function(k) return redis.call('incr', k[1]) end)"})
          == "counts");
  for (std::uint64_t id = 1; id <= 4; ++id) {
    auto redis = all.client(id);
    CHECK(redis({"EVALSHA", digest, "1", "count"}) == std::to_string(2 * id - 1));
    CHECK(redis({"FCALL", "add", "1", "count"}) == std::to_string(2 * id));
    CHECK(redis({"EVALSHA", std::string(40, '0'), "1", "count"}).starts_with("NOSCRIPT"));
  }
  all.move_around("count");
  CHECK(first({"EVALSHA", digest, "1", "count"}) == "9");
  CHECK(first({"EVAL", "return 7", "0"}) == "7");

  REQUIRE(first({"ACL", "SETUSER", "reader", "on", ">secret", "~count", "+get", "+eval"}) == "OK");
  auto reader = all.client(3);
  REQUIRE(reader({"AUTH", "reader", "secret"}) == "OK");
  CHECK(reader({"GET", "count"}) == "9");
  CHECK(reader({"INCR", "count"}).starts_with("NOPERM"));
  CHECK(has(reader({"EVAL", "return redis.call('incr', KEYS[1])", "1", "count"}), "to run the 'incr' command"));

  for (std::uint64_t round = 1; round <= 8; ++round) {
    const auto version = std::to_string(round);
    REQUIRE(first({"FUNCTION", "LOAD", "REPLACE",
                   "#!lua name=v\nredis.register_function('version', function() return " + version + " end)"})
            == "v");
    for (std::uint64_t id = 1; id <= 4; ++id)
      CHECK(all.client(id)({"FCALL", "version", "1", "count"}) == version);
  }
  CHECK(first({"WAIT", "3", "50"}) == "1");

  auto listener = all.client(4);
  REQUIRE(listener({"SUBSCRIBE", "news"}) == "[subscribe news 1]");
  std::vector<words> commands;
  std::string expected;
  for (char letter = 'a'; letter <= 'z'; ++letter) {
    const std::string text(1, letter);
    commands.push_back(letter % 2 == 0 ? words{"PUBLISH", "news", text}
                                       : words{"EVAL", "return redis.call('publish', 'news', KEYS[1])", "1", text});
    expected += "*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$1\r\n" + text + "\r\n";
  }
  const auto replies = first.connection.call_all(commands, fault_patience);
  CHECK(shown(replies[0]) + shown(replies[1]) == "01");
  std::string received;
  CHECK(comes_true([&] {
    return (received += listener.connection.receive_bytes(std::chrono::seconds{1})).size() >= expected.size();
  }));
  CHECK(received == expected);
}

} // namespace troupe::sharded_tests
