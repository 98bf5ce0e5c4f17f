// TROUPE MEMBER, JOIN, SHARD, TRANSFER and WAIT, and RedisRaft's RAFT.NODE and RAFT.CLUSTER.
#include "actors/link/endpoint.hpp"
#include "actors/tls/secrets.hpp"
#include "app/connection/connection_call.hpp"
#include "app/connection/node_execution.hpp"
#include "app/health/shard_status.hpp"
#include "messages/phrases.hpp"

#include <algorithm>
#include <array>
#include <charconv>

namespace troupe::resp {

namespace {

/// Returns OK, a ticket or a configuration's number, or an error that begins with `ERR not done:` or `UNCERTAIN
/// unknown:`.
std::string member_reply(const change_result& result) {
  if (result.what == change_result::kind::not_done)
    return error_reply(phrases::not_done + result.why);
  if (result.what == change_result::kind::unknown)
    return error_reply("UNCERTAIN unknown: " + result.why + "; it is safe to send the command again");
  std::string text;
  if (!result.ticket.empty())
    reply::append_bulk(text, result.ticket);
  return text.empty() ? std::string{reply::ok} : text;
}

std::string not_done(std::string why) {
  return member_reply({change_result::kind::not_done, std::move(why)});
}

class pending_member_change final : public pending_command {
public:
  output step(const event& what, connection_state&) override {
    const auto* changed = std::get_if<members_changed>(&what);
    return changed != nullptr ? output{.is_done = true, .reply = member_reply(changed->result)} : output{};
  }
};

/// Returns `nobody` if `word` is no id.
peer_id id_in(std::string_view word) {
  std::uint64_t id = 0;
  return std::from_chars(word.begin(), word.end(), id).ptr == word.end() ? peer_id{id} : nobody;
}

dispatch_result reply_at_once(const connection_call& c, std::string_view text) {
  c.connection.requests.reply_to(c, text);
  return dispatch_result::done();
}

dispatch_result ask_peer(const connection_call& c, prepared_change change) {
  auto& connection = c.connection;
  if (!connection.requests.is_idle())
    return dispatch_result::postponed();
  if (!connection.node.has_peer)
    return c.reject(refusal_text(refusal::stopped, true));
  connection.actions.emplace_back(client_action::change_members{std::make_shared<prepared_change>(std::move(change))});
  connection.requests.reserve(c);
  return dispatch_result::awaiting(std::make_unique<pending_member_change>());
}

/// Returns whether `address` is where this node serves clients. It does not know that of the other members.
bool is_own_client_address(const connection_state& connection, std::string_view address) {
  const auto given = parse_endpoint(std::string{address});
  const auto own = parse_endpoint(connection.client.who.local_address);
  if (!given || !own || given->port != own->port)
    return false;
  if (own->host != "0.0.0.0" && own->host != "::")
    return given->host == own->host;
  const auto* self = connection.node.members.find(peer_id{connection.node.home.node});
  return self != nullptr && parse_endpoint(self->address).value_or(endpoint{}).host == given->host;
}

/// `given` begins with the action.
dispatch_result change_member(const connection_call& c, command_words given) {
  using kind = member_change::kind;
  constexpr std::array actions{"add", "remove", "promote", "replace", "move"};
  const auto* found = std::ranges::find_if(actions, [&](const auto* each) { return is_word(given[0], each); });
  const auto what = static_cast<kind>(found - actions.begin());
  const bool invites = what == kind::add || what == kind::replace;
  const bool stays_learner = invites && is_word(given.back(), "learner");
  const auto count = given.size() - (stays_learner ? 1 : 0);
  if (found == actions.end() || count < 2 || count > (invites || what == kind::move ? 3 : 2))
    return reply_at_once(c, not_done("TROUPE MEMBER does not take these words; see TROUPE HELP"));
  if (count == 3 && is_own_client_address(c.connection, given[2]))
    return reply_at_once(c,
                         not_done(std::string{given[2]}
                                  + " is this node's address for clients; give an address for --listen, with a port of "
                                    "its own"));
  auto change = prepare({what, id_in(given[1]), std::string{count == 3 ? given[2] : ""}, stays_learner},
                        c.connection.node.may_have_remote_members);
  return change.wrong.empty() ? ask_peer(c, std::move(change)) : reply_at_once(c, not_done(change.wrong));
}

std::string member_list(const membership& present, bool resp3) {
  std::string text;
  commands::reply_writer reply{text, resp3};
  reply.array(present.members.size());
  for (const auto& each : present.listed()) {
    reply.array(4);
    reply.bulk(std::to_string(each.id.value()));
    reply.bulk(name_of(each.role));
    reply.bulk(each.address);
    reply.bulk(each.disk == uuid{} ? "" : to_string(each.disk));
  }
  return text;
}

std::string id_list(const std::vector<peer_id>& ids, bool resp3) {
  std::string text;
  commands::reply_writer reply{text, resp3};
  reply.array(ids.size());
  for (const auto id : ids)
    reply.bulk(std::to_string(id.value()));
  return text;
}

dispatch_result troupe_member(connection_call& c) {
  if (c.size() == 3 && c.is(2, "peers"))
    return reply_at_once(c, id_list(c.connection.node.listed_peers, c.connection.client.resp3));
  if (c.size() == 3 && c.is(2, "list"))
    return reply_at_once(c, member_list(c.connection.node.members, c.connection.client.resp3));
  return change_member(c, c.arguments.subspan(2));
}

/// Returns whether a new member without any login would refuse to serve. This node's last report may be outdated.
bool would_be_only_open_member(const node_state& node) {
  auto all = node.logins;
  auto& own = all[peer_id{node.home.node}];
  own.state = node.access.state_of_default(node.requirepass());
  return own.goes_by_own_settings() && is_open_beside_all({.state = login_state::no_password}, all);
}

/// The ticket's secret is the permission, so the row has `no_auth`. With OPEN, the new member would ask for no login.
dispatch_result troupe_join(connection_call& c) {
  if (c.size() > 5 || (c.size() == 5 && !c.is(4, "open")))
    return c.error(syntax_error);
  const auto* invited = c.connection.node.members.find(id_in(c[2]));
  const bool has_ticket = invited != nullptr && tls::is_same_hash(invited->ticket_hash, tls::hash_of(c[3]));
  if (c.size() == 5 && has_ticket && would_be_only_open_member(c.connection.node))
    return c.error("NOAUTH " + std::string{open_member_refusal});
  return ask_peer(
      c, {{change_request::kind::check_ticket, id_in(c[2]), {}, false, tls::hash_of(c[3])}, std::string{c[3]}});
}

dispatch_result troupe_wait(connection_call& c) {
  if (const auto& node = c.connection.node; node.shards && node.waits_for.empty())
    if (const auto why = why_groups_lag(node.shards->view.get(), node.members); !why.empty())
      return reply_at_once(c, not_done(why));
  return ask_peer(c, {{change_request::kind::catch_up}});
}

/// Returns why the leader cannot hand over to `to`, or to anybody if that is `nobody`. Empty if it can.
std::string why_no_handover(const peer_state& of, peer_id to) {
  if (of.leader == nobody)
    return std::string{refusal_text(refusal::no_leader, true)};
  if (to == of.leader)
    return "ERR " + node_name(to) + " leads already";
  const auto is_learner = [&](peer_id id) {
    return std::any_of(of.members.begin(), of.members.end(),
                       [&](const auto& each) { return each.id == id && each.role != member_role::voter; });
  };
  if (is_learner(to))
    return "ERR " + node_name(to) + " is no voter; see troupe member list";
  if (!of.is_leader) // The leader checks the rest.
    return {};
  const auto is_meant = [&](const follower_state& each) { return to == nobody ? !is_learner(each.id) : each.id == to; };
  if (std::none_of(of.followers.begin(), of.followers.end(), is_meant))
    return to == nobody ? "ERR there is no other node that votes" : "ERR " + node_name(to) + " is no member";
  std::string causes;
  for (const auto& each : of.followers) {
    if (!is_meant(each))
      continue;
    if (each.connected && each.has_say)
      return {};
    causes += node_name(each.id) + (each.connected ? " cannot lead until its log is repaired" : phrases::not_connected)
        + "; ";
  }
  return "ERR " + causes + "nothing was done";
}

/// TROUPE TRANSFER GROUP NUMBER [ID], and TROUPE TRANSFER FROM ID. Replies once the order is on its way.
dispatch_result transfer_groups(connection_call& c) {
  const bool is_of_node = c.is(2, "from");
  const auto number = c.size() > 3 ? id_in(c[3]).value() : 0;
  const auto to = c.size() > 4 ? id_in(c[4]) : nobody;
  if (number == 0 || c.size() > (is_of_node ? 4U : 5U) || (c.size() == 5 && to == nobody)
      || (!is_of_node && number > ~std::uint32_t{}))
    return reply_at_once(c, not_done("TROUPE TRANSFER takes [ID], GROUP NUMBER [ID], or FROM ID"));
  const auto& shards = c.connection.node.shards;
  if (!shards)
    return reply_at_once(c, not_done("this cluster is not sharded, so it has one leader; name no group or node"));
  if (!shards->view)
    return reply_at_once(c, not_done(std::string{"this node is starting"} + phrases::try_again + " in a moment"));
  const auto group = is_of_node ? no_group : group_id{static_cast<std::uint32_t>(number)};
  const sharding::transfer_order order{group, is_of_node ? peer_id{number} : shards->view->leader_of(group), to};
  if (auto why = why_no_transfer(*shards->view, order); !why.empty())
    return reply_at_once(c, not_done(std::move(why)));
  c.connection.actions.emplace_back(client_action::hand_over{order});
  return reply_at_once(c, reply::ok);
}

/// Replies once the handover has begun. The peer treats it like a change of members.
dispatch_result troupe_transfer(connection_call& c) {
  if (c.size() > 2 && (c.is(2, "group") || c.is(2, "from")))
    return transfer_groups(c);
  const auto to = c.size() > 2 ? id_in(c[2]) : nobody;
  if (c.size() > 2 && to == nobody)
    return reply_at_once(c, error_reply("ERR TROUPE TRANSFER takes the id of a member, or none for any that can lead"));
  if (!c.connection.status)
    return fetch_status(c.connection);
  if (*c.connection.status == nullptr)
    return reply_at_once(c, error_reply(refusal_text(refusal::stopped, true)));
  const auto& peer = (*c.connection.status)->peer;
  if (const auto why = why_no_handover(peer, to); !why.empty())
    return reply_at_once(c, error_reply(why));
  return ask_peer(c, {{.what = change_request::kind::transfer, .id = to, .begun_with = peer.term.value()}});
}

/// Replies once the change is committed. The shards move afterwards.
dispatch_result troupe_shard(connection_call& c) {
  shard_change change;
  std::vector<std::uint32_t> numbers;
  for (const auto word : c.arguments.subspan(3))
    if (is_word(word, "dryrun"))
      change.is_dry_run = true;
    else if (is_word(word, "accept-loss") && c.is(2, "repair"))
      change.accepts_loss = true;
    else if (const auto read = std::from_chars(word.begin(), word.end(), numbers.emplace_back());
             read.ec != std::errc{} || read.ptr != word.end())
      return reply_at_once(c, not_done("nodes, shards and groups are whole numbers"));
  if (c.is(2, "move") && numbers.size() == 2) {
    change.what = shard_change::kind::move;
    change.groups = {group_id{numbers[1]}};
    change.shard = numbers[0];
  } else if (c.is(2, "repair") && numbers.size() == 1) {
    change.what = shard_change::kind::repair;
    change.groups = {group_id{numbers[0]}};
  } else if (c.is(2, "rebalance") || c.is(2, "drain")) {
    change.what = c.is(2, "drain") ? shard_change::kind::drain : shard_change::kind::rebalance;
    for (const auto each : numbers)
      change.nodes.emplace_back(each);
  } else {
    return reply_at_once(c,
                         not_done("TROUPE SHARD takes REBALANCE [DRYRUN] [NODE ...], DRAIN NODE ..., REPAIR GROUP "
                                  "[ACCEPT-LOSS], or MOVE SHARD GROUP"));
  }
  if (!c.connection.requests.is_idle())
    return dispatch_result::postponed();
  c.connection.actions.emplace_back(client_action::change_shards{std::move(change)});
  c.connection.requests.reserve(c);
  return dispatch_result::awaiting(std::make_unique<pending_member_change>());
}

dispatch_result raft_node(connection_call& c) {
  return change_member(c, c.arguments.subspan(1));
}

void raft_cluster_init(node_call& c) {
  if (c.size() > 2)
    return c.reply.raw(not_done("the first start has founded this cluster, and its id cannot be chosen"));
  c.reply.status("OK " + std::to_string(c.node.members.cluster_id));
}

void raft_cluster_join(node_call& c) {
  c.reply.raw(
      not_done("this node has a cluster; get a ticket with RAFT.NODE ADD at the other one, and start a node with "
               "--ticket on a new directory"));
}

void raft_help(node_call& c) {
  c.reply.raw("*3\r\n+RAFT.CLUSTER INIT\r\n+RAFT.NODE ADD ID HOST:PORT\r\n+RAFT.NODE REMOVE ID\r\n");
}

// clang-format off
constexpr commands::command member_rows[] = {
    {.name = "raft.cluster", .arity = -2, .flags = loading | stale,
     .summary = "For users of RedisRaft: the cluster's id"},
    {.name = "raft.cluster|help", .arity = 2, .flags = loading | stale | alone, .run = raft_help},
    {.name = "raft.cluster|init", .arity = -2, .flags = admin | audited | alone, .run = raft_cluster_init},
    {.name = "raft.cluster|join", .arity = -3, .flags = admin | audited | alone, .run = raft_cluster_join},
    {.name = "raft.node", .arity = -2, .flags = loading | stale,
     .summary = "For users of RedisRaft: add or remove a member"},
    {.name = "raft.node|add", .arity = 4, .flags = admin | audited | alone, .run = raft_node},
    {.name = "raft.node|help", .arity = 2, .flags = loading | stale | alone, .run = raft_help},
    {.name = "raft.node|remove", .arity = 3, .flags = admin | audited | alone, .run = raft_node},
    {.name = "troupe|join", .arity = -4, .flags = loading | stale | no_auth | alone, .run = troupe_join},
    {.name = "troupe|member", .arity = -3, .flags = admin | audited | alone, .run = troupe_member},
    {.name = "troupe|transfer", .arity = -2, .flags = admin | audited | alone, .run = troupe_transfer},
    {.name = "troupe|wait", .arity = 2, .flags = loading | stale | alone, .run = troupe_wait},
};
constexpr commands::command shard_rows[] = {
    {.name = "troupe|shard", .arity = -3, .flags = admin | audited | alone, .run = troupe_shard},
};
// clang-format on

} // namespace

const command_group member_commands{"server", member_rows};
const command_group shard_commands{"server", shard_rows};

} // namespace troupe::resp
