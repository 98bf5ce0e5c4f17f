/// \file
/// What a user's rules allow, among the commands of this release.
#pragma once

#include "app/commands/glob.hpp"
#include "app/commands/table.hpp"
#include "app/users/user.hpp"

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::resp {

struct denial {
  std::string_view reason; ///< As ACL LOG shows it: `command`, `key`, `channel` or `auth`.
  std::string object;      ///< The command's name, the key or the channel.
  std::string error;       ///< For the client, if the usual NOPERM does not fit.

  /// Returns Redis 7.2's words, which name a key or channel only if `is_verbose`.
  [[nodiscard]] std::string words_for(std::string_view user, bool is_verbose = false) const;
  /// Returns the error for a client of `user`.
  [[nodiscard]] std::string error_for(std::string_view user, feature_level level) const;
};

class permissions {
public:
  permissions(const commands::command_table& table, const users::user& of);

  /// Returns nothing if the user may run the command.
  [[nodiscard]] std::optional<denial> check(const commands::command& row, command_words arguments) const {
    return is_always_allowed_[row.number] ? std::nullopt : check_selectors(row, arguments);
  }

  /// Returns whether any selector allows a subscription to this channel or pattern.
  /// Adds what the check costs to `work`, and denies the subscription once that is too much.
  [[nodiscard]] bool allows_channel(std::string_view name, bool is_pattern, std::size_t& work) const;
  [[nodiscard]] bool has_all_channels() const;

  /// The same for users who differ in nothing but their passwords and flags.
  [[nodiscard]] const std::vector<std::string>& rules() const { return rules_; }

private:
  struct key_rule {
    commands::glob pattern;
    bool reads;
    bool writes;
  };
  struct channel_rule {
    std::string text;
    commands::glob pattern;
  };
  struct grant {
    std::vector<bool> allowed;                                        ///< By the number of the row.
    std::vector<std::pair<std::size_t, std::string>> first_arguments; ///< `+select|1`
    std::vector<key_rule> keys;
    std::vector<channel_rule> channels;
    bool has_all_keys = false;
    bool reads_all_keys = false;
    bool has_all_channels = false;

    void add(const commands::command_table& table, std::string_view rule);
    [[nodiscard]] bool allows(const commands::command& row, command_words arguments) const;
    /// Adds what the check costs to `work`, and denies the command once that is too much.
    [[nodiscard]] std::optional<denial> check_keys(const commands::command& row, command_words arguments,
                                                   std::size_t& work) const;
    [[nodiscard]] bool allows_channel(std::string_view name, bool is_pattern, std::size_t& work) const;
    [[nodiscard]] std::optional<denial> check_channels(const commands::command& row, command_words arguments,
                                                       std::size_t& work) const;
  };

  [[nodiscard]] std::optional<denial> check_selectors(const commands::command& row, command_words arguments) const;

  std::vector<grant> grants_; ///< One for each selector.
  /// By the number of the row: the first selector allows it with any arguments. Most users have no other selector.
  std::vector<bool> is_always_allowed_;
  std::vector<std::string> rules_;
};

/// Returns the check for rules such as `+get`. It also accepts the commands that only Redis has, so that rules move
/// over.
[[nodiscard]] users::command_check command_rule_check(const commands::command_table& table);

/// Returns the rows that a rule names: `@read`, `get`, `config` with its subcommands, `config|get`. `name` is in lower
/// case. Returns nothing if it names no category or command.
[[nodiscard]] std::optional<std::vector<const commands::command*>> commands_named(const commands::command_table& table,
                                                                                  std::string_view name);

} // namespace troupe::resp
