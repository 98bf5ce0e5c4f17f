#include "app/node/tracking.hpp"

#include "app/node/caching_client.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace troupe::resp {

namespace {

/// The work for one message or look-up beside its bytes, and what one call may do of it.
constexpr std::size_t item_work = 64;
constexpr std::size_t most_invalidation_work = std::size_t{8} << 20;
constexpr std::size_t most_shrink_work = std::size_t{128} << 10;
constexpr std::size_t most_keys_freed_at_once = 2000;

} // namespace

void tracking_table::begin(std::uint64_t id, caching_client& client) {
  clients_[id].client = &client;
  wants_changes_ = true;
}

void tracking_table::end(std::uint64_t client) {
  const auto gone = clients_.extract(client);
  if (!gone)
    return;
  for (const auto prefix : gone.mapped().prefixes)
    if (prefix->second.erase(client); prefix->second.empty())
      prefixes_.erase(prefix);
}

void tracking_table::add_prefix(std::uint64_t client, std::string_view prefix) {
  if (const auto at = prefixes_.try_emplace(std::string{prefix}).first; at->second.insert(client).second)
    clients_.at(client).prefixes.push_back(at);
}

void tracking_table::redirect(std::uint64_t from, std::uint64_t to) {
  if (from != 0)
    targets_.erase(targets_.find(from));
  if (to != 0)
    targets_.insert(to);
}

void tracking_table::remember(std::string_view key, std::uint64_t client) {
  auto& all = readers_[std::string{key}];
  key_bytes_ += all.empty() ? key.size() : 0;
  const auto at = std::ranges::lower_bound(all, client);
  if (at != all.end() && *at == client)
    return;
  all.insert(at, client);
  ++items_;
}

caching_client* tracking_table::touch(std::uint64_t id) {
  const auto found = clients_.find(id);
  if (found == clients_.end())
    return nullptr;
  if (!std::exchange(found->second.is_listed, true))
    listed_.push_back(id);
  return found->second.client;
}

tracking_table::client_list tracking_table::take_listed() {
  for (const auto id : listed_)
    clients_.at(id).is_listed = false;
  return std::exchange(listed_, {});
}

bool tracking_table::has_time() const {
  return work_ <= most_invalidation_work;
}

tracking_table::client_list tracking_table::receive(std::span<const kv::key_event> events, std::uint64_t start) {
  if (clients_.empty()) { // The replica no longer reports changes to these keys.
    wants_changes_ = false;
    forget_keys();
    return {};
  }
  work_ = 0;
  changes_by_prefix changed;
  for (const auto& each : events) {
    // The log may hold entries of an earlier start. A blocked client knows its own start: see `caching_client::waiter`.
    const auto by = each.by.is_served || each.by.start == start ? each.by : kv::key_user{};
    if (each.what == kv::key_event::begun)
      place(by, changed);
    else if (has_time())
      follow(each, by, changed);
  }
  // The keys that stay in the table cause needless invalidations at worst.
  has_time() ? broadcast(changed) : invalidate_all({});
  return take_listed();
}

/// The changes so far have to precede the operation's reply.
void tracking_table::place(const kv::key_user& by, changes_by_prefix& changed) {
  auto* client = touch(by.client);
  if (client == nullptr)
    return;
  if (!has_time())
    client->invalidate({}, change_cause::others);
  else if (client->mode().is_broadcast)
    broadcast(std::exchange(changed, {}));
  client->order().place(by.number);
}

void tracking_table::follow(const kv::key_event& event, const kv::key_user& by, changes_by_prefix& changed) {
  if (event.what == kv::key_event::changed) {
    invalidate_key(event.key, by);
    return gather(event.key, by, changed);
  }
  if (event.what == kv::key_event::all_changed) {
    forget_keys();
    return invalidate_all(by);
  }
  auto* client = touch(by.client);
  const auto tracked = client != nullptr ? client->tracked_by(by.number) : tracked_positions{};
  if (tracked.empty())
    return;
  work_ += item_work + event.key.size();
  if (event.what == kv::key_event::read_others)
    client->invalidate({}, change_cause::own);
  else if (tracked.contains(event.position))
    remember(event.key, by.client);
}

