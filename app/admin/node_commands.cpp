// Commands about the node and its cluster: INFO, ROLE, TIME, MONITOR, TROUPE, and those that ask for a save.
#include "app/admin/info.hpp"
#include "app/admin/node_call.hpp"
#include "app/node/missing_commands.hpp"
#include "app/protocol/integer.hpp"

#include <string>

namespace troupe::resp {

namespace {

void info(node_call& c) {
  std::string sections;
  for (const auto each : c.arguments.subspan(1))
    sections += lower_case(each) + " ";
  c.reply.verbatim(info_text(*c.status, c.node, sections, c.node.unix_time(), c.client.who.origin));
}

/// At `--client` every node takes writes, so each is a master without replicas.
void role(node_call& c) {
  const auto& origin = c.client.who.origin;
  const auto offset = c.status->peer.commit.value();
  if (origin.is_sentinel_client) {
    c.reply.array(2);
    c.reply.bulk("sentinel");
    c.reply.array(1);
    return c.reply.bulk(c.node.sentinel.name());
  }
  if (const auto* master = origin.is_cluster_client ? c.node.slots.own_master() : nullptr) {
    c.reply.array(5);
    c.reply.bulk("slave");
    c.reply.bulk(master->host);
    c.reply.integer(master->port);
    c.reply.bulk(c.status->peer.leader != nobody ? "connected" : "connect");
    return c.reply.integer(offset);
  }
  const auto replicas = origin.is_cluster_client ? listed_replicas(*c.status, c.node) : std::vector<listed_replica>{};
  c.reply.array(3);
  c.reply.bulk("master");
  c.reply.integer(offset);
  c.reply.array(replicas.size());
  for (const auto& each : replicas) {
    c.reply.array(3);
    for (const auto& word : {each.address.host, std::to_string(each.address.port), std::to_string(each.offset)})
      c.reply.bulk(word);
  }
}

void list_modules(node_call& c) {
  c.size() == 2 && c.is(1, "list") ? c.reply.array(0) : c.reply.error(unknown_command(c.arguments));
}

void server_time(node_call& c) {
  c.reply.array(2);
  c.reply.bulk(std::to_string(c.node.unix_microseconds / 1'000'000));
  c.reply.bulk(std::to_string(c.node.unix_microseconds % 1'000'000));
}

void monitor(node_call& c) {
  if (c.is_queued)
    return c.reply.error("ERR MONITOR isn't allowed for DENY BLOCKING client");
  c.node.monitors.insert(c.client.who.id);
  c.reply.ok();
}

// Each acknowledged write is on the disks of a majority, so nothing is left to save.

void save(node_call& c) {
  c.node.note_save();
  c.reply.ok();
}

void last_save(node_call& c) {
  c.reply.integer(c.node.unix_time() / 1000);
}

void save_in_background(node_call& c) {
  if (c.size() > 2 || (c.size() == 2 && !c.is(1, "schedule")))
    return c.reply.error(syntax_error);
  c.node.note_save();
  c.reply.status("Background saving started");
}

void rewrite_in_background(node_call& c) {
  c.reply.status("Background append only file rewriting started");
}

void troupe_status(node_call& c) {
  c.reply.bulk(status_json(*c.status));
}

void troupe_reads(node_call& c) {
  constexpr std::int64_t most_age = 86'400'000;
  const auto age = c.size() == 4 && c.is(2, "stale") ? strict_integer(c[3]) : std::nullopt;
  if (age && *age >= 0 && *age <= most_age)
    c.client.reads = {read_policy::kind::stale, std::chrono::milliseconds{*age}};
  else if (c.size() == 3 && c.is(2, "linearizable"))
    c.client.reads = {read_policy::kind::local};
  else
    return c.reply.error("ERR TROUPE READS takes LINEARIZABLE, or STALE and 0 to 86400000 milliseconds");
  c.client.has_chosen_reads = true;
  c.reply.ok();
}

void troupe_help(node_call& c) {
  const auto lines = {"BACKUP BEGIN | READ NAME NUMBER | END NAME | CLUSTER",
                      "FINISH-UPGRADE",
                      "JOIN ID SECRET [OPEN]",
                      ("MEMBER LIST | PEERS | ADD ID HOST:PORT [LEARNER] | REMOVE ID | PROMOTE ID | REPLACE ID "
                       "[HOST:PORT] [LEARNER] | MOVE ID HOST:PORT"),
                      "MERGE KEY PAYLOAD",
                      "MERGE-FROM KEY LIST",
                      "READS LINEARIZABLE | STALE MILLISECONDS",
                      "SHARD REBALANCE [DRYRUN] [NODE ...] | DRAIN NODE ... | MOVE SHARD GROUP (in a sharded cluster)",
                      "SHARD REPAIR GROUP [ACCEPT-LOSS] (in a sharded cluster)",
                      "STATUS",
                      "TRANSFER [ID] | GROUP NUMBER [ID] | FROM ID",
                      "WAIT",
                      "HELP"};
  c.reply.array(lines.size());
  for (const auto* each : lines)
    c.reply.status(each);
}

// clang-format off
constexpr commands::command node_rows[] = {
    {.name = "bgrewriteaof", .arity = 1, .flags = admin | noscript | no_async_loading, .run = rewrite_in_background,
     .summary = "Return that rewriting has begun"},
    {.name = "bgsave", .arity = -1, .flags = admin | noscript | no_async_loading | needs_status,
     .run = save_in_background, .summary = "Return that saving has begun"},
    {.name = "info", .arity = -1, .flags = loading | stale | harmless | needs_status, .run = info,
     .acl_add = category("dangerous"), .summary = "Describe this node and its part in the cluster",
     .tips = varying | to_all_shards | special_response},
    {.name = "lastsave", .arity = 1, .flags = loading | stale | fast, .run = last_save,
     .acl_add = category("admin") | category("dangerous"), .summary = "Return the time: all is saved at once",
     .tips = varying},
    {.name = "module", .arity = -2, .run = list_modules, .summary = "Return that there are no modules"},
    {.name = "monitor", .arity = 1, .flags = admin | noscript | loading | stale, .run = monitor,
     .summary = "Stream the commands that this node receives"},
    {.name = "role", .arity = 1, .flags = noscript | loading | stale | fast | harmless | needs_status, .run = role,
     .acl_add = category("admin") | category("dangerous"), .summary = "Return the role of this node"},
    {.name = "save", .arity = 1, .flags = admin | noscript | no_async_loading | no_multi | needs_status, .run = save,
     .summary = "Return OK: all is saved"},
    {.name = "time", .arity = 1, .flags = loading | stale | fast | harmless, .run = server_time,
     .summary = "Return the time of this node", .tips = varying},
    {.name = "troupe", .arity = -2, .flags = loading | stale,
     .summary = "Status, members, leadership, backups and stale reads"},
    {.name = "troupe|help", .arity = 2, .flags = loading | stale, .run = troupe_help},
    {.name = "troupe|reads", .arity = -3, .flags = loading | stale | harmless | alone, .run = troupe_reads},
    {.name = "troupe|status", .arity = 2, .flags = loading | stale | harmless | needs_status, .run = troupe_status},
};
// clang-format on

} // namespace

const command_group node_commands{"server", node_rows};

} // namespace troupe::resp
