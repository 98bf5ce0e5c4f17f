// CLIENT: shows and controls the connections of this node.
#include "app/admin/node_call.hpp"
#include "app/node/client_reports.hpp"
#include "app/protocol/integer.hpp"
#include "app/store/change_reports.hpp"
#include "app/store/execute.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <limits>
#include <utility>
#include <vector>

namespace troupe::resp {

namespace {

constexpr std::string_view bad_name = "ERR Client names cannot contain spaces, newlines or special characters.";

constexpr std::string_view client_help_lines[] = {
    "CACHING (YES|NO)",
    "    Track the keys of the next command, or not (see TRACKING's OPTIN and OPTOUT).",
    "GETNAME",
    "    Return the name of the current connection.",
    "GETREDIR",
    "    Return the client that is told of changes instead; 0: none, -1: tracking is off.",
    "ID",
    "    Return the ID of the current connection.",
    "INFO",
    "    Return information about the current client connection.",
    "KILL <ip:port>",
    "    Kill connection made from <ip:port>.",
    "KILL <option> <value> [<option> <value> [...]]",
    "    Kill connections. Options are:",
    "    * ADDR <ip:port>, LADDR <ip:port>, ID <client-id>, USER <username>",
    "    * TYPE (NORMAL|MASTER|REPLICA|PUBSUB)",
    "    * SKIPME (YES|NO)",
    "      Skip killing current connection (default: yes).",
    "    USER, alone or with SKIPME, reaches all nodes. The reply counts the connections of this node.",
    "LIST [TYPE (NORMAL|MASTER|REPLICA|PUBSUB)] [ID <client-id> [<client-id> ...]]",
    "    Return information about client connections of this node.",
    "NO-EVICT (ON|OFF)",
    "    Only kept and shown: any client that holds too much is closed.",
    "NO-TOUCH (ON|OFF)",
    "    While it is on, reads other than TOUCH are no use of their keys.",
    "PAUSE <timeout> [WRITE|ALL]",
    "    Suspend all, or just write, clients of this node for <timeout> milliseconds.",
    "REPLY (ON|OFF|SKIP)",
    "    Control the replies sent to the current connection.",
    "SETINFO (LIB-NAME|LIB-VER) <value>",
    "    Name the client's library, or its version.",
    "SETNAME <name>",
    "    Assign the name <name> to the current connection.",
    "TRACKING (ON|OFF) [REDIRECT <id>] [BCAST] [PREFIX <prefix> [...]]",
    "         [OPTIN] [OPTOUT] [NOLOOP]",
    "    Control server assisted client side caching.",
    "TRACKINGINFO",
    "    Report tracking status for the current connection.",
    "UNBLOCK <clientid> [TIMEOUT|ERROR]",
    "    Unblock the specified blocked client.",
    "UNPAUSE",
    "    Stop the current client pause, resuming traffic.",
};

/// Returns whether `text` is printable and has no blanks, as a field of CLIENT LIST requires.
bool is_plain(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) { return c >= '!' && c <= '~'; });
}

/// Returns a walk over the clients that `filter` may fit.
client_walk walk_for(const node_state& node, const client_filter& filter) {
  return filter.ids.empty() ? client_walk{0, node.clients.rbegin()->first}
                            : client_walk{*filter.ids.begin(), *filter.ids.rbegin()};
}

/// Passes the next clients that fit to `visit`. Returns whether none is left.
template <class Visit>
bool walk_on(const node_state& node, const client_filter& filter, client_walk& walk, Visit visit) {
  auto at = node.clients.lower_bound(walk.next);
  for (std::size_t visited = 0; at != node.clients.end() && at->first <= walk.last; ++at, ++visited) {
    if (visited == time_slice::clients_per_step) {
      walk.next = at->first;
      return false;
    }
    if (at->second->fits(filter))
      visit(*at->second);
  }
  return true;
}

void set_name(node_call& c) {
  if (c.refuses_long_name(c[2]))
    return;
  if (!is_plain(c[2]))
    return c.reply.error(bad_name);
  c.client.name = c[2];
  c.reply.ok();
}

void get_name(node_call& c) {
  if (c.client.name.empty())
    c.reply.null();
  else
    c.reply.bulk(c.client.name);
}

