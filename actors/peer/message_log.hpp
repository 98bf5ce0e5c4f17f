/// \file
/// What a peer says to others and hears from them, in the log at level trace: each message on either side of whatever
/// carries it.
#pragma once

#include "actors/logging.hpp"
#include "actors/peer/raft_events.hpp"
#include "messages/message_words.hpp"

#include <string_view>

namespace troupe {

template <class Message>
void log_message(std::string_view event, peer_id whose, const Message& message) {
  if (logs().should_log(spdlog::level::trace))
    logs().trace("peer={} group={} event={} message=\"{}\"", whose.value(), message.about.group.value(), event,
                 describe(message));
}

template <class Message>
void log_said(const Message& message) {
  log_message("said", message.about.from, message);
}

/// Does nothing for an event that is no message of a peer.
template <class Event>
void log_heard(peer_id by, const Event& event) {
  if constexpr (std::is_constructible_v<peer_message, Event>)
    log_message("heard", by, event);
}

inline void log_batches(peer_id whose, const log_write& write) {
  for (const auto& batch : write.append)
    logs().debug("peer={} group={} event=batch first={} last={} term={} bytes={}", whose.value(), write.group.value(),
                 batch.first().value(), batch.last().value(), batch.term().value(), batch.size_bytes());
}

inline void log_fact(peer_id whose, group_id group, const fact& line) {
  constexpr std::array levels{spdlog::level::debug, spdlog::level::info, spdlog::level::warn, spdlog::level::err};
  if (const auto level = levels.at(static_cast<std::size_t>(line.how)); logs().should_log(level))
    logs().log(level, "peer={} group={} {}", whose.value(), group.value(), line.what);
}

} // namespace troupe
