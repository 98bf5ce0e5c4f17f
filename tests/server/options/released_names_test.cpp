// The flags of the last release keep working.
#include "tests/server/options/world.hpp"

#include <doctest/doctest.h>

#include <fstream>
#include <sstream>

namespace troupe {

namespace {

/// Returns what the program prints instead of running, or an empty text if it would run.
std::string printed_for(const std::vector<std::string>& arguments) {
  const auto result = made_up_world{}.run(arguments);
  const auto* end = std::get_if<early_end>(&result);
  return end != nullptr ? end->text : "";
}

bool is_flag_of(const std::string& subcommand, const std::string& flag) {
  return printed_for({subcommand, flag}).find("no such flag") == std::string::npos;
}

} // namespace

TEST_CASE("Every flag of release 0.9 is still accepted") {
  std::ifstream names{TROUPE_RELEASED "/c001f402/names.txt"};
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
  CHECK(checked == 307);
}

} // namespace troupe
