#include "app/node/tracking.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace troupe::resp {

namespace {

constexpr auto any_entry = std::numeric_limits<std::uint64_t>::max();

/// The work for one message or look-up beside its bytes, and what one call may do of it.
constexpr std::size_t item_work = 64;
constexpr std::size_t most_invalidation_work = std::size_t{8} << 20;
constexpr std::size_t most_shrink_work = std::size_t{128} << 10;

} // namespace

void tracking_table::begin(std::uint64_t client, bool skips_own) {
  clients_[client].skips_own = skips_own;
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

void tracking_table::stop() {
  wants_changes_ = false;
  reader_map{}.swap(readers_); // The replica no longer reports changes to these keys.
  items_ = key_bytes_ = 0;
}

void tracking_table::add_prefix(std::uint64_t client, std::string_view prefix) {
  if (const auto at = prefixes_.try_emplace(std::string{prefix}).first; at->second.insert(client).second)
    clients_[client].prefixes.push_back(at);
}

bool tracking_table::skips_own(std::uint64_t client) const {
  const auto found = clients_.find(client);
  return found != clients_.end() && found->second.skips_own;
}

void tracking_table::remember(std::string_view key, std::uint64_t client, const tracked_read& read) {
  auto& all = readers_[std::string{key}];
  key_bytes_ += all.empty() ? key.size() : 0;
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
  if (!changes.steps.empty())
    applied_ = changes.steps.back().entry;
  work_ = 0;
  const auto has_time = [this] { return work_ <= most_invalidation_work; };
  bool is_complete = true;
  auto changed = changes_by_prefix{};
  auto next = changes.keys.begin();
  for (auto step = changes.steps.begin(); step != changes.steps.end() && is_complete; ++step) {
    const auto what = change{step->entry, step->by && step->by->home == home ? &*step->by : nullptr};
    is_complete = has_time();
    if (step->is_whole && is_complete)
      invalidate_databases(what, notify);
    for (const auto end = next + static_cast<std::ptrdiff_t>(step->keys); next != end && is_complete; ++next) {
      invalidate_key(*next, what, notify);
      gather(*next, what, changed);
      is_complete = has_time();
    }
  }
  if (is_complete)
    return broadcast(changed, notify);
  for (const auto& [client, its] : clients_) // The keys that stay in the table cause needless invalidations at worst.
    notify(client, {});
}

/// Adds a changed key to each prefix that it has. Visits only prefixes where the key parts from those of other clients.
void tracking_table::gather(std::string_view key, const change& what, changes_by_prefix& changed) {
  auto rest = key;
  for (auto at = prefixes_.upper_bound(rest); at != prefixes_.begin(); at = prefixes_.upper_bound(rest)) {
    const auto& [prefix, clients] = *--at;
    const auto common = static_cast<std::size_t>(std::ranges::mismatch(prefix, rest).in1 - prefix.begin());
    rest = rest.substr(0, common);
    work_ += common;
    if (common < prefix.size())
      continue;
    work_ += (item_work + key.size()) * clients.size();
    auto& known = changed[prefix].try_emplace(key, what).first->second;
    const auto is_by_one = known.by != nullptr && what.own(known.by->client);
    known = {what.entry, is_by_one ? what.by : nullptr};
    if (rest.empty() || work_ > most_invalidation_work)
      return;
    rest.remove_suffix(1);
  }
}

tracking_table::reader_map::iterator tracking_table::tidy(reader_map::iterator key) {
  auto& all = key->second;
  if (all.empty()) {
    key_bytes_ -= key->first.size();
    return readers_.erase(key);
  }
  if (all.capacity() > 4 * all.size())
    all.shrink_to_fit();
  return std::next(key);
}

void tracking_table::invalidate_key(const std::string& key, const change& what, const notifier& notify) {
  const auto found = readers_.find(key);
  if (found == readers_.end())
    return;
  auto told = std::vector<reader>{};
  work_ += (item_work + key.size()) * found->second.size();
  items_ -= std::erase_if(found->second, [&](reader& one) {
    const auto own = what.own(one.client);
    if (one.first.since >= what.entry || (own && one.first.command > *own))
      return false; // The read has seen the change: a client's reads see its earlier writes.
    told.push_back(one);
    one.first = one.last;
    // A transaction that has changed the key may have read it afterwards.
    return one.last.since < what.entry && !(own && one.last.command >= *own);
  });
  tidy(found);
  for (const auto& one : told)
    if (const auto own = what.own(one.client); !own || !skips_own(one.client))
      notify(one.client, {{&key, 1}, what.entry, own, one.first.command});
}

void tracking_table::invalidate_databases(const change& what, const notifier& notify) {
  work_ += item_work * (items_ + clients_.size());
  for (auto at = readers_.begin(); at != readers_.end();) {
    items_ -= std::erase_if(at->second, [&](const reader& one) {
      const auto own = what.own(one.client);
      return one.last.since < what.entry && !(own && one.last.command >= *own);
    });
    at = tidy(at);
  }
  for (const auto& [client, its] : clients_)
    notify(client, {{}, what.entry, what.own(client), 0});
}

/// Sends each client one message per prefix, with the changed keys in sorted order.
void tracking_table::broadcast(const changes_by_prefix& changed, const notifier& notify) const {
  for (const auto& [prefix, changed] : changed)
    for (const auto client : prefixes_.find(prefix)->second) {
      auto keys = std::vector<std::string>{};
      auto last = change{};
      auto own = std::optional<std::uint64_t>{};
      for (const auto& [key, what] : changed) {
        const auto its = what.own(client);
        if (its && skips_own(client))
          continue;
        keys.emplace_back(key);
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
  for (work_ = 0; is_over_limit() && work_ < most_shrink_work; ++work_) {
    hand_ = (hand_ + 1) % readers_.bucket_count();
    if (readers_.bucket_size(hand_) > 0)
      invalidate_key(std::string{readers_.begin(hand_)->first}, {any_entry, nullptr}, notify);
  }
}

} // namespace troupe::resp
