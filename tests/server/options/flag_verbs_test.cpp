// `troupe log`, `troupe recover` and `troupe sim`: they take only flags, and keep every spelling that was released.
#include "app/cli/options/exit_code.hpp"
#include "app/cli/options/parse.hpp"
#include "app/cli/options/program_options.hpp"
#include "tests/server/options/world.hpp"

#include <doctest/doctest.h>

#include <string>
#include <variant>
#include <vector>

namespace troupe {

namespace {

template <class Settings>
Settings parsed_as(const std::vector<std::string>& arguments, const made_up_world& world = {}) {
  const auto result = world.run(arguments);
  const auto* end = std::get_if<early_end>(&result);
  REQUIRE_MESSAGE(end == nullptr, end->text);
  return std::get<Settings>(std::get<program_options>(result));
}

bool is_usage_error(const std::vector<std::string>& arguments, const made_up_world& world = {}) {
  const auto result = world.run(arguments);
  const auto* end = std::get_if<early_end>(&result);
  return end != nullptr && end->code == exit_code::usage;
}

} // namespace

TEST_CASE("No variable and no file changes what log, recover and sim do") {
  made_up_world world;
  world.files["/node.toml"] = "peers = \"1=127.0.0.1:7101\"\nsharded = true\n";
  world.variables = {{"TROUPE_CONFIG", "/node.toml"}, {"TROUPE_PEERS", "1=127.0.0.1:7101"},
                     {"TROUPE_SHARDED", "true"},      {"TROUPE_SEEDS", "3"},
                     {"TROUPE_OUTPUT", "json"},       {"TROUPE_DIR", "/other"},
                     {"TROUPE_TO", "/new"},           {"TROUPE_ACCEPT_LOSS", "true"},
                     {"TROUPE_HEARTBEET", "1ms"}};
  const auto sim = parsed_as<sim_settings>({"sim"}, world);
  CHECK(sim.peers == 0);
  CHECK(sim.seeds == 100);
  CHECK_FALSE(sim.sharded);
  CHECK(parsed_as<log_settings>({"log", "verify", "/a"}, world).output == output_format::table);
  CHECK_FALSE(parsed_as<recover_settings>({"recover", "--to", "/b", "/a"}, world).accepts_loss);
  CHECK(is_usage_error({"log", "verify"}, world));
  CHECK(is_usage_error({"recover", "/a"}, world));
  CHECK(is_usage_error({"sim", "--config", "/node.toml"}, world));
  CHECK(is_usage_error({"sim", "--print-config"}, world));
  CHECK(world.warnings.empty());
}

TEST_CASE("A variable that resembles a flag of sim keeps no node from starting") {
  made_up_world world;
  world.variables = {{"TROUPE_HOUR", "3"}, {"TROUPE_PLANS", "a"}};
  CHECK(parsed_as<node_settings>(good_node, world).cluster == "troupe");
}

TEST_CASE("recover takes its directories in order, wherever they stand") {
  const auto recover =
      parsed_as<recover_settings>({"recover", "/a", "--to", "/x", "/b", "--accept-loss", "/c", "--to=/y", "/d"});
  CHECK(recover.directories == std::vector<std::string>{"/a", "/b", "/c", "/d"});
  CHECK(recover.to == std::vector<std::string>{"/x", "/y"});
  CHECK(recover.accepts_loss);
  CHECK(is_usage_error({"recover", "--dry-run=false", "--to", "/x", "/a"}));
  CHECK(is_usage_error({"recover", "--to-backup", "/f", "--to", "/x", "/a"}));
}

TEST_CASE("recover refuses an empty --to, which would name the root of the file system") {
  CHECK(is_usage_error({"recover", "--to", "", "/a"}));
  CHECK(is_usage_error({"recover", "--to", "/x", "--to=", "/a"}));
}

TEST_CASE("sim derives its seeds from which flags are given") {
  const auto plain = parsed_as<sim_settings>({"sim", "--sharded"});
  CHECK(plain.sharded);
  CHECK(plain.seed == 1);
  CHECK(plain.milliseconds == 60'000);
  CHECK_FALSE(plain.writes_page);
  CHECK(parsed_as<sim_settings>({"sim", "--out", "."}).writes_page);
  CHECK(parsed_as<sim_settings>({"sim", "--seed", "1"}).seeds == 1);
  CHECK(parsed_as<sim_settings>({"sim", "--seed", "1", "--seeds", "100"}).seeds == 100);
  const auto story = parsed_as<sim_settings>({"sim", "--scenario", "/s"});
  CHECK(story.seed == 0);
  CHECK(story.seeds == 1);
  CHECK(parsed_as<sim_settings>({"sim", "--scenario", "/s", "--seed", "1"}).seed == 1);
  CHECK(is_usage_error({"sim", "--scenario", "/s", "--plan", "/p"}));
  CHECK(is_usage_error({"sim", "--scenario", "/s", "--sharded"}));
}

TEST_CASE("log, recover and sim take repeated flags, and values that look like flags") {
  CHECK(parsed_as<log_settings>({"log", "verify", "--output=json", "/a", "--output", "table"}).output
        == output_format::table);
  CHECK(parsed_as<recover_settings>({"recover", "--to-backup", "/f", "--to-backup", "--g", "/a"}).backup == "--g");
  CHECK(parsed_as<recover_settings>({"recover", "--dry-run", "--dry-run", "--to-backup=", "/a"}).backup.empty());
  CHECK(std::get<early_end>(made_up_world{}.run({"recover", "/a", "--to", "--help"})).code == exit_code::ok);
  const auto sim = parsed_as<sim_settings>({"sim", "--seed", "0x2a", "--peers", "0", "--mutant", "", "--rate", "1e1",
                                            "--quiet", "--quiet=no", "--print-run"});
  CHECK(sim.seed == 42);
  CHECK(sim.rate == 10);
  CHECK_FALSE(sim.quiet);
  CHECK(sim.tells);
  CHECK(is_usage_error({"sim", "--seed", "1", "--seed", "2"}));
  CHECK(std::get<early_end>(made_up_world{}.run({"sim", "--seed", "--help"})).code == exit_code::ok);
}

} // namespace troupe
