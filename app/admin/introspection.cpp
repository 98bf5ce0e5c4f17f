#include "app/admin/introspection.hpp"

#include "app/commands/glob.hpp"
#include "app/node/command_categories.hpp"
#include "app/node/key_places.hpp"

#include <algorithm>
#include <vector>

namespace troupe::resp {

namespace {

constexpr std::string_view command_help[] = {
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

std::vector<std::string_view> flag_words(std::string_view text) {
  auto words = std::vector<std::string_view>{};
  while (!text.empty()) {
    const auto end = text.find(' ');
    words.push_back(text.substr(0, end));
    text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
  }
  return words;
}

void say_statuses(commands::reply_writer& reply, const std::vector<std::string_view>& words,
                  std::string_view before = {}) {
  reply.set(words.size());
  for (const auto each : words)
    reply.status(std::string{before}.append(each));
}

void say_pair(commands::reply_writer& reply, std::string_view name, std::int64_t value) {
  reply.bulk(name);
  reply.integer(value);
}

/// Where keys stand, as Redis's clients read it.
void say_place(commands::reply_writer& reply, const key_place& place) {
  reply.map(3);
  reply.bulk("flags");
  say_statuses(reply, flag_words(place.flags));
  reply.bulk("begin_search");
  reply.map(2);
  reply.bulk("type");
  reply.bulk(place.keyword.empty() ? "index" : "keyword");
  reply.bulk("spec");
  if (place.keyword.empty()) {
    reply.map(1);
    say_pair(reply, "index", place.first);
  } else {
    reply.map(2);
    reply.bulk("keyword");
    reply.bulk(place.keyword);
    say_pair(reply, "startfrom", place.first);
  }
  reply.bulk("find_keys");
  reply.map(2);
  reply.bulk("type");
  reply.bulk(place.is_counted ? "keynum" : "range");
  reply.bulk("spec");
  reply.map(3);
  say_pair(reply, place.is_counted ? "keynumidx" : "lastkey", place.is_counted ? 0 : place.last);
  if (place.is_counted)
    say_pair(reply, "firstkey", 1);
  say_pair(reply, "keystep", place.step);
  if (!place.is_counted)
    say_pair(reply, "limit", place.part);
}

/// The ten fields of Redis 7.
void say_command(commands::reply_writer& reply, const command_description& one, const subcommand* its = nullptr) {
  const auto name = its != nullptr ? its->full_name() : std::string{one.name};
  auto flags = flag_words(its != nullptr ? its->flags : one.flags);
  if (has_movable_keys(name) && std::find(flags.begin(), flags.end(), "movablekeys") == flags.end())
    flags.push_back("movablekeys");
  const auto places = key_places(name);
  const auto inner = its == nullptr ? subcommands_of(one.name) : std::span<const subcommand>{};
  reply.array(10);
  reply.bulk(name);
  reply.integer(its != nullptr ? its->arity : one.arity);
  say_statuses(reply, flags);
  // A subcommand's description does not say where its keys are: that is in its places.
  const auto first = its != nullptr && !places.empty() ? places.front().first : one.first_key;
  reply.integer(first);
  reply.integer(its != nullptr ? first : one.last_key);
  reply.integer(its != nullptr ? (first > 0 ? 1 : 0) : one.key_step);
  say_statuses(reply, categories_of(one, its), "@");
  reply.set(0);
  reply.set(places.size());
  for (const auto& each : places)
    say_place(reply, each);
  reply.set(inner.size());
  for (const auto& each : inner)
    say_command(reply, one, &each);
}

void say_info(node_call& c) {
  const auto names = c.arguments.subspan(std::min<std::size_t>(c.size(), 2));
  c.reply.array(names.empty() ? all_commands().size() : names.size());
  if (names.empty())
    for (const auto& one : all_commands())
      say_command(c.reply, one);
  for (const auto name : names)
    if (const auto* one = find_command(name))
      say_command(c.reply, *one);
    else
      c.reply.null();
}

void say_docs(node_call& c) {
  auto chosen = std::vector<const command_description*>{};
  if (c.size() == 2)
    for (const auto& one : all_commands())
      chosen.push_back(&one);
  for (const auto name : c.arguments.subspan(2))
    if (const auto* one = find_command(name))
      chosen.push_back(one);
  c.reply.map(chosen.size());
  for (const auto* one : chosen) {
    c.reply.bulk(one->name);
    c.reply.map(3);
    c.reply.bulk("summary");
    c.reply.bulk(one->summary);
    c.reply.bulk("since");
    c.reply.bulk("1.0.0");
    c.reply.bulk("group");
    c.reply.bulk(one->group);
  }
}

void say_list(node_call& c) {
  const auto is_filtered = c.size() == 5 && c.is(2, "filterby");
  const auto by_category = is_filtered && c.is(3, "aclcat");
  const auto by_pattern = is_filtered && c.is(3, "pattern");
  const auto by_module = is_filtered && c.is(3, "module");
  if (c.size() > 2 && !by_category && !by_pattern && !by_module)
    return c.reply.error(syntax_error);
  auto names = std::vector<std::string>{};
  const auto consider = [&](const command_description& one, const subcommand* its) {
    const auto name = its != nullptr ? its->full_name() : std::string{one.name};
    if (by_module || (by_pattern && !commands::matches(lower_case(c[4]), name)))
      return;
    const auto categories = by_category ? categories_of(one, its) : std::vector<std::string_view>{};
    if (!by_category || std::any_of(categories.begin(), categories.end(), [&](auto each) { return c.is(4, each); }))
      names.push_back(name);
  };
  for (const auto& one : all_commands()) {
    consider(one, nullptr);
    if (is_filtered)
      for (const auto& its : subcommands_of(one.name))
        consider(one, &its);
  }
  c.reply.array(names.size());
  for (const auto& each : names)
    c.reply.bulk(each);
}

void say_keys(node_call& c, bool with_flags) {
  const auto arguments = c.arguments.subspan(2);
  const auto* command = find_command(arguments.front());
  const auto* its = command != nullptr ? find_subcommand(command->name, arguments[1]) : nullptr;
  const auto is_container = command != nullptr && command->name != "debug" && !subcommands_of(command->name).empty();
  if (command == nullptr || (is_container && its == nullptr))
    return c.reply.error("ERR Invalid command specified");
  const auto name = its != nullptr ? its->full_name() : std::string{command->name};
  if (key_places(name).empty())
    return c.reply.error("ERR The command has no key arguments");
  if (!(its != nullptr ? its->takes(arguments.size()) : command->takes(arguments.size())))
    return c.reply.error("ERR Invalid number of arguments specified for command");
  const auto found = find_keys(name, arguments);
  if (!found)
    return c.reply.error("ERR Invalid arguments specified for command");
  c.reply.array(found->size());
  for (const auto& [key, flags] : *found) {
    if (with_flags)
      c.reply.array(2);
    c.reply.bulk(key);
    if (with_flags)
      say_statuses(c.reply, flag_words(flags));
  }
}

} // namespace

std::string unknown_subcommand(std::string_view subcommand, std::string_view container) {
  auto text = std::string{"ERR unknown subcommand '"};
  text += subcommand.substr(0, 128);
  text += "'. Try ";
  for (const auto each : container)
    text += each >= 'a' && each <= 'z' ? static_cast<char>(each - ('a' - 'A')) : each;
  return text + " HELP.";
}

void describe_commands(node_call& c) {
  if (c.size() == 1 || c.is(1, "info"))
    return say_info(c);
  if (c.is(1, "docs"))
    return say_docs(c);
  if (c.is(1, "count"))
    return c.reply.integer(static_cast<std::uint64_t>(all_commands().size()));
  if (c.is(1, "list"))
    return say_list(c);
  if (c.is(1, "getkeys") || c.is(1, "getkeysandflags"))
    return say_keys(c, c.is(1, "getkeysandflags"));
  say_help(c, "COMMAND", command_help);
}

} // namespace troupe::resp
