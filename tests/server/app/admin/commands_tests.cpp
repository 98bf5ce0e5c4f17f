// The documents list the commands that there are.
#include "app/connection/dispatch.hpp"
#include "app/node/missing_commands.hpp"

#include <doctest/doctest.h>

#include <fstream>
#include <map>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

using namespace troupe;

TEST_CASE("docs/reference/commands.md lists every command that works, and no other") {
  std::map<std::string, std::string> groups;
  for (const auto& each : resp::all_commands().commands()) {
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
  text << std::ifstream{TROUPE_DOCS "/reference/commands.md"}.rdbuf();
  CHECK_MESSAGE(text.str().find(wanted + "\n") != std::string::npos, "it should say:\n", wanted);
}

TEST_CASE("what Redis has and Troupe has not is refused with the reason") {
  const auto refusal_of = [](std::string_view name) {
    return resp::unknown_command(std::vector<std::string_view>{name, "a"});
  };
  CHECK(refusal_of("Lolwut") == "ERR 'lolwut' is not supported: Troupe draws nothing");
  CHECK(refusal_of("CLUSTER") == "ERR This instance has cluster support disabled");
  CHECK(refusal_of("nonsense") == "ERR unknown command 'nonsense', with args beginning with: 'a' ");
}

TEST_CASE("every row can be dispatched, and each subcommand has its container") {
  for (const auto& row : resp::all_commands().listed()) {
    CAPTURE(row.name);
    const bool has_handler = !std::holds_alternative<std::monostate>(row.run);
    CHECK((has_handler || (!row.subcommands.empty() && row.arity <= -2)));
    CHECK((row.container != nullptr) == (row.name.find('|') != std::string_view::npos));
    CHECK((row.container != nullptr || !row.summary.empty()));
    if (std::holds_alternative<commands::connection_handler>(row.run))
      CHECK((row.has(commands::not_queued | commands::alone) || row.run_queued != nullptr));
    for (const auto& each : row.unlisted_subcommands)
      CHECK((!std::holds_alternative<commands::connection_handler>(each.run) || each.has(commands::alone)));
  }
}

TEST_CASE("docs/internals/adding-a-command.md quotes the real code") {
  std::stringstream manual;
  std::stringstream source;
  manual << std::ifstream{TROUPE_DOCS "/internals/adding-a-command.md"}.rdbuf();
  source << std::ifstream{TROUPE_DOCS "/../app/commands/strings/strings.cpp"}.rdbuf();
  const auto text = manual.str();
  int quotes = 0;
  for (auto at = text.find("```cpp\n"); at != std::string::npos; at = text.find("```cpp\n", at), ++quotes) {
    at += 7;
    const auto quote = text.substr(at, text.find("```", at) - at);
    CHECK_MESSAGE(source.str().find(quote) != std::string::npos, quote);
  }
  CHECK(quotes == 2);
}
