// TROUPE.ONCE as a client sees it: its arguments, what it wraps, permissions and refusals.
#include "tests/server/app/fake_gateway.hpp"
#include "tests/server/app/resp_text.hpp"

#include <doctest/doctest.h>

namespace troupe::resp::once_tests {

namespace {

/// The log time of a `fake_gateway` stays at 0.
std::string once(int number, const std::string& command) {
  return "TROUPE.ONCE 0123456789abcdef 600000 " + std::to_string(number) + ' ' + command;
}

struct once_node : fake_gateway {
  std::string ask(const std::string& lines) { return asks(client, lines + "\r\n"); }
  std::uint64_t client = client_comes();
};

} // namespace

TEST_CASE("ONCE: a command waits for feature level 2, and then runs") {
  fake_gateway house{{}, 1};
  const auto client = house.client_comes();
  CHECK(house.asks(client, once(1, "PING\r\n")).starts_with("-ERR"));
  CHECK(house.wanted_levels.empty());
  CHECK(house.asks(client, "MULTI\r\nINCR n\r\n" + once(1, "EXEC\r\n")) == "+OK\r\n+QUEUED\r\n");
  house.step(event::level_decided{client, {false, peer_id{3}, "node 3 is not connected"}});
  CHECK(house.hears(client) == "-ERR not done: node 3 is not connected\r\n");
  CHECK(house.asks(client, once(1, "INCR n\r\n")).empty());
  REQUIRE(house.wanted_levels == std::vector<feature_level>{2, 2});
  house.step(event::level_decided{client, {true}});
  CHECK(house.asks(client, "") == ":1\r\n");
}

TEST_IN_BOTH_MODES("ONCE: ZSCAN is refused below feature level 6, also in a transaction") {
  fake_gateway house{{}, 5};
  const auto client = house.client_comes();
  const std::string refusal = "-ERR TROUPE.ONCE cannot wrap ZSCAN below feature level 6";
  CHECK(house.asks(client, once(1, "ZSCAN z 0\r\n")).starts_with(refusal));
  CHECK(house.asks(client, "MULTI\r\nZADD z 1 a\r\nZSCAN z 0\r\n") == "+OK\r\n+QUEUED\r\n+QUEUED\r\n");
  CHECK(house.asks(client, once(1, "EXEC\r\n")).find("cannot wrap ZSCAN") != std::string::npos);
  CHECK(house.asks(client, "ZCARD z\r\n") == ":0\r\n");
  CHECK(house.asks(client, once(1, "HSCAN z 0\r\n")).starts_with("*2"));
  house.core.node().promised = 6; // After a restart, the node may only lag behind the level.
  CHECK(house.asks(client, once(2, "ZSCAN z 0\r\n")).empty());
  house.step(event::level_decided{client, {true}});
  CHECK(house.asks(client, "").starts_with("*2"));
}

TEST_CASE("ONCE: a retry on another connection gets the same reply, and an id may be hexadecimal") {
  once_node node;
  CHECK(node.ask(once(1, "INCR n")) == ":1\r\n");
  node.client = node.client_comes();
  CHECK(node.ask("troupe.once 30313233343536373839616263646566 600000 1 INCR n") == ":1\r\n");
  CHECK(node.ask(once(2, "INCR n\r\nGET n")) == ":2\r\n$1\r\n2\r\n");
  CHECK(node.ask("SELECT 3\r\n" + once(3, "INCR n")) == "+OK\r\n:1\r\n");
}

TEST_CASE("ONCE: malformed arguments and commands that it cannot wrap are refused, and nothing is submitted") {
  once_node node;
  const std::pair<std::string, std::string> refused[] = {
      {"TROUPE.ONCE short 600000 1 INCR n", "id is 16 random bytes"},
      {"TROUPE.ONCE 3031323334353637383961626364656g 600000 1 INCR n", "id is 16 random bytes"},
      {"TROUPE.ONCE -031323334353637383961626364656f 600000 1 INCR n", "id is 16 random bytes"},
      {"TROUPE.ONCE 0123456789abcdef soon 1 INCR n", "end is a Unix time"},
      {"TROUPE.ONCE 0123456789abcdef 0 1 INCR n", "end is a Unix time"},
      {"TROUPE.ONCE 0123456789abcdef 600000 INCR n", "follows the end"},
      {"TROUPE.ONCE 0123456789abcdef 600000 -1 INCR n", "integer from 0 up"},
      {"TROUPE.ONCE 0123456789abcdef 600000 99999999999999999999 INCR n", "integer from 0 up"},
      {once(1, "BLPOP l 0"), "may block"},
      {once(1, "XREAD BLOCK 0 STREAMS s $"), "may block"},
      {once(1, "CONFIG SET maxmemory 1"), "no command on data"},
      {once(1, "AUTH secret"), "no command on data"},
      {once(1, "MULTI"), "no command on data"},
      {once(1, once(2, "INCR n")), "no command on data"},
      {once(1, "OBJECT IDLETIME n"), "differs from node to node"},
      {once(1, "MEMORY USAGE n"), "differs from node to node"},
      {once(1, "DEBUG DIGEST"), "differs from node to node"},
      {once(1, "DUMP n"), "differs from node to node"}};
  for (const auto& [line, cause] : refused) {
    const auto reply = node.ask(line);
    CHECK_MESSAGE((reply.find(cause) != reply.npos && reply.ends_with("; nothing was done\r\n")), reply);
  }
  CHECK(node.ask(once(1, "")) == "-ERR wrong number of arguments for 'troupe.once' command\r\n");
  CHECK(node.ask(once(1, "INCR")) == "-ERR wrong number of arguments for 'incr' command\r\n");
  CHECK(node.ask(once(1, "NONSENSE")).starts_with("-ERR unknown command 'NONSENSE'"));
  CHECK(node.ask(once(1, "EXEC")) == "-ERR EXEC without MULTI\r\n");
  CHECK(node.batches.empty());
  CHECK(node.ask(once(1, "XREAD STREAMS s 0")) == "*-1\r\n");
}

TEST_CASE("ONCE: a transaction runs once") {
  once_node node;
  for (int attempt = 0; attempt < 2; ++attempt)
    CHECK(node.ask("MULTI\r\nINCR n\r\nGET n\r\n" + once(1, "EXEC"))
          == "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:1\r\n$1\r\n1\r\n");
}

TEST_CASE("ONCE: a refused transaction ends, and runs nothing") {
  once_node node;
  const std::pair<std::string, std::string> refused[] = {
      {"WATCH n\r\nMULTI\r\nINCR n\r\n" + once(1, "EXEC"), "with WATCH"},
      {"MULTI\r\nINCR n\r\nCLIENT SETNAME x\r\n" + once(1, "EXEC"), "the node answers itself"},
      {"MULTI\r\nINCR n\r\nOBJECT ENCODING n\r\n" + once(1, "EXEC"), "differs from node to node"},
      {"MULTI\r\nINCR n\r\nBLPOP l 0\r\n" + once(1, "EXEC"), "may block"},
      {"MULTI\r\nINCR n\r\nTROUPE.ONCE short 600000 1 EXEC", "id is 16 random bytes"},
      {"MULTI\r\n" + once(1, "INCR n\r\nEXEC"), "can only wrap EXEC; nothing was done\r\n-EXECABORT"},
      {"MULTI\r\nINCR n\r\nINCR\r\n" + once(1, "EXEC"), "previous errors; this try did not run, but an earlier"}};
  for (const auto& [lines, cause] : refused) {
    const auto replies = node.ask(lines);
    CHECK_MESSAGE(replies.find(cause) != replies.npos, replies);
    CHECK(node.ask("GET n\r\nCLIENT GETNAME") == "$-1\r\n$-1\r\n");
  }
}

TEST_CASE("ONCE: permissions and keys are those of the wrapped command, and each user has its own sessions") {
  once_node node;
  CHECK(node.ask("COMMAND GETKEYS " + once(1, "MSET a 1 b 2")) == "*2\r\n$1\r\na\r\n$1\r\nb\r\n");
  CHECK(node.ask("ACL SETUSER app on >pw ~n +incr") == "+OK\r\n");
  CHECK(node.ask(once(1, "INCR n")) == ":1\r\n");
  CHECK(node.ask("ACL DRYRUN app " + once(1, "INCR n")) == "+OK\r\n");
  CHECK(node.ask("ACL DRYRUN app " + once(1, "INCR m")).find("the 'm' key") != std::string::npos);
  CHECK(node.ask("CONFIG SET requirepass secret") == "+OK\r\n");
  node.client = node.client_comes();
  CHECK(node.ask(once(1, "INCR n")).starts_with("-NOAUTH"));
  CHECK(node.ask("AUTH app pw") == "+OK\r\n");
  CHECK(node.ask(once(1, "INCR m")).starts_with("-NOPERM"));
  CHECK(node.ask(once(1, "DEL n")).starts_with("-NOPERM"));
  CHECK(node.ask(once(1, "INCR n")) == ":2\r\n");
}

TEST_CASE("ONCE: a user who may only read stores no session, and does not raise the feature level") {
  fake_gateway house{{}, 1};
  const auto client = house.client_comes();
  REQUIRE(house.asks(client, "ACL SETUSER reader on >pw ~* +@read +@transaction\r\n") == "+OK\r\n");
  REQUIRE(house.asks(client, "AUTH reader pw\r\n") == "+OK\r\n");
  CHECK(house.asks(client, once(1, "GET n\r\n")).starts_with("-NOPERM"));
  CHECK(house.asks(client, "MULTI\r\nGET n\r\n" + once(1, "EXEC\r\n")).starts_with("+OK\r\n+QUEUED\r\n-NOPERM"));
  CHECK(house.wanted_levels.empty());
  CHECK(house.asks(client, "GET n\r\n") == "$-1\r\n");
}

TEST_CASE("ONCE: a write waits while writes are paused") {
  once_node node;
  CHECK(node.ask("CLIENT PAUSE 1000 WRITE\r\n" + once(1, "INCR n")) == "+OK\r\n");
  CHECK(node.batches.empty());
}

TEST_CASE("ONCE: a large value goes as one entry") {
  once_node node;
  node.ask("RPUSH l a"); // From now on, other large values go in pieces.
  const auto request = resp_text::request(
      {"TROUPE.ONCE", "0123456789abcdef", "600000", "1", "APPEND", "k", std::string(3'000'000, 'v')});
  for (int attempt = 0; attempt < 2; ++attempt)
    CHECK(node.asks(node.client, request) == ":3000000\r\n");
  CHECK(node.batches.size() == 3);
}

TEST_CASE("ONCE: UNCERTAIN asks for an unchanged retry") {
  once_node node;
  node.says(node.client, once(1, "INCR n\r\nINCR n\r\n"));
  node.turn_ends();
  node.refuses(node.batches.rbegin()->first, refusal::uncertain);
  const auto replies = node.hears(node.client);
  CHECK(replies.starts_with("-UNCERTAIN the outcome is not known; send the same TROUPE.ONCE again, unchanged"));
  CHECK(replies.find("read before you write again") != std::string::npos);
}

} // namespace troupe::resp::once_tests
