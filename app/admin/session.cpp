#include "app/node/session.hpp"

#include "app/protocol/integer.hpp"
#include "app/admin/introspection.hpp"
#include "app/admin/node_call.hpp"
#include "troupe/assert.hpp"

#include <algorithm>
#include <limits>
#include <optional>

namespace troupe::resp {

namespace {

constexpr std::string_view wrong_password = "WRONGPASS invalid username-password pair or user is disabled.";

void ping(node_call& c) {
  if (c.size() > 2)
    c.reply.error(wrong_arity("ping"));
  else if (c.size() == 2)
    c.reply.bulk(c[1]);
  else
    c.reply.status("PONG");
}

void select(node_call& c) {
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

/// Replies with the error if it fails. A user without a password may come with any, as in Redis.
bool logs_in(node_call& c, std::string_view user, std::string_view password) {
  auto& access = c.records().access;
  auto made = access.log_in(user, password, c.client.who.origin, c.records().settings.now().password);
  if (made)
    c.client.as = *made;
  else
    c.reply.error(wrong_password);
  return made.has_value();
}

void auth(node_call& c) {
  const auto& records = c.records();
  if (c.size() > 3)
    c.reply.error(syntax_error);
  else if (c.size() == 2 && records.access.find(users::default_user, records.settings.now().password)->needs_no_password)
    c.reply.error("ERR AUTH <password> called without any password configured for the default user. Are you "
                  "sure your configuration is correct?");
  else if (logs_in(c, c.size() == 3 ? c[1] : users::default_user, c[c.size() - 1]))
    c.reply.ok();
}

void greet(node_call& c) {
  const auto resp3 = c.client.resp3;
  auto reply = commands::reply_writer{c.reply.out(), resp3};
  reply.map(7);
  reply.bulk("server");
  reply.bulk("redis");
  reply.bulk("version");
  reply.bulk("7.0.15");
  reply.bulk("proto");
  reply.integer(resp3 ? 3 : 2);
  reply.bulk("id");
  reply.integer(c.client.who.id);
  reply.bulk("mode");
  reply.bulk("standalone");
  reply.bulk("role");
  reply.bulk("master");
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
  for (std::size_t i = 2; i < c.size(); ++i) {
    const auto more = c.size() - 1 - i;
    if (c.is(i, "auth") && more >= 2) {
      if (!logs_in(c, c[i + 1], c[i + 2]))
        return;
      i += 2;
    } else if (c.is(i, "setname") && more >= 1) {
      name = c[++i];
      if (!std::all_of(name->begin(), name->end(), [](char each) { return each >= '!' && each <= '~'; }))
        return c.reply.error("ERR Client names cannot contain spaces, newlines or special characters.");
    } else {
      return c.error_about("ERR Syntax error in HELLO option ", c[i]);
    }
  }
  if (!c.client.as.may)
    return c.reply.error("NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH "
                         "<user> <pass> option can be used to authenticate the client and select the RESP protocol "
                         "version at the same time");
  if (name)
    c.client.name = *name;
  if (version)
    c.client.resp3 = *version == 3;
  greet(c);
}

void tell_time(node_call& c) {
  const auto now = c.around.unix_microseconds();
  c.reply.array(2);
  c.reply.bulk(std::to_string(now / 1'000'000));
  c.reply.bulk(std::to_string(now % 1'000'000));
}

/// All that was answered is on the disks of a majority: there is nothing left to save.
void save_in_background(node_call& c) {
  if (c.size() > 2 || (c.size() == 2 && !c.is(1, "schedule")))
    c.reply.error(syntax_error);
  else
    c.reply.status("Background saving started");
}

} // namespace

void say_help(node_call& c, std::string_view container, std::span<const std::string_view> lines) {
  c.reply.array(lines.size() + 3);
  c.reply.status(std::string{container} + " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:");
  for (const auto each : lines)
    c.reply.status(each);
  c.reply.status("HELP");
  c.reply.status("    Prints this help.");
}

void carry_out_locally(session& client, surroundings& around, const command_description& command,
                       std::span<const std::string_view> arguments, std::string& out) {
  auto c = node_call{client, around, arguments, commands::reply_writer{out, client.resp3}};
  switch (command.what) {
  case verb::ping: return ping(c);
  case verb::echo: return c.reply.bulk(arguments[1]);
  case verb::quit: client.is_leaving = true; return c.reply.ok();
  case verb::hello: return hello(c);
  case verb::auth: return auth(c);
  case verb::select: return select(c);
  case verb::command: return describe_commands(c);
  case verb::config: return carry_out_config(c);
  case verb::acl: return carry_out_acl(c);
  case verb::client: return carry_out_client(c);
  case verb::time: return tell_time(c);
  case verb::slowlog: return carry_out_slowlog(c);
  case verb::latency: return carry_out_latency(c);
  case verb::memory: return carry_out_memory(c);
  case verb::debug: return carry_out_debug(c);
  case verb::function: return carry_out_function(c);
  case verb::script: return carry_out_script(c);
  case verb::monitor:
    around.records().monitors += client.is_monitor ? 0 : 1;
    client.is_monitor = true;
    return c.reply.ok();
  case verb::lastsave: return c.reply.integer(around.unix_time() / 1000);
  case verb::save: return c.reply.ok();
  case verb::bgsave: return save_in_background(c);
  case verb::bgrewriteaof: return c.reply.status("Background append only file rewriting started");
  default: break;
  }
  TROUPE_ASSERT(false, "only commands that a node answers alone are carried out locally");
}

} // namespace troupe::resp
