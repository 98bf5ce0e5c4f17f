/// \file
/// Converts what nodes send and log to the fields of trace events.
#pragma once

#include "messages/message_words.hpp"
#include "stage/engine/trace.hpp"

#include <charconv>
#include <string_view>

namespace troupe {

[[nodiscard]] inline message_summary summarize(const peer_message& message) {
  using kind = message_kind;
  if (const auto* m = std::get_if<request_vote>(&message))
    return {m->pre_vote ? kind::pre_vote : kind::vote};
  if (const auto* m = std::get_if<vote_reply>(&message))
    return {m->pre_vote ? kind::pre_vote : kind::vote};
  if (const auto* m = std::get_if<append_entries>(&message)) {
    std::uint64_t entries = 0;
    for (const auto& batch : m->batches)
      entries += batch.count();
    return {kind::append, m->number, m->previous.index.value(), entries, m->commit.value()};
  }
  if (const auto* m = std::get_if<append_reply>(&message))
    return {m->success ? kind::append_accepted : kind::append_refused, m->number, m->match.value()};
  if (const auto* m = std::get_if<install_snapshot>(&message))
    return {kind::snapshot, m->number, m->at.index.value()};
  if (const auto* m = std::get_if<snapshot_reply>(&message))
    return {m->is_installed ? kind::snapshot_installed : kind::snapshot_progress, m->number, m->at.index.value()};
  return {std::holds_alternative<timeout_now>(message) ? kind::timeout_now : kind::forward};
}

/// Leaves out sender, receiver and term, which a trace event has as fields.
[[nodiscard]] inline std::string describe_body(const peer_message& message) {
  const auto line = describe(message);
  return line.substr(line.find(' ', line.find("term=")) + 1);
}

/// Reads the number after `key`, for lines that reach the simulator only as text.
[[nodiscard]] inline std::optional<std::uint64_t> number_after(std::string_view line, std::string_view key) {
  const auto at = line.find(key);
  std::uint64_t number = 0;
  if (at == line.npos
      || std::from_chars(line.data() + at + key.size(), line.data() + line.size(), number).ec != std::errc{})
    return std::nullopt;
  return number;
}

} // namespace troupe
