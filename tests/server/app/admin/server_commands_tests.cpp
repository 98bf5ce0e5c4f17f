// What clients ask of the server itself: passwords, settings, other clients, and what it has noted.
#include "tests/server/app/fake_gateway.hpp"

#include <doctest/doctest.h>

using namespace troupe::resp;
using namespace std::chrono_literals;
using std::string;

namespace {

string bulk(const string& text) {
  return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
}

/// Time passes, and whoever wanted to be woken is.
void let_pass(fake_gateway& house, troupe::duration time) {
  house.passed += time;
  if (house.wakes_at && *house.wakes_at <= house.now()) {
    house.wakes_at.reset();
    house.wakes();
  }
  house.turn_ends();
}

/// The peer says how far its followers are.
void tell_status(fake_gateway& house, std::uint64_t commit, std::initializer_list<std::uint64_t> followers) {
  auto status = node_status{};
  status.peer.role = "leader";
  status.peer.commit = troupe::log_index{commit};
  for (const auto match : followers)
    status.peer.followers.push_back({troupe::peer_id{2}, troupe::log_index{match}, true});
  house.step(status);
}

} // namespace

SCENARIO("with a password nothing is done for clients that have not given it") {
  auto house = fake_gateway{};
  const auto early = house.client_comes();
  CHECK(house.asks(early, "AUTH x\r\n").starts_with("-ERR AUTH <password> called without any password configured"));
  CHECK(house.asks(early, "CONFIG SET requirepass secret\r\n") == "+OK\r\n");
  CHECK(house.asks(early, "SET k 1\r\n") == "+OK\r\n"); // It was there before.
  const auto late = house.client_comes();
  const string refused = "-NOAUTH Authentication required.\r\n";
  for (const auto* each : {"PING", "GET k", "CONFIG GET *", "MULTI", "WATCH k", "CLIENT ID", "INFO"})
    CHECK_MESSAGE(house.asks(late, string{each} + "\r\n") == refused, each);
  CHECK(house.asks(late, "EXEC\r\n")
        == "-EXECABORT Transaction discarded because of: NOAUTH Authentication required.\r\n");
  CHECK(house.asks(late, "GET\r\n") == "-ERR wrong number of arguments for 'get' command\r\n");
  CHECK(house.asks(late, "HELLO 3\r\n").starts_with("-NOAUTH HELLO must be called"));
  for (const auto* each : {"AUTH bad", "AUTH default bad", "AUTH other secret", "HELLO 3 AUTH default bad"})
    CHECK(house.asks(late, string{each} + "\r\n")
          == "-WRONGPASS invalid username-password pair or user is disabled.\r\n");
  CHECK(house.asks(late, "HELLO 2 AUTH default secret SETNAME me\r\n").starts_with("*14\r\n"));
  CHECK(house.asks(late, "GET k\r\nCLIENT GETNAME\r\n") == bulk("1") + bulk("me"));
  CHECK(house.asks(late, "RESET\r\nGET k\r\nAUTH secret\r\nGET k\r\n")
        == "+RESET\r\n" + refused + "+OK\r\n" + bulk("1"));
}

SCENARIO("commands of a transaction that the node carries out take effect with EXEC, in their places") {
  auto house = fake_gateway{};
  const auto ann = house.client_comes();
  const auto bob = house.client_comes();
  CHECK(
      house.asks(ann,
                 "MULTI\r\nSET a 1\r\nCLIENT SETNAME x\r\nSELECT 1\r\nSET a 2\r\nCLIENT REPLY OFF\r\nHELLO 3\r\n"
                 "GET a\r\nCLIENT GETNAME\r\nPING\r\n")
      == "+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n");
  const auto reply = house.asks(ann, "EXEC\r\nPING 1\r\nCLIENT REPLY ON\r\nGET none\r\n");
  CHECK(reply.starts_with("*9\r\n+OK\r\n+OK\r\n+OK\r\n+OK\r\n+OK\r\n%7\r\n"));
  CHECK(reply.ends_with(bulk("2") + bulk("x") + "+PONG\r\n+OK\r\n_\r\n"));
  GIVEN("a watched key that has changed") {
    CHECK(house.asks(bob, "WATCH a\r\nMULTI\r\nCLIENT SETNAME y\r\nSELECT 1\r\n")
          == "+OK\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n");
    house.asks(ann, "SELECT 0\r\nSET a 3\r\n");
    THEN("they take none") {
      CHECK(house.asks(bob, "EXEC\r\nCLIENT GETNAME\r\nGET a\r\n") == "*-1\r\n$-1\r\n" + bulk("3"));
    }
  }
}

