#include "messages/reply_table.hpp"

#include "troupe/entry.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

namespace {

const std::string& dropped_reply() {
  static const std::string only{reply_table::dropped};
  return only;
}

// An assignment would keep the memory.
void drop_reply(std::string& reply) {
  std::string{dropped_reply()}.swap(reply);
}

} // namespace

std::size_t reply_table::cost_of(const std::string& reply) const {
  constexpr std::size_t overhead_bytes = 32;
  if (counts_ == counts::all)
    return reply.size() + overhead_bytes;
  return reply.size() > small_bytes ? reply.size() : 0;
}

void reply_table::set_bytes(session& own, std::size_t bytes) {
  bytes_ += bytes - std::exchange(own.bytes, bytes);
}

reply_table::ruling reply_table::admit(const command_number& by) {
  auto& own = sessions_[by.node];
  if (by.start < own.start)
    return {};
  if (by.start > own.start) {
    set_bytes(own, 0);
    own = {by.start, 0, {}};
  }
  if (own.expired != 0 && own.first < by.oldest) [[unlikely]] {
    const auto acknowledged = std::min<std::uint64_t>(own.expired, by.oldest - own.first);
    own.expired -= acknowledged;
    own.first += acknowledged;
  }
  for (; own.first < by.oldest && !own.replies.empty(); ++own.first) {
    set_bytes(own, own.bytes - cost_of(own.replies.front()));
    own.replies.pop_front();
  }
  own.idle_since.reset();
  own.first = std::max(own.first, by.oldest);
  const auto next = own.first + own.count();
  if (by.number < own.first || by.number > next)
    return {};
  if (by.number == next)
    return {.new_reply = &own.replies.emplace_back()};
  const auto first_kept = own.first + own.expired;
  return {.old_reply = by.number < first_kept ? &dropped_reply() : &own.replies[by.number - first_kept]};
}

bool reply_table::is_next(const command_number& by) const {
  const auto found = sessions_.find(by.node);
  const auto next = found != sessions_.end() ? found->second.first + found->second.count() : 0;
  return by.number == std::max(next, by.oldest);
}

void reply_table::bound_newest(const command_number& by, std::size_t most_bytes) {
  auto& own = sessions_.at(by.node);
  if (own.bytes > 0 && bytes_ + own.replies.back().size() > most_bytes)
    drop_reply(own.replies.back());
  count_newest(by.node);
}

std::size_t reply_table::count_newest(peer_id sender) {
  auto& own = sessions_.at(sender);
  set_bytes(own, own.bytes + cost_of(own.replies.back()));
  return own.bytes;
}

void reply_table::drop_replies(peer_id sender) {
  if (const auto found = sessions_.find(sender); found != sessions_.end()) {
    found->second.expired += std::exchange(found->second.replies, {}).size();
    set_bytes(found->second, 0);
  }
}

void reply_table::erase(peer_id sender) {
  if (const auto ended = sessions_.extract(sender))
    set_bytes(ended.mapped(), 0);
}

void reply_table::expire(instant now) {
  for (auto& [node, each] : sessions_) {
    each.idle_since = each.idle_since.value_or(now);
    if (!each.replies.empty() && now - *each.idle_since >= small_reply_timeout)
      drop_replies(node);
    if (each.bytes == 0 || now - *each.idle_since < timeout)
      continue;
    for (auto& reply : each.replies)
      if (cost_of(reply) > 0)
        drop_reply(reply);
    set_bytes(each, 0);
  }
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
      if (const auto reply = in.bytes(); each.replies.empty() && reply == dropped_reply())
        ++each.expired;
      else
        set_bytes(each, each.bytes + cost_of(each.replies.emplace_back(reply)));
  }
}

} // namespace troupe
