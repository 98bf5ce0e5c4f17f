// The documents list the commands that there are.
#include "app/node/commands.hpp"

#include <doctest/doctest.h>

#include <fstream>
#include <map>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

using namespace troupe;

TEST_CASE("docs/redis-clients.md lists every command, and no other") {
  std::map<std::string, std::string> groups;
  for (const auto& each : resp::all_commands()) {
    auto name = std::string{each.name};
    for (auto& c : name)
      c = c >= 'a' && c <= 'z' ? static_cast<char>(c - ('a' - 'A')) : c;
    auto& line = groups[std::string{each.group}];
    line += (line.empty() ? "`" : " `") + name + "`";
  }
  std::string wanted = "| group | commands |\n|---|---|\n";
  for (const auto& [group, commands] : groups)
    wanted += "| " + group + " | " + commands + " |\n";
  std::stringstream text;
  text << std::ifstream{TROUPE_DOCS "/redis-clients.md"}.rdbuf();
  CHECK_MESSAGE(text.str().find(wanted + "\n") != std::string::npos, "it should say:\n", wanted);
}

TEST_CASE("what Redis has and Troupe has not is refused with the reason") {
  const auto refusal_of = [](std::string_view name) {
    return resp::unknown_command(std::vector<std::string_view>{name, "a"});
  };
  CHECK(refusal_of("Subscribe") == "ERR 'subscribe' is not supported: there is no publish and subscribe yet");
  CHECK(refusal_of("CLUSTER") == "ERR This instance has cluster support disabled");
  CHECK(refusal_of("nonsense") == "ERR unknown command 'nonsense', with args beginning with: 'a' ");
}
