#include "app/cli/status_command.hpp"

#include "app/cli/members/catching_up.hpp"
#include "app/cli/tool_client.hpp"

#include <iostream>
#include <string>
#include <variant>

namespace troupe {

exit_code run_status(const status_settings& settings) {
  if (const auto code = settings.waits ? wait_for_members(settings) : exit_code::ok; code != exit_code::ok)
    return code;
  tool_client client{settings.at, settings.access, settings.timeout};
  const auto answer = client.choose();
  if (auto none = std::get_if<no_status>(&answer)) {
    std::cerr << "troupe status: " << to_string(client.address()) << ": " << server_error(none->why) << '\n';
    return exit_code_of(*none);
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
