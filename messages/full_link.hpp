/// \file
/// What a link sends in place of answers that it has no room for.
///
/// Only the leader knows what a `forward_reply` answers. A reply has no term, so that field carries the refusal from
/// the leader's peer to its link. The link clears it.
#pragma once

#include "troupe/raft_messages.hpp"

#include <cstdint>
#include <optional>
#include <utility>

namespace troupe {

/// No term gets that high. A transport other than a link leaves the mark in, so the codec must take it.
inline constexpr std::uint64_t full_link_mark = std::uint64_t{1} << 48;

/// Names the refusal for the replies with this envelope. Without one, a full link drops them.
inline void set_refusal_for_full_link(envelope& about, refusal why) {
  about.term = term_number{full_link_mark + static_cast<std::uint64_t>(why)};
}

/// Returns that refusal, and clears it.
[[nodiscard]] inline std::optional<refusal> take_refusal_for_full_link(envelope& about) {
  if (about.term.value() < full_link_mark)
    return std::nullopt;
  return static_cast<refusal>(std::exchange(about.term, {}).value() - full_link_mark);
}

} // namespace troupe
