#include "messages/reply_table.hpp"

#include "troupe/entry.hpp"

#include <utility>

namespace troupe {

namespace {

std::size_t bytes_if_large(const std::string& reply) {
  return reply.size() > reply_table::small_bytes ? reply.size() : 0;
}

std::string dropped_reply() {
  return std::string{reply_table::dropped};
}

// An assignment would keep the memory.
void drop_reply(std::string& reply) {
  dropped_reply().swap(reply);
}

} // namespace

reply_table::ruling reply_table::admit(const command_number& by) {
  auto& own = sessions_[by.node];
  if (by.start < own.start)
    return {};
  if (by.start > own.start)
    own = {by.start, 0, {}};
  if (own.expired != 0) [[unlikely]]
    own.replies.assign(std::exchange(own.expired, 0), dropped_reply());
  for (; own.first < by.oldest && !own.replies.empty(); ++own.first) {
    own.bytes -= bytes_if_large(own.replies.front());
    own.replies.pop_front();
  }
  own.idle_since.reset();
  own.first = std::max(own.first, by.oldest);
  const auto next = own.first + own.replies.size();
  if (by.number < own.first || by.number > next)
    return {};
  if (by.number < next)
    return {.old_reply = &own.replies[by.number - own.first]};
  return {.new_reply = &own.replies.emplace_back()};
}

void reply_table::bound_newest(const command_number& by, std::size_t most_bytes) {
  auto& own = sessions_.at(by.node);
  auto& reply = own.replies.back();
  if (own.bytes > 0 && bytes() + reply.size() > most_bytes)
    drop_reply(reply);
  own.bytes += bytes_if_large(reply);
}

void reply_table::expire(instant now) {
  for (auto& [node, each] : sessions_) {
    each.idle_since = each.idle_since.value_or(now);
    if (!each.replies.empty() && now - *each.idle_since >= small_reply_timeout) {
      each.expired = std::exchange(each.replies, {}).size();
      each.bytes = 0;
    }
    if (each.bytes == 0 || now - *each.idle_since < timeout)
      continue;
    for (auto& reply : each.replies)
      if (bytes_if_large(reply) > 0)
        drop_reply(reply);
    each.bytes = 0;
  }
}

std::size_t reply_table::bytes() const {
  std::size_t sum = 0;
  for (const auto& [node, each] : sessions_)
    sum += each.bytes;
  return sum;
}

reply_table reply_table::without_replies() const {
  reply_table copy;
  for (const auto& [node, each] : sessions_)
    copy.sessions_[node] = {each.start, each.first, std::deque<std::string>(each.replies.size()), 0, {}, each.expired};
  return copy;
}

std::uint64_t reply_table::hash() const {
  std::string bytes;
  for (const auto& [node, each] : sessions_)
    put_numbers(bytes, node, each.start, each.first, each.count());
  return crc32c(bytes);
}

void reply_table::save(std::string& out) const {
  put_numbers(out, sessions_.size());
  for (const auto& [node, each] : sessions_) {
    put_numbers(out, node, each.start, each.first, each.count());
    for (std::size_t i = 0; i < each.expired; ++i)
      put_bytes(out, dropped_reply());
    for (const auto& reply : each.replies)
      put_bytes(out, reply);
  }
}

void reply_table::load(number_reader& in) {
  for (auto left = in.count(); left > 0; --left) {
    auto& each = sessions_[in.next<peer_id>()];
    in.take(each.start, each.first);
    for (auto replies = in.count(); replies > 0; --replies)
      each.bytes += bytes_if_large(each.replies.emplace_back(in.bytes()));
  }
}

} // namespace troupe
