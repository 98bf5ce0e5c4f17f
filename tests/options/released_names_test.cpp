// The flags and settings of earlier releases keep working, also where they have a new name.
#include "tests/options/world.hpp"

#include <doctest/doctest.h>

#include <fstream>
#include <sstream>

namespace troupe {

namespace {

using word_list = std::vector<std::string>;

/// Returns what the program prints instead of running, or an empty text if it would run.
std::string printed_for(const word_list& arguments, const made_up_world& world = {}) {
  const auto result = world.run(arguments);
  const auto* end = std::get_if<early_end>(&result);
  return end != nullptr ? end->text : "";
}

bool mentions(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

bool is_flag_of(const std::string& subcommand, const std::string& flag) {
  return !mentions(printed_for({subcommand, flag}), "no such flag");
}

node_settings settings_from(const word_list& flags, const made_up_world& world) {
  INFO(printed_for(good_node + flags, world));
  return std::get<node_settings>(std::get<program_options>(world.run(good_node + flags)));
}

/// Checks the flags in a release's list of names, and returns their number.
int check_flags_of(const std::string& commit) {
  std::ifstream names{TROUPE_RELEASED "/" + commit + "/names.txt"};
  int checked = 0;
  for (std::string line; std::getline(names, line);) {
    std::string kind, subcommand, flag;
    std::istringstream{line} >> kind >> subcommand >> flag;
    if (kind != "flag")
      continue;
    CAPTURE(line);
    CHECK(is_flag_of(subcommand, flag));
    CHECK_FALSE(is_flag_of(subcommand, flag + "-not"));
    ++checked;
  }
  return checked;
}

} // namespace

TEST_CASE("Every flag of releases 0.2 to 0.8 is still accepted") {
  CHECK(check_flags_of("c60195c") == 203);
  CHECK(check_flags_of("530e518f") == 272);
  CHECK(check_flags_of("b1b3121b") == 302);
  CHECK(check_flags_of("95e6fb1e") == 304);
  CHECK(check_flags_of("8919122e") == 304);
  CHECK(check_flags_of("0c384e42") == 305);
  CHECK(check_flags_of("4875fbbd") == 305);
  // The older lists lack these two subcommands.
  CHECK(printed_for({"log", "verify", "/data", "--output", "json"}) == "");
  CHECK(printed_for({"recover", "--dry-run", "/data", "--output", "json"}) == "");
  CHECK(printed_for({"recover", "--to", "/new", "/data", "--accept-loss"}) == "");
}

TEST_CASE("The batch settings have their new and their former name in every source") {
  for (const auto& name : word_list{"batch", "lot"}) {
    const std::string variable = name == "batch" ? "BATCH" : "LOT";
    made_up_world world;
    word_list flags;
    const auto check = [&] {
      const auto gather = settings_from(flags, world).gather;
      CHECK(gather.lot_bytes == 3U << 20);
      CHECK(gather.lot_answer_bytes == 5U << 20);
      CHECK(world.warnings.empty());
    };
    CAPTURE(name);
    flags = {"--" + name + "-size", "3MiB", "--" + name + "-answers=5MiB"};
    check();

    flags = {"--config", "/node.toml"};
    world.files["/node.toml"] = name + "-size = \"3MiB\"\n" + name + "-answers = \"5MiB\"\n";
    check();

    flags = {};
    world.variables = {{"TROUPE_" + variable + "_SIZE", "3MiB"}, {"TROUPE_" + variable + "_ANSWERS", "5MiB"}};
    check();
  }
}

TEST_CASE("The order of the sources decides, whichever name each one uses") {
  made_up_world world;
  world.files["/node.toml"] = "batch-size = \"1MiB\"\n";
  world.variables["TROUPE_LOT_SIZE"] = "2MiB";
  CHECK(settings_from({"--config", "/node.toml"}, world).gather.lot_bytes == 2U << 20);
  CHECK(settings_from({"--config", "/node.toml", "--batch-size", "3MiB"}, world).gather.lot_bytes == 3U << 20);
}

TEST_CASE("One source may not give a setting under both names") {
  CHECK(mentions(printed_for(good_node + word_list{"--lot-size", "1MiB", "--batch-size", "2MiB"}),
                 "--lot-size is the former name of --batch-size, and both are given"));
  made_up_world world;
  world.files["/node.toml"] = "lot-answers = \"1MiB\"\nbatch-answers = \"1MiB\"\n";
  world.variables = {{"TROUPE_LOT_SIZE", "1MiB"}, {"TROUPE_BATCH_SIZE", "2MiB"}};
  const auto errors = printed_for(good_node + word_list{"--config", "/node.toml"}, world);
  CHECK(mentions(errors, "file /node.toml: lot-answers is the former name of batch-answers"));
  CHECK(mentions(errors, "environment variable TROUPE_LOT_SIZE is the former name of TROUPE_BATCH_SIZE"));
}

TEST_CASE("The help shows only new names, and messages name the source as the user wrote it") {
  const auto help = printed_for({"node", "--help-all"});
  CHECK(mentions(help, "--batch-size"));
  CHECK_FALSE(mentions(help, "--lot-"));
  CHECK_FALSE(mentions(printed_for({"sim", "--help"}), "--tell"));
  CHECK(mentions(printed_for(good_node + word_list{"--lot-size", "41MiB"}), "batch-size = 41MiB (flag --lot-size)"));
  made_up_world world;
  world.variables["TROUPE_LOT_SIZE"] = "2MiB";
  CHECK(mentions(printed_for({"node", "--print-config"}, world),
                 "\nbatch-size = \"2MiB\" # environment variable TROUPE_LOT_SIZE\n"));
}

TEST_CASE("troupe sim takes --print-run and its former name") {
  for (const auto* flag : {"--print-run", "--tell"})
    CHECK(std::get<sim_settings>(std::get<program_options>(made_up_world{}.run({"sim", "--seed", "1", flag}))).tells);
}

} // namespace troupe
