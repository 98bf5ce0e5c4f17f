#include "app/cli/transfer_command.hpp"

#include "app/cli/node_status.hpp"
#include "app/cli/options/shown.hpp"

#include <chrono>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

namespace troupe {

namespace {

exit_code refuse(exit_code code, const endpoint& at, const std::string& words) {
  std::cerr << "troupe transfer: " << to_string(at) << ": " << words << '\n';
  return code;
}

} // namespace

exit_code run_transfer(const transfer_settings& settings) {
  const auto until = std::chrono::steady_clock::now() + settings.timeout;
  auto client = resp_client::connect(settings.at, settings.timeout, settings.access.credentials);
  if (const auto refused = log_in(client, settings.access, settings.timeout))
    return refuse(refused->reached ? exit_code::failed : exit_code::unreachable, settings.at,
                  server_error(refused->why));
  std::vector<std::string> command{"TROUPE", "TRANSFER"};
  if (settings.to != 0)
    command.push_back(std::to_string(settings.to));
  const auto answer = client.call(command, settings.timeout);
  if (answer.is_lost())
    return refuse(exit_code::unreachable, settings.at, server_error(answer.text));
  if (!answer.is_ok())
    return refuse(answer.is_error("CLUSTERDOWN") ? exit_code::no_leader : exit_code::failed, settings.at,
                  server_error(answer.text));
  for (;;) {
    const auto said = ask_status(client, settings.timeout);
    if (const auto* none = std::get_if<no_status>(&said))
      return refuse(exit_code::unreachable, settings.at, "it hands over, and then did not say who leads: " + none->why);
    const auto& status = std::get<node_status>(said);
    if (status.leader != nobody && status.leader != status.id) {
      std::cout << "node " << status.leader.value() << " leads" << std::endl;
      return exit_code::ok;
    }
    if (std::chrono::steady_clock::now() >= until)
      return refuse(exit_code::failed, settings.at,
                    status.leader == nobody ? "nobody leads yet; see troupe status"
                                            : "nobody took over in time; it still leads");
    std::this_thread::sleep_for(std::chrono::milliseconds{5});
  }
}

} // namespace troupe
