/// \file
/// The names of the keys that hold a large key's parts, or a large element's pieces, until those are complete.
#pragma once

#include "app/protocol/slots.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::backup {

inline constexpr std::string_view scratch_mark = "troupe-restore:";

/// Returns `troupe-restore:ID{N}`, in the slot of `key`. With `follows_key`, the key's first 256 bytes come before.
[[nodiscard]] inline std::string scratch_name(std::string_view key, std::uint64_t id, bool follows_key) {
  auto name = follows_key ? std::string{key.substr(0, 256)} + ':' : std::string{};
  name.append(scratch_mark).append(std::to_string(id)) += '{';
  const auto head_bytes = name.size();
  const auto slot = slot_of(key);
  // Whatever braces the key has, its own hash tag counts, or N is among the hashed bytes.
  for (unsigned number = 0;; ++number) {
    name.resize(head_bytes);
    name.append(std::to_string(number)) += '}';
    if (slot_of(name) == slot)
      return name;
  }
}

/// Returns whether `name` ends as the results of `scratch_name` do.
[[nodiscard]] inline bool is_scratch_name(std::string_view name) {
  const auto at = name.rfind(scratch_mark);
  if (at == std::string_view::npos)
    return false;
  name.remove_prefix(at + scratch_mark.size());
  for (const char end : {'{', '}'}) {
    const auto digits = name.find_first_not_of("0123456789");
    if (digits == 0 || digits == std::string_view::npos || name[digits] != end)
      return false;
    name.remove_prefix(digits + 1);
  }
  return name.empty();
}

} // namespace troupe::backup
