// What a shard's answer brings for group 0: messages, and scripts that have completed.
#include "app/scripts/lua/interpreter.hpp"
#include "tests/server/lua/scripted_gateway.hpp"

#include <doctest/doctest.h>

#include <cstdint>
#include <string>

namespace troupe::resp::shards_test {

namespace {

const std::string once = "TROUPE.ONCE 0123456789abcdef 600000 ";

struct sharded_gateway : sharded_mode, scripted_gateway {
  /// Returns whether the last request for a shard would wait for a mark in one that has seen no script.
  bool is_last_a_first_call() {
    const auto engine = scripts::make_lua_engine(core.node().table, {.is_sharded = true});
    const auto fresh = kv::make_shard_factory({{}, [&]() -> commands::script_engine& { return *engine; }})->make(0);
    evaluation_limits limits{std::chrono::seconds{20}, 40 << 20};
    limits.mark = request_mark::missing;
    const auto content = lists.rbegin()->second.front().content.view();
    return fresh->evaluate({log_index{1}, term_number{1}, 0, content, core.node().level}, limits).wants_mark;
  }

  /// Runs a command, and lets the node learn what has changed in group 0.
  std::string call(const std::string& text) {
    auto reply = run(client, text);
    for (const auto& each : std::exchange(news, {}))
      step(each);
    return reply;
  }

  /// Runs a command while group 0 refuses all entries.
  std::string call_without_group_0(const std::string& text) {
    says(client, text + "\r\n");
    for (turn_ends(); answered < last_batch; turn_ends()) {
      if (!lists.contains(++answered) && batches.at(answered).what == operation::command) {
        refuses(answered, refusal::uncertain);
      } else {
        evaluate(answered);
        answers(answered);
      }
    }
    return hears(client);
  }

  std::uint64_t client = client_comes();
};

} // namespace

TEST_CASE("I33: A sharded transaction is acknowledged only when group 0 has its message") {
  for (const bool is_committed : {true, false}) {
    sharded_gateway node;
    node.run(node.client, "MULTI\r\nINCR k\r\nPUBLISH news m");
    node.says(node.client, "EXEC\r\n");
    node.turn_ends();
    REQUIRE(node.lists.contains(node.last_batch));
    node.answers(node.last_batch);
    REQUIRE_FALSE(node.lists.contains(node.last_batch));
    CHECK(node.hears(node.client).empty());
    is_committed ? node.answers(node.last_batch) : node.refuses(node.last_batch, refusal::no_leader);
    CHECK(node.hears(node.client).starts_with(is_committed ? "*2\r\n:1\r\n" : "-UNCERTAIN the command has run"));
  }
}

TEST_CASE("I33: A retry under TROUPE.ONCE publishes a message in doubt, and no retry publishes it twice") {
  for (const auto& request : {once + "1 EVAL \"return redis.call('publish','news','m')\" 1 k",
                              "MULTI\r\nINCR k\r\nPUBLISH news m\r\n" + once + "1 EXEC"}) {
    CAPTURE(request);
    sharded_gateway node;
    const auto subscriber = node.client_comes();
    node.run(subscriber, "SUBSCRIBE news");
    node.call("PING");
    node.hears(subscriber);
    CHECK(node.call_without_group_0(request).find("send the same TROUPE.ONCE again") != std::string::npos);
    CHECK(node.hears(subscriber).empty());
    const auto reply = node.call(request);
    CHECK(reply.ends_with(":0\r\n"));
    CHECK(node.hears(subscriber) == "*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$1\r\nm\r\n");
    CHECK(node.call(request) == reply);
    CHECK(node.hears(subscriber).empty());
  }
}

TEST_CASE("The messages of a session are published although another shard has had its next number") {
  sharded_gateway node;
  CHECK(node.call(once + "2 EVAL \"return redis.call('publish','news','m')\" 1 a") == ":0\r\n");
  CHECK(node.call(once + "1 EVAL \"return redis.call('publish','news','m')\" 1 b") == ":0\r\n");
}

TEST_CASE("Below level 3, a session's message in doubt gets an error that no client retries") {
  sharded_gateway node;
  node.core.node().level = 2;
  const auto replies = node.call_without_group_0("MULTI\r\nINCR k\r\nPUBLISH news m\r\n" + once + "1 EXEC");
  CHECK(replies.find("-ERR the command has run") != std::string::npos);
}

TEST_CASE("A script or function that has completed in one shard is known in all") {
  sharded_gateway node;
  node.call("SCRIPT LOAD \"return 2\"");
  node.call("FUNCTION LOAD \"#!lua name=l\\nredis.register_function('f',function() return 3 end)\"");
  for (const auto& each :
       {std::string{"EVAL \"return 1\""}, "EVALSHA " + scripts::digest_of("return 2"), std::string{"FCALL f"}}) {
    CAPTURE(each);
    CHECK(node.call(each + " 1 a").starts_with(':'));
    CHECK(node.is_last_a_first_call());
    CHECK(node.call(each + " 1 b").starts_with(':'));
    CHECK_FALSE(node.is_last_a_first_call());
  }
}

TEST_CASE("A sharded EVALSHA finds the script of an EVAL right before it") {
  sharded_gateway node;
  CHECK(node.call("EVAL \"return 1\" 1 a\r\nEVALSHA " + scripts::digest_of("return 1") + " 1 b") == ":1\r\n:1\r\n");
}

TEST_CASE("A new script reaches its shard without a commit in group 0, and gets its reply if that refuses") {
  sharded_gateway node;
  node.says(node.client, "EVAL \"return 1\" 1 a\r\n");
  node.turn_ends();
  REQUIRE(node.batches.at(node.last_batch).what == operation::query);
  node.answers(node.last_batch);
  REQUIRE(node.lists.contains(node.last_batch));
  node.evaluate(node.last_batch);
  node.answers(node.last_batch);
  CHECK(node.hears(node.client).empty());
  node.refuses(node.last_batch, refusal::no_leader);
  CHECK(node.hears(node.client) == ":1\r\n");
}

} // namespace troupe::resp::shards_test
