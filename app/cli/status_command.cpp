#include "app/cli/status_command.hpp"

#include "app/cli/members/catching_up.hpp"
#include "app/cli/node_status.hpp"

#include <iostream>
#include <string>
#include <utility>
#include <variant>

namespace troupe {

exit_code run_status(const status_settings& settings) {
  if (const auto code = settings.waits ? wait_for_members(settings) : exit_code::ok; code != exit_code::ok)
    return code;
  auto client = resp_client::connect(settings.at, settings.timeout, settings.access.credentials);
  auto refused = log_in(client, settings.access, settings.timeout);
  auto answer = refused ? std::variant<node_status, no_status>{std::move(*refused)} : ask_status(client, settings.timeout);
  if (auto none = std::get_if<no_status>(&answer)) {
    std::cerr << "troupe status: " << to_string(settings.at) << ": " << server_error(none->why) << '\n';
    if (none->why.starts_with("LOADING") || none->why.starts_with("CLUSTERDOWN"))
      return exit_code::no_leader;
    return none->reached ? exit_code::failed : exit_code::unreachable;
  }
  const auto& status = std::get<node_status>(answer);
  if (settings.output == output_format::json)
    std::cout << status.json << '\n';
  else
    std::cout << status_table_text(status);
  std::cout.flush();
  if (status.leader != nobody)
    return exit_code::ok;
  std::cerr << "troupe status: node " << status.id.value() << " knows no leader\n";
  return exit_code::no_leader;
}

} // namespace troupe
