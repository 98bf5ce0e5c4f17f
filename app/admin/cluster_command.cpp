// CLUSTER, READONLY, READWRITE and ASKING. At `--client` there is only KEYSLOT, if the node is sharded.
#include "app/admin/node_call.hpp"

#include <spdlog/fmt/fmt.h>

namespace troupe::resp {

namespace {

constexpr std::string_view cluster_disabled = "ERR This instance has cluster support disabled";

template <void (*handler)(node_call&)>
void for_cluster_clients(node_call& c) {
  if (c.client.who.origin.is_cluster_client)
    handler(c);
  else
    c.reply.error(cluster_disabled);
}

/// Returns 40 hexadecimal digits that outlast restarts. redis-cli shows only the first eight.
std::string cluster_node_id(const node_call& c, peer_id id) {
  return fmt::format("{:08x}{:016x}{:016x}", id.value() & 0xffffffffU, c.node.members.cluster_id, id.value());
}

std::vector<slot_map::range> ranges_of(const node_call& c, peer_id master) {
  auto ranges = c.node.slots.ranges();
  std::erase_if(ranges, [&](const auto& each) { return each.master != master; });
  return ranges;
}

/// Of two nodes that claim a slot, clients believe the one with the higher epoch.
std::uint64_t node_epoch(const node_call& c, peer_id id) {
  const auto& slots = c.node.slots;
  return c.node.shards ? id.value() : slots.nodes().at(id).is_up ? slots.epoch() : 0;
}

// As in Redis, replicas that are down are left out here. This reply cannot mark them.
void cluster_slots(node_call& c) {
  const auto& slots = c.node.slots;
  const auto write_node = [&](peer_id id) {
    const auto& address = slots.nodes().at(id).address;
    c.reply.array(4);
    c.reply.bulk(address.host);
    c.reply.integer(address.port);
    c.reply.bulk(cluster_node_id(c, id));
    c.reply.map(0);
  };
  const auto ranges = slots.ranges();
  c.reply.array(ranges.size());
  for (const auto& each : ranges) {
    const auto replicas = slots.replicas_of(each.master);
    c.reply.array(3 + replicas.size());
    c.reply.integer(each.first);
    c.reply.integer(each.last);
    write_node(each.master);
    for (const auto& [id, replica] : replicas)
      write_node(id);
  }
}

void write_shard_node(node_call& c, peer_id id, const slot_map::node& node) {
  c.reply.map(7);
  const auto name = cluster_node_id(c, id);
  for (const std::string_view word : {"id", name.c_str(), "port"})
    c.reply.bulk(word);
  c.reply.integer(node.address.port);
  const auto* host = node.address.host.c_str();
  const auto* role = node.master == nobody ? "master" : "replica";
  for (const std::string_view word : {"ip", host, "endpoint", host, "role", role, "replication-offset"})
    c.reply.bulk(word);
  c.reply.integer(0);
  c.reply.bulk("health");
  c.reply.bulk(node.is_up ? "online" : "fail");
}

void cluster_shards(node_call& c) {
  const auto masters = c.node.slots.replicas_of(nobody, true);
  c.reply.array(masters.size());
  for (const auto& [id, master] : masters) {
    const auto ranges = ranges_of(c, id);
    c.reply.map(2);
    c.reply.bulk("slots");
    c.reply.array(2 * ranges.size());
    for (const auto& each : ranges) {
      c.reply.integer(each.first);
      c.reply.integer(each.last);
    }
    const auto replicas = c.node.slots.replicas_of(id, true);
    c.reply.bulk("nodes");
    c.reply.array(1 + replicas.size());
    write_shard_node(c, id, master);
    for (const auto& [other, replica] : replicas)
      write_shard_node(c, other, replica);
  }
}

std::string node_line(const node_call& c, peer_id id, const slot_map::node& node) {
  const auto* member = c.node.members.find(id);
  const auto link = member != nullptr ? parse_endpoint(member->address) : std::nullopt;
  const bool is_master = node.master == nobody;
  auto line = fmt::format("{} {}:{}@{} {}{}{} {} 0 0 {} {}", cluster_node_id(c, id), node.address.host,
                          node.address.port, link ? link->port : 0, id.value() == c.node.home.node ? "myself," : "",
                          is_master ? "master" : "slave", node.is_up ? "" : ",fail",
                          is_master ? "-" : cluster_node_id(c, node.master), node_epoch(c, id),
                          node.is_up ? "connected" : "disconnected");
  for (const auto& each : ranges_of(c, id))
    line += fmt::format(" {}-{}", each.first, each.last);
  return line;
}

void cluster_nodes(node_call& c) {
  std::string text;
  for (const auto& [id, node] : c.node.slots.nodes())
    text += node_line(c, id, node) + '\n';
  c.reply.verbatim(text);
}

void cluster_replicas(node_call& c) {
  const auto& nodes = c.node.slots.nodes();
  const auto found =
      std::ranges::find_if(nodes, [&](const auto& each) { return cluster_node_id(c, each.first) == c[2]; });
  if (found == nodes.end())
    return c.error_about("ERR Unknown node ", c[2]);
  if (found->second.master != nobody)
    return c.reply.error("ERR The specified node is not a master");
  const auto replicas = c.node.slots.replicas_of(found->first, true);
  c.reply.array(replicas.size());
  for (const auto& [id, node] : replicas)
    c.reply.bulk(node_line(c, id, node));
}

// The state stays `ok` during an election, and while any group serves, so that clients still connect.
void cluster_info(node_call& c) {
  const auto& nodes = c.node.slots.nodes();
  const auto masters =
      std::ranges::count_if(nodes, [&](const auto& each) { return !ranges_of(c, each.first).empty(); });
  const auto down = c.node.slots.down_slots();
  c.reply.verbatim(fmt::format("cluster_state:{}\r\ncluster_slots_assigned:{}\r\ncluster_slots_ok:{}\r\n"
                               "cluster_slots_pfail:0\r\ncluster_slots_fail:{}\r\ncluster_known_nodes:{}\r\n"
                               "cluster_size:{}\r\ncluster_current_epoch:{}\r\ncluster_my_epoch:{}\r\n",
                               c.node.slots.is_down_since(c.node.now - c.node.client_deadline) ? "fail" : "ok",
                               slot_count, slot_count - down, down, nodes.size(), masters, c.node.slots.epoch(),
                               node_epoch(c, peer_id{c.node.home.node})));
}

void cluster_shard_id(node_call& c) {
  c.reply.bulk(cluster_node_id(c, c.node.shards ? peer_id{c.node.home.node} : nobody));
}

void cluster_my_id(node_call& c) {
  c.reply.bulk(cluster_node_id(c, peer_id{c.node.home.node}));
}

void cluster_key_slot(node_call& c) {
  if (!c.node.shards && !c.client.who.origin.is_cluster_client)
    return c.reply.error(cluster_disabled);
  c.reply.integer(slot_of(c[2]));
}

void cluster_help(node_call& c) {
  static constexpr std::string_view lines[] = {
      "INFO",
      "    Return the size of the cluster.",
      "KEYSLOT <key>",
      "    Return the hash slot of <key>.",
      "MYID | MYSHARDID",
      "    Return this node's id, or the one that it shares with its master and replicas.",
      "REPLICAS <node-id>",
      "    Return the replicas of a master. Only an unsharded cluster lists any.",
      "NODES | SHARDS | SLOTS",
      "    Return the slots that each node leads. To move them, see troupe shard --help.",
  };
  commands::reply_help(c.reply, "CLUSTER", lines);
}

void accept_mode(node_call& c) {
  if (!c.is(0, "asking"))
    c.client.reads_replicas = c.is(0, "readonly");
  c.reply.ok();
}

// clang-format off
constexpr commands::command cluster_rows[] = {
    {.name = "asking", .arity = 1, .flags = fast, .run = for_cluster_clients<accept_mode>,
     .acl_add = category("connection"), .summary = "Return OK: no node sends ASK"},
    {.name = "cluster", .arity = -2, .summary = "Show which node leads which slots"},
    {.name = "cluster|help", .arity = 2, .flags = loading | stale, .run = for_cluster_clients<cluster_help>},
    {.name = "cluster|info", .arity = 2, .flags = stale | harmless, .run = for_cluster_clients<cluster_info>,
     .tips = varying},
    {.name = "cluster|keyslot", .arity = 3, .flags = stale | harmless, .run = cluster_key_slot},
    {.name = "cluster|myid", .arity = 2, .flags = stale | harmless, .run = for_cluster_clients<cluster_my_id>},
    {.name = "cluster|myshardid", .arity = 2, .flags = stale | harmless, .run = for_cluster_clients<cluster_shard_id>,
     .tips = varying},
    {.name = "cluster|nodes", .arity = 2, .flags = stale | harmless, .run = for_cluster_clients<cluster_nodes>,
     .tips = varying},
    {.name = "cluster|replicas", .arity = 3, .flags = admin | stale | harmless,
     .run = for_cluster_clients<cluster_replicas>, .tips = varying},
    {.name = "cluster|shards", .arity = 2, .flags = stale | harmless, .run = for_cluster_clients<cluster_shards>,
     .tips = varying},
    {.name = "cluster|slaves", .arity = 3, .flags = admin | stale | harmless,
     .run = for_cluster_clients<cluster_replicas>, .tips = varying},
    {.name = "cluster|slots", .arity = 2, .flags = stale | harmless, .run = for_cluster_clients<cluster_slots>,
     .tips = varying},
    {.name = "readonly", .arity = 1, .flags = loading | stale | fast, .run = for_cluster_clients<accept_mode>,
     .acl_add = category("connection"), .summary = "Let a replica serve reads, which stay linearizable"},
    {.name = "readwrite", .arity = 1, .flags = loading | stale | fast, .run = for_cluster_clients<accept_mode>,
     .acl_add = category("connection"), .summary = "End READONLY"},
};
// clang-format on

} // namespace

const command_group cluster_commands{"server", cluster_rows};

} // namespace troupe::resp
