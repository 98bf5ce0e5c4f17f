// RESTORE takes back what DUMP gave, and any other bytes without harm. That redis-server takes them, too, and what it
// gives, is in tests/server/redis/dump.txt.
#include "app/commands/rdb/dump_bytes.hpp"
#include "app/store/execute.hpp"

#include <doctest/doctest.h>

#include <random>
#include <string>
#include <vector>

namespace {

using troupe::kv::databases;

std::string reply_to(databases& all, const std::vector<std::string>& words) {
  static std::uint64_t index = 0;
  all.begin_entry(++index, 1000);
  const std::vector<std::string_view> arguments{words.begin(), words.end()};
  std::string reply;
  troupe::commands::execute(all, {}, arguments, true, reply);
  return reply;
}

/// The payload with the checksum that goes with it, whatever it says.
std::string with_checksum(std::string payload) {
  troupe::commands::dump::append_number(payload, troupe::commands::dump::checksum(payload), 8);
  return payload;
}

/// The bytes of a bulk string.
std::string dumped(databases& all, const std::string& key) {
  const auto reply = reply_to(all, {"DUMP", key});
  const auto begin = reply.find('\n') + 1;
  return reply.substr(begin, reply.size() - begin - 2);
}

void add_values(databases& all) {
  std::vector<std::string> small{"", "1", "-70000", "text", std::string(100, 'x')};
  std::vector<std::string> list{"RPUSH", "list"};
  std::vector<std::string> hash{"HSET", "hash"};
  std::vector<std::string> set{"SADD", "set"};
  std::vector<std::string> integers{"SADD", "integers"};
  std::vector<std::string> sorted{"ZADD", "sorted"};
  for (int i = 0; i < 700; ++i) {
    const auto number = std::to_string(i * 7919);
    list.push_back(i % 9 == 0 ? std::string(static_cast<std::size_t>(i) * 20, 'y') : number);
    hash.insert(hash.end(), {number, small[static_cast<std::size_t>(i) % small.size()]});
    set.push_back("m" + number);
    if (i < 500)
      integers.push_back(number);
    sorted.insert(sorted.end(), {std::to_string(i) + ".5", number});
  }
  for (const auto& each : {list, hash, set, integers, sorted})
    reply_to(all, each);
  reply_to(all, {"SET", "string", "some text"});
  reply_to(all, {"SET", "number", "-300"});
  reply_to(all, {"RPUSH", "small list", "a", "1", std::string(70, 'z'), "-5000"});
  reply_to(all, {"HSET", "small hash", "a", "1", "b", "x"});
  reply_to(all, {"ZADD", "small sorted", "1", "a", "inf", "b"});
}

/// A stream with a history: entries with all kinds of fields and values, some deleted, and groups at work on them.
void add_stream(databases& all, const std::string& key, std::mt19937_64& random) {
  const auto below = [&](std::uint64_t bound) { return random() % bound; };
  const auto name = [&](const char* what) { return what + std::to_string(below(3)); };
  const auto id = [&] { return std::to_string(below(300)) + "-" + std::to_string(below(3)); };
  reply_to(all, {"XGROUP", "CREATE", key, "g0", "0", "MKSTREAM"});
  for (auto steps = below(400); steps > 0; --steps) {
    std::vector<std::string> add{"XADD", key, id()};
    for (auto fields = 1 + below(3); fields > 0; --fields)
      add.insert(add.end(), {name("field"), below(50) == 0 ? std::string(below(6000), 'x') : std::to_string(random())});
    reply_to(all, add);
    const std::vector<std::vector<std::string>> others{
        {"XDEL", key, id(), id()},
        {"XTRIM", key, "MAXLEN", std::to_string(below(200))},
        {"XGROUP", "CREATE", key, name("g"), id()},
        {"XGROUP", "CREATECONSUMER", key, name("g"), name("c")},
        {"XREADGROUP", "GROUP", name("g"), name("c"), "COUNT", std::to_string(below(9)), "STREAMS", key, ">"},
        {"XACK", key, name("g"), id(), id()},
        {"XCLAIM", key, name("g"), name("c"), "0", id(), "FORCE"}};
    if (below(4) == 0)
      reply_to(all, others[below(others.size())]);
  }
}

/// What can be asked of a stream.
std::string all_of_stream(databases& all, const std::string& key) {
  auto told = reply_to(all, {"XINFO", "STREAM", key, "FULL", "COUNT", "0"}) + reply_to(all, {"XINFO", "GROUPS", key});
  for (const auto* group : {"g0", "g1", "g2"})
    told += reply_to(all, {"XPENDING", key, group}) + reply_to(all, {"XPENDING", key, group, "-", "+", "1000"});
  return told + reply_to(all, {"XRANGE", key, "-", "+"});
}

const std::vector<std::string> keys{"list",   "hash",   "set",        "integers",   "sorted",
                                    "string", "number", "small list", "small hash", "small sorted"};

} // namespace

