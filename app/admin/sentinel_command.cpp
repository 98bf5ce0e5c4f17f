// SENTINEL: the part of Redis Sentinel that client libraries use to find the master.
#include "app/admin/node_call.hpp"

#include <string>

namespace troupe::resp {

namespace {

/// Begins a record that has `more` further fields.
void begin_record(node_call& c, std::string_view name, const announcement& node, std::string_view flags,
                  std::size_t more = 0) {
  const auto port = std::to_string(node.address.port);
  c.reply.map(5 + more);
  for (const auto word : std::initializer_list<std::string_view>{"name", name, "ip", node.address.host, "port", port,
                                                                 "runid", node.run_id, "flags", flags})
    c.reply.bulk(word);
}

void reply_master(node_call& c) {
  const auto& known = c.node.sentinel;
  begin_record(c, known.name(), known.last_master(c.node.members), known.has_master() ? "master" : "s_down,master", 3);
  c.reply.bulk("num-slaves");
  c.reply.bulk("0");
  c.reply.bulk("num-other-sentinels");
  c.reply.bulk(std::to_string(known.others(c.node.members, c.client.who.origin.is_sentinel_client).size()));
  c.reply.bulk("quorum");
  c.reply.bulk(std::to_string(c.node.voters() / 2 + 1));
}

/// Replies with an error if the command names another master.
bool names_own_master(node_call& c) {
  const auto& name = c.node.sentinel.name();
  if (c[2] != name)
    c.reply.error("ERR No such master with that name; this node's --sentinel-name is " + name);
  return c[2] == name;
}

void sentinel_master_address(node_call& c) {
  const auto& known = c.node.sentinel;
  if (c[2] != known.name() || !known.has_master())
    return c.reply.null_array();
  const auto address = known.last_master(c.node.members).address;
  c.reply.array(2);
  c.reply.bulk(address.host);
  c.reply.bulk(std::to_string(address.port));
}

void sentinel_master(node_call& c) {
  if (names_own_master(c))
    reply_master(c);
}

void sentinel_masters(node_call& c) {
  c.reply.array(1);
  reply_master(c);
}

/// Every node reports the role `master`, and clients reject a replica that does so.
void sentinel_replicas(node_call& c) {
  if (names_own_master(c))
    c.reply.array(0);
}

void sentinel_sentinels(node_call& c) {
  if (!names_own_master(c))
    return;
  const auto others = c.node.sentinel.others(c.node.members, c.client.who.origin.is_sentinel_client);
  c.reply.array(others.size());
  for (const auto& [node, is_connected] : others)
    begin_record(c, node.run_id, node, is_connected ? "sentinel" : "s_down,sentinel,disconnected");
}

void sentinel_id(node_call& c) {
  c.reply.bulk(c.node.run_id);
}

void sentinel_help(node_call& c) {
  constexpr std::string_view lines[] = {
      "GET-MASTER-ADDR-BY-NAME <name>",
      "    Return the leader's client address, or null if there is no leader.",
      "MASTER <name>",
      "    Describe the leader. To choose another one, use TROUPE TRANSFER.",
      "MASTERS",
      "    The same, as a list of one.",
      "MYID",
      "    Return this node's run id.",
      "REPLICAS <name>",
      "    Return an empty list: every node takes writes.",
      "SENTINELS <name>",
      "    Describe the other nodes.",
  };
  commands::reply_help(c.reply, "SENTINEL", lines);
}

constexpr commands::command_flags needs_no_leader = noscript | loading | stale | fast | harmless;

// clang-format off
constexpr commands::command sentinel_rows[] = {
    {.name = "sentinel", .arity = -2, .acl_add = category("connection"),
     .summary = "Name the leader, as Redis Sentinel names a master"},
    {.name = "sentinel|get-master-addr-by-name", .arity = 3, .flags = needs_no_leader, .run = sentinel_master_address},
    {.name = "sentinel|help", .arity = 2, .flags = loading | stale, .run = sentinel_help},
    {.name = "sentinel|master", .arity = 3, .flags = needs_no_leader, .run = sentinel_master},
    {.name = "sentinel|masters", .arity = 2, .flags = needs_no_leader, .run = sentinel_masters},
    {.name = "sentinel|myid", .arity = 2, .flags = needs_no_leader, .run = sentinel_id},
    {.name = "sentinel|replicas", .arity = 3, .flags = needs_no_leader, .run = sentinel_replicas},
    {.name = "sentinel|sentinels", .arity = 3, .flags = needs_no_leader, .run = sentinel_sentinels},
    {.name = "sentinel|slaves", .arity = 3, .flags = needs_no_leader, .run = sentinel_replicas},
};
// clang-format on

} // namespace

const command_group sentinel_commands{"server", sentinel_rows};

} // namespace troupe::resp
