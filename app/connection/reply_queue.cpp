#include "app/connection/reply_queue.hpp"

#include "app/kv/command.hpp"

#include <utility>

namespace troupe::resp {

bool reply_queue::fill(std::uint64_t sequence, std::string_view reply, shared_parts shared) {
  if (reply.size() > kv::max_answer_bytes && !is_overflowing()) [[unlikely]]
    excused_bytes_ += reply.size();
  if (sequence != first_sequence_) {
    auto& place = at(sequence);
    place.is_muted ? hold(place, {}) : hold(place, reply, shared);
    return false;
  }
  if (!slots_.front().is_muted)
    reply.size() > large_bytes_&& shared.empty() ? send_large(std::string{reply}) : send(reply, shared);
  pop();
  return true;
}

bool reply_queue::send_next() {
  if (empty() || slots_.front().what != awaits::nothing)
    return false;
  auto& text = slots_.front().text;
  held_bytes_ -= text.size();
  text.size() > large_bytes_ ? send_large(std::move(text)) : send(text);
  pop();
  return true;
}

void reply_queue::send(std::string_view bytes, shared_parts shared) {
  if (is_overflowing())
    return;
  for (const auto& each : shared) {
    output_.share({{copied_bytes_ + each.at, each.bytes, repeated_->add(each.bytes.view())}});
    unsent_bytes_ += each.bytes.size();
  }
  auto& end = output_.end();
  end.insert(end.end(), bytes.begin(), bytes.end());
  copied_bytes_ += bytes.size();
  unsent_bytes_ += bytes.size();
}

void reply_queue::send_message(std::string_view type, std::string_view head, const shared_bytes& body,
                               std::size_t slots) {
  while (slots > 0 && slots_[slots - 1].what != awaits::write)
    --slots;
  if (slots == 0 && messages_.empty()) {
    send(type);
    send(head);
    return send_body(body);
  }
  messages_.push_back({first_sequence_ + slots, std::string{type}.append(head), body});
  held_bytes_ += messages_.back().head.size() + body.size();
  while (!messages_.empty() && held_bytes_ > most_unsent_bytes_ / 2) // A slow write must not overflow the output.
    send_held_message();
}

void reply_queue::send_body(const shared_bytes& body) {
  if (body.size() <= most_copied_bytes)
    return send(body.view());
  const answer_list::shared_part whole{.bytes = body};
  send({}, {&whole, 1});
}

void reply_queue::send_held_message() {
  const auto& first = messages_.front();
  held_bytes_ -= first.head.size() + first.body.size();
  send(first.head);
  send_body(first.body);
  messages_.pop_front();
}

void reply_queue::send_large(std::string reply) {
  const answer_list::shared_part whole{.bytes = shared_bytes{std::move(reply)}};
  send({}, {&whole, 1});
}

void reply_queue::written(std::size_t bytes) {
  TROUPE_ASSERT(bytes <= unsent_bytes_, "a socket writes no more than it was given");
  output_.written(bytes);
  if (!is_overflowing()) // An overflow lasts: `send` may have dropped bytes, and nothing may follow that gap.
    unsent_bytes_ -= bytes;
  if (this->bytes() == 0)
    excused_bytes_ = 0;
}

void reply_queue::hold(slot& place, std::string_view reply, shared_parts shared) {
  place.what = awaits::nothing;
  std::size_t done = 0;
  for (const auto& each : shared) {
    place.text.append(reply.substr(done, each.at - done)).append(each.bytes.view());
    done = each.at;
  }
  place.text += reply.substr(done);
  held_bytes_ += place.text.size();
}

void reply_queue::pop() {
  slots_.pop_front();
  --size_;
  ++first_sequence_;
  while (!messages_.empty() && messages_.front().due <= first_sequence_)
    [[unlikely]] send_held_message();
}

} // namespace troupe::resp
