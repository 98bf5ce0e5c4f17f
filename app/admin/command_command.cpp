// COMMAND: shows the table to redis-cli and client libraries.
#include "app/admin/node_call.hpp"
#include "app/commands/glob.hpp"

#include <algorithm>
#include <bit>
#include <vector>

namespace troupe::resp {

namespace {

constexpr std::string_view command_help_lines[] = {
    "(no subcommand)",
    "    Return details about all commands.",
    "COUNT",
    "    Return the total number of commands in this server.",
    "LIST [FILTERBY (MODULE <module-name>|ACLCAT <category>|PATTERN <pattern>)]",
    "    Return a list of all commands in this server.",
    "INFO [<command-name> ...]",
    "    Return details about multiple commands.",
    "    If no command names are given, details for all commands are returned.",
    "DOCS [<command-name> ...]",
    "    Return documentation details about multiple commands.",
    "    If no command names are given, documentation details for all commands are returned.",
    "GETKEYS <full-command>",
    "    Return the keys from a full command.",
    "GETKEYSANDFLAGS <full-command>",
    "    Return the keys and the access flags from a full command.",
};

/// Writes the names of the bits that are set. Bits without a name are left out.
void write_flags(commands::reply_writer& reply, std::uint32_t bits, std::span<const std::string_view> names,
                 std::string_view prefix = {}) {
  reply.set(static_cast<std::uint64_t>(std::popcount(bits & ((1U << names.size()) - 1))));
  for (std::size_t i = 0; i < names.size(); ++i)
    if ((bits >> i & 1) != 0)
      reply.status(std::string{prefix}.append(names[i]));
}

// Redis lists `pubsub` first, but its bit comes last. No command has both it and an earlier flag.
void write_command_flags(commands::reply_writer& reply, const commands::command& row) {
  if (reply.is_7_2() && (row.has(blocking) || row.name == "wait")) // Scripts may call these.
    return write_flags(reply, row.flags & ~commands::command_flags{noscript}, commands::command_flag_names);
  if (reply.is_7_2() && (row.name == "cluster|slots" || row.name == "cluster|shards"))
    return write_flags(reply, row.flags | loading, commands::command_flag_names);
  if (!row.has(pubsub))
    return write_flags(reply, row.flags, commands::command_flag_names);
  auto names = commands::command_flag_names;
  names.front() = "pubsub";
  write_flags(reply, row.flags | 1U, names);
}

/// Sharded channels are no keys, but cluster clients find them by a key spec. That one has no flags here.
std::span<const commands::key_spec> shown_specs(const commands::command& row) {
  static constexpr commands::key_spec channels[] = {key_at(1, 0), key_range(1, -1, 0)};
  if (!row.has(pubsub) || row.container != nullptr || channel_kind_of(row.name) != channel_kind::sharded)
    return row.key_specs();
  return std::span{channels}.subspan(row.runs_in_store() ? 0 : 1, 1);
}

void write_pair(commands::reply_writer& reply, std::string_view name, std::int64_t value) {
  reply.bulk(name);
  reply.integer(value);
}

void write_key_spec(commands::reply_writer& reply, const commands::key_spec& spec) {
  reply.map(3);
  reply.bulk("flags");
  if (spec.flags != 0)
    write_flags(reply, spec.flags, commands::key_flag_names);
  else
    write_flags(reply, 1, std::array{std::string_view{"not_key"}});
  reply.bulk("begin_search");
  reply.map(2);
  reply.bulk("type");
  reply.bulk(spec.keyword.empty() ? "index" : "keyword");
  reply.bulk("spec");
  if (spec.keyword.empty()) {
    reply.map(1);
    write_pair(reply, "index", spec.first);
  } else {
    reply.map(2);
    reply.bulk("keyword");
    reply.bulk(spec.keyword);
    write_pair(reply, "startfrom", spec.first);
  }
  reply.bulk("find_keys");
  reply.map(2);
  reply.bulk("type");
  reply.bulk(spec.is_counted ? "keynum" : "range");
  reply.bulk("spec");
  reply.map(3);
  write_pair(reply, spec.is_counted ? "keynumidx" : "lastkey", spec.is_counted ? 0 : spec.last);
  if (spec.is_counted)
    write_pair(reply, "firstkey", 1);
  write_pair(reply, "keystep", spec.step);
  if (!spec.is_counted)
    write_pair(reply, "limit", spec.limit);
}

/// Writes the ten fields of Redis 7.
void write_command(commands::reply_writer& reply, const commands::command& row) {
  reply.array(10);
  reply.bulk(row.name);
  reply.integer(!reply.is_7_2() && row.name.starts_with("command|getkeys") ? -4 : row.arity);
  write_command_flags(reply, row);
  const auto specs = shown_specs(row);
  const auto positions = commands::fixed_positions(specs);
  for (const auto each : {positions.first, positions.last, positions.step})
    reply.integer(each);
  write_flags(reply, row.categories, commands::category_names, "@");
  reply.set(static_cast<std::uint64_t>(std::popcount(row.tips)));
  for (std::size_t i = 0; i < commands::tip_names.size(); ++i)
    if ((row.tips >> i & 1) != 0)
      reply.bulk(commands::tip_names[i]);
  reply.set(specs.size());
  for (const auto& each : specs)
    write_key_spec(reply, each);
  reply.set(row.subcommands.size());
  for (const auto& each : row.subcommands)
    write_command(reply, each);
}

/// `name` may be that of a subcommand, such as `config|get`.
const commands::command* find_listed(const commands::command_table& table, std::string_view name) {
  const auto* row = table.find(name.substr(0, name.find('|')));
  if (row == nullptr || row->name.size() == name.size())
    return row;
  const auto found = std::ranges::find_if(row->subcommands, [&](const auto& each) { return is_word(name, each.name); });
  return found == row->subcommands.end() ? nullptr : &*found;
}

/// Returns the commands named after the subcommand, or all commands if none is named. An unknown name yields null.
std::vector<const commands::command*> chosen_commands(const node_call& c) {
  std::vector<const commands::command*> chosen;
  if (c.size() <= 2)
    for (const auto& row : c.node.table.commands())
      chosen.push_back(&row);
  for (std::size_t i = 2; i < c.size(); ++i)
    chosen.push_back(find_listed(c.node.table, c[i]));
  return chosen;
}

void command_info(node_call& c) {
  const auto chosen = chosen_commands(c);
  c.reply.array(chosen.size());
  for (const auto* row : chosen)
    row != nullptr ? write_command(c.reply, *row) : c.reply.null();
}

void command_docs(node_call& c) {
  auto chosen = chosen_commands(c);
  std::erase(chosen, nullptr);
  c.reply.map(chosen.size());
  for (const auto* row : chosen) {
    c.reply.bulk(row->name);
    c.reply.map(3);
    c.reply.bulk("summary");
    c.reply.bulk(row->summary);
    c.reply.bulk("since");
    c.reply.bulk("1.0.0");
    c.reply.bulk("group");
    c.reply.bulk(row->group);
  }
}

void count_commands(node_call& c) {
  c.reply.integer(static_cast<std::uint64_t>(c.node.table.commands().size()));
}

void list_commands(node_call& c) {
  const auto filters_by = [&c](std::string_view what) { return c.size() == 5 && c.is(2, "filterby") && c.is(3, what); };
  std::vector<const commands::command*> rows;
  if (c.size() == 2) {
    rows = commands_named(c.node.table, "@all").value_or(rows);
  } else if (filters_by("aclcat")) {
    if (!c.is(4, "all"))
      rows = commands_named(c.node.table, '@' + lower_case(c[4])).value_or(rows);
  } else if (filters_by("pattern")) {
    const auto pattern = commands::glob::within_limits(lower_case(c[4]));
    if (!pattern)
      return c.reply.error(commands::glob::too_long_error);
    rows = commands_named(c.node.table, "@all").value_or(rows);
    std::erase_if(rows, [&](const auto* row) { return !pattern->matches(row->name); });
  } else if (!filters_by("module")) {
    return c.reply.error(syntax_error);
  }
  c.reply.array(rows.size());
  for (const auto* row : rows)
    c.reply.bulk(row->name);
}

void get_keys(node_call& c) {
  const bool with_flags = c.is(1, "getkeysandflags");
  if (c.size() == 3 && !c.reply.is_7_2())
    return c.reply.error(commands::wrong_arity("command|" + lower_case(c[1])));
  const auto arguments = c.node.table.unwrap(c.arguments.subspan(2));
  const auto* row = c.node.table.find(arguments);
  if (row == nullptr || !row->subcommands.empty())
    return c.reply.error("ERR Invalid command specified");
  if (row->key_specs().empty())
    return c.reply.error("ERR The command has no key arguments");
  if (!row->takes(arguments.size()))
    return c.reply.error("ERR Invalid number of arguments specified for command");
  const auto found = commands::find_keys(row->key_specs(), arguments);
  if (!found)
    return c.reply.error("ERR Invalid arguments specified for command");
  c.reply.array(found->size());
  for (const auto& [key, flags] : *found) {
    if (with_flags)
      c.reply.array(2);
    c.reply.bulk(key);
    if (with_flags)
      write_flags(c.reply, flags, commands::key_flag_names);
  }
}

void command_help(node_call& c) {
  commands::reply_help(c.reply, "COMMAND", command_help_lines);
}

// clang-format off
constexpr commands::command command_rows[] = {
    {.name = "command", .arity = -1, .flags = loading | stale | harmless, .run = command_info,
     .acl_add = category("connection"), .summary = "Describe the commands", .tips = unordered},
    {.name = "command|count", .arity = 2, .flags = loading | stale | harmless, .run = count_commands},
    {.name = "command|docs", .arity = -2, .flags = loading | stale | harmless, .run = command_docs, .tips = unordered},
    {.name = "command|getkeys", .arity = -3, .flags = loading | stale | harmless, .run = get_keys},
    {.name = "command|getkeysandflags", .arity = -3, .flags = loading | stale | harmless, .run = get_keys},
    {.name = "command|help", .arity = 2, .flags = loading | stale, .run = command_help},
    {.name = "command|info", .arity = -2, .flags = loading | stale | harmless, .run = command_info, .tips = unordered},
    {.name = "command|list", .arity = -2, .flags = loading | stale | harmless, .run = list_commands, .tips = unordered},
};
// clang-format on

} // namespace

const command_group command_commands{"server", command_rows};

} // namespace troupe::resp