void set_info(node_call& c) {
  const auto is_name = c.is(2, "lib-name");
  if (!is_name && !c.is(2, "lib-ver"))
    return c.error_about("ERR Unrecognized option ", c[2]);
  if (c.refuses_long_name(c[3]))
    return;
  if (!is_plain(c[3]))
    return c.reply.error(std::string{"ERR "}
                             .append(is_name ? "lib-name" : "lib-ver")
                             .append(" cannot contain spaces, newlines or special characters."));
  (is_name ? c.client.library_name : c.client.library_version) = c[3];
  c.reply.ok();
}

void no_evict(node_call& c) {
  if (!c.is(2, "on") && !c.is(2, "off"))
    return c.reply.error(syntax_error);
  c.client.no_evict = c.is(2, "on");
  if (c.client.no_evict)
    c.actions.emplace_back(client_action::log_ignored{"CLIENT NO-EVICT"});
  c.reply.ok();
}

void no_touch(node_call& c) {
  if (!c.is(2, "on") && !c.is(2, "off"))
    return c.reply.error(syntax_error);
  c.client.no_touch = c.is(2, "on");
  if (c.client.no_touch && !has_feature(c.node.coming_level(), feature::no_touch))
    c.actions.emplace_back(client_action::log_ignored{"CLIENT NO-TOUCH below feature level 4"});
  c.reply.ok();
}

void set_reply(node_call& c) {
  auto& client = c.client;
  if (c.is(2, "on")) {
    client.is_muted = false;
    client.skip_countdown = 0;
    c.reply.ok();
  } else if (c.is(2, "off")) {
    client.is_muted = true;
  } else if (c.is(2, "skip")) {
    client.skip_countdown = client.is_muted ? 0 : 2;
  } else {
    c.reply.error(syntax_error);
  }
}

void client_list(node_call& c) {
  const auto read = read_list_filter(c.arguments.subspan(2));
  if (!read.wrong.empty())
    return c.reply.error(read.wrong);
  auto walk = c.client.walk ? *std::exchange(c.client.walk, std::nullopt) : walk_for(c.node, read.filter);
  const bool is_whole = walk_on(c.node, read.filter, walk, [&](const client_state& client) {
    walk.lines += describe_client(c.node, client) + '\n';
    c.reply.require_room(walk.lines.size());
  });
  if (is_whole)
    c.reply.verbatim(walk.lines);
  else
    c.client.walk = std::move(walk);
}

void client_info(node_call& c) {
  c.reply.verbatim(describe_client(c.node, c.client) + '\n');
}

/// Ends the next clients of this node that fit. Returns whether none is left.
bool kill_here(node_call& c, const client_filter& filter, client_walk& walk) {
  return walk_on(c.node, filter, walk, [&](client_state& client) {
    ++walk.matches;
    if (&client == &c.client) {
      walk.matches_caller = true;
    } else {
      client.is_killed = true;
      c.actions.emplace_back(client_action::kill{client.who.id});
    }
  });
}

/// Ends the command's wait for its entry. Returns why the entry has failed; empty if the user's logins have ended.
/// The caller's login outlasts its own entry, but not that of another client.
std::string finish_user_change(client_state& client) {
  const auto ended = std::move(client.user_change);
  const auto& reply = *ended->reply;
  if (auto& own = client.as; std::exchange(own.is_spared, false)) {
    if (ended->version != 0 && reply == ':' + std::to_string(own.made_at) + "\r\n")
      own.made_at = ended->version;
    --own.generation; // The connection checks its login again.
  }
  return reply.starts_with('-') ? reply.substr(1, reply.size() - 3) : "";
}