TEST_CASE("RESTORE takes back what DUMP gave") {
  databases one;
  databases other;
  add_values(one);
  for (const auto& key : keys) {
    CAPTURE(key);
    CHECK_EQ(reply_to(other, {"RESTORE", key, "0", dumped(one, key)}), "+OK\r\n");
    CHECK_EQ(reply_to(other, {"OBJECT", "ENCODING", key}), reply_to(one, {"OBJECT", "ENCODING", key}));
  }
  CHECK_EQ(one.state_hash(), other.state_hash());
}

TEST_CASE("RESTORE takes any bytes, and changes nothing if they make no sense") {
  databases all;
  add_values(all);
  std::mt19937_64 random{7};
  int taken = 0;
  for (int round = 0; round < 20'000; ++round) {
    auto payload = dumped(all, keys[5 + random() % 5]);
    payload.resize(payload.size() - 8);
    for (auto changes = 1 + random() % 3; changes > 0; --changes) {
      const auto at = random() % (payload.size() - 2);
      if (random() % 4 == 0)
        payload.erase(at, 1);
      else
        payload[at] = static_cast<char>(random() % 3 == 0 ? payload[at] ^ 1 << random() % 8 : random());
    }
    const auto before = all.state_hash();
    const auto reply = reply_to(all, {"RESTORE", "new", "0", with_checksum(payload)});
    if (reply == "+OK\r\n") {
      ++taken;
      CHECK_FALSE(dumped(all, "new").empty());
      reply_to(all, {"DEL", "new"});
    } else {
      REQUIRE_EQ(reply, "-ERR Bad data format\r\n");
    }
    REQUIRE_EQ(all.state_hash(), before);
  }
  CHECK_GT(taken, 0);
}

TEST_CASE("a stream is restored with its groups, consumers and pending entries") {
  std::mt19937_64 random{5};
  for (int round = 0; round < 60; ++round) {
    CAPTURE(round);
    databases one;
    databases other;
    add_stream(one, "stream", random);
    const auto payload = dumped(one, "stream");
    REQUIRE_EQ(reply_to(other, {"RESTORE", "stream", "0", payload}), "+OK\r\n");
    REQUIRE_EQ(all_of_stream(other, "stream"), all_of_stream(one, "stream"));
    REQUIRE_EQ(dumped(other, "stream"), payload);
  }
}

TEST_CASE("RESTORE refuses a stream that was damaged, or makes a sound one of it") {
  std::mt19937_64 random{6};
  databases all;
  reply_to(all, {"SET", "other", "x"});
  const auto before = all.state_hash();
  int refusals = 0;
  for (int round = 0; round < 60; ++round) {
    databases one;
    add_stream(one, "stream", random);
    auto payload = dumped(one, "stream");
    payload.resize(payload.size() - 8);
    for (int part = 0; part < 10; ++part) { // Without its end: never whole.
      auto cut = payload.substr(0, random() % (payload.size() - 2)) + payload.substr(payload.size() - 2);
      REQUIRE_EQ(reply_to(all, {"RESTORE", "new", "0", with_checksum(cut)}), "-ERR Bad data format\r\n");
    }
    for (int change = 0; change < 40; ++change) {
      auto damaged = payload;
      const auto at = random() % (payload.size() - 2);
      damaged[at] = static_cast<char>(damaged[at] ^ 1 << random() % 8);
      const auto reply = reply_to(all, {"RESTORE", "new", "0", with_checksum(damaged)});
      if (reply != "+OK\r\n") {
        REQUIRE_EQ(reply, "-ERR Bad data format\r\n");
        ++refusals;
        continue;
      }
      const auto again = dumped(all, "new");
      const auto told = all_of_stream(all, "new");
      REQUIRE_EQ(reply_to(all, {"RESTORE", "new", "0", again, "REPLACE"}), "+OK\r\n");
      REQUIRE_EQ(all_of_stream(all, "new"), told);
      for (const auto* group : {"g0", "g1", "g2"})
        reply_to(all, {"XGROUP", "DESTROY", "new", group});
      reply_to(all, {"XADD", "new", "*", "a", "b"});
      reply_to(all, {"XTRIM", "new", "MAXLEN", "0"});
      reply_to(all, {"DEL", "new"});
    }
    REQUIRE_EQ(all.state_hash(), before);
  }
  CHECK_GT(refusals, 500);
}

