#include "actors/shards/reply_table.hpp"

#include "troupe/entry.hpp"

namespace troupe::sharding {

reply_table::ruling reply_table::admit(const command_number& by) {
  auto& own = sessions_[by.node];
  if (by.start < own.start)
    return {};
  if (by.start > own.start)
    own = {by.start, 0, {}};
  for (; own.first < by.oldest && !own.replies.empty(); ++own.first)
    own.replies.pop_front();
  own.first = std::max(own.first, by.oldest);
  const auto next = own.first + own.replies.size();
  if (by.number < own.first || by.number > next)
    return {};
  if (by.number < next)
    return {.old_reply = &own.replies[by.number - own.first]};
  return {.new_reply = &own.replies.emplace_back()};
}

reply_table reply_table::without_replies() const {
  reply_table copy;
  for (const auto& [node, each] : sessions_)
    copy.sessions_[node] = {each.start, each.first, std::deque<std::string>(each.replies.size())};
  return copy;
}

std::uint64_t reply_table::hash() const {
  std::string bytes;
  for (const auto& [node, each] : sessions_)
    put_numbers(bytes, node, each.start, each.first, each.replies.size());
  return crc32c(bytes);
}

void reply_table::save(std::string& out) const {
  put_numbers(out, sessions_.size());
  for (const auto& [node, each] : sessions_) {
    put_numbers(out, node, each.start, each.first, each.replies.size());
    for (const auto& reply : each.replies)
      put_bytes(out, reply);
  }
}

void reply_table::load(number_reader& in) {
  for (auto left = in.count(); left > 0; --left) {
    auto& each = sessions_[in.next<peer_id>()];
    in.take(each.start, each.first);
    for (auto replies = in.count(); replies > 0; --replies)
      each.replies.emplace_back(in.bytes());
  }
}

} // namespace troupe::sharding
