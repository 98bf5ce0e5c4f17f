// Commands that Redis 7.0 lacks. `script/soak newer` compares their replies with those of Redis 8 and Valkey 9.
#include "app/store/execute.hpp"
#include "tests/server/app/fake_gateway.hpp"
#include "tests/server/app/kv_world.hpp"

#include <doctest/doctest.h>

#include <iterator>
#include <sstream>

namespace troupe::newer_commands_tests {

namespace {

struct timed_store {
  /// Applies a command at `now`, and returns its reply on one line.
  std::string operator()(const std::string& line) {
    std::istringstream text{line};
    const std::vector<std::string> words{std::istream_iterator<std::string>{text}, {}};
    std::string content;
    kv::append_opcode(content, kv::opcode::call);
    commands::append_call(content, {}, std::vector<std::string_view>{words.begin(), words.end()});
    troupe::command entry{log_index{++index}, term_number{1}, 1000 * now, content};
    entry.level = level;
    answer_list answers;
    REQUIRE(store.apply({&entry, 1}, answers) == 1);
    std::string reply{answers.at(0)};
    std::erase(reply, '\r');
    std::ranges::replace(reply, '\n', ' ');
    return reply.substr(0, reply.size() - 1);
  }

  kv::store store;
  std::uint64_t index = 0;
  std::int64_t now = 1000;
  feature_level level = 3;
};

} // namespace

TEST_CASE("fields expire by log time, and the last one takes the key with it") {
  timed_store redis;
  redis("HSET h a 1 b 2 c 3");
  CHECK(redis("HPEXPIRE h 100 FIELDS 3 a b x") == "*3 :1 :1 :-2");
  CHECK(redis("HPEXPIRE h 200 GT FIELDS 2 b c") == "*2 :1 :0");
  CHECK(redis("HINCRBY h a 1") == ":2");
  CHECK(redis("HPTTL h FIELDS 3 a b c") == "*3 :100 :200 :-1");
  CHECK(redis("HGETDEL h FIELDS 2 c c") == "*2 $1 3 $-1");
  redis.now = 1101;
  CHECK(redis("HGETALL h") == "*2 $1 b $1 2");
  redis.now = 1201;
  CHECK(redis("DBSIZE") == ":0");
}

TEST_CASE("a snapshot has the deadlines of fields as they were when it began") {
  timed_store redis;
  redis("HSETEX h PX 100 FIELDS 2 a 1 b 2");
  redis("HPERSIST h FIELDS 1 b");
  const auto hash = redis.store.state_hash();
  const auto view = redis.store.save();
  redis("HGETEX h PX 900 FIELDS 2 a b");
  timed_store loaded;
  loaded.store.load(*view);
  loaded.index = redis.index;
  CHECK(loaded.store.state_hash() == hash);
  CHECK(loaded("HPEXPIRETIME h FIELDS 2 a b") == "*2 :1100 :-1");
  loaded.now = 1101;
  CHECK(loaded("HKEYS h") == "*1 $1 b");
}

TEST_CASE("fields that expire at once vanish at once, and an entry removes only a few") {
  timed_store redis;
  std::string command = "HSETEX h PX 100 FIELDS 50000";
  for (int i = 0; i < 50'000; ++i)
    command += ' ' + std::to_string(i) + " v";
  redis(command);
  redis("HSET h stays v");
  const auto bytes = testing::dump(redis.store).size();
  redis.now = 2000;
  CHECK(redis("HLEN h") == ":1");
  CHECK(redis("HRANDFIELD h") == "$5 stays");
  CHECK(redis("HSETNX h 9999 new") == ":1");
  CHECK(redis("HTTL h FIELDS 2 9998 9999") == "*2 :-2 :-1");
  const auto left = testing::dump(redis.store).size();
  CHECK(left < bytes);
  CHECK(left > bytes * 99 / 100);
}

TEST_CASE("malformed field lists and deadlines that overflow change nothing") {
  timed_store redis;
  redis("HSET h a 1");
  for (const std::string each :
       {"HEXPIRE h 9 FIELDS 2 a", "HEXPIRE h 9 FIELDS 0 a", "HEXPIRE h 9 FIELDS 1 a b", "HEXPIRE h -1 FIELDS 1 a",
        "HEXPIRE h 9 NX XX FIELDS 1 a", "HEXPIRE h 9223372036854775807 FIELDS 1 a", "HGETDEL h FIELDS -1 a",
        "HPEXPIREAT h 70368744177664 FIELDS 1 a", "HSETEX h FIELDS 9223372036854775807 a 2",
        "HSETEX h EX 1 PX 1 FIELDS 1 a 2", "HGETEX h FIELDS 1 a EX", "MSETEX 2 h 1", "MSETEX 1 h 1 EX 0"})
    CHECK_MESSAGE(redis(each).starts_with("-ERR"), each);
  CHECK(redis("HGETEX h FIELDS 1 a") == "*1 $1 1");
  CHECK(redis("HTTL h FIELDS 1 a") == "*1 :-1");
}

TEST_CASE("a lock is prolonged and freed without a script") {
  timed_store redis;
  CHECK(redis("MSETEX 2 lock me other me NX PX 50") == ":1");
  CHECK(redis("MSETEX 2 third you lock you NX") == ":0");
  CHECK(redis("SET lock you IFEQ you") == "$-1");
  CHECK(redis("SET lock me IFEQ me PX 70") == "+OK");
  CHECK(redis("PTTL lock") == ":70");
  CHECK(redis("DELIFEQ lock you") == ":0");
  CHECK(redis("DELEX lock IFNE me") == ":0");
  CHECK(redis("DELIFEQ lock me") == ":1");
  CHECK(redis("DELEX other IFEQ me") == ":1");
  CHECK(redis("DBSIZE") == ":0");
}

TEST_CASE("an entry of level 2 with a newer option fails, as it did in release 0.3") {
  timed_store redis;
  redis.level = 2;
  redis("SET k old");
  CHECK(redis("SET k new IFEQ old") == "-ERR syntax error");
}

TEST_IN_BOTH_MODES("newer commands and options need feature level 3") {
  for (const std::string each :
       {"SET k v IFEQ o", "HTTL h FIELDS 1 a", "ZRANK z m WITHSCORE", "HSCAN h 0 NOVALUES", "DELEX k"}) {
    CAPTURE(each);
    resp::fake_gateway node;
    node.core.node().level = 2;
    const auto client = node.client_comes();
    CHECK(node.asks(client, each + "\r\n").ends_with("troupe upgrade finish\r\n"));
    CHECK(node.batches.empty());
    node.core.node().level = 3;
    CHECK(node.asks(client, each + "\r\n").find_first_of("$*:") == 0);
  }
}

} // namespace troupe::newer_commands_tests
