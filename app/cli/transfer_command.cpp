#include "app/cli/transfer_command.hpp"

#include "app/cli/tool_client.hpp"

#include <chrono>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

namespace troupe {

exit_code run_transfer(const transfer_settings& settings) {
  tool_client client{settings.at, settings.access, settings.timeout};
  const auto refuse = [&client](exit_code code, const std::string& words) {
    std::cerr << "troupe transfer: " << to_string(client.address()) << ": " << words << '\n';
    return code;
  };
  // A follower forwards the request, but only if neither it nor the leader runs release 0.2.
  const auto before = client.choose([](const node_status& each) { return each.leader == each.id; });
  if (const auto* none = std::get_if<no_status>(&before); none != nullptr && !none->is_forbidden())
    return refuse(exit_code_of(*none), server_error(none->why));
  const auto* known = std::get_if<node_status>(&before);
  if (known != nullptr && known->leader == nobody)
    return refuse(exit_code::no_leader, "CLUSTERDOWN no leader is known; nothing was done, try again in a moment");
  const auto former = known != nullptr ? known->leader : nobody;
  const auto until = std::chrono::steady_clock::now() + settings.timeout;
  std::vector<std::string> command{"TROUPE", "TRANSFER"};
  if (settings.to != 0)
    command.push_back(std::to_string(settings.to));
  const auto answer = client.call(command);
  if (answer.is_lost())
    return refuse(exit_code::unreachable, server_error(answer.text));
  if (!answer.is_ok())
    return refuse(answer.is_error("CLUSTERDOWN") ? exit_code::no_leader : exit_code::failed,
                  server_error(answer.text)
                      + (answer.is_error("UNCERTAIN") ? "; a leader of release 0.2 must itself be in --at" : ""));
  for (;;) {
    const auto said = status_in(client.call({"TROUPE", "STATUS"}));
    if (const auto* none = std::get_if<no_status>(&said))
      return refuse(exit_code::unreachable, "it hands over, and then did not say who leads: " + none->why);
    const auto& status = std::get<node_status>(said);
    if (status.leader != nobody && status.leader != former) {
      std::cout << "node " << status.leader.value() << " leads" << std::endl;
      return exit_code::ok;
    }
    if (std::chrono::steady_clock::now() >= until)
      return refuse(exit_code::failed,
                    status.leader == nobody
                        ? "nobody leads yet; see troupe status"
                        : "nobody took over in time; node " + std::to_string(former.value()) + " still leads");
    std::this_thread::sleep_for(std::chrono::milliseconds{5});
  }
}

} // namespace troupe
