// Scripts and functions reply as redis-server's do, byte for byte, at the leader and at a follower. The commands stand
// in scripts/*.lines, quoted as in redis-cli. A line that begins with `> ` is a script for EVAL, with `\N` for a line
// end. The argument DUMP stands for what FUNCTION DUMP gives at the other server.
#include "tests/server/clients/clients.hpp"
#include "tests/server/redis/oracle.hpp"
#include "tests/server/redis/replies.hpp"
#include "tests/server/redis/rules.hpp"

#include <fstream>

namespace troupe::testing::scripts_tests {

namespace {

std::vector<std::string> command_in(std::string line) {
  if (!line.starts_with("> "))
    return words_of(line);
  for (auto at = line.find("\\N"); at != line.npos; at = line.find("\\N", at))
    line.replace(at, 2, "\n");
  return {"EVAL", line.substr(2), "0"};
}

std::vector<std::string> with_dump_of(server_connection& other, std::vector<std::string> words) {
  if (words.size() > 2 && words[2] == "DUMP")
    words[2] = text_of(other.ask({"FUNCTION", "DUMP"}));
  return words;
}

void compare(const std::string& file, std::uint16_t port, const std::string& protocol) {
  oracle redis;
  server_connection ours{raw_connection{port}.release()};
  static_cast<void>(redis.ask({"HELLO", protocol}));
  for (const auto& each : {"HELLO " + protocol, std::string{"FLUSHALL"}, std::string{"FUNCTION FLUSH"}})
    REQUIRE_FALSE(ours.ask(words_of(each)).starts_with('-'));
  std::ifstream lines{TROUPE_REDIS_COMMANDS "/scripts/" + file};
  int number = 0;
  for (std::string line; std::getline(lines, line);) {
    ++number;
    if (line.starts_with('#') || stays_as_in_7_0(command_in(line)))
      continue;
    const auto for_redis = with_dump_of(ours, command_in(line));
    const auto reply = ours.ask(with_dump_of(redis, command_in(line)));
    const auto wanted = redis.ask(for_redis);
    CHECK_MESSAGE((reply == wanted), file, ":", number, " in RESP", protocol, ": ", line, "\n  redis-server ",
                  shown(wanted), "\n  troupe       ", shown(reply));
  }
  REQUIRE(number > 50);
}

} // namespace

TEST_CASE("every reply to scripts and functions is redis-server's, byte for byte") {
  served_cluster nodes{{"--state-hash-entries", "10", "--max-feature-level", std::to_string(level_of_oracle(3))}};
  for (const auto* file : {"eval.lines", "language.lines", "libraries.lines", "functions.lines"}) {
    compare(file, nodes.cluster.at(nodes.leader).client.port, "2");
    compare(file, nodes.cluster.at(nodes.follower).client.port, "3");
  }
}

} // namespace troupe::testing::scripts_tests
