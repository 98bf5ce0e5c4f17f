/// \file
/// What a user's rules allow, among the commands of this release.
#pragma once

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
  std::string_view reason; ///< As ACL LOG says it: `command`, `key` or `auth`.
  std::string object;      ///< The command's name, or the key.
  std::string error;       ///< For the client.
};

/// Commands go by their numbers here: see `number_of`.
class permissions {
public:
  explicit permissions(const users::user& of);

  /// Nothing if the command may be carried out.
  [[nodiscard]] std::optional<denial> check(std::size_t command, std::span<const std::string_view> arguments) const;

  /// The same for users who differ in nothing but their passwords and flags.
  [[nodiscard]] const std::vector<std::string>& rules() const { return rules_; }

private:
  struct grant {
    std::vector<bool> commands;
    std::vector<std::pair<std::size_t, std::string>> first_arguments; ///< `+select|1`
    std::vector<users::key_pattern> keys;
    bool has_all_keys = false;

    void add(std::string_view rule);
    [[nodiscard]] bool allows(std::size_t command, std::span<const std::string_view> arguments) const;
    [[nodiscard]] std::optional<denial> check_keys(std::size_t command,
                                                   std::span<const std::string_view> arguments) const;
  };

  std::vector<grant> grants_; ///< One for each selector.
  std::vector<std::string> rules_;
};

/// A `users::command_check`. It also takes the commands that Redis has and Troupe lacks, so that users' rules move
/// over.
[[nodiscard]] std::string_view check_command_rule(std::string_view rule);

/// The numbers of the commands in a category, whose name is in lower case. Null if there is no such category.
[[nodiscard]] const std::vector<std::size_t>* commands_in(std::string_view category);

/// TROUPE TRANSFER and BACKUP, CONFIG SET, DEBUG, and what ACL shows or changes of others.
[[nodiscard]] bool is_administration(std::size_t command);

} // namespace troupe::resp
