#include "app/cli/members/shard_command.hpp"

#include "actors/shards/map/controller.hpp"
#include "app/cli/cluster_table.hpp"
#include "app/cli/options/shown.hpp"
#include "app/cli/progress_line.hpp"
#include "messages/features.hpp"
#include "messages/phrases.hpp"

#include <nlohmann/json.hpp>
#include <spdlog/fmt/fmt.h>
#include <spdlog/fmt/ranges.h>

#include <algorithm>
#include <iostream>
#include <map>
#include <set>
#include <thread>

namespace troupe {

namespace {

/// Returns null for a cluster that is not sharded.
nlohmann::json shards_in(const node_status& status) {
  return nlohmann::json::parse(status.json).value("shards", nlohmann::json{});
}

/// Returns a dash for a figure that is unknown.
std::string group_figure(const nlohmann::json& group, const char* key, std::string (*format)(std::uint64_t)) {
  const auto found = group.find(key);
  return found == group.end() || found->is_null() ? "-" : format(found->get<std::uint64_t>());
}

std::string group_count(const nlohmann::json& group, const char* key) {
  return group_figure(group, key, [](std::uint64_t count) { return std::to_string(count); });
}

std::string shard_plan_text(const nlohmann::json& plan) {
  const auto row = [](const auto&... cells) { return fmt::format("{:<6} {:<15} {:<7} {:<7} {:<10} {}\n", cells...); };
  auto text = row("group", "nodes", "shards", "wanted", "size", "wanted size");
  for (const auto& each : plan.at("groups"))
    text += row(each.at("id").dump(),
                fmt::format("{}", fmt::join(each.at("members").get<std::vector<std::uint64_t>>(), ",")),
                each.at("shards").dump(), each.at("wanted").dump(), group_figure(each, "bytes", size_in_words),
                group_figure(each, "wanted_bytes", size_in_words));
  return text + "dry run: " + plan.at("to_move").dump() + " shards with "
      + group_figure(plan, "bytes_to_move", size_in_words) + " would move; nothing was changed\n";
}

std::string zone_lines(const nlohmann::json& shards) {
  std::string text;
  for (const auto& each : shards.value("zones", nlohmann::json::array()))
    text += fmt::format(
        "zone {} has nodes {}; its loss would stop {}\n", in_plain(each.at("name").get<std::string>(), 63),
        fmt::join(each.at("nodes").get<std::vector<std::uint64_t>>(), ","),
        each.at("loss_stops") == 0 ? "no shard" : "shards " + in_plain(each.at("ranges").get<std::string>(), 60));
  return text;
}

class shard_tool {
public:
  shard_tool(tool_client& client, std::string_view verb, duration timeout)
      : client_{client}, verb_{verb}, timeout_{timeout} {}

  [[nodiscard]] exit_code fail(exit_code code, const std::string& why) const {
    progress_.clear();
    std::cerr << "troupe " << verb_ << ": " << why << '\n';
    return code;
  }

  /// Sends the command, and then waits for its moves.
  [[nodiscard]] exit_code change(const std::vector<std::string>& command) { return follow(client_.call(command)); }

  /// Takes the answer to a change, and waits for its moves.
  [[nodiscard]] exit_code follow(const resp_reply& answer) {
    const auto text = answer.is_error("ERR") ? in_plain(answer.text, 4000) : server_error(answer.text);
    if (answer.is_lost() || answer.is_error("UNCERTAIN"))
      return fail(exit_code::unknown, "unknown: " + text + "; see troupe shard status");
    if (answer.what == resp_reply::kind::error)
      return fail(exit_code::failed, text.starts_with(phrases::not_done) ? text.substr(4) : "not done: " + text);
    return await_moves(std::strtoull(answer.text.c_str(), nullptr, 10));
  }

