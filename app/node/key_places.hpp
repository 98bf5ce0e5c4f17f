/// \file
/// Where a command's keys stand among its arguments: for COMMAND GETKEYS, and for permissions.
#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace troupe::resp {

/// What a command does with a key, as COMMAND INFO tells it; `flags` are separated by blanks.
struct key_place {
  std::string_view flags;   ///< `RO access`
  int first = 0;            ///< Where they begin, or where one looks for `keyword` from.
  std::string_view keyword; ///< They begin behind it; empty: at `first`.
  int last = 0;             ///< Counted from the first, or, if negative, from the end of the command.
  int step = 1;
  int part = 0;            ///< 2: half of what is left is keys.
  bool is_counted = false; ///< Their number stands before them.
};

struct found_key {
  std::string_view key;
  std::string_view flags;
};

/// What there is to know of a command's keys. `name` is lower case; a subcommand's is `xgroup|create`.
[[nodiscard]] std::span<const key_place> key_places(std::string_view name);

/// Whether the first, last and step of a command's description do not tell all of its keys.
[[nodiscard]] bool has_movable_keys(std::string_view name);

/// How many values follow an option of SORT, GEORADIUS or XREAD. They may look like options themselves.
[[nodiscard]] std::size_t values_of_option(std::string_view option);

/// The keys among `arguments`, its name included; nothing if they do not say where they stand.
[[nodiscard]] std::optional<std::vector<found_key>> find_keys(std::string_view name,
                                                              std::span<const std::string_view> arguments);

} // namespace troupe::resp
