/// \file
/// What holds a node's memory, and the shares of its limit that clients get. See docs/reference/memory.md.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

namespace troupe::resp {

/// In bytes, as the node counts them. The allocator's overhead comes on top.
struct memory_holders {
  std::uint64_t keys = 0;
  std::uint64_t sessions = 0;
  std::uint64_t kept_replies = 0;
  std::uint64_t output = 0;
  std::uint64_t input = 0;

  struct holder {
    std::string_view field; ///< In TROUPE STATUS.
    std::string_view words;
    std::uint64_t bytes;
  };
  [[nodiscard]] std::array<holder, 5> listed() const {
    return {{{"keys", "keys", keys},
             {"sessions", "replies stored for TROUPE.ONCE", sessions},
             {"kept_replies", "replies that data groups keep", kept_replies},
             {"client_output", "unread replies", output},
             {"client_input", "unexecuted commands", input}}};
  }
  [[nodiscard]] std::uint64_t sum() const { return keys + sessions + kept_replies + output + input; }
};

/// Returns the share for the output of all clients, and that for their input. `limit` is not 0.
[[nodiscard]] constexpr std::uint64_t buffer_share(std::uint64_t limit) {
  return std::max<std::uint64_t>(limit / 4, std::uint64_t{4} << 20);
}

/// Buffers may pass their share by so much, so that the largest command and the largest reply always fit.
inline constexpr std::uint64_t buffer_margin_bytes = std::uint64_t{64} << 20;

/// Returns the share for the replies that one data group keeps. A `limit` of 0 is none.
[[nodiscard]] constexpr std::uint64_t kept_reply_share(std::uint64_t limit) {
  constexpr std::uint64_t most = std::uint64_t{256} << 20;
  return limit == 0 ? most : std::clamp(limit / 16, std::uint64_t{16} << 20, most);
}

/// Returns the share for a cache that takes `most` bytes without a limit: tracked keys, or scripts.
[[nodiscard]] constexpr std::uint64_t cache_share(std::uint64_t limit, std::uint64_t most) {
  return limit == 0 ? most : std::clamp(limit / 8, std::uint64_t{8} << 20, most);
}

/// A node that is short of memory keeps so much of each such cache.
inline constexpr std::uint64_t least_cache_bytes = std::uint64_t{1} << 20;

} // namespace troupe::resp
