/// \file
/// What SCAN, HSCAN, SSCAN and ZSCAN have in common.
#pragma once

#include "app/commands/call.hpp"
#include "app/commands/glob.hpp"
#include "app/kv/cursor.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::commands {

struct scan_options {
  std::uint64_t cursor = 0;
  kv::cursor_form form = kv::cursor_form::prefix;
  std::uint64_t count = 10;
  std::optional<glob> pattern;
  std::optional<std::string_view> type; ///< Of SCAN only.
  bool has_values = true;               ///< Of HSCAN only.
};

/// Reads the pattern at argument `at`. Throws `refused` if it is too long.
[[nodiscard]] glob pattern_of(const call& c, std::size_t at);

/// Reads the cursor at argument `at`. Where there is no such key, Redis looks at nothing else.
[[nodiscard]] std::uint64_t scan_cursor_of(const call& c, std::size_t at);

/// Reads the cursor at argument `at`, and the options behind it.
[[nodiscard]] scan_options scan_options_of(const call& c, std::size_t at, bool takes_type = false);

/// Returns whether an HSCAN has the option NOVALUES.
[[nodiscard]] bool scans_without_values(command_words arguments);

/// The reply: the next cursor, and `items` replies that were written to `found`.
void reply_scanned(call& c, std::uint64_t next, std::uint64_t items, std::string_view found);

} // namespace troupe::commands
