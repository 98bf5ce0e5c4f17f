#include "app/node/subscriptions.hpp"

#include "app/commands/pubsub/sentinel_channels.hpp"
#include "app/protocol/reply.hpp"

#include <algorithm>
#include <utility>

namespace troupe::resp {

channel_kind channel_kind_of(std::string_view command) {
  if (command == "subscribe" || command == "unsubscribe" || command == "publish")
    return channel_kind::plain;
  return command.starts_with('p') ? channel_kind::pattern : channel_kind::sharded;
}

void append_push_header(std::string& out, std::size_t count, bool resp3) {
  reply::append_header(out, resp3 ? '>' : '*', static_cast<std::int64_t>(count));
}

// A compiled pattern has a segment for each star, and may have a table for each other wildcard.
std::size_t subscription_bytes(channel_kind kind, std::string_view name) {
  auto bytes = 320 + 3 * name.size();
  if (kind != channel_kind::pattern)
    return bytes;
  for (const auto each : name)
    bytes += each == '*' ? 256 : each == '?' || each == '[' ? 4096 : 64;
  return bytes + 1024;
}

void subscriptions::add(channel_kind kind, std::string_view name, bool is_local) {
  const auto [at, is_new] = order_.try_emplace(kv::subscription_key(kind, name), ++added_);
  if (!is_new)
    return;
  ++counts_[position_of(kind)];
  name_bytes_ += name.size();
  needs_log_ = needs_log_ || !(is_local || commands::is_for_sentinel(kind, name));
  changes_.push_back('+' + at->first);
  fence();
}

void subscriptions::remove(channel_kind kind, std::string_view name) {
  const auto key = kv::subscription_key(kind, name);
  if (order_.erase(key) == 0)
    return;
  --counts_[position_of(kind)];
  name_bytes_ -= name.size();
  changes_.push_back('-' + key);
  fence();
}

void subscriptions::remove_all() {
  for (const auto& [key, position] : std::exchange(order_, {}))
    changes_.push_back('-' + key);
  counts_ = {};
  name_bytes_ = 0;
  fence();
}

void subscriptions::set_for_cluster(std::string_view name, std::string_view value) {
  changes_.push_back(std::string{"="}.append(name).append(" ").append(value));
  fence_in_log();
}

subscription_changes subscriptions::take_changes() {
  has_changes_ = false;
  ++unconfirmed_;
  return {std::exchange(changes_, {}), needs_log_};
}

void subscriptions::confirm() {
  --unconfirmed_;
  needs_log_ = needs_log_ && (is_in_use() || has_changes_);
}

bool subscriptions::contains(channel_kind kind, std::string_view name) const {
  return order_.contains(kv::subscription_key(kind, name));
}

std::vector<std::string> subscriptions::names(channel_kind kind) const {
  std::vector<std::pair<std::uint64_t, const std::string*>> found;
  const auto prefix = kv::subscription_key(kind, "");
  for (auto at = order_.lower_bound(prefix); at != order_.end() && at->first.starts_with(prefix); ++at)
    found.emplace_back(at->second, &at->first);
  std::ranges::sort(found);
  std::vector<std::string> all;
  all.reserve(found.size());
  for (const auto& [position, key] : found)
    all.push_back(key->substr(1));
  return all;
}

} // namespace troupe::resp
