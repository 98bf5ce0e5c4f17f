#include "tests/server/options/world.hpp"

#include "app/cli/options/reload.hpp"

#include <doctest/doctest.h>

using namespace troupe;

namespace {

node_settings started_with(const std::string& file, const std::vector<std::string>& more = {}) {
  made_up_world world;
  world.files["f.toml"] = file;
  const auto result = world.run(good_node + std::vector<std::string>{"--config", "f.toml"} + more);
  return std::get<node_settings>(std::get<program_options>(result));
}

} // namespace

TEST_CASE("A node that runs takes the log level from a changed file, and names what needs a restart") {
  auto running = started_with("heartbeat = \"90ms\"\n");
  auto change = take_over(running, started_with("heartbeat = \"90ms\"\n"));
  CHECK(change.taken.empty());
  CHECK(change.needs_restart.empty());

  const auto changed = started_with("log-level = \"debug\"\nlisten = \"127.0.0.1:9\"\nmax-clients = 5\n");
  change = take_over(running, changed);
  CHECK(change.taken == std::vector<std::string>{"log-level"});
  CHECK(change.needs_restart == std::vector<std::string>{"listen", "heartbeat", "max-clients"});
  CHECK(running.log_level == "debug");
  CHECK(running.max_clients != 5);
  change = take_over(running, changed); // What needs a restart is said until it has come.
  CHECK(change.taken.empty());
  CHECK(change.needs_restart.size() == 3);
}

TEST_CASE("A flag counts for more than a file that has changed") {
  auto running = started_with("", {"--log-level", "warn"});
  const auto change = take_over(running, started_with("log-level = \"debug\"\n", {"--log-level", "warn"}));
  CHECK(change.taken.empty());
  CHECK(running.log_level == "warn");
}