  /// Sends a command that changes nothing, and prints its plan.
  [[nodiscard]] exit_code dry_run(const std::vector<std::string>& command, output_format format) {
    const auto answer = client_.call(command);
    if (answer.is_lost() || answer.what == resp_reply::kind::error) {
      const auto text = server_error(answer.text);
      return fail(exit_code::failed, text.starts_with(phrases::not_done) ? text.substr(4) : "not done: " + text);
    }
    const auto plan = nlohmann::json::parse(answer.text);
    std::cout << (format == output_format::json ? plan.dump() + '\n' : shard_plan_text(plan));
    return exit_code::ok;
  }

  /// Returns once a node has that configuration or a later one, and no shard is left to move.
  [[nodiscard]] exit_code await_moves(std::uint64_t configuration) {
    using clock = std::chrono::steady_clock;
    std::optional<std::uint64_t> least;
    std::string problems;
    for (auto until = clock::now() + timeout_; clock::now() < until;
         std::this_thread::sleep_for(std::chrono::milliseconds{50})) {
      const auto status = client_.poll_status(until);
      const auto* known = std::get_if<node_status>(&status);
      const auto shards = known != nullptr ? shards_in(*known) : nlohmann::json{};
      if (!shards.is_object() || shards.at("configuration") < configuration)
        continue;
      for (const auto& group : shards.at("groups"))
        if (group.contains("repair"))
          repairs_[group.at("id").get<std::uint64_t>()] = group.at("repair");
      const auto left = shards.at("to_move").get<std::uint64_t>();
      if (left == 0) {
        progress_.clear();
        return exit_code::ok;
      }
      if (std::exchange(least, std::min(left, least.value_or(left))) != least)
        until = clock::now() + timeout_;
      problems.clear();
      for (const auto& each : problems_in(*known))
        problems += "; " + each.text;
      progress_.show(clock::now(), "moving shards: " + std::to_string(left) + " left");
    }
    return fail(exit_code::unknown,
                "no shard has arrived within --timeout" + problems + ". The moves go on: see troupe shard status");
  }

