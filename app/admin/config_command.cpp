// CONFIG: shows and changes the settings of app/node/server_settings.hpp.
#include "app/admin/node_call.hpp"
#include "app/store/change_reports.hpp"
#include "app/users/passwords.hpp"
#include "messages/features.hpp"

namespace troupe::resp {

namespace {

constexpr std::string_view config_help_lines[] = {
    "GET <pattern> [<pattern> ...]",
    "    Return parameters matching the glob-like <pattern> and their values.",
    "SET <directive> <value> [<directive> <value> ...]",
    "    Set configuration <directive> to <value>. Most settings last until the node ends.",
    "RESETSTAT",
    "    Reset statistics reported by the INFO command.",
    "REWRITE",
    "    Not supported: a node's own configuration file is never written to.",
};

/// Only hashes are replicated. So a node can show a password only if it was given that one, and the password still
/// holds.
bool is_present_password(const node_state& node, std::string_view password) {
  return node.access.find(users::default_user, node.requirepass())->has_password(users::hash_of(password));
}

void config_get(node_call& c) {
  std::size_t bytes = 0;
  for (const auto each : c.arguments.subspan(2))
    bytes += each.size();
  if (bytes > std::size_t{16} << 10)
    return c.reply.error("ERR the patterns of one CONFIG GET may have 16 KiB in all; send fewer at a time");
  const auto shown = c.node.settings.matching(c.arguments.subspan(2));
  c.reply.map(shown.size());
  for (const auto& [name, value] : shown) {
    c.reply.bulk(name);
    c.reply.bulk(is_word(name, "requirepass") && !is_present_password(c.node, value) ? std::string_view{} : value);
  }
}

/// Returns the value that the command gives `requirepass`, if it names that.
std::optional<std::string_view> new_password(const node_call& c) {
  for (std::size_t i = 2; i < c.size(); i += 2)
    if (c.is(i, "requirepass"))
      return c[i + 1];
  return std::nullopt;
}

/// Returns the error of a command that sets `requirepass` to `password`; empty if all its settings are good.
std::string check_with_password(const node_call& c, std::string_view password) {
  const std::string failed = "ERR CONFIG SET failed (possibly related to argument 'requirepass') - ";
  if (!has_feature(c.node.level, feature::users))
    return failed + "not every node of the cluster runs a release that knows users";
  if (password.empty() && !c.node.requirepass().empty() && !c.node.other_nodes().empty())
    return failed
        + "this node was started with a password, which would count again; remove that from the settings of all "
          "nodes, and restart them first";
  // A script that writes back what CONFIG GET has shown must not open the cluster.
  if (password.empty() && !c.node.access.find(users::default_user, c.node.requirepass())->needs_no_password
      && !is_present_password(c.node, c.node.settings.value_of("requirepass")))
    return failed
        + "default has a password that this node cannot show; to remove it, first set requirepass to that password "
          "here";
  return server_settings{c.node.settings}.set(c.arguments.subspan(2));
}

/// Gives `default` the password at all nodes, as Redis does at its one. Returns whether the change holds.
/// Otherwise the command has an error, or is unfinished.
bool changes_password(node_call& c, std::string_view password) {
  if (const auto ended = std::move(c.client.user_change)) {
    if (ended->reply->starts_with('-'))
      c.reply.out() += *ended->reply;
    return !ended->reply->starts_with('-');
  }
  if (const auto wrong = check_with_password(c, password); !wrong.empty()) {
    c.reply.error(wrong);
    return false;
  }
  const auto& access = c.node.access;
  if (password.empty() && access.is_confirmed() && access.find(users::default_user, {})->needs_no_password)
    return true;
  const std::vector<std::string> rules{"resetpass", password.empty() ? "nopass" : '#' + users::hash_of(password)};
  c.client.user_change = std::make_unique<wanted_user_change>();
  c.client.user_change->entry = users::set_user_entry(users::default_user, rules);
  return false;
}

/// Returns the value of a cluster setting that `given` has just set. CONFIG GET hides the class `n` behind `A`.
std::string whole_value(const node_call& c, std::string_view name, std::string_view given) {
  std::string value{c.node.settings.value_of(name)};
  if (name == kv::cluster_settings::events_name && value.starts_with('A') && given.find('n') != std::string_view::npos)
    value += 'n';
  return value;
}

/// Below their feature level these parameters are only stored. From then on, they go through the log.
void replicate_settings(node_call& c) {
  constexpr std::pair<std::string_view, feature_level> replicated[] = {
      {kv::cluster_settings::events_name, feature::cluster_settings},
      {kv::cluster_settings::block_entries_name, feature::cluster_settings},
      {kv::cluster_settings::policy_name, feature::eviction}};
  for (const auto& [name, level] : replicated)
    for (std::size_t i = 2; i < c.size(); i += 2)
      if (c.is(i, name) && c.node.level >= level)
        c.client.subscribed.set_for_cluster(name, whole_value(c, name, c[i + 1]));
      else if (c.is(i, name))
        c.actions.emplace_back(client_action::log_ignored{"CONFIG SET " + std::string{name} + " below feature level "
                                                          + std::to_string(level)});
}

bool sets(const node_call& c, const parameter& one) {
  for (std::size_t i = 2; i < c.size(); i += 2)
    if (c.is(i, one.name) || c.is(i, one.old_name))
      return true;
  return false;
}

void log_ignored_settings(node_call& c) {
  for (const auto& each : all_parameters())
    if ((each.use == treatment::ignored && c.node.settings.value_of(each.name) != each.fallback)
        || (each.use == treatment::unlike && sets(c, each)))
      c.actions.emplace_back(client_action::log_ignored{"CONFIG SET " + std::string{each.name}});
}

bool turns_eviction_on(const node_call& c) {
  for (std::size_t i = 2; i < c.size(); i += 2)
    if (c.is(i, kv::cluster_settings::policy_name)
        && kv::eviction_policy_of(c[i + 1]).value_or(kv::eviction_policy::noeviction)
            != kv::eviction_policy::noeviction)
      return true;
  return false;
}

void config_set(node_call& c) {
  if (c.size() % 2 != 0)
    return c.reply.error(syntax_error);
  if (c.node.shards && has_word(c.arguments, kv::cluster_settings::block_entries_name))
    return c.reply.error("ERR CONFIG SET failed - a sharded cluster keeps the default stream-node-max-entries");
  if (c.node.shards && !has_feature(c.node.level, feature::shard_reports) && turns_events_on(c.arguments))
    return c.reply.error("ERR CONFIG SET failed - a sharded cluster has keyspace events from feature level 3 on; "
                         "upgrade every member, and run troupe upgrade finish");
  if (!has_feature(c.node.level, feature::eviction) && turns_eviction_on(c))
    return c.reply.error("ERR CONFIG SET failed (possibly related to argument 'maxmemory-policy') - eviction needs "
                         "feature level 3; upgrade every member, and run troupe upgrade finish");
  const auto password = new_password(c);
  if (password && !changes_password(c, *password))
    return;
  if (const auto wrong = c.node.settings.set(c.arguments.subspan(2)); !wrong.empty())
    return c.reply.error(wrong);
  if (password && password->empty())
    c.node.settings.drop_own_password();
  replicate_settings(c);
  log_ignored_settings(c);
  c.actions.emplace_back(client_action::apply_settings{});
  c.reply.ok();
}

void reset_statistics(node_call& c) {
  c.node.reset_statistics();
  c.reply.ok();
}

void rewrite(node_call& c) {
  c.reply.error(
      "ERR CONFIG REWRITE is not supported: most of what CONFIG SET changes lasts until the node ends; write what "
      "is to last into the file that the node was started with");
}

void config_help(node_call& c) {
  commands::reply_help(c.reply, "CONFIG", config_help_lines);
}

// clang-format off
constexpr commands::command config_rows[] = {
    {.name = "config", .arity = -2, .summary = "Show and change settings"},
    {.name = "config|get", .arity = -3, .flags = admin | noscript | loading | stale | harmless, .run = config_get},
    {.name = "config|help", .arity = 2, .flags = loading | stale, .run = config_help},
    {.name = "config|resetstat", .arity = 2, .flags = admin | noscript | loading | stale | needs_status,
     .run = reset_statistics, .tips = to_all_nodes | all_succeeded},
    {.name = "config|rewrite", .arity = 2, .flags = admin | noscript | loading | stale, .run = rewrite,
     .tips = to_all_nodes | all_succeeded},
    {.name = "config|set", .arity = -4, .flags = admin | noscript | loading | stale | audited, .run = config_set,
     .tips = to_all_nodes | all_succeeded},
};
// clang-format on

} // namespace

const command_group config_commands{"server", config_rows};

bool turns_events_on(command_words arguments) {
  for (std::size_t i = 2; i + 1 < arguments.size(); i += 2)
    if (is_word(arguments[i], kv::cluster_settings::events_name)
        && kv::event_flags_of(arguments[i + 1]).value_or(0) != 0)
      return true;
  return false;
}

} // namespace troupe::resp
