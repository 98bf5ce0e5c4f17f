// CLIENT: a connection, and the other ones of its node.
#include "app/admin/node_call.hpp"
#include "app/protocol/integer.hpp"

#include <algorithm>
#include <limits>
#include <utility>
#include <vector>

namespace troupe::resp {

namespace {

constexpr std::string_view bad_name = "ERR Client names cannot contain spaces, newlines or special characters.";

/// Of all with a CLIENT HELP.
constexpr std::string_view client_help[] = {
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
    "LIST [TYPE (NORMAL|MASTER|REPLICA|PUBSUB)] [ID <client-id> [<client-id> ...]]",
    "    Return information about client connections of this node.",
    "NO-EVICT (ON|OFF)",
    "    Kept and shown; clients are not evicted.",
    "NO-TOUCH (ON|OFF)",
    "    Reads leave no trace anyway.",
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

/// Printable and without blanks: a name stands in a line of CLIENT LIST.
bool is_plain(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) { return c >= '!' && c <= '~'; });
}

void set_name(node_call& c) {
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
  c.client.is_kept = c.is(2, "on");
  c.reply.ok();
}

void no_touch(node_call& c) {
  if (!c.is(2, "on") && !c.is(2, "off"))
    return c.reply.error(syntax_error);
  c.reply.ok();
}

void set_reply(node_call& c) {
  auto& client = c.client;
  if (c.is(2, "on")) {
    client.is_muted = false;
    client.until_heard = 0;
    c.reply.ok();
  } else if (c.is(2, "off")) {
    client.is_muted = true;
  } else if (c.is(2, "skip")) {
    client.until_heard = client.is_muted ? 0 : 2;
  } else {
    c.reply.error(syntax_error);
  }
}

void list(node_call& c) {
  const auto read = read_list_filter(c.arguments.subspan(2));
  if (!read.wrong.empty())
    return c.reply.error(read.wrong);
  c.reply.verbatim(c.around.client_list(read.filter));
}

void info(node_call& c) {
  auto self = client_filter{};
  self.ids = {c.client.who.id};
  c.reply.verbatim(c.around.client_list(self));
}

void kill(node_call& c) {
  const auto read = read_kill_filter(c.arguments.subspan(2), c.client.who.id);
  if (!read.wrong.empty())
    return c.reply.error(read.wrong);
  if (read.filter.user && !c.records().access.table().all().contains(*read.filter.user))
    return c.error_about("ERR No such user ", *read.filter.user);
  auto count = c.around.end_clients(read.filter, c.client.who.id);
  const auto& who = c.client.who;
  if (read.filter.fits({who.id, who.address, who.local_address, client_type::normal, c.client.as.user})) {
    c.client.is_leaving = true;
    ++count;
  }
  if (c.size() > 3)
    c.reply.integer(static_cast<std::uint64_t>(count));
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
  auto& paused = c.records().paused;
  auto& until = is_for_all ? paused.all_until : paused.writes_until;
  until = std::max(until, c.around.now() + std::chrono::milliseconds{std::min(*time, most)});
  c.around.pause_changed();
  c.reply.ok();
}

void end_pause(node_call& c) {
  c.records().paused = {};
  c.around.pause_changed();
  c.reply.ok();
}

void unblock(node_call& c) {
  if (c.size() > 4 || (c.size() == 4 && !c.is(3, "timeout") && !c.is(3, "error")))
    return c.reply.error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  const auto id = strict_integer(c[2]);
  if (!id)
    return c.reply.error(not_an_integer);
  const auto is_done = c.around.unblock(static_cast<std::uint64_t>(*id), c.size() == 4 && c.is(3, "error"));
  c.reply.integer(is_done ? 1 : 0);
}

void track(node_call& c) {
  auto& caching = c.client.caching;
  const auto is_there = [&c](std::uint64_t id) {
    auto one = client_filter{};
    one.ids = {id};
    return !c.around.client_list(one).empty();
  };
  auto read = read_tracking(c.arguments.subspan(2), caching ? &caching->mode() : nullptr, is_there);
  if (!read.wrong.empty())
    return c.reply.error(read.wrong);
  const auto& records = c.records();
  if (!read.is_on)
    caching.reset();
  else if (!records.figures)
    return c.reply.error("ERR CLIENT TRACKING ON is not supported here: this node does not hear which keys change; "
                         "nothing was done");
  else if (!c.around.knows_all_commands())
    return c.reply.error("ERR CLIENT TRACKING ON is not served yet: not every node of the cluster runs a release that "
                         "knows it; nothing was done");
  else if (caching)
    caching->change(std::move(read.mode), records.figures);
  else
    caching = std::make_unique<caching_client>(records.tracked, c.client.who.id, std::move(read.mode), records.figures);
  c.reply.ok();
}

void tell_tracking(node_call& c) {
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
  c.reply.integer(redirect_of(c.client));
  c.reply.bulk("prefixes");
  c.reply.array(caching != nullptr ? caching->mode().prefixes.size() : 0);
  if (caching != nullptr)
    for (const auto& each : caching->mode().prefixes)
      c.reply.bulk(each);
}

void cache(node_call& c) {
  auto& caching = c.client.caching;
  if (!caching)
    return c.reply.error("ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or "
                         "OPTOUT mode enabled");
  if (const auto wrong = caching->mark_next(c[2]); !wrong.empty())
    return c.reply.error(wrong);
  c.reply.ok();
}

} // namespace

void carry_out_client(node_call& c) {
  static constexpr std::pair<std::string_view, void (*)(node_call&)> all[] = {
      {"caching", cache},
      {"getname", get_name},
      {"getredir", [](node_call& of) { of.reply.integer(redirect_of(of.client)); }},
      {"help", [](node_call& of) { say_help(of, "CLIENT", client_help); }},
      {"id", [](node_call& of) { of.reply.integer(of.client.who.id); }},
      {"info", info},
      {"kill", kill},
      {"list", list},
      {"no-evict", no_evict},
      {"no-touch", no_touch},
      {"pause", begin_pause},
      {"reply", set_reply},
      {"setinfo", set_info},
      {"setname", set_name},
      {"tracking", track},
      {"trackinginfo", tell_tracking},
      {"unblock", unblock},
      {"unpause", end_pause},
  };
  for (const auto& [name, carry_out] : all)
    if (c.is(1, name))
      return carry_out(c);
}

} // namespace troupe::resp
