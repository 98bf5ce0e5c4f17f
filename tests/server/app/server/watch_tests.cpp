// Exact WATCH, as clients see it.
#include "tests/server/app/fake_gateway.hpp"

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

using namespace troupe;
using namespace troupe::resp;

namespace {

/// Returns another key that shares slot and mark with `{t}k`.
std::string key_with_same_mark() {
  const auto mark_of = [](std::string_view key) { return kv::shared_state::bucket_of(0, kv::key_hash(key)); };
  for (int i = 0;; ++i)
    if (auto key = "{t}" + std::to_string(i); mark_of(key) == mark_of("{t}k"))
      return key;
}

struct watching_node : fake_gateway {
  explicit watching_node(feature_level level = highest_feature_level) : fake_gateway{{}, level} {}

  void watch() { REQUIRE(asks(one, "WATCH {t}k\r\n") == "+OK\r\n"); }
  void write_beside() { REQUIRE(asks(other, "SET " + key_with_same_mark() + " v\r\n") == "+OK\r\n"); }
  bool commits() {
    const auto reply = asks(one, "MULTI\r\nDEL {t}unused\r\nEXEC\r\n");
    REQUIRE((reply.ends_with("*1\r\n:0\r\n") || reply.ends_with("*-1\r\n")));
    return reply.ends_with(":0\r\n");
  }
  std::uint64_t watched_keys() { return figures().watched_keys; }

  std::uint64_t one = client_comes();
  std::uint64_t other = client_comes();
};

} // namespace

TEST_IN_BOTH_MODES("WATCH: only a write to the watched key fails the transaction") {
  watching_node node;
  node.watch();
  node.write_beside();
  CHECK(node.commits());
  node.watch();
  node.asks(node.other, "SET {t}k v\r\nDEL {t}k\r\n");
  node.watch();
  CHECK_FALSE(node.commits());
  CHECK(node.watched_keys() == 0);
}

TEST_IN_BOTH_MODES("WATCH: serving a blocked client changes its keys") {
  watching_node node;
  CHECK(node.asks(node.client_comes(), "BLMOVE {t}queue {t}k LEFT LEFT 0\r\n").empty());
  node.watch();
  node.asks(node.other, "RPUSH {t}queue job\r\n");
  CHECK_FALSE(node.commits());
}

TEST_IN_BOTH_MODES("WATCH: the usual round needs no entry to end its watches") {
  watching_node node;
  node.watch();
  node.asks(node.one, "GET {t}k\r\n");
  CHECK(node.commits());
  node.asks(node.one, "UNWATCH\r\n");
  node.hangs_up(node.one);
  node.asks(node.other, "");
  CHECK(node.handed_in() == std::vector<std::string>{"command 1", "query 1", "command 1"});
  CHECK(node.watched_keys() == 0);
}

TEST_IN_BOTH_MODES("WATCH: each way to end it releases the keys, for this client alone") {
  for (const std::string end : {"UNWATCH", "RESET", "MULTI\r\nDISCARD", "MULTI\r\nGET\r\nEXEC", ""}) {
    CAPTURE(end);
    watching_node node;
    const auto leaving = node.client_comes();
    node.watch();
    node.asks(leaving, "WATCH {t}k {t}own {t}k\r\n");
    CHECK(node.watched_keys() == 2);
    if (end.empty())
      node.hangs_up(leaving);
    else
      node.asks(leaving, end + "\r\n");
    node.write_beside();
    CHECK(node.watched_keys() == 1);
    CHECK(node.commits());
    CHECK(node.watched_keys() == 0);
  }
}

TEST_IN_BOTH_MODES("WATCH: an EXEC without MULTI leaves the keys watched") {
  watching_node node;
  node.watch();
  CHECK(node.asks(node.one, "EXEC\r\n") == "-ERR EXEC without MULTI\r\n");
  node.asks(node.other, "SET {t}k v\r\n");
  CHECK_FALSE(node.commits());
}

TEST_IN_BOTH_MODES("WATCH: a lost registration is no uncertain write") {
  watching_node node;
  node.says(node.one, "WATCH {t}k\r\n");
  node.turn_ends();
  node.refuses(node.last_batch, refusal::uncertain);
  CHECK(node.hears(node.one).starts_with("-CLUSTERDOWN"));
}

TEST_IN_BOTH_MODES("WATCH: one that has failed aborts the transaction, unless it is repeated or withdrawn") {
  for (const feature_level level : {feature_level{2}, feature_level{3}})
    for (const std::string next : {"PING", "WATCH {t}other", "WATCH {t}k", "UNWATCH"}) {
      CAPTURE(next);
      watching_node node{level};
      node.says(node.one, "WATCH {t}k\r\n");
      node.turn_ends();
      node.refuses(node.answered = node.last_batch, refusal::no_leader);
      REQUIRE(node.hears(node.one).starts_with("-CLUSTERDOWN"));
      const auto reply = node.asks(node.one, next + "\r\nMULTI\r\nSET {t}k v\r\nEXEC\r\n");
      const bool runs = next == "WATCH {t}k" || next == "UNWATCH";
      CHECK(
          reply.ends_with(runs ? "*1\r\n+OK\r\n" : "-EXECABORT Transaction discarded because of previous errors.\r\n"));
      CHECK(node.asks(node.other, "EXISTS {t}k\r\n") == (runs ? ":1\r\n" : ":0\r\n"));
      CHECK(node.commits());
    }
}

TEST_IN_BOTH_MODES("WATCH: below level 3 it registers nothing, and misses no change behind the level") {
  for (const bool is_changed : {false, true}) {
    watching_node node{2};
    node.watch();
    CHECK(node.watched_keys() == 0);
    node.core.node().level = 3;
    if (is_changed)
      node.asks(node.other, "SET {t}k v\r\n");
    node.asks(node.other, "WATCH {t}k\r\n");
    CHECK(node.commits() == !is_changed);
    CHECK(node.watched_keys() == 1);
  }
}

TEST_CASE("WATCH: a node that has promised level 3 waits for it, and goes on if it does not come") {
  for (const bool comes : {false, true}) {
    watching_node node{2};
    node.core.node().promised = 3;
    CHECK(node.asks(node.one, "WATCH k\r\n").empty());
    REQUIRE(node.wanted_levels.size() == 1);
    node.step(event::level_decided{node.one, level_outcome{comes}});
    CHECK(node.asks(node.one, "") == "+OK\r\n");
    CHECK(node.watched_keys() == (comes ? 1 : 0));
  }
}

TEST_CASE("WATCH: no read is stale while its client watches keys") {
  watching_node node;
  REQUIRE(node.asks(node.one, "TROUPE READS STALE 1000\r\n") == "+OK\r\n");
  const auto is_stale = [&](const std::string& read) {
    node.asks(node.one, read + "\r\n");
    return node.batches.at(node.last_batch).reads.what == read_policy::kind::stale;
  };
  node.watch();
  CHECK_FALSE(is_stale("GET k"));
  CHECK_FALSE(is_stale("LLEN k"));
  CHECK(node.commits());
  CHECK(is_stale("GET k"));
}
