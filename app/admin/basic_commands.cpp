// Commands that concern only their own connection: PING, SELECT, AUTH, HELLO and the like.
#include "app/admin/node_call.hpp"
#include "app/health/version.hpp"
#include "app/node/client_reports.hpp"
#include "app/protocol/integer.hpp"

#include <algorithm>
#include <limits>
#include <optional>

namespace troupe::resp {

namespace {

constexpr std::string_view wrong_password = "WRONGPASS invalid username-password pair or user is disabled.";

void ping(node_call& c) {
  if (c.size() > 2)
    return c.reply.error(commands::wrong_arity("ping"));
  if (!c.client.subscribed.empty() && !c.client.is_muted)
    c.client.subscribed.fence();
  if (!c.client.subscribed.empty() && !c.client.resp3) { // A subscriber expects only arrays.
    c.reply.array(2);
    c.reply.bulk("pong");
    return c.reply.bulk(c.size() == 2 ? c[1] : "");
  }
  c.size() == 2 ? c.reply.bulk(c[1]) : c.reply.status("PONG");
}

void select_database(node_call& c) {
  const auto number = strict_integer(c[1]);
  if (!number)
    c.reply.error(not_an_integer);
  else if (*number < std::numeric_limits<std::int32_t>::min() || *number > std::numeric_limits<std::int32_t>::max())
    c.reply.error("ERR value is out of range, value must between -2147483648 and 2147483647");
  else if (*number < 0 || *number >= kv::databases::count)
    c.reply.error("ERR DB index is out of range");
  else {
    c.client.database = static_cast<std::uint8_t>(*number);
    c.reply.ok();
  }
}

/// Replies with the error if the login fails. As in Redis, a `nopass` user accepts any password.
bool logs_in(node_call& c, std::string_view user, std::string_view password) {
  if (auto made = c.node.access.log_in(user, password, c.client.who.origin, c.node.requirepass())) {
    c.client.as = std::move(*made);
    return true;
  }
  log_denial(c.node, c.client, {"auth", "AUTH", {}}, user);
  c.actions.emplace_back(client_action::log_failed_login{});
  c.reply.error(wrong_password);
  return false;
}

void auth(node_call& c) {
  if (c.size() > 3)
    c.reply.error(syntax_error);
  else if (c.size() == 2 && c.node.access.find(users::default_user, c.node.requirepass())->needs_no_password)
    c.reply.error("ERR AUTH <password> called without any password configured for the default user. Are you "
                  "sure your configuration is correct?");
  else if (logs_in(c, c.size() == 3 ? c[1] : users::default_user, c[c.size() - 1]))
    c.reply.ok();
}

void greet(node_call& c) {
  const auto resp3 = c.client.resp3;
  auto reply = commands::reply_writer{c.reply.out(), resp3};
  const auto& origin = c.client.who.origin;
  reply.map(origin.is_sentinel_client ? 6 : 7);
  reply.bulk("server");
  reply.bulk("redis");
  reply.bulk("version");
  reply.bulk(redis_version_at(c.node.coming_level()).text);
  reply.bulk("proto");
  reply.integer(resp3 ? 3 : 2);
  reply.bulk("id");
  reply.integer(c.client.who.id);
  reply.bulk("mode");
  reply.bulk(origin.mode());
  if (!origin.is_sentinel_client) {
    reply.bulk("role");
    reply.bulk(origin.is_cluster_client && c.node.slots.own_master() != nullptr ? "replica" : "master");
  }
  reply.bulk("modules");
  reply.array(0);
}

void hello(node_call& c) {
  auto version = std::optional<std::int64_t>{};
  if (c.size() > 1) {
    version = strict_integer(c[1]);
    if (!version)
      return c.reply.error("ERR Protocol version is not an integer or out of range");
    if (*version != 2 && *version != 3)
      return c.reply.error("NOPROTO unsupported protocol version");
  }
  auto name = std::optional<std::string_view>{};
  std::size_t login_at = 0; // Redis 7.2 logs in only once all options are valid.
  for (std::size_t i = 2; i < c.size(); ++i) {
    const auto more = c.size() - 1 - i;
    if (c.is(i, "auth") && more >= 2) {
      if (c.reply.is_7_2())
        login_at = i;
      else if (!logs_in(c, c[i + 1], c[i + 2]))
        return;
      i += 2;
    } else if (c.is(i, "setname") && more >= 1) {
      name = c[++i];
      if (c.refuses_long_name(*name))
        return;
      if (!std::all_of(name->begin(), name->end(), [](char each) { return each >= '!' && each <= '~'; }))
        return c.reply.error("ERR Client names cannot contain spaces, newlines or special characters.");
    } else {
      return c.error_about("ERR Syntax error in HELLO option ", c[i]);
    }
  }
  if (login_at != 0 && !logs_in(c, c[login_at + 1], c[login_at + 2]))
    return;
  if (!c.client.as.may)
    return c.reply.error(std::string{"NOAUTH HELLO must be called with the client already authenticated, otherwise the "}
                         + (c.reply.is_7_2() ? "HELLO <proto>" : "HELLO")
                         + " AUTH <user> <pass> option can be used to authenticate the client and select the RESP "
                         "protocol version at the same time");
  if (name)
    c.client.name = *name;
  if (version)
    c.client.resp3 = *version == 3;
  greet(c);
}

void echo(node_call& c) {
  c.reply.bulk(c[1]);
}

void quit(node_call& c) {
  c.client.is_closing = true;
  c.reply.ok();
}

// clang-format off
constexpr commands::command basic_rows[] = {
    {.name = "auth", .arity = -2, .flags = noscript | loading | stale | fast | no_auth | allow_busy, .run = auth,
     .summary = "Authenticate to the server"},
    {.name = "echo", .arity = 2, .flags = loading | stale | fast | harmless, .run = echo,
     .summary = "Echo the given string"},
    {.name = "hello", .arity = -1, .flags = noscript | loading | stale | fast | no_auth | allow_busy, .run = hello,
     .summary = "Handshake with the server"},
    {.name = "ping", .arity = -1, .flags = fast | harmless, .run = ping, .summary = "Ping the server",
     .tips = to_all_shards | all_succeeded},
    {.name = "quit", .arity = -1, .flags = noscript | loading | stale | fast | no_auth | allow_busy | not_queued,
     .run = quit, .summary = "Close the connection"},
    {.name = "select", .arity = 2, .flags = loading | stale | fast | harmless, .run = select_database,
     .summary = "Change the selected database"},
};
// clang-format on

} // namespace

const command_group basic_commands{"connection", basic_rows};

} // namespace troupe::resp
