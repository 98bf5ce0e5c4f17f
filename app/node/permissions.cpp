#include "app/node/permissions.hpp"

#include "app/node/missing_commands.hpp"
#include "app/protocol/reply_writer.hpp"
#include "messages/features.hpp"

#include <algorithm>

namespace troupe::resp {

namespace {

using commands::command;
using commands::command_table;

/// Limits the product of a command's keys and a user's patterns. In steps of `glob`: well under a second.
constexpr std::size_t most_check_work = std::size_t{64} << 20;
constexpr std::size_t work_per_check = 8;

/// `what` is `key` or `channel`.
denial work_denial(std::string_view what) {
  const std::string name{what};
  return {what, "",
          "ERR too many " + name + "s to check against this user's " + name + " patterns; send fewer " + name
              + "s at a time"};
}

denial key_denial(std::string_view key) {
  constexpr std::size_t most_shown_bytes = 1024; // Each selector may deny a key of megabytes.
  return {"key", std::string{key.substr(0, most_shown_bytes)}, {}};
}

/// BY and GET make keys of the data, so nobody can check them beforehand.
std::optional<denial> check_sort_patterns(command_words arguments) {
  for (std::size_t i = 2; i + 1 < arguments.size(); i += 1 + commands::values_of_option(arguments[i])) {
    const bool is_get = is_word(arguments[i], "get");
    if (is_get || (is_word(arguments[i], "by") && arguments[i + 1].find('*') != std::string_view::npos))
      return denial{"key", std::string{arguments[i + 1]},
                    std::string{is_get ? "ERR GET" : "ERR BY"}
                        + " option of SORT denied due to insufficient ACL permissions."};
  }
  return std::nullopt;
}

bool needs_channels(const command& row) {
  return row.has(commands::pubsub) && row.container == nullptr && !row.name.ends_with("unsubscribe");
}

} // namespace

std::string denial::words_for(std::string_view user, bool is_verbose) const {
  if (reason != "command" && !is_verbose)
    return "No permissions to access a " + std::string{reason};
  return "User " + std::string{user} + " has no permissions to " + (reason == "command" ? "run" : "access") + " the '"
      + object + "' " + std::string{reason};
}

std::string denial::error_for(std::string_view user, feature_level level) const {
  if (!error.empty())
    return error;
  if (has_feature(level, feature::redis_7_2))
    return "NOPERM " + words_for(user);
  if (reason == "command")
    return "NOPERM this user has no permissions to run the '" + object + "' command";
  return "NOPERM this user has no permissions to access one of the " + std::string{reason} + "s used as arguments";
}

permissions::permissions(const command_table& table, const users::user& of) {
  users::user bare;
  bare.selectors = of.selectors;
  rules_ = bare.rules();
  for (const auto& each : of.selectors) {
    auto& made = grants_.emplace_back();
    made.allowed.resize(table.listed().size());
    for (const auto& rule : each.commands)
      made.add(table, rule);
    for (const auto& key : each.keys) {
      made.keys.push_back({commands::glob{key.pattern}, key.reads, key.writes});
      made.reads_all_keys = made.reads_all_keys || (key.reads && key.pattern == "*");
    }
    made.has_all_keys = each.key_rules() == std::vector<std::string>{"~*"};
    for (const auto& channel : each.channels)
      made.channels.push_back({channel, commands::glob{channel}});
    made.has_all_channels = std::ranges::count(each.channels, "*") > 0;
  }
  const auto& first = grants_.front();
  for (const auto& row : table.listed())
    is_always_allowed_.push_back(first.allowed[row.number]
                                 && (needs_channels(row) ? first.has_all_channels : first.has_all_keys));
}

void permissions::grant::add(const command_table& table, std::string_view rule) {
  const auto name = rule.substr(1);
  if (const auto named = commands_named(table, name)) {
    for (const auto* row : *named) {
      allowed[row->number] = rule.front() == '+';
      std::erase_if(first_arguments, [&](const auto& each) { return each.first == row->number; });
    }
  } else if (const auto* row = table.find(name.substr(0, name.find('|'))); row != nullptr && rule.front() == '+') {
    first_arguments.emplace_back(row->number, name.substr(name.find('|') + 1));
  }
}

bool permissions::grant::allows(const command& row, command_words arguments) const {
  return allowed[row.number] || std::any_of(first_arguments.begin(), first_arguments.end(), [&](const auto& each) {
           return each.first == row.number && arguments.size() > 1 && is_word(arguments[1], each.second);
         });
}

std::optional<denial> permissions::grant::check_keys(const command& row, command_words arguments,
                                                     std::size_t& work) const {
  namespace flag = commands::key_flag;
  if (has_all_keys)
    return std::nullopt;
  work += work_per_check * arguments.size();
  const auto used = commands::find_keys(row.key_specs(), arguments);
  if (!used)
    return key_denial("");        // The arguments do not tell which keys the command means.
  auto last_allowed = keys.end(); // The keys of one command are mostly alike.
  for (const auto& one : *used) {
    const bool reads = (one.flags & flag::access) != 0;
    const bool writes = (one.flags & (flag::update | flag::insert | flag::remove)) != 0;
    const auto allows_key = [&](const key_rule& each) {
      work += work_per_check + each.pattern.work_for(one.key.size());
      return work <= most_check_work && (each.reads || !reads) && (each.writes || !writes)
          && each.pattern.matches(one.key);
    };
    if (last_allowed == keys.end() || !allows_key(*last_allowed))
      last_allowed = std::ranges::find_if(keys, allows_key);
    if (last_allowed == keys.end())
      return key_denial(one.key);
  }
  if (row.name.starts_with("sort") && !reads_all_keys)
    return check_sort_patterns(arguments);
  return std::nullopt;
}

// As in Redis, a pattern must equal one of the rules.
bool permissions::grant::allows_channel(std::string_view name, bool is_pattern, std::size_t& work) const {
  return has_all_channels || std::ranges::any_of(channels, [&](const channel_rule& rule) {
           work += work_per_check + (is_pattern ? 0 : rule.pattern.work_for(name.size()));
           return work <= most_check_work && (is_pattern ? rule.text == name : rule.pattern.matches(name));
         });
}

std::optional<denial> permissions::grant::check_channels(const command& row, command_words arguments,
                                                         std::size_t& work) const {
  for (const auto name : arguments.subspan(1).first(row.runs_in_store() ? std::min<std::size_t>(1, arguments.size() - 1)
                                                                        : arguments.size() - 1))
    if (!allows_channel(name, row.name == "psubscribe", work))
      return denial{"channel", std::string{name.substr(0, 1024)}, {}};
  return std::nullopt;
}

bool permissions::allows_channel(std::string_view name, bool is_pattern, std::size_t& work) const {
  return std::ranges::any_of(grants_, [&](const grant& each) { return each.allows_channel(name, is_pattern, work); });
}

bool permissions::has_all_channels() const {
  return std::ranges::any_of(grants_, &grant::has_all_channels);
}

std::optional<denial> permissions::check_selectors(const command& row, command_words arguments) const {
  std::optional<denial> denied;
  std::size_t work = 0;
  for (const auto& each : grants_) {
    if (!each.allows(row, arguments))
      continue;
    denied = needs_channels(row) ? each.check_channels(row, arguments, work) : each.check_keys(row, arguments, work);
    if (!denied)
      return denied;
    if (work > most_check_work)
      return work_denial(needs_channels(row) ? "channel" : "key");
  }
  if (denied)
    return denied;
  return denial{"command", std::string{row.listed_name()}, {}};
}

users::command_check command_rule_check(const command_table& table) {
  return [&table](std::string_view rule) -> std::string_view {
    const auto name = rule.substr(1);
    const auto bar = name.find('|');
    if (commands_named(table, name) || is_only_of_redis(name.substr(0, bar)))
      return {};
    const auto* row = table.find(name.substr(0, bar));
    if (row != nullptr && rule.front() == '+') {
      if (name.rfind('|') != bar)
        return "Allowing first-arg of a subcommand is not supported";
      if (name.ends_with('|'))
        return "Syntax error";
      if (row->subcommands.empty())
        return {};
    }
    return "Unknown command or category name in ACL";
  };
}

std::optional<std::vector<const command*>> commands_named(const command_table& table, std::string_view name) {
  std::vector<const command*> found;
  const auto add = [&found](const command& row, const auto& is_named) {
    if (is_named(row))
      found.push_back(&row);
    for (const auto& each : row.subcommands)
      if (is_named(each))
        found.push_back(&each);
  };
  if (!name.starts_with('@')) {
    if (const auto* row = table.find(name.substr(0, name.find('|'))))
      add(*row, [&](const command& each) { return name == row->name || name == each.name; });
    return found.empty() ? std::nullopt : std::optional{found};
  }
  name.remove_prefix(1);
  if (name != "all" && std::ranges::count(commands::category_names, name) == 0)
    return std::nullopt;
  const auto wanted = name == "all" ? ~commands::category_set{} : commands::category(name);
  for (const auto& row : table.commands())
    add(row, [wanted](const command& each) { return (each.categories & wanted) != 0; });
  return found;
}

} // namespace troupe::resp
