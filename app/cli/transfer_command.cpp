#include "app/cli/transfer_command.hpp"

#include "app/cli/tool_client.hpp"

#include <nlohmann/json.hpp>

#include <chrono>
#include <iostream>
#include <map>
#include <string>
#include <thread>
#include <vector>

namespace troupe {

namespace {

/// By group; 0 if it has none.
using group_leaders = std::map<std::uint64_t, std::uint64_t>;

group_leaders group_leaders_in(const node_status& status) try {
  group_leaders all{{0, status.leader.value()}};
  const auto json = nlohmann::json::parse(status.json);
  for (const auto& each : json.at("shards").at("groups"))
    all[each.at("id").get<std::uint64_t>()] = each.at("leader").is_null() ? 0 : each.at("leader").get<std::uint64_t>();
  return all;
} catch (const nlohmann::json::exception&) {
  return {}; // The cluster is not sharded, and its node refuses the command.
}

exit_code refuse_transfer(const tool_client& client, exit_code code, const std::string& words) {
  std::cerr << "troupe transfer: " << to_string(client.address()) << ": " << words << '\n';
  return code;
}

/// Prints the new leader of each group in `former`. A group that was deleted meanwhile needs none.
exit_code await_new_leaders(tool_client& client, group_leaders former, const transfer_settings& settings) {
  for (const auto until = std::chrono::steady_clock::now() + settings.timeout; !former.empty();
       std::this_thread::sleep_for(std::chrono::milliseconds{5})) {
    const auto status = client.poll_status(std::chrono::steady_clock::now() + settings.timeout);
    if (const auto* none = std::get_if<no_status>(&status))
      return refuse_transfer(client, exit_code::unreachable, "the new leaders are unknown: " + none->why);
    const auto present = group_leaders_in(std::get<node_status>(status));
    std::erase_if(former, [&](const auto& each) {
      if (!present.contains(each.first))
        return true;
      const auto leader = present.at(each.first);
      const bool is_done = settings.to != 0 ? leader == settings.to : leader != 0 && leader != each.second;
      if (is_done)
        std::cout << "node " << leader << " leads group " << each.first << '\n';
      return is_done;
    });
    if (!former.empty() && std::chrono::steady_clock::now() >= until)
      return refuse_transfer(client, exit_code::failed,
                             "group " + std::to_string(former.begin()->first)
                                 + " was not taken over in time; see troupe status");
  }
  return exit_code::ok;
}

bool hosts_groups(const node_status& status) {
  return nlohmann::json::parse(status.json, nullptr, false).contains("hosted_groups");
}

exit_code transfer_hosted_groups(tool_client& client, peer_id host, const transfer_settings& settings) {
  if (settings.at.size() > 1 || settings.group != 0 || settings.to != 0
      || (settings.from != 0 && settings.from != host.value()))
    return refuse_transfer(
        client, exit_code::usage,
        "a group_host hands over all its groups; name only that host with --at, and no group or node");
  if (const auto answer = client.call({"TROUPE", "TRANSFER", "FROM", std::to_string(host.value())}); !answer.is_ok())
    return refuse_transfer(client, answer.is_lost() ? exit_code::unreachable : exit_code::failed,
                           server_error(answer.text));
  std::cout << "node " << host.value() << " has handed over its groups\n";
  return exit_code::ok;
}

exit_code transfer_data_groups(const transfer_settings& settings) {
  if (settings.from != 0 && (settings.group != 0 || settings.to != 0)) {
    std::cerr << "troupe transfer: --from hands over all groups of a node, so it takes neither --group nor --to\n";
    return exit_code::usage;
  }
  tool_client client{settings.at, settings.access, settings.timeout};
  client.allow_http(http_use::admin);
  const auto before = client.choose();
  if (const auto* none = std::get_if<no_status>(&before))
    return refuse_transfer(client, exit_code_of(*none), server_error(none->why));
  if (const auto& status = std::get<node_status>(before); hosts_groups(status))
    return transfer_hosted_groups(client, status.id, settings);
  auto former = group_leaders_in(std::get<node_status>(before));
  std::erase_if(former, [&](const auto& each) {
    return settings.from != 0 ? each.second != settings.from : each.first != settings.group;
  });
  std::vector<std::string> command{"TROUPE", "TRANSFER", settings.from != 0 ? "FROM" : "GROUP",
                                   std::to_string(settings.from != 0 ? settings.from : settings.group)};
  if (settings.to != 0)
    command.push_back(std::to_string(settings.to));
  if (const auto answer = client.call(command); !answer.is_ok()) {
    const bool lacks_leader = !former.empty() && former.begin()->second == 0;
    const auto refused = lacks_leader ? exit_code::no_leader : exit_code::failed;
    return refuse_transfer(client, answer.is_lost() ? exit_code::unreachable : refused, server_error(answer.text));
  }
  if (former.empty() && settings.from != 0)
    std::cout << "node " << settings.from << " leads no group\n";
  return await_new_leaders(client, std::move(former), settings);
}

} // namespace

exit_code run_transfer(const transfer_settings& settings) {
  if (settings.group != 0 || settings.from != 0)
    return transfer_data_groups(settings);
  tool_client client{settings.at, settings.access, settings.timeout};
  client.allow_http(http_use::admin);
  const auto refuse = [&client](exit_code code, const std::string& words) {
    return refuse_transfer(client, code, words);
  };
  const auto before = client.choose([](const node_status& each) { return each.leader == each.id; });
  if (const auto* none = std::get_if<no_status>(&before); none != nullptr && !none->is_forbidden())
    return refuse(exit_code_of(*none), server_error(none->why));
  const auto* known = std::get_if<node_status>(&before);
  if (known != nullptr && hosts_groups(*known))
    return transfer_hosted_groups(client, known->id, settings);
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
    return refuse(answer.is_error("CLUSTERDOWN") ? exit_code::no_leader : exit_code::failed, server_error(answer.text));
  for (;;) {
    const auto said = client.poll_status(std::chrono::steady_clock::now() + settings.timeout);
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
