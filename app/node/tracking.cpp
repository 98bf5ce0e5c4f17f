#include "app/node/tracking.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace troupe::resp {

namespace {

constexpr auto any_entry = std::numeric_limits<std::uint64_t>::max();

} // namespace

void tracking_table::begin(std::uint64_t client, bool skips_own,
                           std::shared_ptr<const commands::store_statistics> replica) {
  clients_[client] = skips_own;
  replica_ = std::move(replica);
  if (replica_)
    replica_->want_changes(true);
}

void tracking_table::end(std::uint64_t client) {
  for (auto& [prefix, its] : prefixes_)
    its.erase(client);
  std::erase_if(prefixes_, [](const auto& each) { return each.second.empty(); });
  clients_.erase(client);
}

void tracking_table::stop() {
  if (replica_)
    replica_->want_changes(false);
  readers_.clear(); // The replica no longer reports changes to these keys.
  items_ = 0;
}

void tracking_table::add_prefix(std::uint64_t client, std::string_view prefix) {
  prefixes_[std::string{prefix}].insert(client);
}

bool tracking_table::skips_own(std::uint64_t client) const {
  const auto found = clients_.find(client);
  return found != clients_.end() && found->second;
}

void tracking_table::remember(std::string_view key, std::uint64_t client, const tracked_read& read) {
  auto& all = readers_[std::string{key}];
  const auto at = std::lower_bound(all.begin(), all.end(), client,
                                   [](const reader& each, std::uint64_t id) { return each.client < id; });
  if (at != all.end() && at->client == client) {
    at->last = read;
    return;
  }
  all.insert(at, {client, read, read});
  ++items_;
}

void tracking_table::invalidate(const commands::key_changes& changes, const commands::node_start& home,
                                const notifier& notify) {
  if (clients_.empty())
    return stop();
  auto changed = std::map<std::string, changed_keys>{};
  auto next = changes.keys.begin();
  for (const auto& step : changes.steps) {
    const auto what = change{step.entry, step.by && step.by->home == home ? &*step.by : nullptr};
    if (step.is_whole)
      invalidate_databases(what, notify);
    for (const auto end = next + static_cast<std::ptrdiff_t>(step.keys); next != end; ++next) {
      invalidate_key(*next, what, notify);
      for (std::size_t bytes = 0; !prefixes_.empty() && bytes <= next->size(); ++bytes) {
        const auto prefix = prefixes_.find(std::string_view{*next}.substr(0, bytes));
        if (prefix == prefixes_.end())
          continue;
        auto& known = changed[prefix->first].try_emplace(*next, what).first->second;
        const auto is_by_one = known.by != nullptr && what.own(known.by->client);
        known = {what.entry, is_by_one ? what.by : nullptr};
      }
    }
  }
  broadcast(changed, notify);
}

void tracking_table::invalidate_key(const std::string& key, const change& what, const notifier& notify) {
  const auto found = readers_.find(key);
  if (found == readers_.end())
    return;
  auto told = std::vector<reader>{};
  items_ -= std::erase_if(found->second, [&](reader& one) {
    const auto own = what.own(one.client);
    if (one.first.since >= what.entry || (own && one.first.command > *own))
      return false; // The read has seen the change: a client's reads see its earlier writes.
    told.push_back(one);
    one.first = one.last;
    // A transaction that has changed the key may have read it afterwards.
    return one.last.since < what.entry && !(own && one.last.command >= *own);
  });
  if (found->second.empty())
    readers_.erase(found);
  for (const auto& one : told)
    if (const auto own = what.own(one.client); !own || !skips_own(one.client))
      notify(one.client, {{&key, 1}, what.entry, own, one.first.command});
}

void tracking_table::invalidate_databases(const change& what, const notifier& notify) {
  for (auto at = readers_.begin(); at != readers_.end();) {
    items_ -= std::erase_if(at->second, [&](const reader& one) {
      const auto own = what.own(one.client);
      return one.last.since < what.entry && !(own && one.last.command >= *own);
    });
    at = at->second.empty() ? readers_.erase(at) : std::next(at);
  }
  for (const auto& [client, skips] : clients_)
    notify(client, {{}, what.entry, what.own(client), 0});
}

/// Sends each client one message per prefix, with the changed keys in sorted order.
void tracking_table::broadcast(const std::map<std::string, changed_keys>& changed, const notifier& notify) const {
  for (const auto& [prefix, changed] : changed)
    for (const auto client : prefixes_.find(prefix)->second) {
      auto keys = std::vector<std::string>{};
      auto last = change{};
      auto own = std::optional<std::uint64_t>{};
      for (const auto& [key, what] : changed) {
        const auto its = what.own(client);
        if (its && skips_own(client))
          continue;
        keys.push_back(key);
        last.entry = std::max(last.entry, what.entry);
        own = std::max(own, its);
      }
      if (!keys.empty())
        notify(client, {keys, last.entry, own, 0});
    }
}

void tracking_table::invalidate_all(const notifier& notify) {
  invalidate_databases({any_entry, nullptr}, notify);
}

void tracking_table::shrink(const notifier& notify) {
  while (is_over_limit()) {
    hand_ = (hand_ + 1) % readers_.bucket_count();
    if (readers_.bucket_size(hand_) > 0)
      invalidate_key(std::string{readers_.begin(hand_)->first}, {any_entry, nullptr}, notify);
  }
}

} // namespace troupe::resp
