#include "app/node/commands.hpp"

#include "app/node/subcommands.hpp"

#include <algorithm>
#include <array>
#include <unordered_map>
#include <utility>
#include <vector>

namespace troupe::resp {

namespace {

constexpr command_description of_the_node[] = {
    {"ping", verb::ping, -1, 0, 0, 0, "fast", "connection", "Ping the server"},
    {"echo", verb::echo, 2, 0, 0, 0, "loading stale fast", "connection", "Echo the given string"},
    {"quit", verb::quit, -1, 0, 0, 0, "noscript loading stale fast no_auth allow_busy", "connection",
     "Close the connection"},
    {"hello", verb::hello, -1, 0, 0, 0, "noscript loading stale fast no_auth allow_busy", "connection",
     "Handshake with the server"},
    {"auth", verb::auth, -2, 0, 0, 0, "noscript loading stale fast no_auth allow_busy", "connection",
     "Authenticate to the server"},
    {"select", verb::select, 2, 0, 0, 0, "loading stale fast", "connection", "Change the selected database"},
    {"command", verb::command, -1, 0, 0, 0, "loading stale", "server", "Describe the commands"},
    {"config", verb::config, -2, 0, 0, 0, "", "server", "Show and change settings"},
    {"acl", verb::acl, -2, 0, 0, 0, "", "server", "Show and change users and their permissions"},
    {"info", verb::info, -1, 0, 0, 0, "loading stale", "server", "Tell about this node and its part in the cluster"},
    {"client", verb::client, -2, 0, 0, 0, "", "connection", "Tell about client connections"},
    {"time", verb::time, 1, 0, 0, 0, "loading stale fast", "server", "Tell the time of this node"},
    {"slowlog", verb::slowlog, -2, 0, 0, 0, "", "server", "Tell which commands took long"},
    {"latency", verb::latency, -2, 0, 0, 0, "", "server", "Tell how long commands take"},
    {"role", verb::role, 1, 0, 0, 0, "noscript loading stale fast", "server", "Tell that this node takes writes"},
    {"lastsave", verb::lastsave, 1, 0, 0, 0, "loading stale fast", "server", "Tell the time: all is saved at once"},
    {"save", verb::save, 1, 0, 0, 0, "admin noscript no_async_loading no_multi", "server", "Return OK: all is saved"},
    {"bgsave", verb::bgsave, -1, 0, 0, 0, "admin noscript no_async_loading", "server", "Return that saving has begun"},
    {"bgrewriteaof", verb::bgrewriteaof, 1, 0, 0, 0, "admin noscript no_async_loading", "server",
     "Return that rewriting has begun"},
    {"monitor", verb::monitor, 1, 0, 0, 0, "admin noscript loading stale", "server",
     "Hear what the clients of this node ask"},
    {"wait", verb::wait, 3, 0, 0, 0, "noscript", "generic", "Wait until other members have the client's writes"},
    {"function", verb::function, -2, 0, 0, 0, "", "scripting", "Tell that there are no functions"},
    {"script", verb::script, -2, 0, 0, 0, "", "scripting", "Tell that there are no scripts"},
    {"eval", verb::script, -3, 0, 0, 0, "noscript stale skip_monitor no_mandatory_keys", "scripting", "Refused"},
    {"evalsha", verb::script, -3, 0, 0, 0, "noscript stale skip_monitor no_mandatory_keys", "scripting", "Refused"},
    {"eval_ro", verb::script, -3, 0, 0, 0, "readonly noscript stale skip_monitor no_mandatory_keys", "scripting",
     "Refused"},
    {"evalsha_ro", verb::script, -3, 0, 0, 0, "readonly noscript stale skip_monitor no_mandatory_keys", "scripting",
     "Refused"},
    {"fcall", verb::script, -3, 0, 0, 0, "noscript stale skip_monitor no_mandatory_keys", "scripting", "Refused"},
    {"fcall_ro", verb::script, -3, 0, 0, 0, "readonly noscript stale skip_monitor no_mandatory_keys", "scripting",
     "Refused"},
    {"reset", verb::reset, 1, 0, 0, 0, "noscript loading stale fast no_auth allow_busy", "connection",
     "Put the connection back to how it began"},
    {"multi", verb::multi, 1, 0, 0, 0, "noscript loading stale fast allow_busy", "transactions", "Begin a transaction"},
    {"exec", verb::exec, 1, 0, 0, 0, "noscript loading stale skip_slowlog", "transactions", "Carry out a transaction"},
    {"discard", verb::discard, 1, 0, 0, 0, "noscript loading stale fast allow_busy", "transactions",
     "Drop a transaction"},
    {"watch", verb::watch, -2, 1, -1, 1, "noscript loading stale fast allow_busy", "transactions",
     "Have the next transaction fail if a key changes before it"},
    {"unwatch", verb::unwatch, 1, 0, 0, 0, "noscript loading stale fast allow_busy", "transactions",
     "Forget the keys that are watched"},
    {"raft.cluster", verb::troupe, -2, 0, 0, 0, "loading stale", "server", "For users of RedisRaft: the cluster's id"},
    {"raft.node", verb::troupe, -2, 0, 0, 0, "loading stale", "server", "For users of RedisRaft: add or remove a member"},
    {"troupe", verb::troupe, -2, 0, 0, 0, "loading stale", "server", "Status, members, leadership, backups and stale reads"},
};

/// The commands that have a short form in the log, and those that the node answers in part.
constexpr std::pair<std::string_view, verb> short_forms[] = {
    {"memory", verb::memory}, {"debug", verb::debug},   {"get", verb::get},       {"set", verb::set},
    {"setnx", verb::setnx},   {"getset", verb::getset}, {"del", verb::del},       {"exists", verb::exists},
    {"incr", verb::incr},     {"decr", verb::decr},     {"incrby", verb::incrby}, {"decrby", verb::decrby},
    {"append", verb::append}, {"strlen", verb::strlen}, {"mget", verb::mget},     {"mset", verb::mset},
    {"type", verb::type},     {"dbsize", verb::dbsize},
};

command_description of_the_state_machine(const commands::command& one, std::string_view group) {
  const auto* known = std::find_if(std::begin(short_forms), std::end(short_forms),
                                   [&](const auto& each) { return each.first == one.name; });
  const auto what = known == std::end(short_forms) ? verb::other : known->second;
  const auto may_wait = one.flags.find("blocking") != std::string_view::npos;
  return {one.name,  what,  one.arity,   one.first_key, one.last_key, one.key_step,
          one.flags, group, one.summary, &one,          may_wait};
}

std::vector<command_description> gather_table() {
  std::vector<command_description> all{std::begin(of_the_node), std::end(of_the_node)};
  for (const auto* group : commands::all_groups())
    for (const auto& one : group->all)
      all.push_back(of_the_state_machine(one, group->name));
  for (auto& each : all)
    each.has_subcommands = !subcommands_of(each.name).empty();
  std::sort(all.begin(), all.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
  for (std::size_t i = 0; i < all.size(); ++i)
    all[i].number = static_cast<std::uint16_t>(i);
  return all;
}

constexpr std::size_t longest_name = 24;

char lower(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c + ('a' - 'A')) : c;
}

} // namespace

std::span<const command_description> all_commands() {
  static const auto table = gather_table();
  return table;
}

const command_description* find_command(std::string_view name) {
  static const auto by_name = [] {
    auto all = std::unordered_map<std::string_view, const command_description*>{};
    for (const auto& one : all_commands())
      all.emplace(one.name, &one);
    return all;
  }();
  if (name.size() > longest_name)
    return nullptr;
  char text[longest_name];
  std::transform(name.begin(), name.end(), text, lower);
  const auto at = by_name.find(std::string_view{text, name.size()});
  return at == by_name.end() ? nullptr : at->second;
}

const command_description* reading_form(const command_description& command,
                                        std::span<const std::string_view> arguments) {
  if (command.name != "sort" && command.name != "georadius" && command.name != "georadiusbymember")
    return nullptr;
  const auto stores = std::any_of(arguments.begin() + 2, arguments.end(), [](std::string_view each) {
    return is_word(each, "store") || is_word(each, "storedist");
  });
  return stores ? nullptr : find_command(std::string{command.name} + "_ro");
}

std::string lower_case(std::string_view text) {
  auto result = std::string{text};
  std::transform(result.begin(), result.end(), result.begin(), lower);
  return result;
}

namespace {

/// Commands that Redis 7.0 has and Troupe does not serve, and why.
struct missing_command {
  std::string_view name;
  std::string_view why;
};
constexpr std::string_view no_channels = "there is no publish and subscribe yet";
constexpr std::string_view by_raft = "the nodes that --peers names replicate to each other";
constexpr std::string_view copy_keys = "copy keys with DUMP and RESTORE";
constexpr missing_command missing[] = {
    {"failover", by_raft},
    {"lolwut", "Troupe draws nothing"},
    {"migrate", copy_keys},
    {"module", "Troupe loads no modules"},
    {"psubscribe", no_channels},
    {"psync", by_raft},
    {"publish", no_channels},
    {"pubsub", no_channels},
    {"punsubscribe", no_channels},
    {"replconf", by_raft},
    {"replicaof", by_raft},
    {"restore-asking", copy_keys},
    {"shutdown", "end the node's process with SIGTERM; killing it costs nothing that was acknowledged, either"},
    {"slaveof", by_raft},
    {"spublish", no_channels},
    {"ssubscribe", no_channels},
    {"subscribe", no_channels},
    {"sunsubscribe", no_channels},
    {"sync", by_raft},
    {"unsubscribe", no_channels},
};
constexpr std::string_view of_redis_cluster[] = {"asking", "cluster", "readonly", "readwrite"};

std::string why_not_served(std::string_view name) {
  for (const auto each : of_redis_cluster)
    if (is_word(name, each))
      return "ERR This instance has cluster support disabled";
  for (const auto& each : missing)
    if (is_word(name, each.name))
      return "ERR '" + std::string{each.name} + "' is not supported: " + std::string{each.why};
  return {};
}

} // namespace

bool is_only_of_redis(std::string_view name) {
  return !why_not_served(name).empty();
}

std::string unknown_command(std::span<const std::string_view> arguments) {
  if (auto why = why_not_served(arguments.front()); !why.empty())
    return why;
  constexpr std::size_t shown = 128;
  // Redis prints with %s: a NUL ends what is shown of an argument.
  const auto printed = [](std::string_view text, std::size_t most) {
    return text.substr(0, std::min(most, text.find('\0')));
  };
  auto rest = std::string{};
  for (const auto one : arguments.subspan(1)) {
    if (rest.size() >= shown)
      break;
    rest += '\'';
    rest += printed(one, shown - (rest.size() - 1));
    rest += "' ";
  }
  auto text = std::string{"ERR unknown command '"};
  text += printed(arguments.front(), shown);
  text += "', with args beginning with: ";
  return text + rest;
}

std::string wrong_arity(std::string_view name) {
  return "ERR wrong number of arguments for '" + std::string{name} + "' command";
}

} // namespace troupe::resp
