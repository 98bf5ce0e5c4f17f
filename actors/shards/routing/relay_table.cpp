#include "actors/shards/routing/relay_table.hpp"

#include "messages/long_answers.hpp"
#include "messages/numbers.hpp"

namespace troupe::sharding {

forward relay_table::pass_on(forward request, peer_id leader) {
  constexpr std::size_t most_open_batches = 4096;
  if (open_.size() == most_open_batches)
    open_.erase(open_.begin());
  open_[++last_number_] = {request.about.from, request.number, request.block.count};
  request.about = {request.about.group, self_, leader, {}};
  request.number = last_number_;
  return request;
}

// A piece of a long answer begins with its batch's number.
bool relay_table::pass_back(forward_reply& reply) {
  const bool is_piece = reply.number == answer_piece_number;
  number_reader piece{reply.answers};
  const auto found = open_.find(is_piece ? piece.next() : reply.number);
  if (found == open_.end())
    return false;
  const auto sent = found->second;
  reply.about = {reply.about.group, self_, sent.sender, {}};
  if (is_piece) {
    std::string renumbered;
    put_numbers(renumbered, sent.number);
    renumbered += piece.rest();
    reply.answers = std::move(renumbered);
    reply.ends = {static_cast<std::uint32_t>(reply.answers.size())};
    return true;
  }
  reply.number = sent.number;
  if (reply.refused != 0 || reply.offset + reply.count >= sent.count)
    open_.erase(found);
  return true;
}

} // namespace troupe::sharding
