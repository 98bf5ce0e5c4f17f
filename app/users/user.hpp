/// \file
/// One user, and the rules of Redis 7.0's ACL SETUSER.
#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::users {

inline constexpr std::string_view default_user = "default";

/// What the rules of one user may take, and those of one command.
inline constexpr std::size_t most_rule_bytes = std::size_t{16} << 10;

struct key_pattern {
  std::string pattern;
  bool reads = true;
  bool writes = true;
};

/// A command is allowed if one selector allows it together with all its keys.
struct selector {
  /// In lower case, such as `+@read` and `-keys`. The last that fits counts. The first is `+@all` or `-@all`.
  std::vector<std::string> commands{"-@all"};
  std::vector<key_pattern> keys;
  std::vector<std::string> channels;

  [[nodiscard]] std::vector<std::string> key_rules() const;
  [[nodiscard]] std::vector<std::string> channel_rules() const;
};

/// Says what is wrong with a rule about commands, such as `+nonsense`; empty if nothing is.
using command_check = std::function<std::string_view(std::string_view)>;

struct user {
  bool is_on = false;
  bool needs_no_password = false;
  std::string payload_rule; ///< `sanitize-payload` or its opposite: kept and shown. RESTORE always checks.
  std::vector<std::string> password_hashes;
  std::vector<selector> selectors{selector{}}; ///< The first is the one without parentheses.

  /// Applies rules in their order. Returns Redis's error, and is then half changed; empty if all are good. Passwords
  /// come as hashes: see `with_hashed_passwords`.
  [[nodiscard]] std::string apply(std::span<const std::string> rules);

  /// Returns whether `hash` is that of one of its passwords.
  [[nodiscard]] bool has_password(const std::string& hash) const;
  [[nodiscard]] std::vector<std::string> flags() const;
  /// The rules that make it of a new user, as ACL LIST shows them. A selector is one rule.
  [[nodiscard]] std::vector<std::string> rules() const;
};

/// Redis's error for the first rule that no user could take; empty if there is none.
[[nodiscard]] std::string check_rules(std::span<const std::string> rules, const command_check& check);

/// `>secret` becomes `#HASH`, and `<secret` becomes `!HASH`.
[[nodiscard]] std::vector<std::string> with_hashed_passwords(std::span<const std::string_view> rules);

/// Whether it could not stand as one word in ACL LIST.
[[nodiscard]] bool has_blank(std::string_view text);

/// With blanks between them.
[[nodiscard]] std::string joined(std::span<const std::string> rules);

} // namespace troupe::users
