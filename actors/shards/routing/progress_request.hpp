/// \file
/// A router asks a data group's leader how its applier advances. See docs/internals/wire-format.md.
#pragma once

#include "actors/requests/overtime.hpp"
#include "messages/forwards.hpp"
#include "messages/single_entry.hpp"
#include "messages/wire.hpp"
#include "troupe/client_messages.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

namespace troupe::sharding {

/// Begins the answer, too.
inline constexpr auto progress_mark = forwarded::progress_request::mark;

/// Returns the block of the query.
[[nodiscard]] inline entry_block progress_request() {
  return single_entry(entry_kind::no_op, progress_mark);
}

[[nodiscard]] inline bool is_progress_request(operation what, const entry_block& block) {
  return std::holds_alternative<forwarded::progress_request>(meaning_of({{}, 0, what, block}));
}

[[nodiscard]] inline answer_list progress_answer(const peer_state& leader) {
  std::string answer{progress_mark};
  for (const auto span : {leader.apply_wait, leader.last_apply_ago})
    wire_writer{answer}.put(static_cast<std::uint64_t>(span / std::chrono::microseconds{1}));
  answer_list answers;
  answers.add(answer);
  return answers;
}

/// Returns nothing for any other answer, such as an older leader's read index.
[[nodiscard]] inline std::optional<apply_progress> decode_progress(std::string_view answer, instant now) {
  wire_reader in{answer};
  const auto take_span = [&in] {
    constexpr std::uint64_t longest_us = std::uint64_t{1} << 50; // No sum of times overflows.
    return std::chrono::microseconds{static_cast<std::int64_t>(std::min(in.take<std::uint64_t>(), longest_us))};
  };
  const bool is_marked = in.take_bytes(progress_mark.size()) == progress_mark;
  const apply_progress progress{take_span(), now - take_span()};
  return is_marked && in.complete() ? std::optional{progress} : std::nullopt;
}

} // namespace troupe::sharding
