#include "app/cli/status_command.hpp"

#include "app/cli/cluster_table.hpp"
#include "app/cli/members/catching_up.hpp"
#include "app/cli/members/shard_command.hpp"
#include "app/cli/tool_client.hpp"

#include <unistd.h>

#include <iostream>
#include <string>
#include <thread>
#include <variant>

namespace troupe {

namespace {

/// Asks once, and prints `before` when the reply is there. So a watched screen is never left empty.
exit_code print_status(tool_client& client, const status_settings& settings, std::string_view before = {}) {
  const auto answer = client.choose();
  std::cout << before;
  if (auto none = std::get_if<no_status>(&answer)) {
    std::cout.flush();
    std::cerr << "troupe status: " << to_string(client.address()) << ": " << server_error(none->why) << '\n'
              << ignored_password_hint(settings.access, none->why);
    return exit_code_of(*none);
  }
  const auto& status = std::get<node_status>(answer);
  if (settings.output == output_format::json)
    std::cout << status.json << '\n';
  else
    std::cout << status_table_text(status) << cluster_table_text(status);
  std::cout.flush();
  if (const auto warning = down_shards_warning(status); !warning.empty())
    std::cerr << "troupe status: " << warning << '\n';
  if (status.leader != nobody)
    return exit_code::ok;
  std::cerr << "troupe status: node " << status.id.value() << " knows no leader\n";
  return exit_code::no_leader;
}

/// Goes on while nodes are down or have no leader. An error such as a wrong password ends it.
exit_code watch_status(tool_client& client, const status_settings& settings) {
  constexpr std::string_view clear_screen = "\033[H\033[2J";
  const bool is_table = settings.output == output_format::table;
  const bool clears = is_table && ::isatty(STDOUT_FILENO) == 1;
  auto before = clears ? clear_screen : "";
  while (print_status(client, settings, before) != exit_code::failed && std::cout) {
    if (is_table && !clears)
      before = "\n";
    std::this_thread::sleep_for(std::chrono::seconds{1});
  }
  return exit_code::failed;
}

} // namespace

exit_code run_status(const status_settings& settings) {
  if (const auto code = settings.waits ? wait_for_members(settings) : exit_code::ok; code != exit_code::ok)
    return code;
  tool_client client{settings.at, settings.access, settings.timeout};
  client.allow_http();
  return settings.watches ? watch_status(client, settings) : print_status(client, settings);
}

} // namespace troupe
