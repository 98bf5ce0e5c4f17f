/// \file
/// What HRANDFIELD, SRANDMEMBER and ZRANDMEMBER have in common.
#pragma once

#include "app/commands/call.hpp"

#include <cstdint>
#include <functional>
#include <string_view>

namespace troupe::commands {

struct draw_options {
  std::int64_t count = 0; ///< So many different items; if negative, so many of which any may come again.
  bool with_values = false;
};

/// Reads the count at argument 2, and behind it the word (lower case) that asks for values, too.
[[nodiscard]] draw_options draw_options_of(const call& c, std::string_view with_values = {});

/// Replies with items drawn from `size`: `say` writes the one at a place, its value behind it if that is asked for.
void reply_drawn(call& c, const draw_options& options, std::uint64_t size,
                 const std::function<void(std::uint64_t)>& say);

} // namespace troupe::commands
