#include "app/connection/dispatch.hpp"

#include "app/connection/authorization.hpp"
#include "app/connection/level_commands.hpp"
#include "app/connection/long_script_commands.hpp"
#include "app/connection/node_execution.hpp"
#include "app/connection/once_command.hpp"
#include "app/connection/shard_routing.hpp"
#include "app/connection/store_submission.hpp"
#include "app/connection/subscription_commands.hpp"
#include "app/connection/transaction_commands.hpp"
#include "app/node/client_reports.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <vector>

namespace troupe::resp {

namespace {

bool may_take_memory(const connection_call& c) {
  const auto& multi = c.connection.multi;
  if (multi.is_open())
    return c.row.name == "exec" && multi.has_writes();
  return c.row.takes_memory() || (c.row.has(evaluated) && !c.row.has(readonly));
}

bool is_paused(const connection_call& c) {
  const auto& node = c.connection.node;
  const auto& multi = c.connection.multi;
  if (node.now < node.paused.all_until) // An operator must be able to log in, and to learn of the pause.
    return multi.is_open() || (c.row.name != "troupe|status" && c.row.name != "auth");
  if (node.channels.is_congested() && c.row.has(pubsub) && c.row.is_write()) [[unlikely]]
    return c.connection.node.paused.has_publishers = true;
  if (node.paused.awaits_room && may_take_memory(c)) [[unlikely]]
    return c.connection.node.paused.has_writers = true;
  return node.now < node.paused.writes_until
      && (c.row.name == "exec" ? multi.has_writes() : !multi.is_open() && c.row.is_write_for_clients());
}

/// Returns whether a CONFIG SET has to wait for feature level 2. After a restart, the node may only lag behind it.
bool sets_for_cluster_below_level(const connection_call& c) {
  const auto& node = c.connection.node;
  if (has_feature(node.level, feature::cluster_settings) || c.row.name != "config|set")
    return false;
  const bool names_any = has_word(c.arguments, kv::cluster_settings::events_name)
      || has_word(c.arguments, kv::cluster_settings::block_entries_name);
  return has_feature(node.promised, feature::cluster_settings) ? names_any : turns_events_on(c.arguments);
}

bool sets_while_level_lags(const connection_call& c) {
  const auto& node = c.connection.node;
  return !has_feature(node.level, feature::eviction) && has_feature(node.promised, feature::eviction)
      && c.row.name == "config|set"
      && (has_word(c.arguments, kv::cluster_settings::policy_name) || (node.shards && turns_events_on(c.arguments)));
}

/// These commands act by the level, which lags after a restart. If it does not come, they run at the present one.
bool awaits_promised_level(const connection_call& c) {
  const auto& node = c.connection.node;
  if (std::max<feature_level>(node.level, 1) >= node.promised || c.connection.prepared.level_refused)
    return false;
  return c.row.name == "acl|setuser" || c.row.name == "troupe|shard"
      || (c.row.name == "troupe|backup" && c.is(2, "done"))
      || (c.row.name == "config|set" && has_word(c.arguments, "requirepass"))
      || (c.row.name == "client|kill" && has_word(c.arguments, "user"));
}

dispatch_result run(connection_call& c) {
  if (c.connection.node.shards || c.connection.client.who.origin.is_cluster_client)
    if (auto routed = route(c))
      return std::move(*routed);
  if (c.wrapper != nullptr) [[unlikely]]
    return submit_once(c);
  if (c.row.has(audited) && sets_for_cluster_below_level(c))
    return require_level(c, feature::cluster_settings);
  if (c.row.has(audited) && sets_while_level_lags(c))
    return require_level(c, feature::eviction);
  if (c.connection.multi.is_open() && !c.row.has(not_queued))
    return queue_command(c);
  if (c.row.has(admin | audited) && awaits_promised_level(c))
    return require_level(c, c.connection.node.promised);
  if (const auto level = c.connection.node.level; level < highest_feature_level && level < c.row.level_for(c.arguments))
    return is_local_subscription(c) ? std::get<commands::connection_handler>(c.row.run)(c) : require_level(c);
  if (c.row.runs_in_store()) {
    if (c.row.has(pubsub)) [[unlikely]]
      if (auto waits = await_earlier_changes(c))
        return std::move(*waits);
    if (c.row.has(allow_busy) && c.row.name == "function|stats") [[unlikely]]
      return show_function_statistics(c);
    return submit_to_store(c);
  }
  if (const auto* handler = std::get_if<commands::connection_handler>(&c.row.run))
    return (*handler)(c);
  if (c.row.has(allow_busy) && c.row.group == "scripting") // SCRIPT KILL and FUNCTION KILL.
    if (auto waits = kill_scripts(c))
      return std::move(*waits);
  return execute_at_node(c);
}

/// Logs a command that was accepted, and shows it to the monitors.
void report(const connection_call& c) {
  auto& connection = c.connection;
  // EXEC logs the node commands that it runs.
  if (c.row.has(audited) && (!connection.multi.is_open() || c.row.runs_in_store()))
    audit(connection, c);
  if (!connection.node.monitors.empty() && (!c.row.has(admin | skip_monitor) || c.row.has(evaluated)))
    connection.actions.emplace_back(
        client_action::feed_monitors{shared_bytes{monitor_line(connection.node, connection.client, c.arguments)}});
}

std::vector<const command_group*> groups_of_server(bool is_sharded) {
  std::vector groups{&acl_commands,        &basic_commands,       &client_commands,       &command_commands,
                     &config_commands,     &debug_commands,       &node_commands,         &script_commands,
                     &statistics_commands, &level_commands,       &maintenance_commands,  &member_commands,
                     &reset_commands,      &transaction_commands, &user_commands,         &wait_commands,
                     &once_commands,       &sentinel_commands,    &subscription_commands, &cluster_commands,
                     &sync_commands};
  if (is_sharded)
    groups.push_back(&shard_commands);
  groups.insert(groups.end(), commands::store_groups().begin(), commands::store_groups().end());
  return groups;
}

} // namespace

const commands::command_table& all_commands(bool is_sharded) {
  if (is_sharded) {
    static const commands::command_table sharded{groups_of_server(true)};
    return sharded;
  }
  static const commands::command_table table{groups_of_server(false)};
  return table;
}

dispatch_result dispatch(connection_call& c) {
  if (c.row.has(wraps)) [[unlikely]]
    return std::get<commands::connection_handler>(c.row.run)(c);
  if (!c.row.takes(c.size()) || !c.row.subcommands.empty())
    if (const auto error = commands::check_arguments(c.row, c.arguments); !error.empty())
      return c.reject(error);
  if (c.connection.node.scripts.holds_up_any(c.connection.node.now)) [[unlikely]]
    if (auto refused = refuse_behind_script(c)) // Asking for the users would wait for the script, too.
      return std::move(*refused);
  if (auto refused = authorize(c))
    return std::move(*refused);
  if (c.connection.client.subscribed.is_in_use()) [[unlikely]]
    if (auto refused = restrict_subscriber(c))
      return std::move(*refused);
  if (is_paused(c)) {
    c.connection.node.paused.clients.insert(c.connection.client.who.id);
    return dispatch_result::postponed();
  }
  if (const auto window = c.connection.node.paused.write_window) [[unlikely]]
    if (may_take_memory(c) && c.connection.requests.fills_window(*window))
      return dispatch_result::postponed();
  auto result = run(c);
  if (result.is_consumed)
    report(c);
  return result;
}

} // namespace troupe::resp
