// DEBUG RELOAD and DEBUG DIGEST, as tests of other programs use them.
#include "tests/server/app/fake_gateway.hpp"

#include <doctest/doctest.h>

using namespace troupe::resp;
using std::string;

namespace {

/// A node that allows DEBUG, and a client that knows all of its words.
struct debugged {
  fake_gateway house;
  std::uint64_t client = house.client_comes();

  debugged() { house.core.node().settings = server_settings{{{"enable-debug-command", "yes"}}}; }
  string asks(const string& words) { return house.asks(client, words + "\r\n"); }
};

} // namespace

SCENARIO("DEBUG RELOAD keeps keys of all types, their deadlines, what is watched and who waits") {
  auto at = debugged{};
  CHECK(at.asks("DEBUG RELOAD") == "+OK\r\n"); // Nothing was written yet.
  at.asks("SET text 1 EX 100");
  at.asks("RPUSH list a b");
  at.asks("SET joined a\r\nAPPEND joined b");
  CHECK(at.asks("OBJECT ENCODING joined") == "$3\r\nraw\r\n");
  at.asks("SELECT 3");
  at.asks("SADD set b a c");
  at.asks("ZADD scores 1 a 2 b");
  at.asks("HSET fields f v");
  at.asks("XADD stream 1-1 f v");
  at.asks("XGROUP CREATE stream group 0");
  const auto waiting = at.house.client_comes();
  CHECK(at.house.asks(waiting, "BLPOP queue 0\r\n") == "");
  at.asks("WATCH set");
  const auto digest = at.asks("DEBUG DIGEST");
  CHECK(digest.size() == 43);
  CHECK(at.asks("DEBUG RELOAD NOSAVE") == "+OK\r\n");
  CHECK(at.asks("DEBUG LOADAOF") == "+OK\r\n");
  CHECK(at.asks("DEBUG DIGEST") == digest);
  CHECK(at.asks("DBSIZE") == ":4\r\n");
  CHECK(at.asks("MULTI\r\nSMEMBERS set\r\nEXEC") == "+OK\r\n+QUEUED\r\n*1\r\n*3\r\n$1\r\nb\r\n$1\r\na\r\n$1\r\nc\r\n");
  at.asks("SELECT 0");
  CHECK(at.asks("OBJECT ENCODING joined") == "$6\r\nembstr\r\n"); // Snapshots do not tell it: it was read back.
  CHECK(at.asks("PTTL text") == ":93000\r\n"); // The log's time began with 0, and clients come 7 s later.
  CHECK(at.asks("RPUSH queue x\r\nLLEN queue") == ":1\r\n:0\r\n");
}

TEST_CASE("equal values have equal digests, whatever their keys") {
  auto at = debugged{};
  const auto digest = [&](const string& key) { return at.asks("DEBUG DIGEST-VALUE " + key); };
  const auto nothing = "*1\r\n+" + string(40, '0') + "\r\n";
  CHECK(at.asks("DEBUG DIGEST") == "+" + string(40, '0') + "\r\n");
  CHECK(digest("none") == nothing);
  at.asks("RPUSH one a b");
  at.asks("COPY one other");
  CHECK(digest("one") != nothing);
  CHECK(digest("one") == digest("other"));
  at.asks("RPUSH other c");
  CHECK(digest("one") != digest("other"));
  CHECK(at.asks("DEBUG DIGEST-VALUE one none other").starts_with("*3\r\n+"));
}

TEST_CASE("DEBUG RELOAD is refused while old nodes could not read it in the log") {
  auto house = fake_gateway{};
  house.core.node().level = 0;
  house.core.node().settings = server_settings{{{"enable-debug-command", "yes"}}};
  CHECK(house.asks(house.client_comes(), "DEBUG RELOAD\r\n").starts_with("-ERR DEBUG RELOAD is not served yet"));
  CHECK(house.batches.empty());
}

TEST_CASE("a node learns from a snapshot what it holds, and that all members know all commands") {
  auto before = debugged{};
  before.asks("RPUSH list a b");
  fake_gateway loaded;
  loaded.core.node().level = 0;
  loaded.store.load(*before.house.store.save());
  CHECK(loaded.core.node().level == 1);
  CHECK(loaded.figures().keys[0] == 1);
}

SCENARIO("that a client is gone is said until the log has it, whatever else it left behind is answered") {
  auto house = fake_gateway{};
  const auto client = house.client_comes();
  house.says(client, "SET a 1\r\nBLPOP queue 0\r\n");
  house.turn_ends();
  house.hangs_up(client);
  house.accepts(1);
  house.turn_ends();
  REQUIRE(house.batches.size() == 2);
  house.answers(1);
  house.refuses(2, troupe::refusal::uncertain);
  house.passed += std::chrono::seconds{1};
  house.wakes();
  house.turn_ends();
  CHECK(house.batches.size() == 3);
}

TEST_CASE("DEBUG SET-ACTIVE-EXPIRE takes what is so anyway, and says why it takes nothing else") {
  auto at = debugged{};
  CHECK(at.asks("DEBUG SET-ACTIVE-EXPIRE 1") == "+OK\r\n");
  CHECK(
      at.asks("DEBUG SET-ACTIVE-EXPIRE 0").starts_with("-ERR DEBUG SET-ACTIVE-EXPIRE 0 is not supported: each entry"));
}
