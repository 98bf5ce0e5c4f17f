// Streams with random histories, from redis-server to here and back: each restores what the other dumps, and both say
// the same of it then, and after what else is done with it.
#include "tests/server/redis/oracle.hpp"
#include "tests/server/redis/replies.hpp"
#include "tests/server/redis/rules.hpp"
#include "tests/server/redis/state_machine.hpp"

#include <doctest/doctest.h>

#include <random>
#include <string>
#include <vector>

using namespace troupe::testing;

namespace {

using words = std::vector<std::string>;

class histories {
public:
  explicit histories(std::uint64_t seed) : random_{seed} {}

  std::uint64_t below(std::uint64_t bound) { return random_() % bound; }

  /// Something done to a stream.
  words next(const std::string& key) {
    words add{"XADD", key, id()};
    for (auto fields = 1 + below(3); fields > 0; --fields) {
      add.push_back(name("field"));
      add.push_back(below(50) == 0 ? std::string(below(6000), 'x') : std::to_string(random_() >> below(64)));
    }
    const std::vector<words> others{
        {"XDEL", key, id(), id()},
        {"XTRIM", key, "MAXLEN", below(2) == 0 ? "~" : "=", std::to_string(below(200))},
        {"XGROUP", "CREATE", key, name("g"), id(), "MKSTREAM"},
        {"XGROUP", "CREATECONSUMER", key, name("g"), name("c")},
        {"XREADGROUP", "GROUP", name("g"), name("c"), "COUNT", std::to_string(1 + below(9)), "STREAMS", key, ">"},
        {"XACK", key, name("g"), id(), id()},
        {"XCLAIM", key, name("g"), name("c"), "0", id(), "TIME", std::to_string(below(1'000'000'000)), "FORCE"},
        {"XSETID", key, id()}};
    return below(4) > 0 ? add : others[below(others.size())];
  }

private:
  std::string name(const char* what) { return what + std::to_string(below(3)); }
  std::string id() {
    static const std::vector<std::string> odd{"18446744073709551615-3", "9223372036854775807-1", "70000-99999999999"};
    return below(2000) == 0 ? odd[below(odd.size())] : std::to_string(below(600)) + "-" + std::to_string(below(3));
  }

  std::mt19937_64 random_;
};

std::vector<words> questions(const std::string& key) {
  std::vector<words> all{{"TYPE", key},
                         {"XINFO", "STREAM", key, "FULL", "COUNT", "0"},
                         {"XINFO", "GROUPS", key},
                         {"XRANGE", key, "-", "+"}};
  for (const auto* group : {"g0", "g1", "g2"}) {
    all.push_back({"XPENDING", key, group});
    all.push_back({"XPENDING", key, group, "-", "+", "1000"});
  }
  return all;
}

/// What XINFO says of a stream's blocks: how many, and the nodes of the tree over them.
std::string blocks_in(const std::string& reply) {
  const auto begin = reply.find("radix-tree-keys");
  return begin == std::string::npos ? "" : reply.substr(begin, reply.find("last-generated-id") - begin);
}

void compare(oracle& redis, troupe::testing::state_machine& ours, const std::string& key) {
  for (const auto& question : questions(key)) {
    const auto wanted = redis.ask(question);
    const auto got = ours.ask(question);
    if (!agree(question, wanted, got, nullptr) || blocks_in(wanted) != blocks_in(got))
      FAIL(question[0], " ", question[1], "\n  redis-server ", wanted.substr(0, 3000), "\n  troupe       ",
           got.substr(0, 3000));
  }
}

} // namespace

TEST_CASE("redis-server and Troupe restore the streams that the other one dumps") {
  oracle redis;
  static_cast<void>(redis.ask({"CONFIG", "SET", "sanitize-dump-payload", "yes"})); // It looks at all bytes then.
  troupe::testing::state_machine ours{false, true};
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    histories random{seed};
    static_cast<void>(redis.ask({"FLUSHALL"}));
    static_cast<void>(ours.ask({"FLUSHALL"}));
    static_cast<void>(redis.ask({"CONFIG", "SET", "rdbcompression", seed % 2 == 0 ? "yes" : "no"}));
    static_cast<void>(redis.ask({"XADD", "k", "0-1", "a", "b"}));
    for (auto steps = random.below(600); steps > 0; --steps)
      static_cast<void>(redis.ask(random.next("k")));

    REQUIRE_EQ(ours.ask({"RESTORE", "k", "0", text_of(redis.ask({"DUMP", "k"}))}), "+OK\r\n");
    compare(redis, ours, "k");
    REQUIRE_EQ(redis.ask({"RESTORE", "k", "0", text_of(ours.ask({"DUMP", "k"})), "REPLACE"}), "+OK\r\n");
    compare(redis, ours, "k");
    for (int step = 0; step < 50; ++step) {
      const auto next = random.next("k");
      const auto wanted = redis.ask(next);
      const auto got = ours.ask(next);
      // Which entries go with whole blocks depends on what they have held.
      REQUIRE_MESSAGE((wanted == got || next[0] == "XTRIM"), next[0], " ", next[2], ": ", wanted, " ", got);
      if (next[0] == "XTRIM" && wanted != got)
        break;
    }
  }
}
