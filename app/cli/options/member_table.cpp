// The settings of `troupe member` and `troupe shard`, and what a ticket sets of `troupe node`.
#include "app/cli/options/checks.hpp"
#include "app/cli/options/security_tables.hpp"
#include "app/cli/options/shown.hpp"
#include "app/cli/options/value_kinds.hpp"
#include "app/protocol/slots.hpp"
#include "messages/shard_map.hpp"

#include <algorithm>

namespace troupe {

namespace {

using namespace std::chrono_literals;

member_settings& member_of(program_options& options) {
  return std::get<member_settings>(options);
}

setting as_operand(setting base, bool is_required) {
  base.is_operand = true;
  base.required = is_required;
  return base;
}

auto& value_of(auto& values, std::string_view name) {
  return *std::find_if(values.begin(), values.end(), [&](const auto& each) { return each.of->name == name; });
}

} // namespace

std::vector<setting> member_table() {
  const std::string section = "Settings (the first three may stand without their flags)";
  std::vector<setting> table;
  table.push_back(as_operand(
      a_choice(named("action", section, "What to do."), {"list", "add", "remove", "promote", "replace", "move"}, "",
               [](program_options& options, std::string_view word) { member_of(options).action = word; }),
      true));
  table.push_back(as_operand(a_count(named("id", section, "The member. Only the command line can give it."),
                                     std::nullopt, 1, ~std::uint64_t{0},
                                     [](program_options& options) -> std::uint64_t& { return member_of(options).id; }),
                             false));
  table.push_back(as_operand(
      an_endpoint(named("address", section, "Where other nodes reach it. That is not its address for clients."), 1,
                  [](program_options& options) -> endpoint& { return member_of(options).address; }),
      false));
  table.push_back(
      node_addresses(section, [](program_options& options) -> endpoint_list& { return member_of(options).at; }));
  table.push_back(a_toggle(named("learner", section, "add, replace: it gets no vote until promote."),
                           [](program_options& options) -> bool& { return member_of(options).stays_learner; }));
  table.push_back(a_file(
      named("ticket", section, "add, replace: a new file for the ticket, which only you may read. By default stdout."),
      "node-4.ticket", [](program_options& options, std::string_view path) { member_of(options).ticket_file = path; }));
  table.push_back(an_output<member_settings>(section, "list: how to print it."));
  table.push_back(a_duration(named("timeout", section, "How long to wait for the answer."), 30s, 1ms, 600s,
                             [](program_options& options) -> duration& { return member_of(options).timeout; }));
  add_server_access(table);
  return table;
}

std::vector<std::string> validate(const member_settings& member, const std::vector<resolved_value>& values) {
  const auto& action = member.action;
  const bool invites = action == "add" || action == "replace";
  std::vector<std::string> wrong;
  // TROUPE_ID may be set for the node on this machine, and must not name whom to remove.
  const auto check = [&](const std::string& name, bool is_taken, bool is_needed) {
    const auto& value = value_of(values, name);
    if (value.from == source::flag && !is_taken)
      wrong.push_back("--" + name + ": troupe member " + action + " does not take it");
    if (value.from != source::flag && is_needed)
      wrong.push_back(name + ": not set; give --" + name + ' ' + value.of->value_name);
  };
  check("id", action != "list", action != "list");
  check("address", invites || action == "move", action == "add" || action == "move");
  check("learner", invites, false);
  check("ticket", invites, false);
  check("output", action == "list", false);
  return wrong;
}

std::vector<setting> shard_table() {
  const std::string section = "Settings (the first three may stand without their flags)";
  const auto own = [](program_options& options) -> shard_settings& { return std::get<shard_settings>(options); };
  std::vector<setting> table;
  table.push_back(
      as_operand(a_choice(named("action", section, "What to do."), {"status", "rebalance", "move", "repair"}, "",
                          [own](program_options& options, std::string_view word) { own(options).action = word; }),
                 true));
  table.push_back(as_operand(
      a_count(named("shard", section, "move: the shard, which is a key's CLUSTER KEYSLOT divided by 64."), std::nullopt,
              0, shard_count - 1, [own](program_options& options) -> std::uint64_t& { return own(options).shard; }),
      false));
  table.back().skipped_by = "repair";
  table.push_back(as_operand(a_count(named("group", section, "move: the group that is to hold it. repair: the group."),
                                     std::nullopt, 1, ~std::uint32_t{},
                                     [own](program_options& options) -> std::uint64_t& { return own(options).group; }),
                             false));
  table.push_back(
      node_addresses(section, [own](program_options& options) -> endpoint_list& { return own(options).at; }));
  table.push_back(a_toggle(named("dry-run", section, "rebalance: show what would move, and change nothing."),
                           [own](program_options& options) -> bool& { return own(options).is_dry_run; }));
  table.push_back(a_toggle(named("accept-loss", section, "repair: go on, though acknowledged writes may be lost."),
                           [own](program_options& options) -> bool& { return own(options).accepts_loss; }));
  table.push_back(an_output<shard_settings>(section, "status and --dry-run: how to print it."));
  table.push_back(
      a_duration(named("timeout", section, "How long to wait for an answer, and for the next shard to arrive."), 120s,
                 1ms, 600s, [own](program_options& options) -> duration& { return own(options).timeout; }));
  add_server_access(table);
  return table;
}

std::vector<std::string> validate(const shard_settings& shard, const std::vector<resolved_value>& values) {
  std::vector<std::string> wrong;
  const bool repairs = shard.action == "repair";
  const auto check = [&](const std::string& name, bool is_needed) {
    if (const bool is_given = value_of(values, name).from == source::flag; is_given != is_needed)
      wrong.push_back(is_given
                          ? "--" + name + ": troupe shard " + shard.action + " does not take it"
                          : name + ": not set; usage: troupe shard " + (repairs ? "repair" : "move SHARD") + " GROUP");
  };
  check("shard", shard.action == "move");
  check("group", shard.action == "move" || repairs);
  if (shard.accepts_loss && !repairs)
    check("accept-loss", false);
  if (shard.accepts_loss && value_of(values, "accept-loss").from != source::flag)
    wrong.emplace_back("accept-loss: only the command line can give it");
  if (shard.is_dry_run && shard.action != "rebalance")
    wrong.push_back("--dry-run: troupe shard " + shard.action + " does not take it"
                    + (repairs ? "; without --accept-loss it only says what may be lost" : ""));
  return wrong;
}

std::vector<std::string> choose_target(restore_settings& restore, const std::vector<resolved_value>& values) {
  const auto at = value_of(values, "at").from;
  const auto data = value_of(values, "data").from;
  if (at == data)
    return {std::string{at == source::none ? "at: not set" : "at: stands beside data"}
            + "; give --at HOST:PORT for a running cluster, or --data DIR for a new one"};
  if (!restore.shards.empty() && at > data)
    return {"--shards goes with --at: a new cluster takes all keys"};
  restore.keys_only = restore.keys_only || !restore.shards.empty();
  restore.users = restore.users || restore.users_only;
  if (restore.users && restore.keys_only)
    return {"users: stands beside keys-only or shards, which leave the users out; give one of the two"};
  if (restore.users_only && at > data)
    return {"--users-only goes with --at: a new cluster takes all keys"};
  if (at < data)
    restore.data_directories.clear();
  return {};
}

problem complete_by_ticket(node_settings& node, std::vector<resolved_value>& values, const surroundings& world) {
  const auto& file = value_of(values, "ticket");
  if (file.from == source::none)
    return node.join.host.empty() ? problem{} : "join: it needs --ticket FILE; troupe member add gives one";
  const auto place = "ticket: " + shown(file.text) + " (" + file.source_words() + ") ";
  const auto contents = world.read_file(file.text);
  if (contents.wrong)
    return place + "cannot be read: " + *contents.wrong
        + "; give the file to the node's user. A node that has joined can do with --id, --cluster and --peers of all "
          "members instead";
  node.ticket = parse_ticket(contents.text);
  if (!node.ticket)
    return place
        + "is no ticket, or is damaged; copy it again, or get a new one with troupe member add. A node that "
          "has joined can do with --id, --cluster and --peers of all members instead";
  const auto& ticket = *node.ticket;
  const auto fill = [&](std::string_view name, const std::string& text) {
    auto& value = value_of(values, name);
    if (value.from < source::fallback)
      return false;
    value.from = source::fallback;
    value.text = text;
    return true;
  };
  const auto id = std::to_string(ticket.id.value());
  const auto cluster = name_without_shards(ticket.cluster);
  if ((!fill("id", id) && node.id != ticket.id) || (!fill("cluster", cluster) && node.cluster != cluster))
    return place + "is for node " + id + " of the cluster " + cluster + "; leave --id and --cluster out";
  if (node.is_sharded && cluster == ticket.cluster)
    return place + "is for a cluster that is not sharded; leave --sharded out";
  node.id = ticket.id;
  node.cluster = cluster;
  node.is_sharded = cluster != ticket.cluster;
  if (const auto& address = ticket.members.find(ticket.id)->address; fill("peers", id + '=' + address))
    node.peers = {{ticket.id, parse_endpoint(address).value_or(endpoint{})}};
  return std::nullopt;
}

} // namespace troupe