SCENARIO("CLIENT KILL, LIST and UNBLOCK reach other clients") {
  auto house = fake_gateway{};
  const auto ann = house.client_comes();
  const auto bob = house.client_comes();
  const auto eve = house.client_comes();
  CHECK(house.asks(ann, "CLIENT KILL ID " + std::to_string(bob) + "\r\n") == ":1\r\n");
  CHECK_FALSE(house.is_there(bob));
  CHECK(house.asks(ann, "CLIENT KILL ID " + std::to_string(bob) + "\r\n") == ":0\r\n");
  CHECK(house.asks(ann, "CLIENT KILL 1.2.3.4:5\r\n") == "-ERR No such client\r\n");
  const auto list = house.asks(ann, "CLIENT LIST ID " + std::to_string(eve) + " 99\r\n");
  CHECK(list.find("id=" + std::to_string(eve) + " ") != string::npos);
  CHECK(list.find("id=" + std::to_string(ann) + " ") == string::npos);
  house.says(eve, "BLPOP list 0\r\n");
  house.turn_ends();
  house.answers(house.batches.rbegin()->first);
  CHECK(house.asks(ann, "CLIENT UNBLOCK 99\r\n") == ":0\r\n");
  CHECK(house.asks(ann, "CLIENT UNBLOCK " + std::to_string(eve) + " ERROR\r\n") == ":1\r\n");
  CHECK(house.hears(eve) == "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n");
  CHECK(house.asks(ann, "CLIENT KILL TYPE normal SKIPME no\r\nPING\r\n") == ":2\r\n");
  CHECK_FALSE(house.is_there(eve));
}

SCENARIO("CLIENT PAUSE holds commands back, DEBUG SLEEP all of them") {
  auto house = fake_gateway{};
  house.core.node().settings = server_settings{{{"enable-debug-command", "yes"}}};
  const auto ann = house.client_comes();
  const auto bob = house.client_comes();
  CHECK(house.asks(ann, "CLIENT PAUSE 100 WRITE\r\n") == "+OK\r\n");
  CHECK(house.asks(bob, "GET a\r\nSET a 1\r\nPING\r\n") == "$-1\r\n");
  let_pass(house, 50ms);
  CHECK(house.asks(bob, "") == "");
  let_pass(house, 51ms);
  CHECK(house.asks(bob, "") == "+OK\r\n+PONG\r\n");
  house.asks(ann, "CLIENT PAUSE 100000 WRITE\r\n");
  CHECK(house.asks(bob, "SET a 2\r\n") == "");
  CHECK(house.asks(ann, "CLIENT UNPAUSE\r\n") == "+OK\r\n");
  let_pass(house, 0ms);
  CHECK(house.asks(bob, "") == "+OK\r\n");
  CHECK(house.asks(ann, "CONFIG SET latency-monitor-threshold 10\r\nDEBUG SLEEP 0.5\r\nPING\r\n") == "+OK\r\n");
  CHECK(house.asks(bob, "PING\r\n") == "");
  let_pass(house, 500ms);
  CHECK(house.asks(ann, "") == "+OK\r\n+PONG\r\n");
  CHECK(house.asks(bob, "") == "+PONG\r\n");
  CHECK(house.asks(ann, "SLOWLOG GET\r\n")
        == "*1\r\n*6\r\n:0\r\n:7\r\n:500000\r\n*3\r\n" + bulk("DEBUG") + bulk("SLEEP") + bulk("0.5")
            + bulk("127.0.0.1:9") + bulk(""));
  CHECK(house.asks(ann, "LATENCY LATEST\r\n") == "*1\r\n*4\r\n" + bulk("command") + ":7\r\n:500\r\n:500\r\n");
}

