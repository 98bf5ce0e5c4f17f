/// \file
/// What SCAN, HSCAN, SSCAN and ZSCAN have in common.
#pragma once

#include "app/commands/call.hpp"
#include "app/commands/glob.hpp"
#include "app/kv/cursor.hpp"

#include <cstdint>
#include <functional>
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

/// The items of one reply. `add` throws `reply_too_large` once they do not fit.
class scan_page {
public:
  explicit scan_page(std::size_t most_bytes) : most_bytes_{most_bytes} {}

  /// Counts a key or element that the scan has reached, whether or not it matches.
  void visit() { ++visited_; }
  void add(std::string_view item);

private:
  friend void reply_scanned(call&, std::uint64_t, const std::function<std::uint64_t(std::uint64_t, scan_page&)>&);

  std::size_t most_bytes_;
  std::uint64_t visited_ = 0;
  std::uint64_t items_ = 0;
  std::string found_;
};

/// Replies with the cursor that `scan(count, page)` returns, and with the page. Lowers the count until that fits.
void reply_scanned(call& c, std::uint64_t count, const std::function<std::uint64_t(std::uint64_t, scan_page&)>& scan);

/// Replies for a key that is missing.
void reply_empty_scan(call& c);

} // namespace troupe::commands
