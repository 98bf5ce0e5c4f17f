#include "tests/server/lua/scripted_gateway.hpp"

#include <doctest/doctest.h>

#include <cstdint>
#include <string>

namespace troupe::resp::tracking_test {

namespace {

struct tracked : scripted_gateway {
  explicit tracked(const std::string& options = "", feature_level level = highest_feature_level)
      : scripted_gateway{level} {
    run(reader, "HELLO 3\r\nCLIENT TRACKING ON " + options);
  }

  /// Returns what the reader receives for another client's command.
  std::string on(const std::string& command) {
    run(writer, command);
    return hears(reader);
  }

  std::uint64_t reader = client_comes();
  std::uint64_t writer = client_comes();
};

std::string invalidation_of(char key) {
  return std::string{">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\n"} + key + "\r\n";
}

} // namespace

TEST_CASE("The keys that any script or function reads are tracked, declared or not") {
  tracked node;
  const std::string source = "\"return redis.call('get','u')\"";
  const auto digest = node.run(node.writer, "SCRIPT LOAD " + source).substr(5, 40);
  node.run(node.writer,
           "FUNCTION LOAD \"#!lua name=l\\nredis.register_function{function_name='f',flags={'no-writes'},"
           "callback=function() return redis.call('get','u') end}\"");
  for (const auto& call :
       {"EVAL " + source + " 0", "EVAL_RO " + source + " 0", "EVALSHA " + digest + " 0", "EVALSHA_RO " + digest + " 0",
        std::string{"FCALL f 0"}, std::string{"FCALL_RO f 0"}, "MULTI\r\nPING\r\nEVAL " + source + " 0\r\nEXEC"}) {
    CAPTURE(call);
    CHECK(node.run(node.reader, call).find("invalidate") == std::string::npos);
    CHECK(node.on("SET u 1") == invalidation_of('u'));
    CHECK(node.on("SET u 2").empty());
  }
}

TEST_CASE("Below feature level 4, a script's reads also track its declared keys, and count in their order") {
  tracked node{"", 3};
  node.run(node.reader, "EVAL_RO \"return 1\" 1 d");
  CHECK(node.on("SET d 1").empty());
  node.run(node.reader, "EVAL \"redis.call('get','u')\" 1 d");
  CHECK(node.on("SET d 2") == invalidation_of('d'));
  CHECK(node.run(node.reader, "EVAL \"redis.call('get','u') redis.call('set','d',3) redis.call('get','u')\" 1 d")
        == "_\r\n" + invalidation_of('d'));
  CHECK(node.on("SET d 4") == invalidation_of('d'));
  CHECK(node.run(node.reader, "EVAL \"redis.call('get','k') redis.call('set','k',1)\" 0")
        == "_\r\n" + invalidation_of('k'));
  CHECK(node.on("SET k 2").empty());
  CHECK(node.run(node.reader, "EVAL \"redis.call('set','k',3) redis.call('get','k')\" 0") == "_\r\n");
  CHECK(node.on("SET k 4") == invalidation_of('k'));
}

TEST_CASE("With NOLOOP, a key stays tracked if the script reads it again behind its write") {
  tracked node{"NOLOOP"};
  CHECK(node.run(node.reader, "EVAL \"redis.call('get','k') redis.call('set','k',1) return redis.call('get','k')\" 0")
        == "$1\r\n1\r\n");
  CHECK(node.on("SET k 2") == invalidation_of('k'));
}

TEST_CASE("With OPTIN, only a marked script is tracked") {
  tracked node{"OPTIN"};
  node.run(node.reader, "EVAL \"redis.call('get','a')\" 0");
  node.run(node.reader, "CLIENT CACHING YES\r\nEVAL \"redis.call('get','b')\" 0");
  CHECK(node.on("MSET a 1 b 1") == invalidation_of('b'));
}

TEST_CASE("All keys are invalidated behind a script whose reads are not named") {
  const auto expected = "_\r\n" + std::string{all_invalidated_message};
  SUBCASE("because they are too many") {
    tracked node;
    CHECK(node.run(node.reader, "EVAL \"for i=0,16384 do redis.call('get',i) end\" 0") == expected);
  }
  SUBCASE("below feature level 3") {
    tracked node{"", 2};
    CHECK(node.run(node.reader, "EVAL \"redis.call('get','k')\" 0") == expected);
  }
}

} // namespace troupe::resp::tracking_test
