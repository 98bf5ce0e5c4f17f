// How Redis would keep a collection, on a replica that carries out what other nodes ask. What a node's own clients see
// is compared with redis-server in tests/server/redis/server_replies_tests.cpp.
#include "app/store/execute.hpp"
#include "tests/server/app/kv_world.hpp"

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

using namespace troupe;

namespace {

struct replica {
  kv::store store;

  std::string writes(std::optional<kv::encoding_limits> limits, const std::vector<std::string_view>& words) {
    commands::call_header header;
    header.limits = limits;
    auto content = std::string{};
    kv::append_opcode(content, kv::opcode::call);
    commands::append_call(content, header, words);
    return testing::apply_one(store, content);
  }
  std::string encoding(std::string_view key) {
    auto content = std::string{};
    kv::append_opcode(content, kv::opcode::ask);
    commands::append_call(content, {}, std::vector<std::string_view>{"object", "encoding", key});
    return testing::query(store, content);
  }
};

constexpr std::string_view listpack = "$8\r\nlistpack\r\n";
constexpr std::string_view hashtable = "$9\r\nhashtable\r\n";

} // namespace

TEST_CASE("a write is judged by the limits of the node that it comes from, and its reader by no others") {
  replica leader;
  auto low = kv::encoding_limits{};
  low.hash_entries = 1;
  CHECK(leader.writes(low, {"hset", "one", "a", "1"}) == ":1\r\n");
  CHECK(leader.encoding("one") == listpack);
  CHECK(leader.writes({}, {"hset", "one", "b", "2"}) == ":1\r\n");
  CHECK(leader.encoding("one") == listpack);
  CHECK(leader.writes(low, {"hset", "one", "b", "3"}) == ":0\r\n");
  CHECK(leader.encoding("one") == hashtable);
  CHECK(leader.writes({}, {"hdel", "one", "b"}) == ":1\r\n");
  CHECK(leader.encoding("one") == hashtable);
}

TEST_CASE("replicas agree on their state, whatever limits their nodes have") {
  replica one;
  replica other;
  auto low = kv::encoding_limits{};
  low.hash_entries = low.set_integers = low.sorted_set_entries = 0;
  for (const auto& words : std::vector<std::vector<std::string_view>>{
           {"hset", "h", "a", "1"}, {"sadd", "s", "1", "2"}, {"zadd", "z", "1", "a"}, {"sunionstore", "t", "s"}}) {
    one.writes({}, words);
    other.writes(low, words);
  }
  CHECK(one.encoding("h") != other.encoding("h"));
  CHECK(one.store.state_hash() == other.store.state_hash());
  CHECK(testing::dump(one.store) == testing::dump(other.store));
}
