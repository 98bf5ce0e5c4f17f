// Values of all sizes, from redis-server to here, compressed, and back. Streams are in stream_dumps_tests.cpp.
#include "tests/server/redis/oracle.hpp"
#include "tests/server/redis/replies.hpp"
#include "tests/server/redis/state_machine.hpp"

#include <doctest/doctest.h>

#include <random>
#include <string>
#include <vector>

using namespace troupe::testing;

namespace {

using words = std::vector<std::string>;

class values {
public:
  explicit values(std::uint64_t seed) : random_{seed} {}

  /// A command that makes the key `k`, and one that reads all of it.
  std::pair<words, words> next() {
    static const std::vector<std::pair<words, words>> types{{{"APPEND", "k"}, {"GET", "k"}},
                                                            {{"RPUSH", "k"}, {"LRANGE", "k", "0", "-1"}},
                                                            {{"SADD", "k"}, {"SMEMBERS", "k"}},
                                                            {{"HSET", "k"}, {"HGETALL", "k"}},
                                                            {{"ZADD", "k"}, {"ZRANGE", "k", "0", "-1", "WITHSCORES"}}};
    auto made = types[below(types.size())];
    auto& command = made.first;
    const auto name = command.front();
    const auto most = std::size_t{1} << below(11); // Up to large forms, and several pieces.
    const auto count = name == "APPEND" ? 1 : 1 + below(most);
    const bool has_numbers = below(3) == 0;
    for (auto left = count; left > 0; --left) {
      if (name == "ZADD")
        command.push_back(std::to_string(static_cast<double>(below(1000)) / 8 - 50));
      command.push_back(has_numbers ? number() : text());
      if (name == "HSET")
        command.push_back(below(2) == 0 ? number() : text());
    }
    return made;
  }

private:
  std::uint64_t below(std::uint64_t bound) { return random_() % bound; }
  std::string number() { return std::to_string(static_cast<std::int64_t>(random_()) >> below(64)); }
  std::string text() {
    std::string made;
    const auto size = below(std::uint64_t{1} << below(below(20) == 0 ? 18 : 8));
    const auto letters = 1 + below(26); // Few compress well.
    while (made.size() < size)
      made.append(1 + below(9), static_cast<char>('a' + below(letters)));
    return made;
  }

  std::mt19937_64 random_;
};

/// Sets and hashes are read in any order.
bool is_same(const std::string& one, const std::string& other) {
  return one == other || in_order(one) == in_order(other);
}

} // namespace

TEST_CASE("values that redis-server dumps compressed are restored, and those that Troupe dumps by it") {
  oracle redis;
  troupe::testing::state_machine ours{false, true};
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    const auto made = values{seed}.next();
    const auto& read = made.second;
    static_cast<void>(redis.ask({"DEL", "k"}));
    static_cast<void>(redis.ask(made.first));
    const auto wanted = redis.ask(read);
    REQUIRE_EQ(ours.ask({"RESTORE", "k", "0", text_of(redis.ask({"DUMP", "k"})), "REPLACE"}), "+OK\r\n");
    REQUIRE(is_same(ours.ask(read), wanted));
    REQUIRE_EQ(redis.ask({"RESTORE", "k", "0", text_of(ours.ask({"DUMP", "k"})), "REPLACE"}), "+OK\r\n");
    REQUIRE(is_same(redis.ask(read), wanted));
  }
}
