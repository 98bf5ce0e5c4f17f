#include "app/node/change_log.hpp"

#include "app/commands/pubsub/sentinel_channels.hpp"
#include "app/kv/channel_table.hpp"
#include "app/kv/command.hpp"

namespace troupe::resp {

std::string_view change_log::next_entry(std::uint64_t node, std::uint64_t start, instant now) {
  constexpr std::size_t full_bytes = std::size_t{64} << 10;
  id_ = {node, start, id_.number + 1};
  sent_at_ = now;
  kv::append_subscriptions_head(entry_, id_, encoded_ == 0); // Without subscriptions, the lease may have ended.
  for (; whole_requests_ < requests_.size(); ++whole_requests_, next_change_ = 0) {
    for (const auto& changes = requests_[whole_requests_].changes; next_change_ < changes.size(); ++next_change_) {
      if (entry_.size() >= full_bytes)
        return entry_;
      const std::string_view change = changes[next_change_];
      if (change[0] != '=' && commands::is_for_sentinel(static_cast<kv::channel_kind>(change[1]), change.substr(2)))
        continue;
      kv::append_argument(entry_, change);
      encoded_ += change[0] == '+' ? 1 : change[0] == '-' ? -1 : 0;
    }
    in_whole_requests_ = encoded_;
  }
  return entry_;
}

void change_log::confirm(const kv::subscriptions_id& marker, std::deque<client_changes>& done) {
  if (entry_.empty() || marker != id_)
    return;
  entry_.clear();
  confirmed_ = in_whole_requests_;
  for (; whole_requests_ > 0; --whole_requests_, requests_.pop_front())
    done.push_back(std::move(requests_.front()));
}

void change_log::rewind() {
  entry_.clear();
  whole_requests_ = next_change_ = 0;
  encoded_ = in_whole_requests_ = confirmed_ = 0;
}

void change_log::clear() {
  requests_.clear();
  rewind();
}

} // namespace troupe::resp
