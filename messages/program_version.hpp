/// \file
/// A program's version, as a part of the feature level (docs/decisions/0043-program-versions.md).
#pragma once

#include "troupe/state_machine.hpp"

#include <algorithm>
#include <cstdint>
#include <vector>

namespace troupe {

/// A feature level in the low byte, and the program version minus 1 above it. So at version 1 it is the plain level.
/// Links, promises, `level` entries and snapshots carry this number. Compare two of them with `covers`.
using versioned_level = std::uint32_t;

[[nodiscard]] constexpr feature_level level_in(versioned_level both) {
  return both & 0xffU;
}
[[nodiscard]] constexpr program_version version_in(versioned_level both) {
  return static_cast<program_version>(std::min((both >> 8) + 1, 0xffffU));
}
[[nodiscard]] constexpr versioned_level with_version(feature_level level, program_version version) {
  return level | (std::max<versioned_level>(version, 1) - 1) << 8;
}

/// Returns whether neither part of `needed` is above that of `given`.
[[nodiscard]] constexpr bool covers(versioned_level given, versioned_level needed) {
  return given >= needed && level_in(given) >= level_in(needed);
}
/// Returns the highest that both cover.
[[nodiscard]] constexpr versioned_level lower_of(versioned_level one, versioned_level other) {
  return (std::min(one, other) & ~0xffU) | std::min(level_in(one), level_in(other));
}
/// Returns the lowest that covers both.
[[nodiscard]] constexpr versioned_level higher_of(versioned_level one, versioned_level other) {
  return (std::max(one, other) & ~0xffU) | std::max(level_in(one), level_in(other));
}

/// Returns `one` with that level and version.
[[nodiscard]] constexpr command at_level(command one, versioned_level level) {
  one.level = level_in(level);
  one.version = version_in(level);
  return one;
}

/// Takes `machine` from the version `from` to that of `at`, one by one.
/// Throws `std::runtime_error` with the remedy if a conversion throws.
void switch_versions(state_machine& machine, program_version from, command at);

/// Throws `std::runtime_error` with the remedy unless `machine` can load a snapshot of that version and layout.
void require_layout(const state_machine& machine, program_version version, const std::vector<std::uint64_t>& saved);

/// Returns the text of the exception that is being handled.
[[nodiscard]] std::string current_exception_text();

} // namespace troupe
