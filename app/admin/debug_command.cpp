// DEBUG. SLEEP and RELOAD are in app/connection, and the subcommands that read data are in app/commands.
#include "app/admin/node_call.hpp"
#include "app/protocol/integer.hpp"

namespace troupe::resp {

namespace {

constexpr std::string_view debug_help_lines[] = {
    "DIGEST",
    "    Output a hex signature representing the current DB content.",
    "DIGEST-VALUE <key> [<key> ...]",
    "    Output a hex signature of the values of all the specified keys.",
    "ERROR <string>",
    "    Return a Redis protocol error with <string> as message.",
    "LOADAOF",
    "    As RELOAD.",
    "LOG <message>",
    "    Write <message> to the server log.",
    "OBJECT <key>",
    "    Show low level info about `key` and associated value.",
    "PROTOCOL <type>",
    "    Reply with a test value of the specified type. <type> can be: string,",
    "    integer, double, bignum, null, array, set, map, attrib, push, verbatim,",
    "    true, false.",
    "QUICKLIST-PACKED-THRESHOLD <size>",
    "    Return OK: lists have no such threshold.",
    "RELOAD",
    "    Have the replica that is asked write its data out and read it back.",
    "SET-ACTIVE-EXPIRE 1",
    "    Return OK. 0 is not supported: entries of the log remove keys that are due.",
    "SLEEP <seconds>",
    "    Let all clients of the node wait for <seconds>. Decimals allowed.",
};

constexpr std::string_view wrong_protocol_type =
    "ERR Wrong protocol type name. Please use one of the following: "
    "string|integer|double|bignum|null|array|set|map|attrib|push|verbatim|true|false";

constexpr std::string_view expires_always =
    "ERR DEBUG SET-ACTIVE-EXPIRE 0 is not supported: each entry of the log removes keys that are due, so that all "
    "replicas stay alike; to have a key stay, give it a later time";

void numbers(node_call& c) {
  for (auto i = 0; i < 3; ++i)
    c.reply.integer(i);
}

void show_protocol(node_call& c) {
  const auto resp3 = c.reply.resp3();
  constexpr std::string_view bignum = "1234567999999999999999999999999999999";
  if (c.is(2, "string"))
    return c.reply.bulk("Hello World");
  if (c.is(2, "integer"))
    return c.reply.integer(12345);
  if (c.is(2, "double"))
    return c.reply.real(3.141);
  if (c.is(2, "null"))
    return c.reply.null();
  if (c.is(2, "array"))
    return c.reply.array(3), numbers(c);
  if (c.is(2, "set"))
    return c.reply.set(3), numbers(c);
  if (c.is(2, "bignum"))
    return resp3 ? c.reply.raw(std::string{"("}.append(bignum).append("\r\n")) : c.reply.bulk(bignum);
  if (c.is(2, "true") || c.is(2, "false"))
    return c.reply.boolean(c.is(2, "true"));
  if (c.is(2, "verbatim"))
    return c.reply.verbatim("This is a verbatim\nstring");
  if (c.is(2, "map")) {
    c.reply.map(3);
    for (auto i = 0; i < 3; ++i) {
      c.reply.integer(i);
      c.reply.boolean(i == 1);
    }
    return;
  }
  if (c.is(2, "attrib")) {
    if (resp3)
      c.reply.raw("|1\r\n$14\r\nkey-popularity\r\n*2\r\n$7\r\nkey:123\r\n:90\r\n");
    return c.reply.bulk("Some real reply following the attribute");
  }
  if (c.is(2, "push")) {
    if (!resp3)
      return c.reply.error("ERR RESP2 is not supported by this command");
    c.reply.raw(">2\r\n$16\r\nserver-cpu-usage\r\n:42\r\n");
    return c.reply.bulk("Some real reply following the push reply");
  }
  c.reply.error(wrong_protocol_type);
}

void debug_error(node_call& c) {
  c.reply.error(c[2]);
}

void debug_log(node_call& c) {
  constexpr std::size_t most_logged_bytes = 1024; // As in Redis.
  c.actions.emplace_back(client_action::log_message{std::string{c[2].substr(0, most_logged_bytes)}});
  c.reply.ok();
}

void set_active_expire(node_call& c) {
  strict_integer(c[2]).value_or(0) == 0 ? c.reply.error(expires_always) : c.reply.ok();
}

void set_packed_threshold(node_call& c) {
  if (c[2].find_first_not_of("0123456789") == 0)
    return c.reply.error("ERR argument must be a memory value bigger than 1 and smaller than 4gb");
  c.reply.ok();
}

void unknown_debug(node_call& c) {
  c.subcommand_error();
}

void debug_help(node_call& c) {
  commands::reply_help(c.reply, "DEBUG", debug_help_lines);
}

// clang-format off
constexpr commands::command debug_rows[] = {
    {.name = "debug", .arity = -2, .flags = admin | noscript | loading | stale | audited | debugging,
     .run = unknown_debug, .summary = "Help to test clients, if --enable-debug-command allows it"},
    {.name = "debug|error", .arity = 3, .flags = unlisted, .run = debug_error},
    {.name = "debug|help", .arity = 2, .flags = unlisted, .run = debug_help},
    {.name = "debug|log", .arity = 3, .flags = unlisted, .run = debug_log},
    {.name = "debug|protocol", .arity = 3, .flags = unlisted, .run = show_protocol},
    {.name = "debug|quicklist-packed-threshold", .arity = 3, .flags = unlisted, .run = set_packed_threshold},
    {.name = "debug|set-active-expire", .arity = 3, .flags = unlisted, .run = set_active_expire},
};
// clang-format on

} // namespace

const command_group debug_commands{"server", debug_rows};

} // namespace troupe::resp