SCENARIO("SLOWLOG shows the arguments of each command of a pipeline, however it came") {
  auto house = fake_gateway{};
  const auto ann = house.client_comes();
  house.asks(ann, "CONFIG SET slowlog-log-slower-than 0\r\nSLOWLOG RESET\r\n");
  const auto value = std::string(5000, 'x');
  house.asks(ann,
             "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$0\r\n\r\nGET 'a'\r\nSET b " + value
                 + "\r\n*3\r\n$3\r\nSET\r\n$1\r\nc\r\n$5000\r\n" + value + "\r\n");
  auto shown = std::vector<std::vector<std::string>>{};
  for (const auto& each : house.core.node().slow_log.entries())
    shown.push_back(each.arguments());
  const auto cut = std::string(128, 'x') + "... (4872 more bytes)";
  REQUIRE(shown.size() >= 4);
  shown.resize(4);
  CHECK(shown
        == std::vector<std::vector<std::string>>{{"SET", "c", cut}, {"SET", "b", cut}, {"GET", "a"}, {"SET", "a", ""}});
}

SCENARIO("Clients that wait for a short time leave no timers behind") {
  auto house = fake_gateway{};
  house.core.node().settings = server_settings{{{"enable-debug-command", "yes"}}};
  house.step(troupe::resp::event::watch_memory{}); // It asks to be woken again and again.
  const auto ann = house.client_comes();
  for (int i = 0; i < 300; ++i) {
    house.says(ann, "DEBUG SLEEP 0.01\r\n");
    house.turn_ends();
    for (const auto until = house.passed + 11ms; house.passed < until; house.passed += 1ms)
      while (!house.wake_ups.empty() && *house.wake_ups.begin() <= house.now()) {
        house.wake_ups.erase(house.wake_ups.begin());
        house.wakes();
      }
    REQUIRE(house.hears(ann) == "+OK\r\n");
  }
  CHECK(house.wake_ups.size() <= 2);
}

SCENARIO("WAIT counts the followers that have the client's writes") {
  auto house = fake_gateway{};
  house.core.node().members = troupe::membership::of(troupe::configuration::of(
      {troupe::peer_id{1}, troupe::peer_id{2}, troupe::peer_id{3}, troupe::peer_id{4}, troupe::peer_id{5}}));
  const auto ann = house.client_comes();
  CHECK(house.asks(ann, "SET a 1\r\nWAIT 2 0\r\n") == "+OK\r\n:2\r\n"); // A majority has it.
  CHECK(house.asks(ann, "WAIT 3 1000\r\nPING\r\n") == "");
  tell_status(house, 10, {12, 10, 9, 8});
  CHECK(house.hears(ann) == "");
  GIVEN("another one that gets it") {
    let_pass(house, 10ms);
    tell_status(house, 20, {20, 20, 10, 8});
    CHECK(house.hears(ann) == ":3\r\n+PONG\r\n");
  }
  GIVEN("none in time") {
    let_pass(house, 1000ms);
    CHECK(house.hears(ann) == ":2\r\n+PONG\r\n");
  }
}

SCENARIO("clients that say nothing are left after the setting timeout") {
  auto house = fake_gateway{};
  const auto ann = house.client_comes();
  const auto bob = house.client_comes();
  house.asks(ann, "CONFIG SET timeout 3\r\n");
  for (auto i = 0; i < 6; ++i) {
    let_pass(house, 1s);
    house.asks(ann, "PING\r\n");
  }
  CHECK(house.is_there(ann));
  CHECK_FALSE(house.is_there(bob));
}

