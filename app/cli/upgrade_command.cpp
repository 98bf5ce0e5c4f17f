#include "app/cli/upgrade_command.hpp"

#include "app/cli/node_status.hpp"

#include <iostream>
#include <string>

namespace troupe {

exit_code run_upgrade(const upgrade_settings& settings) {
  const auto fail = [&settings](exit_code code, const std::string& why) {
    std::cerr << "troupe upgrade: " << to_string(settings.at) << ": " << why << '\n';
    return code;
  };
  auto client = resp_client::connect(settings.at, settings.timeout, settings.access.credentials);
  if (!client.is_open())
    return fail(exit_code::unreachable, server_error(client.trouble()));
  if (const auto refused = log_in(client, settings.access, settings.timeout))
    return fail(refused->reached ? exit_code::failed : exit_code::unreachable, server_error(refused->why));
  const auto reply = client.call({"TROUPE", "FINISH-UPGRADE"}, settings.timeout);
  if (reply.is_lost())
    return fail(exit_code::unknown,
                server_error(reply.text) + "; the level may rise, and it is safe to give the command again");
  if (reply.text.starts_with("ERR unknown"))
    return fail(exit_code::failed, "this node runs an older release; upgrade every member first");
  if (reply.text.find("the way back is closed") != std::string::npos)
    return fail(exit_code::unknown, server_error(reply.text));
  if (reply.what != resp_reply::kind::integer)
    return fail(reply.is_error("CLUSTERDOWN") ? exit_code::no_leader : exit_code::failed, server_error(reply.text));
  std::cout << "done: the cluster is at feature level " << reply.number << '\n';
  return exit_code::ok;
}

} // namespace troupe
