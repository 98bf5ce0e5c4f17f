// Settings as people write them: what env files, Windows and copied text leave on a value, and paths of a shell.
#include "tests/server/options/world.hpp"

#include "app/cli/options/as_meant.hpp"
#include "app/cli/options/help.hpp"
#include "app/cli/options/shown.hpp"

#include <doctest/doctest.h>

#include <functional>

using namespace troupe;

namespace {

struct way {
  std::string name;
  std::function<std::string(const std::string&)> leave_on;
};

/// What happens to a value on its way.
const std::vector<way> ways{
    {"docker --env-file keeps quotes", [](const std::string& value) { return '"' + value + '"'; }},
    {"so do other tools single ones", [](const std::string& value) { return '\'' + value + '\''; }},
    {"a file from Windows has a CR at the end of the line", [](const std::string& value) { return value + '\r'; }},
    {"and quotes in front of it", [](const std::string& value) { return '"' + value + "\"\r"; }},
    {"blanks around it", [](const std::string& value) { return "  " + value + " \t"; }},
    {"blanks within the quotes", [](const std::string& value) { return "\" " + value + " \""; }},
    {"a line end from $(cat file) in YAML", [](const std::string& value) { return value + "\n"; }},
    {"a byte-order mark from the file it was read from",
     [](const std::string& value) { return "\xef\xbb\xbf" + value; }},
    {"quotes of a word processor", [](const std::string& value) { return "\xe2\x80\x9c" + value + "\xe2\x80\x9d"; }},
    {"a no-break space of a web page", [](const std::string& value) { return "\xc2\xa0" + value; }},
};

/// What --print-config says of one setting, without the source.
std::string effect(const std::vector<std::string>& arguments, const made_up_world& world, const setting& of) {
  const auto result = world.run(arguments);
  const auto& end = std::get<early_end>(result);
  REQUIRE_MESSAGE(end.code == exit_code::ok, end.text);
  const auto at = ("\n" + end.text).find("\n" + of.name + " = ");
  REQUIRE(at != std::string::npos);
  const auto line = end.text.substr(at, end.text.find('\n', at) - at);
  return line.substr(0, line.rfind(" # "));
}

std::string toml(const std::string& text) {
  std::string out;
  for (const char c : text)
    out += c == '"' || c == '\\' ? std::string{'\\', c} : c == '\r' ? "\\r" : c == '\n' ? "\\n" : std::string{c};
  return '"' + out + '"';
}

node_settings node_of(const std::variant<program_options, early_end>& result) {
  const auto* end = std::get_if<early_end>(&result);
  REQUIRE_MESSAGE(end == nullptr, end->text);
  return std::get<node_settings>(std::get<program_options>(result));
}

std::variant<program_options, early_end> run_with_data(const made_up_world& world, const std::string& path) {
  auto arguments = good_node;
  arguments.back() = path;
  return world.run(arguments);
}

std::string data_of(const made_up_world& world, const std::string& path) {
  return node_of(run_with_data(world, path)).data_directory;
}

} // namespace

TEST_CASE("Every setting is understood from every source, whatever its way there has left on the value") {
  for (const auto which : configurable_verbs())
    for (const auto& of : settings_of(which)) {
      if (of.is_secret)
        continue;
      const auto verb_name = std::string{name_of(which)};
      // Good by itself, whatever the defaults of the others are.
      const auto value = of.fallback.empty() ? samples(of).front() : of.fallback;
      const auto expected = effect({verb_name, of.flag() + "=" + value, "--print-config"}, {}, of);
      for (const auto& way : ways) {
        CAPTURE(of.name);
        CAPTURE(way.name);
        const auto given = way.leave_on(value);
        CHECK(effect({verb_name, of.flag() + "=" + given, "--print-config"}, {}, of) == expected);
        made_up_world world;
        world.variables[of.variable()] = given;
        CHECK(effect({verb_name, "--print-config"}, world, of) == expected);
        world = {};
        world.files["f.toml"] = of.name + " = " + toml(given) + "\n";
        CHECK(effect({verb_name, "--config", "f.toml", "--print-config"}, world, of) == expected);
      }
    }
}

TEST_CASE("Blanks, line ends and quotes beside the commas of a list are no part of it") {
  for (const std::string peers : {"1=127.0.0.1:7101, 2=127.0.0.1:7102,  3=127.0.0.1:7103",
                                  "1=127.0.0.1:7101 ,2=127.0.0.1:7102\t,3=127.0.0.1:7103",
                                  "\"1=127.0.0.1:7101\",\"2=127.0.0.1:7102\", \"3=127.0.0.1:7103\"",
                                  "\n1=127.0.0.1:7101,\n  2=127.0.0.1:7102,\r\n  3=127.0.0.1:7103\n"}) {
    auto arguments = good_node;
    arguments[4] = peers;
    const auto node = node_of(made_up_world{}.run(arguments));
    REQUIRE(node.peers.size() == 3);
    CHECK(to_string(node.peers[1].address) == "127.0.0.1:7102");
  }
}