void tracking_table::forget_keys() {
  if (auto old = std::exchange(readers_, {}); old.size() > most_keys_freed_at_once)
    forgotten_.push_back(std::move(old));
  items_ = key_bytes_ = 0;
}

void tracking_table::invalidate_key(const std::string& key, const kv::key_user& by) {
  const auto found = readers_.extract(key);
  if (!found)
    return;
  work_ += (item_work + key.size()) * found.mapped().size();
  items_ -= found.mapped().size();
  key_bytes_ -= key.size();
  for (const auto id : found.mapped()) {
    auto* client = touch(id);
    if (client == nullptr || client->mode().is_broadcast) // It has read the key before it chose BCAST.
      continue;
    if (const auto cause = client->cause_of(by); cause == change_cause::others || !client->mode().skips_own)
      client->invalidate(std::array{std::string_view{key}}, cause);
    else if (is_sharded_) // It may have read the key again since its own change.
      remember(key, id);
  }
}

void tracking_table::invalidate_all(const kv::key_user& by) {
  work_ += item_work * clients_.size();
  for (const auto& [id, one] : clients_)
    touch(id)->invalidate({}, one.client->cause_of(by));
}

/// Adds a changed key to each prefix that it has. Visits only prefixes where the key parts from those of other clients.
void tracking_table::gather(std::string_view key, const kv::key_user& by, changes_by_prefix& changed) {
  auto rest = key;
  for (auto at = prefixes_.upper_bound(rest); at != prefixes_.begin(); at = prefixes_.upper_bound(rest)) {
    const auto& [prefix, clients] = *--at;
    const auto common = static_cast<std::size_t>(std::ranges::mismatch(prefix, rest).in1 - prefix.begin());
    rest = rest.substr(0, common);
    work_ += common;
    if (common < prefix.size())
      continue;
    work_ += (item_work + key.size()) * clients.size();
    auto& known = changed[prefix].try_emplace(key, change{by}).first->second;
    known = {by, known.is_by_one && known.by == by};
    if (rest.empty() || !has_time())
      return;
    rest.remove_suffix(1);
  }
}

/// Sends each client one message per prefix, with the changed keys in sorted order.
/// The keys that its blocking command has changed get a message of their own.
void tracking_table::broadcast(const changes_by_prefix& changed) {
  for (const auto& [prefix, keys] : changed)
    for (const auto id : prefixes_.find(prefix)->second) {
      auto& client = *touch(id);
      std::vector<std::string_view> served;
      std::vector<std::string_view> rest;
      auto cause_of_rest = change_cause::own;
      for (const auto& [key, what] : keys) {
        const auto cause = client.cause_of(what.by);
        const bool is_own = cause != change_cause::others && what.is_by_one;
        if (is_own && client.mode().skips_own)
          continue;
        (cause == change_cause::served ? served : rest).push_back(key);
        if (!is_own && cause != change_cause::served)
          cause_of_rest = change_cause::others;
      }
      if (!rest.empty())
        client.invalidate(rest, cause_of_rest);
      if (!served.empty())
        client.invalidate(served, change_cause::served);
    }
}

// glibc merges freed small blocks only at the next large allocation, all at once. So each step makes one.
void tracking_table::free_forgotten_keys() {
  std::vector<reader_map::node_type> freed;
  freed.reserve(most_keys_freed_at_once);
  auto& keys = forgotten_.back();
  while (freed.size() < most_keys_freed_at_once && !keys.empty())
    freed.push_back(keys.extract(keys.begin()));
  if (keys.empty())
    forgotten_.pop_back();
}

tracking_table::client_list tracking_table::shrink() {
  if (!forgotten_.empty())
    free_forgotten_keys();
  for (work_ = 0; is_over_limit() && work_ < most_shrink_work; ++work_) {
    hand_ = (hand_ + 1) % readers_.bucket_count();
    if (readers_.bucket_size(hand_) > 0)
      invalidate_key(std::string{readers_.begin(hand_)->first}, {});
  }
  return take_listed();
}

} // namespace troupe::resp