SCENARIO("MONITOR hears what others ask, without secrets") {
  auto house = fake_gateway{};
  const auto ann = house.client_comes();
  const auto bob = house.client_comes();
  CHECK(house.asks(ann, "MONITOR\r\n") == "+OK\r\n");
  house.asks(bob, "SET a \"1\\n\\x01\"\r\nCONFIG GET save\r\nAUTH default secret\r\n");
  CHECK(house.hears(ann)
        == "+7.000000 [0 127.0.0.1:9] \"SET\" \"a\" \"1\\n\\x01\"\r\n"
           "+7.000000 [0 127.0.0.1:9] \"AUTH\" \"(redacted)\" \"(redacted)\"\r\n");
  house.asks(ann, "RESET\r\n");
  house.asks(bob, "GET a\r\n");
  CHECK(house.hears(ann) == "");
}

TEST_CASE("what is saved, what scripts there are, and what only Redis has is answered as tools expect it") {
  auto house = fake_gateway{};
  const auto ann = house.client_comes();
  const auto asks = [&](const string& words) { return house.asks(ann, words + "\r\n"); };
  house.says(ann, "SAVE\r\nBGSAVE\r\n");
  tell_status(house, 0, {});
  CHECK(house.hears(ann) == "+OK\r\n+Background saving started\r\n");
  CHECK(asks("LASTSAVE") == ":7\r\n");
  CHECK(asks("FUNCTION FLUSH") == "+OK\r\n");
  CHECK(asks("FUNCTION LIST") == "*0\r\n");
  CHECK(asks("SCRIPT EXISTS a b") == "*2\r\n:0\r\n:0\r\n");
  CHECK(asks("CLIENT TRACKING OFF") == "+OK\r\n");
  CHECK(asks("CLIENT GETREDIR") == ":-1\r\n");
  CHECK(asks("DEBUG SLEEP 0").starts_with("-ERR DEBUG command not allowed."));
  CHECK(asks("COMMAND GETKEYS mset a b c d") == "*2\r\n" + bulk("a") + bulk("c"));
  CHECK(asks("COMMAND GETKEYS ping a") == "-ERR The command has no key arguments\r\n");
  CHECK(asks("COMMAND GETKEYS get a b") == "-ERR Invalid number of arguments specified for command\r\n");
  CHECK(asks("COMMAND GETKEYSANDFLAGS get a") == "*1\r\n*2\r\n" + bulk("a") + "*2\r\n+RO\r\n+access\r\n");
  CHECK(asks("COMMAND LIST FILTERBY PATTERN xl*") == "*1\r\n" + bulk("xlen"));
  CHECK(asks("MEMORY USAGE none") == "$-1\r\n");
  asks("RPUSH list a b c");
  CHECK(asks("MEMORY USAGE list").starts_with(":"));
  CHECK(asks("MEMORY USAGE list SAMPLES x") == "-ERR value is not an integer or out of range\r\n");
  CHECK(asks("MULTI\r\nSAVE") == "+OK\r\n-ERR Command not allowed inside a transaction\r\n");
  CHECK(asks("EXEC").starts_with("-EXECABORT"));
}

TEST_CASE("INFO counts commands, subcommands and errors, and CONFIG RESETSTAT begins anew") {
  auto house = fake_gateway{};
  const auto ann = house.client_comes();
  house.asks(ann, "SET a 1\r\nSET a 1\r\nLPUSH a 1\r\nGET\r\nCONFIG GET save\r\nfoo\r\n");
  const auto& seen = house.core.node().statistics;
  const auto count = [&](std::string_view name) -> const command_count& {
    return seen.counts()[all_commands().find(name)->number];
  };
  CHECK(count("set").calls == 2);
  CHECK(count("lpush").failed == 1);
  CHECK(count("get").rejected == 1);
  CHECK(seen.counts()[all_commands().find(std::vector<std::string_view>{"config", "get"})->number].calls == 1);
  CHECK(seen.errors().at("WRONGTYPE") == 1);
  CHECK(seen.errors().at("ERR") == 2);
  house.asks(ann, "CONFIG RESETSTAT\r\n");
  tell_status(house, 0, {});
  CHECK(seen.total_errors() == 0);
}