TEST_CASE("a payload cannot make much more of itself than its size warrants") {
  namespace dump = troupe::commands::dump;
  // Many entries that share one long field, each in a few bytes.
  constexpr int count = 20'000;
  dump::listpack_writer block;
  for (const auto number : {count, 0, 1})
    block.append(number);
  block.append(std::string(50'000, 'f'));
  block.append(0);
  for (int i = 0; i < count; ++i)
    for (const auto number : {2, 0, i, 7, 4})
      block.append(number);
  std::string payload{"\x13\x01\x10" + std::string(15, '\0') + '\1'};
  dump::append_string(payload, block.take());
  dump::append_length(payload, count);
  for (const int number : {0, count, 0, 1, 0, 0, count, 0})
    dump::append_length(payload, static_cast<std::uint64_t>(number));
  dump::append_number(payload, 10, 2);
  databases all;
  CHECK_EQ(reply_to(all, {"RESTORE", "new", "0", with_checksum(payload)}),
           "-ERR DUMP payload unpacks to more than 100 times its size, or 512 MiB: copy the value in parts\r\n");
}

TEST_CASE("a long string that Redis has compressed is restored, up to what a reply may hold") {
  namespace dump = troupe::commands::dump;
  databases all;
  const auto restore = [&](std::uint64_t references) {
    std::string packed{"\0x", 2};
    for (auto left = references; left > 0; --left)
      packed.append("\xe0\xff\0", 3); // The last byte again, 264 times.
    std::string payload{"\0\xc3", 2};
    dump::append_length(payload, packed.size());
    dump::append_length(payload, 1 + 264 * references);
    payload += packed;
    dump::append_number(payload, 10, 2);
    return reply_to(all, {"RESTORE", "long", "0", with_checksum(payload)});
  };
  CHECK_EQ(restore(200'000), "-ERR a string of the DUMP payload would exceed the limit of 48 MiB\r\n");
  CHECK_EQ(restore(100'000), "+OK\r\n");
  CHECK_EQ(reply_to(all, {"STRLEN", "long"}), ":26400001\r\n");
  CHECK_EQ(reply_to(all, {"GETRANGE", "long", "26399999", "-1"}), "$2\r\nxx\r\n");
}

TEST_CASE("a list of equal items that Redis has compressed is restored, but no endless one") {
  namespace dump = troupe::commands::dump;
  databases all;
  const auto restore = [&](std::uint64_t pieces) {
    // A listpack of 8184 zeros with 1 behind each as its size; all but the beginning are references 2 bytes back.
    constexpr std::uint64_t size = 6 + 2 * 8184 + 1;
    std::string packed{"\x07"};
    dump::append_number(packed, size, 4);
    packed.append("\xff\xff\0\1", 4);
    for (auto left = size - 8 - 1; left > 0;) {
      const auto count = std::min<std::uint64_t>(left, 264);
      packed.append("\xe0", 1).append(1, static_cast<char>(count - 9)).append("\1", 1);
      left -= count;
    }
    packed.append("\0\xff", 2);
    std::string payload{"\x12"};
    dump::append_length(payload, pieces);
    for (auto left = pieces; left > 0; --left) {
      payload.append("\2\xc3", 2);
      dump::append_length(payload, packed.size());
      dump::append_length(payload, size);
      payload += packed;
    }
    dump::append_number(payload, 10, 2);
    return reply_to(all, {"RESTORE", "long", "0", with_checksum(payload), "REPLACE"});
  };
  CHECK_EQ(restore(123), "+OK\r\n");
  CHECK_EQ(reply_to(all, {"LLEN", "long"}), ":1006632\r\n");
  CHECK_EQ(reply_to(all, {"LRANGE", "long", "-2", "-1"}), "*2\r\n$1\r\n0\r\n$1\r\n0\r\n");
  CHECK_EQ(restore(1000),
           "-ERR DUMP payload unpacks to more than 100 times its size, or 512 MiB: copy the value in parts\r\n");
}