  /// Returns the last record of each repair that `await_moves` has seen, by group.
  [[nodiscard]] const std::map<std::uint64_t, nlohmann::json>& repairs() const { return repairs_; }

private:
  std::map<std::uint64_t, nlohmann::json> repairs_;
  tool_client& client_;
  std::string_view verb_;
  duration timeout_;
  progress_line progress_;
};

void print_repair(std::uint64_t group, const nlohmann::json& repair, const std::string& at) {
  std::cout << "done: group " << group << " is repaired";
  if (!repair.at("survivor").is_null())
    std::cout << " from the copy of node " << repair.at("survivor").dump()
              << "; acknowledged writes that had not reached it are lost";
  std::cout << '\n';
  if (const auto emptied = in_plain(repair.at("emptied").get<std::string>(), 4000); !emptied.empty())
    std::cout << "The shards " << emptied << " had no copy, and are empty. To fill them from a backup:\n"
              << "  troupe restore FILE --at " << at << " --shards " << emptied << " --replace\n";
}

constexpr std::string_view not_done_head = phrases::not_done;

std::string refusal_before(const resp_reply& answer, std::size_t end) {
  return in_plain(answer.text.substr(not_done_head.size(), end - not_done_head.size()), 4000);
}

/// Repeats the command for so long, while its refusal says that waiting helps.
resp_reply call_patiently(tool_client& client, const std::vector<std::string>& command, duration timeout) {
  const auto until = std::chrono::steady_clock::now() + timeout;
  for (std::string shown;; std::this_thread::sleep_for(std::chrono::milliseconds{200})) {
    auto answer = client.call(command);
    const auto advice = answer.text.find(phrases::try_again);
    if (!answer.text.starts_with(not_done_head) || advice == std::string::npos
        || std::chrono::steady_clock::now() >= until)
      return answer;
    if (const auto cause = refusal_before(answer, advice); std::exchange(shown, cause) != cause)
      std::cerr << "troupe shard: waiting: " << cause << '\n';
  }
}

// It asks without consent first, to show the cost. The nodes need a moment to agree that others are gone.
exit_code repair_group(tool_client& client, shard_tool& tool, const shard_settings& settings) {
  std::vector<std::string> command{"TROUPE", "SHARD", "REPAIR", std::to_string(settings.group)};
  auto answer = call_patiently(client, command, std::min<duration>(settings.timeout, std::chrono::seconds{5}));
  const auto advice = answer.text.find(phrases::if_disks_return);
  if (settings.accepts_loss && answer.text.starts_with(not_done_head) && advice != std::string::npos) {
    std::cerr << "troupe shard: " << refusal_before(answer, advice) << '\n';
    command.emplace_back("ACCEPT-LOSS");
    answer = call_patiently(client, command, std::max<duration>(settings.timeout, std::chrono::seconds{15}));
  } else if (answer.what != resp_reply::kind::error && !answer.is_lost()) {
    std::cerr << "troupe shard: a repair of group " << settings.group
              << " has begun already; this command follows it\n";
  }
  const auto code = tool.follow(answer);
  if (code == exit_code::ok)
    for (const auto& [group, repair] : tool.repairs())
      print_repair(group, repair, to_string(client.address()));
  return code;
}

exit_code print_shards(const node_status& status, output_format format) {
  const auto shards = shards_in(status);
  std::cout << (format == output_format::json ? shards.dump() + '\n'
                                              : shard_table_text(status).substr(1) + problems_text(status));
  if (const auto warning = down_shards_warning(status); !warning.empty())
    std::cerr << "troupe shard: " << warning << '\n';
  const auto is_down = [](const auto& group) { return group.at("leader").is_null() && group.at("shards") > 0; };
  const auto& groups = shards.at("groups");
  const bool lacks_leader = groups.empty() ? status.leader == nobody : std::ranges::any_of(groups, is_down);
  return lacks_leader ? exit_code::no_leader : exit_code::ok;
}

} // namespace

std::string shard_table_text(const node_status& status) try {
  const auto shards = shards_in(status);
  if (!shards.is_object())
    return {};
  const auto row = [](const auto&... cells) {
    return fmt::format("{:<6} {:<15} {:<7} {:<7} {:<7} {:<10} {:<10} {:<7} {}\n", cells...);
  };
  auto text = '\n' + row("group", "nodes", "leader", "shards", "wanted", "keys", "size", "lag", "which");
  for (const auto& each : shards.at("groups")) {
    const auto ranges = in_plain(each.at("ranges").get<std::string>(), 60);
    text += row(each.at("id").dump(),
                fmt::format("{}", fmt::join(each.at("members").get<std::vector<std::uint64_t>>(), ",")),
                each.at("leader").is_null() ? "none" : each.at("leader").dump(), each.at("shards").dump(),
                each.at("wanted").dump(), group_count(each, "keys"), group_figure(each, "bytes", size_in_words),
                group_count(each, "lag"), ranges.empty() && each.at("joined") == false ? "(replaced)" : ranges);
  }
  text += zone_lines(shards);
  for (const auto& each : shards.at("moves"))
    text += fmt::format("moving shard {} from group {} to group {}\n", each.at("shard").dump(), each.at("from").dump(),
                        each.at("to").dump());
  if (const auto last = shards.value("last_cancelled", nlohmann::json{}); last.is_object())
    text += fmt::format("last cancelled move, {} s ago: shard {} from group {} to group {}, because {}\n",
                        last.at("seconds_ago").dump(), last.at("shard").dump(), last.at("from").dump(),
                        last.at("to").dump(), in_plain(last.at("why").get<std::string>(), 200));
  if (shards.at("groups").empty())
    return text
        + (status.leader == nobody || status.applied < status.last
               ? "this node knows no groups until it has caught up with a leader\n"
               : "the groups are not founded yet\n");
  return shards.at("to_move") == 0 ? text : text + "shards left to move: " + shards.at("to_move").dump() + '\n';
} catch (const nlohmann::json::exception&) {
  return "\nthis program cannot read the node's list of groups: see --output json\n";
}

std::string down_shards_warning(const node_status& status) try {
  const auto shards = shards_in(status);
  if (!shards.is_object() || shards.value("down", 0) == 0)
    return {};
  return fmt::format("warning: {} of {} shards are down, as node {} sees it", shards.at("down").dump(),
                     shards.at("count").dump(), status.id.value());
} catch (const nlohmann::json::exception&) {
  return {}; // The table reports that it cannot be read.
}

exit_code drain_node(tool_client& client, const node_status& status, peer_id node, duration timeout) try {
  const auto shards = shards_in(status);
  if (!shards.is_object())
    return exit_code::ok;
  std::set<std::uint64_t> ring;
  std::set<std::uint64_t> replaced;
  for (const auto& group : shards.at("groups"))
    (group.at("joined") == true ? ring : replaced).merge(group.at("members").get<std::set<std::uint64_t>>());
  shard_tool tool{client, "member", timeout};
  if (!ring.contains(node.value()))
    return tool.await_moves(0);
  if (has_feature(status.level, feature::shard_plans))
    return tool.change({"TROUPE", "SHARD", "DRAIN", std::to_string(node.value())});
  // Below that level only a rebalance moves replicas. It would also drain the nodes that are down.
  std::vector<std::string> command{"TROUPE", "SHARD", "REBALANCE"};
  std::vector<std::uint64_t> down;
  const auto whole = nlohmann::json::parse(status.json);
  for (const auto& each : whole.value("cluster", nlohmann::json::array())) {
    const auto id = each.at("id").get<std::uint64_t>();
    if (replaced.contains(id) && !ring.contains(id) && shards.at("to_move") > 0)
      continue; // Another removal drains it.
    if (id != node.value() && each.at("reachable") == true)
      command.push_back(std::to_string(id));
    else if (id != node.value() && ring.contains(id))
      down.push_back(id);
  }
  if (!down.empty())
    return tool.fail(
        exit_code::failed,
        fmt::format("not done: node {} is not connected, and below feature level 3 it would lose its shards, "
                    "too; start it. If it is lost as well, first send {} with redis-cli",
                    fmt::join(down, ","), fmt::join(command, " ")));
  return tool.change(command);
} catch (const nlohmann::json::exception&) {
  return exit_code::ok; // The node itself refuses to remove a member that holds shards.
}

exit_code run_shard(const shard_settings& settings) try {
  tool_client client{settings.at, settings.access, settings.timeout};
  if (settings.action == "status")
    client.allow_http();
  shard_tool tool{client, "shard", settings.timeout};
  const auto status = client.choose();
  if (const auto* none = std::get_if<no_status>(&status))
    return tool.fail(exit_code_of(*none), to_string(client.address()) + ": " + server_error(none->why));
  if (!shards_in(std::get<node_status>(status)).is_object())
    return tool.fail(exit_code::failed,
                     "this cluster is not sharded; found a new one with --sharded, and restore a backup into it");
  if (settings.action == "status")
    return print_shards(std::get<node_status>(status), settings.output);
  if (settings.action == "repair")
    return repair_group(client, tool, settings);
  std::vector<std::string> command{"TROUPE", "SHARD", settings.action};
  if (settings.action == "move")
    command.insert(command.end(), {std::to_string(settings.shard), std::to_string(settings.group)});
  if (settings.is_dry_run) {
    command.emplace_back("DRYRUN");
    return tool.dry_run(command, settings.output);
  }
  const auto code = tool.change(command);
  if (code == exit_code::ok)
    std::cout << "done: every shard is where it is wanted\n";
  return code;
} catch (const nlohmann::json::exception&) {
  std::cerr << "troupe shard: this program cannot read the node's status; use the nodes' release\n";
  return exit_code::failed;
}

} // namespace troupe
