/// \file
/// Copies bytes into a `shared_bytes` of their own.
#pragma once

#include "troupe/shared_bytes.hpp"

#include <algorithm>
#include <memory>
#include <string_view>

namespace troupe {

/// It takes one allocation, where a string takes two. A zero follows the bytes, as in a string.
[[nodiscard]] inline shared_bytes copy_of(std::string_view bytes) {
  auto owner = std::make_shared_for_overwrite<char[]>(bytes.size() + 1); // NOLINT(*-avoid-c-arrays)
  *std::ranges::copy(bytes, owner.get()).out = '\0';
  const std::string_view copy{owner.get(), bytes.size()};
  return {std::move(owner), copy};
}

} // namespace troupe
