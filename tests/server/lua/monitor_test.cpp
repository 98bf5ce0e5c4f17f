#include "tests/server/lua/scripted_gateway.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <string>

namespace troupe::resp::monitor_test {

namespace {

struct monitored : scripted_gateway {
  using scripted_gateway::scripted_gateway;

  /// Returns the lines for the commands of scripts that have come so far.
  std::string lines_of_scripts() {
    const auto all = hears(monitor);
    const auto first = all.find(" lua] ");
    return first == std::string::npos ? "" : all.substr(all.rfind('+', first));
  }

  std::uint64_t monitor = client_comes();
  std::uint64_t caller = client_comes();
  std::string greeting = run(monitor, "MONITOR");
};

} // namespace

TEST_IN_BOTH_MODES("MONITOR shows the commands that a script has run, and not those that were refused") {
  monitored node;
  CHECK(node.run(node.caller,
                 "EVAL \"redis.call('set',KEYS[1],1) redis.pcall('auth','secret') redis.pcall('incr') "
                 "redis.pcall('lpush',KEYS[1],'x') redis.call('PING') return redis.call('get',KEYS[1])\" 1 k")
        == "$1\r\n1\r\n");
  CHECK(node.lines_of_scripts()
        == "+7.000000 [0 lua] \"set\" \"k\" \"1\"\r\n+7.000000 [0 lua] \"lpush\" \"k\" \"x\"\r\n"
           "+7.000000 [0 lua] \"PING\"\r\n+7.000000 [0 lua] \"get\" \"k\"\r\n");
  CHECK(node.run(node.caller, "MULTI\r\nINCR k\r\nEVAL_RO \"return redis.call('strlen',KEYS[1])\" 1 k\r\nEXEC")
            .ends_with("*2\r\n:2\r\n:1\r\n"));
  CHECK(node.lines_of_scripts() == "+7.000000 [0 lua] \"strlen\" \"k\"\r\n");
}

TEST_CASE("MONITOR follows a script into other databases, and a denial still reaches ACL LOG") {
  monitored node;
  node.run(node.caller, "ACL SETUSER default -get");
  CHECK(node.run(node.caller, "EVAL \"redis.call('select',2) redis.pcall('get','k') return 1\" 0") == ":1\r\n");
  CHECK(node.lines_of_scripts() == "+7.000000 [2 lua] \"select\" \"2\"\r\n");
  CHECK(node.run(node.caller, "ACL LOG").find("$3\r\nlua\r\n") != std::string::npos);
}

TEST_CASE("MONITOR cuts a script's long commands, and counts those beyond its limit") {
  monitored node;
  CHECK(node.run(node.caller,
                 "EVAL \"redis.call('set','k',string.rep('v',70000),'nx') for i=1,16390 do redis.call('ping') end\" 0")
        == "$-1\r\n");
  const auto lines = node.lines_of_scripts();
  CHECK(std::ranges::count(lines, '\n') == 16'385);
  CHECK(lines.find("v... (4471 more bytes)\" \"... (1 more arguments)\"\r\n") != std::string::npos);
  CHECK(lines.ends_with("[0 lua] \"... (7 more commands)\"\r\n"));
}

TEST_CASE("Below feature level 3 a request asks for no commands") {
  monitored node{2};
  CHECK(node.run(node.caller, "EVAL \"return redis.call('incr','n')\" 0") == ":1\r\n");
  CHECK(node.lines_of_scripts().empty());
}

} // namespace troupe::resp::monitor_test
