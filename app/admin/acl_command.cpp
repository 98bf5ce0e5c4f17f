// ACL. SETUSER and DELUSER go through the log: see app/connection/user_commands.cpp.
#include "app/admin/node_call.hpp"
#include "app/protocol/integer.hpp"
#include "app/users/passwords.hpp"
#include "messages/features.hpp"

namespace troupe::resp {

namespace {

constexpr std::string_view acl_help_lines[] = {
    "CAT [<category>]",
    "    Name the categories, or the commands of one.",
    "DELUSER <username> [<username> ...]",
    "    Delete users on all nodes, and end their connections.",
    "DRYRUN <username> <command> [<arg> ...]",
    "    Tell whether the user may run the command.",
    "GENPASS [<bits>]",
    "    Make a random password, of 256 bits by default.",
    "GETUSER <username>",
    "    Show one user.",
    "LIST",
    "    Show all users with their rules.",
    "LOG [<count> | RESET]",
    "    Show or forget what this node has refused.",
    "SAVE",
    "    Return OK: each change is durable when it is answered.",
    "SETUSER <username> [<rule> ...]",
    "    Make or change a user on all nodes, such as: SETUSER app on >password ~app:* +@all -@admin",
    "USERS",
    "    Name all users.",
    "WHOAMI",
    "    Name the user of this connection.",
};

std::optional<users::user> user_named(node_call& c, std::string_view name) {
  auto found = c.node.access.find(name, c.node.requirepass());
  if (found && found->payload_rule.empty() && c.reply.is_7_2())
    found->payload_rule = "sanitize-payload";
  return found;
}

void field(node_call& c, std::string_view name, std::string_view text) {
  c.reply.bulk(name);
  c.reply.bulk(text);
}

void list_categories(node_call& c) {
  if (c.size() > 3)
    return c.subcommand_error();
  if (c.size() == 2) {
    c.reply.array(commands::category_names.size());
    for (const auto each : commands::category_names)
      c.reply.bulk(each);
    return;
  }
  const auto rows = commands_named(c.node.table, '@' + lower_case(c[2]));
  if (!rows || c.is(2, "all"))
    return c.error_about("ERR Unknown category ", c[2].substr(0, 128));
  c.reply.array(rows->size());
  for (const auto* row : *rows)
    c.reply.bulk(row->name);
}

void dry_run(node_call& c) {
  const auto who = user_named(c, c[2]);
  const auto arguments = c.node.table.unwrap(c.arguments.subspan(3));
  const auto* row = c.node.table.find(arguments);
  if (!who)
    return c.reply.error("ERR User '" + std::string{c[2]} + "' not found");
  if (row == nullptr || (!row->subcommands.empty() && arguments.size() > 1))
    return c.reply.error("ERR Command '" + std::string{arguments[0]} + "' not found");
  const bool needs_7_2 = arguments.size() == 3 && row->name.starts_with("command|getkeys");
  if (!row->takes(arguments.size()) || (needs_7_2 && !c.reply.is_7_2()))
    return c.reply.error(commands::wrong_arity(row->name));
  const auto denied = permissions{c.node.table, *who}.check(*row, arguments);
  if (!denied || row->has(no_auth))
    return c.reply.ok();
  if (c.reply.is_7_2())
    return c.reply.bulk(denied->words_for(c[2], true));
  c.reply.bulk(std::string{"This user has no permissions to "} + (denied->reason == "command" ? "run" : "access")
               + " the '" + denied->object + "' " + std::string{denied->reason});
}

void generate_password(node_call& c) {
  if (c.size() > 3)
    return c.subcommand_error();
  const auto bits = c.size() == 3 ? strict_integer(c[2]) : std::int64_t{256};
  if (!bits)
    return c.reply.error(not_an_integer);
  if (*bits <= 0 || *bits > 4096)
    return c.reply.error(
        "ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096");
  c.reply.bulk(users::random_digits(static_cast<std::size_t>(*bits + 3) / 4));
}

void describe(node_call& c, const users::selector& one) {
  field(c, "commands", users::joined(one.commands));
  field(c, "keys", users::joined(one.key_rules()));
  field(c, "channels", users::joined(one.channel_rules()));
}

void get_user(node_call& c) {
  const auto who = user_named(c, c[2]);
  if (!who)
    return c.reply.null();
  c.reply.map(6);
  c.reply.bulk("flags");
  c.reply.set(who->flags().size());
  for (const auto& each : who->flags())
    c.reply.bulk(each);
  c.reply.bulk("passwords");
  c.reply.array(who->password_hashes.size());
  for (const auto& each : who->password_hashes)
    c.reply.bulk(each);
  describe(c, who->selectors.front());
  c.reply.bulk("selectors");
  c.reply.array(who->selectors.size() - 1);
  for (const auto& each : std::span{who->selectors}.subspan(1)) {
    c.reply.map(3);
    describe(c, each);
  }
}

std::string listed_line(node_call& c, const std::string& name) {
  return "user " + name + " " + users::joined(user_named(c, name).value_or(users::user{}).rules());
}

void list_users(node_call& c) {
  const bool with_rules = c.is(1, "list");
  const auto all = c.node.access.table().all();
  c.reply.array(all.size());
  for (const auto& [name, rules] : all)
    c.reply.bulk(with_rules ? listed_line(c, name) : name);
}

void show_denials(node_call& c) {
  if (c.size() > 3)
    return c.subcommand_error();
  if (c.size() == 3 && c.is(2, "reset")) {
    c.node.denials.clear();
    return c.reply.ok();
  }
  const auto wanted = c.size() == 3 ? strict_integer(c[2]) : std::int64_t{10};
  if (!wanted)
    return c.reply.error(not_an_integer);
  const auto& all = c.node.denials.entries();
  const auto count = static_cast<std::size_t>(std::clamp<std::int64_t>(*wanted, 0, std::ssize(all)));
  c.reply.array(count);
  for (std::size_t i = 0; i < count; ++i) {
    const auto& one = all[i];
    const bool has_ids = has_feature(c.node.coming_level(), feature::newer_commands);
    c.reply.map(has_ids ? 10 : 7);
    c.reply.bulk("count");
    c.reply.integer(one.count);
    field(c, "reason", one.reason);
    field(c, "context", one.context);
    field(c, "object", one.object);
    field(c, "username", one.user);
    c.reply.bulk("age-seconds");
    c.reply.real(
        std::chrono::duration<double>{std::chrono::floor<std::chrono::milliseconds>(c.node.now - one.at)}.count());
    field(c, "client-info", one.client);
    if (!has_ids)
      continue;
    c.reply.bulk("entry-id");
    c.reply.integer(one.id);
    c.reply.bulk("timestamp-created");
    c.reply.integer(one.created);
    c.reply.bulk("timestamp-last-updated");
    c.reply.integer(one.updated);
  }
}

void who_am_i(node_call& c) {
  c.reply.bulk(c.client.as.user);
}

void save_users(node_call& c) {
  c.reply.ok();
}

void load_users(node_call& c) {
  c.reply.error("ERR ACL LOAD is not supported: users are replicated, not read from a file; use ACL SETUSER");
}

void acl_help(node_call& c) {
  commands::reply_help(c.reply, "ACL", acl_help_lines);
}

// clang-format off
constexpr commands::command acl_rows[] = {
    {.name = "acl", .arity = -2, .summary = "Show and change users and their permissions"},
    {.name = "acl|cat", .arity = -2, .flags = noscript | loading | stale, .run = list_categories},
    {.name = "acl|dryrun", .arity = -4, .flags = admin | noscript | loading | stale | audited | shows_users,
     .run = dry_run},
    {.name = "acl|genpass", .arity = -2, .flags = noscript | loading | stale, .run = generate_password},
    {.name = "acl|getuser", .arity = 3, .flags = admin | noscript | loading | stale | audited | shows_users,
     .run = get_user},
    {.name = "acl|help", .arity = 2, .flags = loading | stale, .run = acl_help},
    {.name = "acl|list", .arity = 2, .flags = admin | noscript | loading | stale | audited | shows_users,
     .run = list_users},
    {.name = "acl|load", .arity = 2, .flags = admin | noscript | loading | stale | audited, .run = load_users},
    {.name = "acl|log", .arity = -2, .flags = admin | noscript | loading | stale | audited, .run = show_denials},
    {.name = "acl|save", .arity = 2, .flags = admin | noscript | loading | stale | audited, .run = save_users,
     .tips = to_all_nodes | all_succeeded},
    {.name = "acl|users", .arity = 2, .flags = admin | noscript | loading | stale | audited | shows_users,
     .run = list_users},
    {.name = "acl|whoami", .arity = 2, .flags = noscript | loading | stale | harmless, .run = who_am_i},
};
// clang-format on

} // namespace

const command_group acl_commands{"server", acl_rows};

} // namespace troupe::resp
