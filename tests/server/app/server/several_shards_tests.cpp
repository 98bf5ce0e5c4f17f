// Commands that go to several shards: their rounds, their order and their bounds.
#include "app/protocol/slots.hpp"
#include "tests/server/app/fake_gateway.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <set>
#include <sstream>

namespace troupe::resp::several_shards_tests {

namespace {

using counts = std::vector<std::size_t>;

/// Returns a key of that shard.
std::string key_at(std::size_t shard) {
  for (int number = 0;; ++number)
    if (auto key = "{" + std::to_string(number) + "}"; shard_of(slot_of(key)) == shard)
      return key;
}

/// Returns a key of each of the first shards, each behind a space.
std::string keys_at(std::size_t shards) {
  std::string all;
  for (std::size_t shard = 0; shard < shards; ++shard)
    all += ' ' + key_at(shard);
  return all;
}

std::string times(int count, const std::string& text) {
  std::string all;
  for (; count > 0; --count)
    all += text;
  return all;
}

struct sharded_gateway : sharded_mode, fake_gateway {
  explicit sharded_gateway(const server_limits& limits = {}) : fake_gateway{limits} { has_log_time = true; }

  void send(const std::string& commands) {
    says(client, commands + "\r\n");
    turn_ends();
  }
  /// Answers round after round, and returns the replies. Each batch runs in order, but its last shard answers first.
  std::string finish() {
    std::string replies = hears(client);
    for (rounds.clear(); answered < last_batch; turn_ends()) {
      rounds.push_back(0);
      for (const auto last = last_batch; answered < last;)
        rounds.back() += answer_backwards(++answered);
      replies += hears(client);
    }
    return replies;
  }
  std::size_t answer_backwards(std::uint64_t batch) {
    const auto results = executes(batch)->whole();
    const auto& items = lists.at(batch);
    sharding::shard_outcomes all;
    for (shard_id id = shard_count; id-- > 0;)
      for (std::size_t i = 0; i < items.size(); ++i)
        if (items[i].shard == id) {
          all.items.emplace_back(items[i]).refused = id == down ? std::optional{refusal::no_leader} : std::nullopt;
          all.answers.add(id == down ? std::string_view{} : results.at(i));
        }
    step(all);
    return items.size();
  }
  std::string ask(const std::string& commands) {
    send(commands);
    return finish();
  }
  /// Gives each shard so many keys.
  void fill(int keys, const std::string& suffix = {}) {
    for (std::size_t id = 0; id < shard_count; ++id) {
      const auto stem = key_at(id) + suffix;
      std::string command = "MSET";
      for (int i = 0; i < keys; ++i)
        command += ' ' + stem + std::to_string(i) + " v";
      REQUIRE(ask(command) == "+OK\r\n");
    }
  }

