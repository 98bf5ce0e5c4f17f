#include "app/cli/upgrade_command.hpp"

#include "app/cli/cluster_table.hpp"
#include "app/cli/tool_client.hpp"
#include "app/health/version.hpp"
#include "messages/phrases.hpp"

#include <cstring>
#include <iostream>
#include <string>

namespace troupe {

namespace {

/// Returns whether `version` is below this program's, apart from its last number.
bool is_older_release(const std::string& version) {
  const std::string own{release_version.substr(0, release_version.rfind('.'))};
  return ::strverscmp(version.c_str(), own.c_str()) < 0;
}

} // namespace

exit_code run_upgrade(const upgrade_settings& settings) {
  tool_client client{settings.at, settings.access, settings.timeout};
  const auto fail = [&client](exit_code code, const std::string& why) {
    std::cerr << "troupe upgrade: " << to_string(client.address()) << ": " << why << '\n';
    return code;
  };
  const auto status = client.choose();
  if (const auto* none = std::get_if<no_status>(&status); none != nullptr && !none->is_forbidden())
    return fail(exit_code_of(*none), server_error(none->why));
  // An older node would stop at its own level, and call that done.
  const auto is_older = [](const std::variant<node_status, no_status>& one) {
    const auto* node = std::get_if<node_status>(&one);
    return node != nullptr && is_older_release(node->version);
  };
  const std::string upgrade_first = "this node runs an older release; upgrade every member first";
  if (is_older(status))
    return fail(exit_code::failed, upgrade_first);
  const auto chosen = client.address();
  const auto reply = client.call({"TROUPE", "FINISH-UPGRADE"});
  if (client.address() != chosen && !reply.is_error() && !reply.is_lost()
      && is_older(status_in(client.call({"TROUPE", "STATUS"}))))
    return fail(exit_code::failed, upgrade_first);
  if (reply.is_lost())
    return fail(exit_code::unknown,
                server_error(reply.text) + "; the level may rise, and it is safe to give the command again");
  if (reply.text.find(phrases::way_back_closed) != std::string::npos)
    return fail(exit_code::unknown, server_error(reply.text));
  if (reply.what != resp_reply::kind::integer)
    return fail(reply.is_error("CLUSTERDOWN") ? exit_code::no_leader : exit_code::failed, server_error(reply.text));
  if (reply.number < std::int64_t{highest_feature_level})
    std::cerr << "troupe upgrade: " << to_string(client.address()) << " runs an older release, or has a lower "
              << "--max-feature-level; so it does not rise to level " << highest_feature_level << '\n';
  if (const auto* node = std::get_if<node_status>(&status))
    std::cerr << notes_text(*node);
  std::cout << "done: the cluster is at feature level " << reply.number << '\n';
  return exit_code::ok;
}

} // namespace troupe
