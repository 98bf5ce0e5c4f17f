// Flags that override variables, and flags that are only defaults.
#include "tests/server/options/world.hpp"

#include <doctest/doctest.h>

namespace troupe {

namespace {

const std::vector<std::string> image_command{
    "node", "--as-defaults", "--id=1", "--peers=1=127.0.0.1:7100", "--client=127.0.0.1:6379", "--data=/default"};

node_settings started_node(const made_up_world& world, const std::vector<std::string>& command = image_command) {
  const auto result = world.run(command);
  const auto* end = std::get_if<early_end>(&result);
  REQUIRE_MESSAGE(end == nullptr, (end != nullptr ? end->text : ""));
  return std::get<node_settings>(std::get<program_options>(result));
}

std::string printed_instead(const made_up_world& world, const std::vector<std::string>& command = image_command) {
  return std::get<early_end>(world.run(command)).text;
}

} // namespace

TEST_CASE("Default flags rank below variables and the file, and above the settings' own defaults") {
  made_up_world world;
  const auto plain = started_node(world, image_command + std::vector<std::string>{"--cluster=flag"});
  CHECK(plain.data_directory == "/default");
  CHECK(plain.cluster == "flag");
  CHECK(to_string(plain.listen) == "127.0.0.1:7100");
  CHECK_FALSE(plain.listens_as_configured);

  world.files["the.toml"] = "id = 2\ndata = \"/file\"\nclient = \"127.0.0.1:7002\"\n";
  world.variables = {{"TROUPE_CONFIG", "the.toml"}, {"TROUPE_DATA", "/variable"}, {"TROUPE_PEERS", "2=127.0.0.1:7102"}};
  const auto node = started_node(world);
  CHECK(node.id == peer_id{2});
  CHECK(node.data_directory == "/variable");
  CHECK(to_string(node.client) == "127.0.0.1:7002");
  CHECK(to_string(node.listen) == "127.0.0.1:7102");
  CHECK(world.warnings.empty());
}

TEST_CASE("A pod's host name overrides a default id") {
  made_up_world world;
  world.variables = {{"TROUPE_STATEFUL_SET", "true"}, {"TROUPE_PEERS", "1=127.0.0.1:7101,2=127.0.0.1:7102"}};
  CHECK(started_node(world).id == peer_id{2});
}

TEST_CASE("A password is refused as a default flag, too") {
  const auto text = printed_instead({}, image_command + std::vector<std::string>{"--requirepass=secret"});
  CHECK(text.find("can see flags") != std::string::npos);
  CHECK(text.find("secret") == std::string::npos);
}

TEST_CASE("A node in the default directory keeps a variable or a file from naming another") {
  made_up_world world;
  world.files = {{"/default/identity", ""}, {"the.toml", "data = \"/file\""}};
  CHECK(started_node(world).data_directory == "/default");
  world.variables = {{"TROUPE_CONFIG", "the.toml"}};
  CHECK(printed_instead(world).find("file the.toml names /file, but the default directory /default holds a node")
        != std::string::npos);
  const auto config = printed_instead(world, image_command + std::vector<std::string>{"--print-config"});
  CHECK(config.find("id = 1 # default flag --id\n") != std::string::npos);
  world.variables["TROUPE_DATA"] = "/default";
  CHECK(started_node(world).data_directory == "/default");
}

TEST_CASE("A node warns of a flag that overrides a variable with another value, and shows neither") {
  struct row {
    std::string flag;
    std::string value;
    std::string variable;
    std::string same;
    std::string other;
  };
  const std::vector<row> rows{{"--cluster", "red", "TROUPE_CLUSTER", "\"red\"", "secret"},
                              {"--max-memory", "1GiB", "TROUPE_MAX_MEMORY", "1024MiB", "2GiB"},
                              {"--client-deadline", "5s", "TROUPE_CLIENT_DEADLINE", "5000ms", "6s"},
                              {"--insecure", "true", "TROUPE_INSECURE", "true", "false"},
                              {"--batch-size", "8KiB", "TROUPE_BATCH_SIZE", "8KiB", "9KiB"},
                              {"--password-file", "/password", "TROUPE_REQUIREPASS", "red", "secret"},
                              {"--config", "/home/me/a.toml", "TROUPE_CONFIG", "~/a.toml", "b.toml"}};
  for (const auto& each : rows) {
    CAPTURE(each.variable);
    const auto warnings_for = [&](const std::string& value) {
      made_up_world world;
      world.files = {{"/password", "red\n"}, {"/home/me/a.toml", ""}};
      world.variables[each.variable] = value;
      started_node(world, good_node + std::vector{each.flag + '=' + each.value});
      return world.warnings;
    };
    CHECK(warnings_for(each.same).empty());
    CHECK(warnings_for(each.other)
          == std::vector{"troupe node: warning: flag " + each.flag + " overrides environment variable " + each.variable
                         + ", which has another value; remove one of the two"});
  }
}

} // namespace troupe