void client_kill(node_call& c) {
  const auto read = read_kill_filter(c.arguments.subspan(2), c.client.who.id, c.node.now);
  if (!read.wrong.empty())
    return c.reply.error(read.wrong);
  const auto& filter = read.filter;
  auto& walk = c.client.walk;
  if (!walk && filter.user && c.node.access.table().row_of(*filter.user) == nullptr)
    return c.error_about("ERR No such user ", *filter.user);
  if (!walk)
    walk = walk_for(c.node, filter);
  std::string failure;
  if (c.client.user_change) {
    failure = finish_user_change(c.client);
  } else if (!kill_here(c, filter, *walk)) {
    return;
  } else if (filter.is_whole_user() && !c.node.other_nodes().empty()) {
    if (has_feature(c.node.level, feature::user_kills)) {
      c.client.as.is_spared = c.client.as.user == *filter.user;
      c.client.user_change = std::make_unique<wanted_user_change>();
      c.client.user_change->entry = users::end_logins_entry(*filter.user);
      return;
    }
    failure =
        "ERR CLIENT KILL USER reaches other nodes from feature level 7 on; send it to each node, or upgrade every "
        "member, and run troupe upgrade finish";
  }
  const auto count = walk->matches;
  c.client.is_closing = c.client.is_closing || walk->matches_caller; // The client still receives this reply.
  walk.reset();
  if (!failure.empty())
    c.reply.error(failure + " (connections ended at this node: " + std::to_string(count) + ')');
  else if (c.size() > 3)
    c.reply.integer(count);
  else if (count == 0)
    c.reply.error("ERR No such client");
  else
    c.reply.ok();
}

void begin_pause(node_call& c) {
  if (c.size() > 4)
    return c.reply.error(syntax_error);
  const auto is_for_all = c.size() == 3 || c.is(3, "all");
  if (!is_for_all && !c.is(3, "write"))
    return c.reply.error("ERR CLIENT PAUSE mode must be WRITE or ALL");
  const auto time = strict_integer(c[2]);
  constexpr auto most = std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::hours{24 * 365}).count();
  if (!time)
    return c.reply.error("ERR timeout is not an integer or out of range");
  if (*time < 0)
    return c.reply.error("ERR timeout is negative");
  // As in Redis one pause does not shorten another.
  auto& paused = c.node.paused;
  auto& until = is_for_all ? paused.all_until : paused.writes_until;
  until = std::max(until, c.node.now + std::chrono::milliseconds{std::min(*time, most)});
  c.actions.emplace_back(client_action::apply_pause{});
  c.reply.ok();
}

void end_pause(node_call& c) {
  c.node.paused.all_until = c.node.paused.writes_until = {};
  c.actions.emplace_back(client_action::apply_pause{});
  c.reply.ok();
}

void client_unblock(node_call& c) {
  if (c.size() > 4 || (c.size() == 4 && !c.is(3, "timeout") && !c.is(3, "error")))
    return c.reply.error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  const auto id = strict_integer(c[2]);
  if (!id)
    return c.reply.error(not_an_integer);
  const auto* other = c.node.find_client(static_cast<std::uint64_t>(*id));
  const bool is_blocked = other != nullptr && other->usage.waits_for_elements;
  if (is_blocked)
    c.actions.emplace_back(client_action::unblock{other->who.id, c.size() == 4 && c.is(3, "error")});
  c.reply.integer(is_blocked ? 1 : 0);
}

void client_track(node_call& c) {
  auto& caching = c.client.caching;
  const auto is_there = [&c](std::uint64_t id) { return c.node.find_client(id) != nullptr; };
  auto read = read_tracking(c.arguments.subspan(2), caching ? &caching->mode() : nullptr, is_there);
  if (!read.wrong.empty())
    return c.reply.error(read.wrong);
  const auto& node = c.node;
  if (!read.is_on || c.client.who.origin.is_sentinel_client) // A sentinel has no keys.
    caching.reset();
  else if (node.shards && !has_feature(node.level, feature::shard_reports))
    return c.reply.error("ERR a sharded cluster has CLIENT TRACKING from feature level 3 on; upgrade every member, "
                         "and run troupe upgrade finish");
  else if (!has_feature(node.level, feature::client_tracking))
    return c.reply.error("ERR CLIENT TRACKING ON is not served yet: not every node of the cluster runs a release that "
                         "knows it; nothing was done");
  else if (caching)
    caching->change(std::move(read.mode));
  else
    caching = std::make_unique<caching_client>(node.tracked, c.client.who.id, std::move(read.mode));
  if (caching && node.shards && !node.shards->is_tracking) // A transaction could not wait for that.
    c.actions.emplace_back(client_action::await_reports{false});
  c.reply.ok();
}