TEST_CASE("A variable with nothing but quotes, blanks or a CR counts as not set") {
  for (const std::string nothing : {"\"\"", "''", " ", "\r", "\"\"\r"}) {
    made_up_world world;
    world.variables = {{"TROUPE_CLUSTER", nothing}, {"TROUPE_HEARTBEAT", nothing}, {"TROUPE_CONFIG", nothing}};
    CHECK(node_of(world.run(good_node)).cluster == "troupe");
  }
}

TEST_CASE("A variable whose name begins with a byte-order mark is refused, since nobody else would see why") {
  made_up_world world;
  world.variables = {{"\xef\xbb\xbfTROUPE_HEARTBEAT", "50ms"}};
  const auto end = std::get<early_end>(world.run(good_node));
  CHECK(end.text.find("environment variable TROUPE_HEARTBEAT has a byte-order mark in front of its name")
        != std::string::npos);
}

TEST_CASE("A tilde in a path is a home directory, as in a shell") {
  const made_up_world world;
  CHECK(data_of(world, "~/data") == "/home/me/data");
  CHECK(data_of(world, "~") == "/home/me");
  CHECK(data_of(world, "\"~/data\"\r") == "/home/me/data");
  CHECK(data_of(world, "~ann/data") == "/home/ann/data");
  CHECK(data_of(world, "/a/~/b~") == "/a/~/b~");
  made_up_world container;
  container.homes = {{"", "/"}};
  CHECK(data_of(container, "~/data") == "/data");
  CHECK(data_of(container, "~") == "/");
}

TEST_CASE("A directory that an earlier start has made to the letter is found again, and the user is told") {
  for (const auto& [given, meant] : std::vector<std::pair<std::string, std::string>>{
           {"\"/volume/data\"", "/volume/data"}, {"/volume/data\r", "/volume/data"}, {"~/data", "/home/me/data"}}) {
    made_up_world world;
    const auto shown_value = shown(given);
    CAPTURE(shown_value);
    world.places = {{given, path_state::empty}, {meant, path_state::empty}};
    CHECK(data_of(world, given) == meant); // Nothing is in it.
    CHECK(world.warnings.empty());

    world.places[given] = path_state::in_use;
    CHECK(data_of(world, given) == given);
    REQUIRE(world.warnings.size() == 1);
    CHECK(world.warnings[0]
          == "troupe node: data (flag --data): " + shown_value + " is there under this very name, and is used; to have "
              + shown(meant) + " instead, move it there");

    world.places[meant] = path_state::in_use;
    const auto end = std::get<early_end>(run_with_data(world, given));
    CHECK(end.text.find("data: " + shown_value + " (flag --data) could be " + shown_value + " to the letter, or "
                        + shown(meant) + ", and there is something in both")
          != std::string::npos);
  }
}

TEST_CASE("An odd path is taken where its odd part is there, and so are those below it") {
  made_up_world world;
  world.places = {{"/a/$b", path_state::in_use}, {"~x", path_state::empty}, {"/a/c #1", path_state::empty}};
  for (const std::string path :
       {"/a/$b", "/a/$b/node-1", "~x", "~x/node-1", "/a/c #1/d", "/a/$", "/a/$1", "/o'brien/a"})
    CHECK(data_of(world, path) == path);
}

TEST_CASE("The name of a configuration file is read like any path") {
  made_up_world world;
  world.files["/home/me/t.toml"] = "cluster = \"red\"\n";
  world.variables["TROUPE_CONFIG"] = "\"~/t.toml\"\r";
  CHECK(node_of(world.run(good_node)).cluster == "red");
  world.variables["TROUPE_CONFIG"] = "$HOME/t.toml";
  CHECK(std::get<early_end>(world.run(good_node)).text.find("which only a shell replaces") != std::string::npos);
}

TEST_CASE("troupe log and troupe sim read their values the same way") {
  const made_up_world world;
  const auto log = std::get<log_settings>(
      std::get<program_options>(world.run({"log", "verify", "~/data\r", "--output", "\"json\""})));
  CHECK(log.directory == "/home/me/data");
  CHECK(log.output == output_format::json);
  CHECK(std::get<early_end>(world.run({"log", "verify", "$HOME/data"})).text.find("only a shell") != std::string::npos);
  const auto sim = std::get<sim_settings>(std::get<program_options>(world.run(
      {"sim", "--scenario", "~/a.scenario", "--out", "'/tmp'", "--faults", "crash, pause", "--hours", "5s\r"})));
  CHECK(sim.scenario == "/home/me/a.scenario");
  CHECK(sim.out == "/tmp");
  CHECK(sim.faults == "crash,pause");
  CHECK(sim.milliseconds == 5000);
}
