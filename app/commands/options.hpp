/// \file
/// Reads the options of a command.
#pragma once

#include "app/commands/call.hpp"

#include <algorithm>
#include <initializer_list>

namespace troupe::commands {

/// An option that a command has. It is false if the command has none of that kind.
struct given_option {
  std::string_view name = {}; ///< In lower case.
  std::size_t at = 0;         ///< The position behind its name, which is that of its value.

  explicit operator bool() const { return !name.empty(); }
  [[nodiscard]] bool is(std::string_view wanted) const { return name == wanted; }
};

/// Options that share their `into` exclude each other. One may be repeated, and then the last counts.
struct option_rule {
  given_option& into;
  std::initializer_list<std::string_view> names;
  std::size_t values = 0;
};

/// Walks a command's arguments, for handlers whose options have errors of their own. Others call `read_options`.
class option_reader {
public:
  option_reader(command_words arguments, std::size_t from) : arguments_{arguments}, at_{from} {}

  /// Returns how many arguments are left.
  [[nodiscard]] std::size_t left() const { return arguments_.size() - at_; }
  /// Returns the next argument, which must exist.
  [[nodiscard]] std::string_view next() const { return arguments_[at_]; }

  /// Passes the next argument and so many values, if it is one of `names` and they are there.
  [[nodiscard]] given_option take(std::initializer_list<std::string_view> names, std::size_t values = 0) {
    for (const auto name : names)
      if (left() > values && is_word(next(), name))
        return {name, std::exchange(at_, at_ + 1 + values) + 1};
    return {};
  }
  /// Passes and returns so many arguments, which must exist.
  command_words pass(std::size_t count) { return arguments_.subspan(std::exchange(at_, at_ + count), count); }

  /// Reads all that is left. Returns false at an unknown or excluded option, or a missing value.
  [[nodiscard]] bool read_all(std::initializer_list<option_rule> rules) {
    while (left() > 0) {
      given_option found;
      const auto* rule = std::ranges::find_if(
          rules, [&](const option_rule& each) { return static_cast<bool>(found = take(each.names, each.values)); });
      if (!found || (rule->into && !rule->into.is(found.name)))
        return false;
      rule->into = found;
    }
    return true;
  }

private:
  command_words arguments_;
  std::size_t at_;
};

/// Reads the arguments from position `from` on. Throws `refused` with a syntax error unless they follow `rules`.
inline void read_options(const call& c, std::size_t from, std::initializer_list<option_rule> rules) {
  if (!option_reader{c.arguments, from}.read_all(rules))
    call::refuse(syntax_error);
}

} // namespace troupe::commands
