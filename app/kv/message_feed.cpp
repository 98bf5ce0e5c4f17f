#include "app/kv/message_feed.hpp"

#include "app/protocol/reply.hpp"

namespace troupe::kv {

void message_feed::publish(channel_kind kind, std::string_view channel, std::string_view payload) {
  constexpr std::size_t overhead_bytes = 160;
  std::string body;
  body.reserve(channel.size() + payload.size() + 48);
  reply::append_bulk(body, channel);
  reply::append_bulk(body, payload);
  bytes += overhead_bytes + channel.size() + body.size();
  items.emplace_back(message{subscription_key(kind, channel), shared_bytes{std::move(body)}});
}

} // namespace troupe::kv
