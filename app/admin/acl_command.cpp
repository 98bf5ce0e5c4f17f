// ACL, as far as a node answers alone. SETUSER and DELUSER go through the log: see conversation_access.cpp.
#include "app/admin/node_call.hpp"
#include "app/node/command_categories.hpp"
#include "app/protocol/integer.hpp"
#include "app/users/passwords.hpp"

namespace troupe::resp {

namespace {

constexpr std::string_view acl_help[] = {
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
  return c.records().access.find(name, c.records().settings.now().password);
}

void field(node_call& c, std::string_view name, std::string_view text) {
  c.reply.bulk(name);
  c.reply.bulk(text);
}

void categories(node_call& c) {
  if (c.size() == 2) {
    c.reply.array(all_categories().size());
    for (const auto each : all_categories())
      c.reply.bulk(each);
    return;
  }
  const auto* numbers = commands_in(lower_case(c[2]));
  if (numbers == nullptr)
    return c.error_about("ERR Unknown category ", c[2].substr(0, 128));
  c.reply.array(numbers->size());
  for (const auto each : *numbers)
    c.reply.bulk(name_of_number(each));
}

void dry_run(node_call& c) {
  const auto who = user_named(c, c[2]);
  const auto arguments = c.arguments.subspan(3);
  const auto* command = find_command(arguments[0]);
  const bool names_subcommand = command != nullptr && command->has_subcommands && arguments.size() > 1;
  const auto* its = names_subcommand ? find_subcommand(command->name, arguments[1]) : nullptr;
  if (!who)
    return c.reply.error("ERR User '" + std::string{c[2]} + "' not found");
  if (command == nullptr || (names_subcommand && its == nullptr))
    return c.reply.error("ERR Command '" + std::string{arguments[0]} + "' not found");
  const auto number = number_of(*command, its);
  if (!(its != nullptr ? its->takes(arguments.size()) : command->takes(arguments.size())))
    return c.reply.error(wrong_arity(name_of_number(number)));
  const auto denied = permissions{*who}.check(number, arguments);
  if (!denied || command->needs_no_password())
    return c.reply.ok();
  c.reply.bulk(denied->reason == "key" ? "This user has no permissions to access the '" + denied->object + "' key"
                                       : "This user has no permissions to run the '" + denied->object + "' command");
}

void generate_password(node_call& c) {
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

void list_users(node_call& c, bool with_rules) {
  const auto& all = c.records().access.table().all();
  c.reply.array(all.size());
  for (const auto& [name, rules] : all)
    c.reply.bulk(with_rules ? "user " + name + " " + users::joined(user_named(c, name).value_or(users::user{}).rules())
                            : name);
}

void show_denials(node_call& c) {
  if (c.size() == 3 && c.is(2, "reset")) {
    c.records().denials.clear();
    return c.reply.ok();
  }
  const auto wanted = c.size() == 3 ? strict_integer(c[2]) : std::int64_t{10};
  if (!wanted)
    return c.reply.error(not_an_integer);
  const auto& all = c.records().denials.entries();
  const auto count = static_cast<std::size_t>(std::clamp<std::int64_t>(*wanted, 0, std::ssize(all)));
  c.reply.array(count);
  for (std::size_t i = 0; i < count; ++i) {
    const auto& one = all[i];
    c.reply.map(7);
    c.reply.bulk("count");
    c.reply.integer(one.count);
    field(c, "reason", one.reason);
    field(c, "context", one.context);
    field(c, "object", one.object);
    field(c, "username", one.user);
    c.reply.bulk("age-seconds");
    c.reply.real(
        std::chrono::duration<double>{std::chrono::floor<std::chrono::milliseconds>(c.around.now() - one.at)}.count());
    field(c, "client-info", one.client);
  }
}

} // namespace

void carry_out_acl(node_call& c) {
  if (c.is(1, "dryrun"))
    return dry_run(c);
  if (c.size() > 3)
    return c.reply.error("ERR unknown subcommand or wrong number of arguments for '" + std::string{c[1]}
                         + "'. Try ACL HELP.");
  if (c.is(1, "cat"))
    return categories(c);
  if (c.is(1, "genpass"))
    return generate_password(c);
  if (c.is(1, "getuser"))
    return get_user(c);
  if (c.is(1, "list") || c.is(1, "users"))
    return list_users(c, c.is(1, "list"));
  if (c.is(1, "log"))
    return show_denials(c);
  if (c.is(1, "whoami"))
    return c.reply.bulk(c.client.as.user);
  if (c.is(1, "save"))
    return c.reply.ok();
  if (c.is(1, "load"))
    return c.reply.error("ERR ACL LOAD is not supported: users are replicated, not read from a file; use ACL SETUSER");
  say_help(c, "ACL", acl_help);
}

} // namespace troupe::resp