void tracking_info(node_call& c) {
  const auto* caching = c.client.caching.get();
  auto flags = std::vector<std::string_view>{};
  if (caching != nullptr) {
    const auto& mode = caching->mode();
    const std::pair<bool, std::string_view> all[] = {
        {true, "on"},
        {mode.is_broadcast, "bcast"},
        {mode.is_opt_in, "optin"},
        {mode.is_opt_in && caching->is_next_marked(), "caching-yes"},
        {mode.is_opt_out, "optout"},
        {mode.is_opt_out && caching->is_next_marked(), "caching-no"},
        {mode.skips_own, "noloop"},
        {caching->is_broken, "broken_redirect"},
    };
    for (const auto& [is_set, name] : all)
      if (is_set)
        flags.push_back(name);
  } else {
    flags.emplace_back("off");
  }
  c.reply.map(3);
  c.reply.bulk("flags");
  c.reply.set(flags.size());
  for (const auto each : flags)
    c.reply.bulk(each);
  c.reply.bulk("redirect");
  c.reply.integer(c.client.redirect());
  c.reply.bulk("prefixes");
  c.reply.array(caching != nullptr ? caching->mode().prefixes.size() : 0);
  if (caching != nullptr)
    for (const auto& each : caching->mode().prefixes)
      c.reply.bulk(each);
}

void client_cache(node_call& c) {
  auto& caching = c.client.caching;
  if (!caching)
    return c.reply.error("ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or "
                         "OPTOUT mode enabled");
  if (const auto wrong = caching->mark_next(c[2]); !wrong.empty())
    return c.reply.error(wrong);
  c.reply.ok();
}

void get_redirect(node_call& c) {
  c.reply.integer(c.client.redirect());
}

void client_id(node_call& c) {
  c.reply.integer(c.client.who.id);
}

void client_help(node_call& c) {
  commands::reply_help(c.reply, "CLIENT", client_help_lines);
}

// clang-format off
constexpr commands::command client_rows[] = {
    {.name = "client", .arity = -2, .summary = "Show and control client connections"},
    {.name = "client|caching", .arity = 3, .flags = noscript | loading | stale, .run = client_cache},
    {.name = "client|getname", .arity = 2, .flags = noscript | loading | stale | harmless, .run = get_name},
    {.name = "client|getredir", .arity = 2, .flags = noscript | loading | stale, .run = get_redirect},
    {.name = "client|help", .arity = 2, .flags = loading | stale, .run = client_help},
    {.name = "client|id", .arity = 2, .flags = noscript | loading | stale | harmless, .run = client_id},
    {.name = "client|info", .arity = 2, .flags = noscript | loading | stale | harmless, .run = client_info,
     .tips = varying},
    {.name = "client|kill", .arity = -3, .flags = admin | noscript | loading | stale, .run = client_kill},
    {.name = "client|list", .arity = -2, .flags = admin | noscript | loading | stale | harmless, .run = client_list,
     .tips = varying},
    {.name = "client|no-evict", .arity = 3, .flags = admin | noscript | loading | stale, .run = no_evict},
    {.name = "client|no-touch", .arity = 3, .flags = noscript | loading | stale, .run = no_touch},
    {.name = "client|pause", .arity = -3, .flags = admin | noscript | loading | stale, .run = begin_pause},
    {.name = "client|reply", .arity = 3, .flags = noscript | loading | stale, .run = set_reply},
    {.name = "client|setinfo", .arity = 4, .flags = noscript | loading | stale | harmless, .run = set_info,
     .tips = to_all_nodes | all_succeeded},
    {.name = "client|setname", .arity = 3, .flags = noscript | loading | stale | harmless, .run = set_name,
     .tips = to_all_nodes | all_succeeded},
    {.name = "client|tracking", .arity = -3, .flags = noscript | loading | stale, .run = client_track},
    {.name = "client|trackinginfo", .arity = 2, .flags = noscript | loading | stale, .run = tracking_info},
    {.name = "client|unblock", .arity = -3, .flags = admin | noscript | loading | stale, .run = client_unblock},
    {.name = "client|unpause", .arity = 2, .flags = admin | noscript | loading | stale, .run = end_pause},
};
// clang-format on

} // namespace

const command_group client_commands{"connection", client_rows};

} // namespace troupe::resp
