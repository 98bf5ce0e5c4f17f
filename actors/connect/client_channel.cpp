#include "actors/connect/client_channel.hpp"

#include "messages/numbers.hpp"

#include <utility>

namespace troupe {

std::string encode(const client_hello& hello) {
  std::string bytes;
  put_numbers(bytes, hello.version);
  put_bytes(bytes, hello.cluster);
  return bytes;
}

std::optional<client_hello> decode_client_hello(std::string_view bytes) {
  number_reader in{bytes};
  const client_hello hello{in.next(), in.bytes()};
  return in.sound() ? std::optional{hello} : std::nullopt;
}

void client_channel::allow_messages(std::size_t most_bytes) {
  parser_.limit(piece_bytes);
  most_message_bytes_ = most_bytes;
}

std::optional<client_channel::item> client_channel::next() {
  while (fault_.empty()) {
    const auto came = parser_.next();
    if (!came) {
      fault_ = parser_.fault() != frame_fault::none ? to_string(parser_.fault()) : std::string_view{};
      break;
    }
    const auto type = static_cast<link_frame>(came->type);
    if (came->group != group_id{} || !came->tail.empty()) {
      fault_ = "frame for a group, or with a tail";
    } else if (type != link_frame::client_piece && type != link_frame::client_message) {
      return item{type, std::string{came->head}};
    } else if (came->head.size() > most_message_bytes_ - joined_.size()) {
      fault_ = "message longer than allowed";
    } else {
      joined_ += came->head;
      if (type == link_frame::client_message)
        return item{type, std::exchange(joined_, {})};
    }
  }
  if (!fault_.empty())
    parser_ = frame_parser{}; // It may still point to the bytes behind the fault.
  return std::nullopt;
}

void client_channel::send(link_frame type, std::string bytes) {
  queued_bytes_ += sizeof(item) + bytes.size();
  queue_.push_back({type, std::move(bytes)});
}

void client_channel::clear() {
  std::string{}.swap(joined_);
  queue_.clear();
  front_sent_ = queued_bytes_ = 0;
}

void client_channel::fill(std::vector<char>& output, std::size_t unsent) {
  while (!queue_.empty() && unsent < 2 * piece_bytes) {
    const auto& [type, bytes] = queue_.front();
    const auto piece = std::string_view{bytes}.substr(front_sent_, piece_bytes);
    front_sent_ += piece.size();
    unsent += frame_header_bytes + piece.size();
    append_frame(output, front_sent_ < bytes.size() ? link_frame::client_piece : type, piece);
    if (front_sent_ == bytes.size()) {
      queued_bytes_ -= sizeof(item) + std::exchange(front_sent_, 0);
      queue_.pop_front();
    }
  }
}

} // namespace troupe
