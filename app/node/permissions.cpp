#include "app/node/permissions.hpp"

#include "app/commands/glob.hpp"
#include "app/node/command_categories.hpp"
#include "app/node/key_places.hpp"
#include "app/node/node_records.hpp"

#include <algorithm>
#include <map>

namespace troupe::resp {

namespace {

using words = std::span<const std::string_view>;

bool has_part(std::string_view text, std::string_view part) {
  return text.find(part) != std::string_view::npos;
}

/// What rules can name: `@read`, `get`, `config` with all its subcommands, `config|get`.
struct command_index {
  std::map<std::string, std::vector<std::size_t>, std::less<>> by_name;
  std::vector<bool> administers = std::vector<bool>(all_commands().size() + all_subcommands().size());

  command_index() {
    for (const auto each : all_categories())
      by_name.try_emplace('@' + std::string{each});
    for (const auto& command : all_commands()) {
      add(command, nullptr);
      for (const auto& its : subcommands_of(command.name))
        add(command, &its);
    }
  }

  void add(const command_description& command, const subcommand* its) {
    const auto number = number_of(command, its);
    by_name["@all"].push_back(number);
    by_name[std::string{command.name}].push_back(number);
    for (const auto each : categories_of(command, its))
      by_name['@' + std::string{each}].push_back(number);
    administers[number] = command.what == verb::debug;
    if (its == nullptr)
      return;
    by_name[its->full_name()].push_back(number);
    administers[number] = its->full_name() == "config|set"
        || ((command.what == verb::acl || command.what == verb::troupe) && has_part(its->flags, "admin"));
  }

  [[nodiscard]] const std::vector<std::size_t>* find(std::string_view name) const {
    const auto found = by_name.find(name);
    return found == by_name.end() ? nullptr : &found->second;
  }
};

const command_index& known_commands() {
  static const command_index made;
  return made;
}

denial key_denial(std::string_view key) {
  return {"key", std::string{key}, "NOPERM this user has no permissions to access one of the keys used as arguments"};
}

/// BY and GET make keys of the data, so nobody can check them beforehand.
std::optional<denial> check_sort_patterns(words arguments) {
  for (std::size_t i = 2; i + 1 < arguments.size(); i += 1 + values_of_option(arguments[i])) {
    const bool is_get = is_word(arguments[i], "get");
    if (is_get || (is_word(arguments[i], "by") && has_part(arguments[i + 1], "*")))
      return denial{"key", std::string{arguments[i + 1]},
                    std::string{is_get ? "ERR GET" : "ERR BY"}
                        + " option of SORT denied due to insufficient ACL permissions."};
  }
  return std::nullopt;
}

} // namespace

permissions::permissions(const users::user& of) {
  users::user bare;
  bare.selectors = of.selectors;
  rules_ = bare.rules();
  for (const auto& each : of.selectors) {
    auto& made = grants_.emplace_back();
    made.commands.resize(known_commands().administers.size());
    for (const auto& rule : each.commands)
      made.add(rule);
    made.keys = each.keys;
    made.has_all_keys = each.key_rules() == std::vector<std::string>{"~*"};
  }
}

void permissions::grant::add(std::string_view rule) {
  const auto name = rule.substr(1);
  if (const auto* named = known_commands().find(name)) {
    for (const auto number : *named) {
      commands[number] = rule.front() == '+';
      std::erase_if(first_arguments, [&](const auto& each) { return each.first == number; });
    }
  } else if (const auto* command = find_command(name.substr(0, name.find('|'))); command && rule.front() == '+') {
    first_arguments.emplace_back(command->number, name.substr(name.find('|') + 1));
  }
}

bool permissions::grant::allows(std::size_t command, words arguments) const {
  return commands[command] || std::any_of(first_arguments.begin(), first_arguments.end(), [&](const auto& each) {
           return each.first == command && arguments.size() > 1 && is_word(arguments[1], each.second);
         });
}

std::optional<denial> permissions::grant::check_keys(std::size_t command, words arguments) const {
  if (has_all_keys)
    return std::nullopt;
  const auto name = name_of_number(command);
  const auto used = find_keys(name, arguments);
  if (!used)
    return key_denial(""); // Nobody can say which keys it means.
  for (const auto& one : *used) {
    const bool reads = has_part(one.flags, "access");
    const bool writes = has_part(one.flags, "update") || has_part(one.flags, "insert") || has_part(one.flags, "delete");
    if (std::none_of(keys.begin(), keys.end(), [&](const users::key_pattern& each) {
          return (each.reads || !reads) && (each.writes || !writes) && commands::matches(each.pattern, one.key);
        }))
      return key_denial(one.key);
  }
  const auto reads_all = [](const users::key_pattern& each) { return each.reads && each.pattern == "*"; };
  if (name.starts_with("sort") && std::none_of(keys.begin(), keys.end(), reads_all))
    return check_sort_patterns(arguments);
  return std::nullopt;
}

std::optional<denial> permissions::check(std::size_t command, words arguments) const {
  std::optional<denial> denied;
  for (const auto& each : grants_) {
    if (!each.allows(command, arguments))
      continue;
    denied = each.check_keys(command, arguments);
    if (!denied)
      return denied;
  }
  if (denied)
    return denied;
  const auto name = name_of_number(command);
  return denial{"command", name, "NOPERM this user has no permissions to run the '" + name + "' command"};
}

std::string_view check_command_rule(std::string_view rule) {
  const auto name = rule.substr(1);
  const auto bar = name.find('|');
  if (known_commands().find(name) != nullptr || is_only_of_redis(name.substr(0, bar)))
    return {};
  const auto* command = find_command(name.substr(0, bar));
  if (command != nullptr && rule.front() == '+') {
    if (name.rfind('|') != bar)
      return "Allowing first-arg of a subcommand is not supported";
    if (name.ends_with('|'))
      return "Syntax error";
    if (!command->has_subcommands)
      return {};
  }
  return "Unknown command or category name in ACL";
}

const std::vector<std::size_t>* commands_in(std::string_view category) {
  return category == "all" ? nullptr : known_commands().find('@' + std::string{category});
}

bool is_administration(std::size_t command) {
  return known_commands().administers[command];
}

} // namespace troupe::resp
