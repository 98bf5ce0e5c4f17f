/// \file
/// The table that joins the rows of commands. Dispatch, ACL, COMMAND and tracking read only this.
#pragma once

#include "app/commands/row.hpp"

#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace troupe::commands {

class command_table {
public:
  explicit command_table(std::span<const command_group* const> groups);
  command_table(const command_table&) = delete;
  command_table& operator=(const command_table&) = delete;

  /// The commands in order of their names, without subcommands.
  [[nodiscard]] std::span<const command> commands() const { return std::span{rows_}.first(commands_); }
  /// The commands, and then the listed subcommands. A row's `number` is its position here.
  [[nodiscard]] std::span<const command> listed() const { return std::span{rows_}.first(listed_); }

  /// Finds a command by its name in any case. Null if there is none.
  [[nodiscard]] const command* find(std::string_view name) const;
  /// Finds the row that runs `arguments`, also of a subcommand whose container is not in this table.
  [[nodiscard]] const command* find(command_words arguments) const;
  /// Returns the command that `arguments` wrap, or else `arguments`.
  [[nodiscard]] command_words unwrap(command_words arguments) const;

private:
  std::vector<command> rows_; ///< Commands, listed subcommands, unlisted ones; each part in order of names.
  std::size_t commands_ = 0;
  std::size_t listed_ = 0;
  std::unordered_map<std::string_view, const command*> by_name_;
};

/// Returns the subcommand of `named` that `arguments` choose, or else `named`.
[[nodiscard]] const command& resolve(const command& named, command_words arguments);

/// Returns Redis's error for an unknown subcommand or a wrong number of arguments; empty if `row` takes them.
[[nodiscard]] std::string check_arguments(const command& row, command_words arguments);

/// Returns `ERR wrong number of arguments for ...`.
[[nodiscard]] std::string wrong_arity(std::string_view name);

/// The groups whose handlers run in the store.
[[nodiscard]] std::span<const command_group* const> store_groups();

/// Returns whether a step of TROUPE IMPORT may have this command.
[[nodiscard]] bool is_importable(const command& row);
/// The table of those groups.
[[nodiscard]] const command_table& store_commands();

extern const command_group string_commands;
extern const command_group key_commands;
extern const command_group list_commands;
extern const command_group set_commands;
extern const command_group sorted_set_commands;
extern const command_group hash_commands;
extern const command_group hash_expiry_commands;
extern const command_group stream_commands;
extern const command_group stream_group_commands;
extern const command_group stream_info_commands;
extern const command_group bitmap_commands;
extern const command_group hyperloglog_commands;
extern const command_group geo_commands;
extern const command_group sorting_commands;
extern const command_group object_commands;
extern const command_group dump_commands;
extern const command_group import_commands;
extern const command_group inspection_commands;
extern const command_group scripting_commands;
extern const command_group publishing_commands;

} // namespace troupe::commands
