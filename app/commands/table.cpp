#include "app/commands/table.hpp"

#include "app/commands/cost_estimate.hpp"
#include "messages/features.hpp"
#include "troupe/assert.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace troupe::commands {

namespace {

constexpr std::size_t longest_name = 24;

enum class table_part { commands, subcommands, unlisted_subcommands };

table_part part_of(const command& row) {
  if (row.name.find('|') == std::string_view::npos)
    return table_part::commands;
  return row.has(unlisted) ? table_part::unlisted_subcommands : table_part::subcommands;
}

std::string_view container_name(const command& row) {
  return row.name.substr(0, row.name.find('|'));
}

std::string_view own_name(const command& subcommand) {
  return subcommand.name.substr(subcommand.name.find('|') + 1);
}

category_set category_of_group(std::string_view group) {
  const auto name = group == "generic" ? "keyspace"
      : group == "transactions"        ? "transaction"
      : group == "sorted-set"          ? "sortedset"
                                       : group;
  return name == "server" ? 0 : category(name);
}

category_set categories_of(const command& row) {
  constexpr std::pair<command_flags, category_set> implied[] = {
      {readonly, category("read")},
      {write, category("write")},
      {admin, category("admin") | category("dangerous")},
      {blocking, category("blocking")},
  };
  auto all = row.acl_add | category(row.has(fast) ? "fast" : "slow");
  for (const auto& [flag, categories] : implied)
    all |= row.has(flag) ? categories : 0;
  if (row.subcommands.empty())
    all |= category_of_group(row.group);
  return all & ~row.acl_remove;
}

key_reading reading_of(const command& row) {
  const auto specs = row.key_specs();
  if (specs.empty() || !row.runs_in_store() || row.has(evaluated | pubsub) || row.group == "server")
    return key_reading::none;
  if (row.has(readonly)) // TOUCH notes the use itself.
    return row.group == "generic" && row.name != "dump" && row.name != "sort_ro" ? key_reading::inspects
                                                                                 : key_reading::uses;
  if (row.name == "getex" || row.name == "getdel" || row.name == "getset")
    return key_reading::uses;
  return std::ranges::count(specs, reads, &key_spec::flags) > 0 ? key_reading::sources : key_reading::none;
}

/// Adds what follows from the rest of the row.
void complete(command& row) {
  for (const auto& spec : row.key_specs())
    if (spec.is_counted || !spec.keyword.empty())
      row.flags |= movablekeys;
  if (row.runs_in_store() && !row.has_short_form())
    row.since = std::max(row.since, feature::call_entries);
  row.categories = categories_of(row);
  row.reading = reading_of(row);
  row.cost = cost_class_of(row);
}

void adopt(command& container, command& subcommand) {
  subcommand.container = &container;
  subcommand.group = container.group;
  subcommand.acl_add |= container.acl_add;
  subcommand.flags |= own_name(subcommand) == "help" && !subcommand.has(unlisted) ? command_flags{harmless} : 0;
  auto& siblings = subcommand.has(unlisted) ? container.unlisted_subcommands : container.subcommands;
  siblings = {siblings.empty() ? &subcommand : siblings.data(), siblings.size() + 1};
  if (subcommand.has(unlisted)) {
    subcommand.flags |= container.flags;
    subcommand.number = container.number;
  }
}

} // namespace

command_table::command_table(std::span<const command_group* const> groups) {
  for (const auto* group : groups)
    for (const auto& row : group->rows)
      rows_.emplace_back(row).group = group->name;
  std::ranges::sort(rows_, {}, [](const command& row) { return std::pair{part_of(row), row.name}; });
  for (auto& row : rows_) {
    row.number = static_cast<std::uint16_t>(&row - rows_.data());
    commands_ += part_of(row) == table_part::commands ? 1 : 0;
    listed_ += row.has(unlisted) ? 0 : 1;
    if (part_of(row) == table_part::commands) {
      const bool is_new = by_name_.emplace(row.name, &row).second;
      TROUPE_ASSERT(is_new && row.name.size() <= longest_name, "a command has one row, and a short name");
    } else if (const auto* container = find(container_name(row))) {
      adopt(rows_[container->number], row);
    }
  }
  for (auto& row : rows_)
    complete(row);
}

const command* command_table::find(std::string_view name) const {
  if (name.size() > longest_name)
    return nullptr;
  std::array<char, longest_name> text;
  std::transform(name.begin(), name.end(), text.begin(), [](char each) { return lower_case(each); });
  const auto found = by_name_.find(std::string_view{text.data(), name.size()});
  return found == by_name_.end() ? nullptr : found->second;
}

const command* command_table::find(command_words arguments) const {
  if (const auto* named = find(arguments.front()))
    return &resolve(*named, arguments);
  for (const auto& row : std::span{rows_}.subspan(commands_))
    if (arguments.size() > 1 && is_word(arguments[0], container_name(row)) && is_word(arguments[1], own_name(row)))
      return &row;
  return nullptr;
}

command_words command_table::unwrap(command_words arguments) const {
  const auto* row = find(arguments.front());
  return row != nullptr && row->has(wraps) && row->takes(arguments.size()) ? arguments.subspan(wrapper_words)
                                                                           : arguments;
}

const command& resolve(const command& named, command_words arguments) {
  if (arguments.size() < 2 || (named.subcommands.empty() && named.unlisted_subcommands.empty()))
    return named;
  for (const auto& row : named.subcommands)
    if (is_word(arguments[1], own_name(row)))
      return row;
  for (const auto& row : named.unlisted_subcommands)
    if (is_word(arguments[1], own_name(row)) && row.takes(arguments.size()))
      return row;
  return named;
}

std::string check_arguments(const command& row, command_words arguments) {
  if (!row.takes(arguments.size()))
    return wrong_arity(row.name);
  if (row.subcommands.empty() || arguments.size() == 1)
    return {};
  const auto shown = arguments[1].substr(0, std::min<std::size_t>(128, arguments[1].find('\0')));
  return "ERR unknown subcommand '" + std::string{shown} + "'. Try " + upper_case(row.name) + " HELP.";
}

std::string wrong_arity(std::string_view name) {
  return "ERR wrong number of arguments for '" + std::string{name} + "' command";
}

std::span<const command_group* const> store_groups() {
  static constexpr std::array groups{
      &string_commands,      &key_commands,       &list_commands,         &set_commands,         &sorted_set_commands,
      &hash_commands,        &stream_commands,    &stream_group_commands, &stream_info_commands, &bitmap_commands,
      &hyperloglog_commands, &geo_commands,       &sorting_commands,      &object_commands,      &dump_commands,
      &inspection_commands,  &scripting_commands, &publishing_commands,   &import_commands,      &hash_expiry_commands};
  return groups;
}

const command_table& store_commands() {
  static const command_table table{store_groups()};
  return table;
}

} // namespace troupe::commands
