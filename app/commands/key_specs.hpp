/// \file
/// Key specs: where a command's keys stand among its arguments, and what it does with them.
#pragma once

#include "app/protocol/words.hpp"

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace troupe::commands {

/// Redis's flags of a key. Bit `i` is `key_flag_names[i]`.
using key_flags = std::uint8_t;
inline constexpr std::array<std::string_view, 8> key_flag_names{"RO",     "RW",     "OW",     "RM",
                                                                "access", "update", "insert", "delete"};
namespace key_flag {
enum : key_flags { ro = 1, rw = 2, ow = 4, rm = 8, access = 16, update = 32, insert = 64, remove = 128 };
}

struct key_spec {
  key_flags flags = 0;           ///< 0: the spec is unused.
  int first = 0;                 ///< The first key's position, or where the search for `keyword` begins.
  int last = 0;                  ///< Counted from the first key, or, if negative, from the end of the command.
  int step = 1;                  ///< From one key to the next.
  int limit = 0;                 ///< 2: only the first half of that range is keys.
  bool is_counted = false;       ///< The number of keys stands at `first`, and the keys follow.
  std::string_view keyword = {}; ///< The keys begin behind this word.
  /// Returns narrower flags for the options that a command has. Null: options change nothing.
  key_flags (*flags_for)(command_words) = nullptr;
};

inline namespace row_words {

// What a command does with a key.
inline constexpr key_flags inspects = key_flag::ro;
inline constexpr key_flags reads = key_flag::ro | key_flag::access;
inline constexpr key_flags caches = key_flag::rw | key_flag::access;
inline constexpr key_flags updates = key_flag::rw | key_flag::update;
inline constexpr key_flags modifies = key_flag::rw | key_flag::access | key_flag::update;
inline constexpr key_flags inserts = key_flag::rw | key_flag::insert;
inline constexpr key_flags merges = key_flag::rw | key_flag::access | key_flag::insert;
inline constexpr key_flags deletes = key_flag::rw | key_flag::remove;
inline constexpr key_flags pops = key_flag::rw | key_flag::access | key_flag::remove;
inline constexpr key_flags overwrites = key_flag::ow | key_flag::update;
inline constexpr key_flags creates = key_flag::ow | key_flag::insert;
inline constexpr key_flags removes = key_flag::rm | key_flag::remove;

/// One key at `position`.
constexpr key_spec key_at(int position, key_flags flags, key_flags (*flags_for)(command_words) = nullptr) {
  return {.flags = flags, .first = position, .flags_for = flags_for};
}
/// Keys from position `first` to position `last`. A negative `last` counts from the end: -1 is the last argument.
constexpr key_spec key_range(int first, int last, key_flags flags, int step = 1) {
  return {.flags = flags, .first = first, .last = last < 0 ? last : last - first, .step = step};
}
/// The number of keys at `position`, and then the keys.
constexpr key_spec counted_keys(int position, key_flags flags, int step = 1) {
  return {.flags = flags, .first = position, .step = step, .is_counted = true};
}
/// One key behind `keyword`, which is searched from position `from` on.
constexpr key_spec key_after(std::string_view keyword, int from, key_flags flags) {
  return {.flags = flags, .first = from, .keyword = keyword};
}
/// The keys behind STREAMS. As many ids follow them.
constexpr key_spec stream_keys(int from, key_flags flags) {
  return {.flags = flags, .first = from, .last = -1, .limit = 2, .keyword = "STREAMS"};
}

} // namespace row_words

struct found_key {
  std::string_view key;
  key_flags flags = 0;
};

/// Returns the keys among `arguments`; nothing if the arguments do not tell where they stand.
[[nodiscard]] std::optional<std::vector<found_key>> find_keys(std::span<const key_spec> specs, command_words arguments);

/// The first key, last key and step that COMMAND shows for clients that know no key specs. All are 0 without such keys.
struct key_positions {
  int first = 0;
  int last = 0;
  int step = 0;
};
[[nodiscard]] key_positions fixed_positions(std::span<const key_spec> specs);

/// Returns how many values follow an option of SORT, GEORADIUS or XREAD. A value may look like an option itself.
[[nodiscard]] std::size_t values_of_option(std::string_view option);

} // namespace troupe::commands