  std::uint64_t client = client_comes();
  counts rounds;               ///< The operations in each round of the last `finish`.
  shard_id down = shard_count; ///< This shard refuses all operations.
};

} // namespace

TEST_CASE("Split commands of one pipeline go in one round") {
  sharded_gateway node;
  node.ask("SET a 1\r\nSET b 2\r\nMGET a b");
  CHECK(node.ask(times(10, "MGET a b c a\r\nEXISTS a b c\r\n") + "GET b")
        == times(10, "*4\r\n$1\r\n1\r\n$1\r\n2\r\n$-1\r\n$1\r\n1\r\n:2\r\n") + "$1\r\n2\r\n");
  CHECK(node.rounds == counts{61});
  CHECK(node.ask("DEL a b\r\nSET a 3\r\nMGET a b\r\nUNLINK a b") == ":2\r\n+OK\r\n*2\r\n$1\r\n3\r\n$-1\r\n:1\r\n");
  CHECK(node.rounds == counts{7});
  CHECK(node.handed_in().back() == "command 7");
}

TEST_CASE("Split commands keep writes behind earlier reads") {
  sharded_gateway node;
  CHECK(node.ask("MGET a b\r\nSET a 1") == "*2\r\n$-1\r\n$-1\r\n+OK\r\n");
  CHECK(node.rounds == counts{2, 1});
  CHECK(node.ask("GET a\r\nDEL a b") == "$1\r\n1\r\n:1\r\n");
  CHECK(node.rounds == counts{1, 2});
  node.ask("HSET a f v\r\nHGETALL a\r\nDEL a b");
  CHECK(node.rounds == counts{2, 2});
}

TEST_CASE("Split commands follow an earlier read through the log, and later reads follow them") {
  for (const std::string reads : {"GET a\r\nMGET {a}x b", "MGET a b\r\nGET {a}x"}) {
    sharded_gateway node;
    node.ask("SET a 1 PX 5\r\nSET {a}x old");
    node.passed += std::chrono::seconds{1};
    node.send(reads);
    node.answer_backwards(++node.answered);
    node.turn_ends();
    CHECK(node.handed_in().back() == "command 3");
    CHECK(node.finish().find("old") != std::string::npos);
  }
}

TEST_CASE("Split commands ask for as many values as are expected to fit") {
  sharded_gateway node;
  const auto mget = "MGET" + keys_at(100);
  node.ask(mget + "\r\nEXISTS a b");
  CHECK(node.rounds == counts{16, 86});
  node.ask(mget);
  CHECK(node.rounds == counts{100});
  for (std::size_t shard = 0; shard < 100; ++shard)
    node.ask("SETRANGE " + key_at(shard) + " 100000 x");
  node.ask("GET " + key_at(0));
  CHECK(node.ask(mget + "\r\n" + mget).size() > 20'000'000);
  CHECK(std::ranges::max(node.rounds) == 16);
}

TEST_CASE("Split commands count their parts and answers towards the limits of their client") {
  server_limits limits;
  limits.each.pipeline = 20;
  sharded_gateway node{limits};
  CHECK(node.ask(times(5, "DEL" + keys_at(10) + "\r\n")) == times(5, ":0\r\n"));
  CHECK(node.rounds == counts{20, 20, 10});
  node.ask("SETRANGE " + key_at(0) + " 5000 x");
  const auto& usage = node.core.node().find_client(node.client)->usage;
  const auto before = usage.remembered_bytes;
  node.send("MGET" + keys_at(2));
  node.answers(node.last_batch, 0, 1);
  CHECK(usage.held_bytes > 5000);
  CHECK(usage.remembered_bytes > before);
  node.answers(node.last_batch, 1, 1);
  CHECK(usage.held_bytes == 0);
  CHECK(usage.remembered_bytes == before);
}

TEST_CASE("Split commands fail with one part, and their pipeline goes on") {
  sharded_gateway node;
  node.down = 1;
  const auto replies = node.ask("MGET" + keys_at(100) + "\r\nEXISTS a b");
  CHECK(replies.starts_with("-CLUSTERDOWN"));
  CHECK(replies.ends_with("\r\n:0\r\n"));
  CHECK(node.rounds == counts{16, 2});
  CHECK(node.ask("DEL" + keys_at(2)).starts_with("-UNCERTAIN"));
}

TEST_CASE("Sweeps ask more shards at once only while the answers are short") {
  server_limits limits;
  limits.each.output_pause_bytes = 8000;
  sharded_gateway node{limits};
  node.fill(1, std::string(1000, 'k'));
  CHECK(node.ask("KEYS none*") == "*0\r\n");
  CHECK(node.rounds == counts{8, 32, 128, 88});
  CHECK(node.ask("SCAN 0 MATCH none*") == "*2\r\n$1\r\n0\r\n*0\r\n");
  CHECK(node.rounds == counts{1, 4, 16, 64, 171});
  CHECK(node.ask("KEYS *").starts_with("*256\r\n"));
  CHECK(std::ranges::max(node.rounds) == 8);
  node.ask("SCAN 0 COUNT 1000");
  CHECK(std::ranges::max(node.rounds) == 7);
  node.ask("SCAN 0 COUNT 10");
  CHECK(node.rounds == counts{1, 4, 5});
}

TEST_CASE("Sweeps of SCAN return each key once, and drop what lies behind their page") {
  sharded_gateway node;
  node.fill(2);
  for (const std::size_t shard : {2U, 100U})
    for (int i = 0; i < 200; ++i)
      node.ask("SET " + key_at(shard) + "more" + std::to_string(i) + " v");
  for (const std::string count : {"1", "30", "300"}) {
    std::vector<std::string> keys;
    std::string cursor = "0";
    do {
      std::istringstream reply{node.ask("SCAN " + cursor + " COUNT " + count)};
      std::string word;
      REQUIRE(static_cast<bool>(reply >> word >> word >> cursor >> word));
      while (reply >> word >> word)
        keys.push_back(word);
    } while (cursor != "0");
    CHECK(keys.size() == 912);
    CHECK(std::set(keys.begin(), keys.end()).size() == 912);
  }
  node.down = 3;
  CHECK(node.ask("SCAN 0 COUNT 30").starts_with("*2\r\n"));
  CHECK(node.rounds == counts{1, 4});
  CHECK(node.ask("SCAN 0 COUNT 300").starts_with("-CLUSTERDOWN"));
}

} // namespace troupe::resp::several_shards_tests
