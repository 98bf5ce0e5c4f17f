// CLUSTER, READONLY, READWRITE and ASKING. Only a sharded node has these rows, and `--client` serves only KEYSLOT.
#include "app/admin/node_call.hpp"

#include <spdlog/fmt/fmt.h>

namespace troupe::resp {

namespace {

template <void (*handler)(node_call&)>
void for_cluster_clients(node_call& c) {
  if (c.client.who.origin.is_cluster_client)
    handler(c);
  else
    c.reply.error("ERR This instance has cluster support disabled");
}

/// Returns 40 hexadecimal digits that outlast restarts. redis-cli shows only the first eight.
std::string cluster_node_id(const node_call& c, peer_id id) {
  return fmt::format("{:08x}{:016x}{:016x}", id.value() & 0xffffffffU, c.node.members.cluster_id, id.value());
}

/// Rises with each election, as Redis's epoch does.
std::uint64_t cluster_epoch(const node_call& c) {
  std::uint64_t sum = 0;
  if (const auto& view = c.node.shards->view) {
    sum = view->map->last_move;
    for (const auto& [group, known] : view->leaders)
      sum += known.term.value();
  }
  return sum;
}

std::vector<slot_map::range> ranges_of(const node_call& c, peer_id master) {
  auto ranges = c.node.shards->slots.ranges();
  std::erase_if(ranges, [&](const auto& each) { return each.master != master; });
  return ranges;
}

void cluster_slots(node_call& c) {
  const auto& slots = c.node.shards->slots;
  const auto ranges = slots.ranges();
  c.reply.array(ranges.size());
  for (const auto& each : ranges) {
    const auto& address = slots.addresses().at(each.master);
    c.reply.array(3);
    c.reply.integer(each.first);
    c.reply.integer(each.last);
    c.reply.array(4);
    c.reply.bulk(address.host);
    c.reply.integer(address.port);
    c.reply.bulk(cluster_node_id(c, each.master));
    c.reply.map(0);
  }
}

void cluster_shards(node_call& c) {
  const auto& addresses = c.node.shards->slots.addresses();
  c.reply.array(addresses.size());
  for (const auto& [id, address] : addresses) {
    const auto ranges = ranges_of(c, id);
    c.reply.map(2);
    c.reply.bulk("slots");
    c.reply.array(2 * ranges.size());
    for (const auto& each : ranges) {
      c.reply.integer(each.first);
      c.reply.integer(each.last);
    }
    c.reply.bulk("nodes");
    c.reply.array(1);
    c.reply.map(7);
    const auto name = cluster_node_id(c, id);
    for (const std::string_view word : {"id", name.c_str(), "port"})
      c.reply.bulk(word);
    c.reply.integer(address.port);
    for (const std::string_view word :
         {"ip", address.host.c_str(), "endpoint", address.host.c_str(), "role", "master", "replication-offset"})
      c.reply.bulk(word);
    c.reply.integer(0);
    c.reply.bulk("health");
    c.reply.bulk("online");
  }
}

void cluster_nodes(node_call& c) {
  std::string text;
  for (const auto& [id, address] : c.node.shards->slots.addresses()) {
    const auto* member = c.node.members.find(id);
    const auto link = member != nullptr ? parse_endpoint(member->address) : std::nullopt;
    text += fmt::format("{} {}:{}@{} {}master - 0 0 {} connected", cluster_node_id(c, id), address.host, address.port,
                        link ? link->port : 0, id.value() == c.node.home.node ? "myself," : "", id.value());
    for (const auto& each : ranges_of(c, id))
      text += fmt::format(" {}-{}", each.first, each.last);
    text += '\n';
  }
  c.reply.verbatim(text);
}

// The state stays `ok` while a group is down, so that clients still connect.
void cluster_info(node_call& c) {
  const auto& addresses = c.node.shards->slots.addresses();
  const auto masters =
      std::ranges::count_if(addresses, [&](const auto& each) { return !ranges_of(c, each.first).empty(); });
  c.reply.verbatim(fmt::format("cluster_state:ok\r\ncluster_slots_assigned:{0}\r\ncluster_slots_ok:{0}\r\n"
                               "cluster_slots_pfail:0\r\ncluster_slots_fail:0\r\ncluster_known_nodes:{1}\r\n"
                               "cluster_size:{2}\r\ncluster_current_epoch:{3}\r\ncluster_my_epoch:{4}\r\n",
                               slot_count, addresses.size(), masters, cluster_epoch(c), c.node.home.node));
}

void cluster_my_id(node_call& c) {
  c.reply.bulk(cluster_node_id(c, peer_id{c.node.home.node}));
}

void cluster_key_slot(node_call& c) {
  c.reply.integer(slot_of(c[2]));
}

void cluster_help(node_call& c) {
  static constexpr std::string_view lines[] = {
      "INFO",
      "    Return the size of the cluster.",
      "KEYSLOT <key>",
      "    Return the hash slot of <key>.",
      "MYID",
      "    Return this node's id.",
      "NODES | SHARDS | SLOTS",
      "    Return the slots that each node leads. To move them, see troupe shard --help.",
  };
  commands::reply_help(c.reply, "CLUSTER", lines);
}

void accept_mode(node_call& c) {
  c.reply.ok();
}

// clang-format off
constexpr commands::command cluster_rows[] = {
    {.name = "asking", .arity = 1, .flags = fast, .run = for_cluster_clients<accept_mode>,
     .acl_add = category("connection"), .summary = "Return OK: no node sends ASK"},
    {.name = "cluster", .arity = -2, .summary = "Show which node leads which slots"},
    {.name = "cluster|help", .arity = 2, .flags = loading | stale, .run = for_cluster_clients<cluster_help>},
    {.name = "cluster|info", .arity = 2, .flags = stale | harmless, .run = for_cluster_clients<cluster_info>},
    {.name = "cluster|keyslot", .arity = 3, .flags = stale | harmless, .run = cluster_key_slot},
    {.name = "cluster|myid", .arity = 2, .flags = stale | harmless, .run = for_cluster_clients<cluster_my_id>},
    {.name = "cluster|nodes", .arity = 2, .flags = stale | harmless, .run = for_cluster_clients<cluster_nodes>},
    {.name = "cluster|shards", .arity = 2, .flags = stale | harmless, .run = for_cluster_clients<cluster_shards>},
    {.name = "cluster|slots", .arity = 2, .flags = stale | harmless, .run = for_cluster_clients<cluster_slots>},
    {.name = "readonly", .arity = 1, .flags = loading | stale | fast, .run = for_cluster_clients<accept_mode>,
     .acl_add = category("connection"), .summary = "Return OK: there are no replicas to read from"},
    {.name = "readwrite", .arity = 1, .flags = loading | stale | fast, .run = for_cluster_clients<accept_mode>,
     .acl_add = category("connection"), .summary = "Return OK"},
};
// clang-format on

} // namespace

const command_group cluster_commands{"server", cluster_rows};

} // namespace troupe::resp
