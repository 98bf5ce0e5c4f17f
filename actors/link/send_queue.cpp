#include "actors/link/send_queue.hpp"

#include "actors/link/frame.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

namespace {

bool has_entries(const encoded_message& message) {
  return message.type == message_type::append_entries && !message.tail.empty();
}

} // namespace

bool send_queue::may_pass(const encoded_message& message, log_index previous) const {
  switch (message.type) {
  case message_type::request_vote:
  case message_type::vote_reply:
  case message_type::append_reply:
  case message_type::snapshot_reply:
  case message_type::timeout_now: return true;
  case message_type::append_entries: break;
  case message_type::install_snapshot:
  case message_type::forward:
  case message_type::forward_reply: return false;
  }
  const auto waiting = entries_.find(message.group);
  const auto is_no_earlier = [previous](log_index other) { return previous <= other; };
  return !has_entries(message) && (waiting == entries_.end() || std::ranges::all_of(waiting->second, is_no_earlier));
}

void send_queue::add(encoded_message message, log_index previous) {
  bytes_ += frame_bytes(message);
  if (message.type == message_type::forward_reply)
    answer_bytes_ += frame_bytes(message);
  if (may_pass(message, previous))
    return short_ones_.push_back(std::move(message));
  if (has_entries(message))
    entries_[message.group].push_back(previous);
  long_ones_.push_back(std::move(message));
}

void send_queue::take(std::vector<char>& out, std::size_t enough) {
  const auto until = out.size() + enough;
  while (bytes_ > 0 && out.size() < until) {
    const auto before = out.size();
    if (!rest_.empty()) {
      go_on(out);
    } else {
      auto& line = short_ones_.empty() ? long_ones_ : short_ones_;
      auto message = std::move(line.front());
      line.pop_front();
      begin(out, std::move(message));
    }
    bytes_ -= out.size() - before;
  }
}

void send_queue::begin(std::vector<char>& out, encoded_message message) {
  if (message.type == message_type::forward_reply)
    answer_bytes_ -= frame_bytes(message);
  if (has_entries(message)) {
    const auto waiting = entries_.find(message.group);
    waiting->second.pop_front();
    if (waiting->second.empty() && entries_.size() > 1) // One stays, so that a lone write allocates none.
      entries_.erase(waiting);
  }
  if (frame_bytes(message) <= piece_bytes)
    return append_frame(out, message);
  append_frame_header(out, message);
  rest_.emplace_back(std::move(message.head));
  for (auto& part : message.tail)
    if (!part.empty())
      rest_.push_back(std::move(part));
}

void send_queue::go_on(std::vector<char>& out) {
  auto& part = rest_.front();
  const auto piece = part.view().substr(0, piece_bytes);
  out.insert(out.end(), piece.begin(), piece.end());
  if (piece.size() < part.size())
    part = part.part(piece.size(), part.size() - piece.size());
  else
    rest_.pop_front();
}

} // namespace troupe
