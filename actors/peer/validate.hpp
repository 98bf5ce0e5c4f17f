/// \file
/// Which options of a peer make no sense together, and what those that stand for "no limit" count as. A core.
#pragma once

#include "troupe/peer_options.hpp"

#include <chrono>
#include <cstdint>
#include <expected>
#include <string>

namespace troupe {

/// A longer setting counts as this, so that no deadline overflows.
inline constexpr duration longest_setting = std::chrono::days{365};
/// Likewise for a number of bytes or entries, so that no sum of limits overflows.
inline constexpr std::uint64_t highest_setting = std::uint64_t{1} << 48;
/// A frame of a link holds 64 MiB. A request, a batch or a piece of a snapshot must fit in one, with what goes with it.
inline constexpr std::size_t largest_message_bytes = std::size_t{32} << 20;

/// Returns the options as a peer uses them: none is above those three limits. Valid options stay valid.
[[nodiscard]] peer_options capped(peer_options options);

/// Fails with words that name the wrong member of these options, its value and what would do.
[[nodiscard]] std::expected<void, std::string> validate(const peer_options& given);

} // namespace troupe
