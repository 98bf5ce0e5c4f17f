#include "app/kv/keyspace.hpp"

#include "app/kv/command.hpp"
#include "app/kv/fork_budget.hpp"
#include "app/kv/stream.hpp"
#include "messages/mutant_names.hpp"

#include <algorithm>
#include <deque>

namespace troupe::kv {

namespace {

constexpr std::size_t time_bytes = 8;

std::string deadline_item(std::int64_t deadline, std::string_view key) {
  std::string item;
  append_ordered(item, static_cast<std::uint64_t>(deadline));
  item += key;
  return item;
}

std::uint64_t place_of(const sequence& deadlines, std::int64_t deadline, std::string_view key) {
  return deadlines.first_not_before(static_cast<std::uint64_t>(deadline),
                                    [&](std::string_view item) { return item.substr(time_bytes) < key; });
}

std::int64_t first_time_in(const sequence& deadlines) {
  return deadlines.is_empty() ? 0 : static_cast<std::int64_t>(ordered_at(deadlines.at(0)));
}

struct timed_record {
  std::uint64_t deadline;
  record entry;
};

/// Makes a row of deadlines. One sort is much cheaper than a search for each place.
sequence sorted_deadlines(generation now, std::deque<timed_record> all) {
  constexpr std::size_t prefetched = 16;
  std::ranges::sort(all, [](const timed_record& a, const timed_record& b) {
    return a.deadline != b.deadline ? a.deadline < b.deadline : a.entry.key() < b.entry.key();
  });
  std::string item;
  return sequence::of(now, all.size(), [&]() -> std::string_view {
    if (prefetched < all.size())
      all[prefetched].entry.prefetch();
    const auto next = std::move(all.front()); // Releases the record while it is in the cache.
    all.pop_front();
    item.clear();
    append_ordered(item, next.deadline);
    return item += next.entry.key();
  });
}

} // namespace

std::int64_t keyspace::next_deadline() const {
  const auto of_keys = first_time_in(deadlines_);
  const auto of_fields = first_time_in(field_deadlines_);
  return of_keys == 0 || (of_fields != 0 && of_fields < of_keys) ? of_fields : of_keys;
}

std::optional<std::string_view> keyspace::find_field(const hash_value* hash, std::string_view field) const {
  return hash == nullptr || is_due(hash->deadline(field)) ? std::nullopt : hash->fields.find(field);
}

std::string_view keyspace::expiring_key(std::uint64_t place) const {
  return deadlines_.at(place).substr(time_bytes);
}

// A handler may look a key up twice, or look up one that no argument names. So only the next arguments count, once
// each.
inline void keyspace::count_read(std::string_view key, std::uint64_t hash, const record* found) const {
  constexpr std::size_t most_between_keys = 12;
  auto& context = shared_->context;
  std::size_t passed = 0;
  while (context.uncounted[passed++].data() != key.data())
    if (passed == context.uncounted.size() || passed > most_between_keys)
      return;
  context.uncounted = context.uncounted.subspan(passed);
  ++(found != nullptr ? context.reads->hits : context.reads->misses);
  if (found == nullptr || !context.is_read_a_use)
    return;
  const auto old = found->use();
  const auto stamp = shared_->meter.next(old, hash);
  if (stamp == old && !shared_->meter.counts_frequency)
    return;
  found->set_use(stamp);
  const bool is_copy = context.is_tip && found->made() == now();
  auto& samples = is_copy ? context.reads->of_tip : context.reads->samples;
  if ((is_copy || !context.is_shard) && samples.size() < read_log::most_samples) // A shard's leader answers its reads.
    samples.push_back((hash & ~sample_database_mask) | number_);
}

const record* keyspace::find(std::string_view key) const {
  const auto hash = key_hash(key);
  const auto* found = keys_.find_record(key, hash);
  if (TROUPE_MUTANT(read_expires_by_own_clock) && found != nullptr && found->deadline() != 0
      && shared_->context.asked_at > found->deadline())
    return nullptr;
  if (found != nullptr && is_due(*found))
    found = nullptr;
  if (!shared_->context.uncounted.empty())
    count_read(key, hash, found);
  return found;
}

void keyspace::note_use(std::uint64_t hash) const {
  keys_.walk_from(hash & ~sample_database_mask, [&](std::uint64_t its, const record& each, bool) {
    if ((its ^ hash) <= sample_database_mask)
      each.set_use(shared_->meter.next(each.use(), its));
    return false;
  });
}

std::uint64_t keyspace::prepare(std::string_view key) {
  const auto hash = key_hash(key);
  if (!has_deadlines())
    return hash;
  const auto* found = keys_.find_record(key, hash);
  if (found != nullptr && is_due(*found)) {
    if (is_due(found->deadline())) {
      ++shared_->expired_keys;
      notify(event_class::expired, "expired", key);
    } else {
      notify(event_class::hash, "hexpired", key);
      notify(event_class::generic, "del", key);
    }
    remove(key, hash);
    if (auto* log = shared_->context.keys)
      log->note_expiry();
  }
  return hash;
}

bool keyspace::prepare_hash(std::uint64_t hash) {
  std::vector<std::string> due;
  bool is_there = false;
  keys_.walk_from(hash, [&](std::uint64_t its, const record& each, bool) {
    if (its != hash)
      return false;
    if (is_due(each))
      due.emplace_back(each.key());
    else
      is_there = true;
    return true;
  });
  for (const auto& key : due)
    remove_if_due(key);
  return is_there;
}

// A key that has expired already must not count as changed when it is removed.
void keyspace::watch(std::uint64_t hash, std::uint64_t most_rows) {
  if (has_deadlines())
    prepare_hash(hash);
  shared_->watches.add({number_, hash}, shared_->clock.index, shared_->clock.steady_now(), most_rows);
}

void keyspace::publish_event(std::string_view event, std::string_view key) const {
  auto* feed = shared_->context.feed;
  auto* events = shared_->context.events;
  if (events != nullptr && events->size() > shard_reports::most_bytes)
    return;
  if (events == nullptr && (feed == nullptr || shared_->channels.next_due() == 0)) // No node has subscribers.
    return;
  const auto publish = [&](std::string_view prefix, std::string_view name, std::string_view payload) {
    auto channel = std::string{prefix}.append(std::to_string(number_)).append("__:");
    if (channel.size() + name.size() > most_channel_bytes)
      return;
    if (events == nullptr)
      return feed->publish(channel_kind::plain, channel.append(name), payload);
    append_argument(*events, channel.append(name));
    append_argument(*events, payload);
  };
  if (notifies(event_class::by_key))
    publish("__keyspace@", key, event);
  if (notifies(event_class::by_event))
    publish("__keyevent@", event, key);
}

void keyspace::note_change(std::string_view key, std::uint64_t hash, for_watchers change) {
  const auto bucket = shared_state::bucket_of(number_, hash);
  ++shared_->changes;
  shared_->changed_at[bucket] = shared_->clock.index;
  if (!shared_->watches.is_empty() && change == for_watchers::counts) [[unlikely]]
    shared_->watches.erase({number_, hash});
  if (auto* log = shared_->context.keys; log != nullptr && change != for_watchers::is_hidden) [[unlikely]]
    log->note_change(key);
}

/// The key has come to stand for a value of this kind, or a stream has changed or is gone: who waits for it may have to
/// be served.
void keyspace::signal(std::string_view key, std::uint64_t hash, kind what) {
  if (shared_->waiting[static_cast<std::size_t>(what)] != 0
      && shared_->awaited[shared_state::bucket_of(number_, hash)] != 0)
    shared_->touched.push_back({number_, std::string{key}});
}

/// The same for all keys of this database that somebody waits for.
void keyspace::signal_awaited(bool only_streams) {
  for (auto each = shared_->awaited_keys.lower_bound({number_, {}});
       each != shared_->awaited_keys.end() && each->first == number_; ++each)
    if (const auto* found = find(each->second); found != nullptr && (!only_streams || found->what() == kind::stream))
      signal(each->second, key_hash(each->second), found->what());
}

/// What a key stands for is about to be removed, or written over as a whole.
void keyspace::end_value(std::string_view key, std::uint64_t hash) {
  if (!has_deadlines() && shared_->waiting[static_cast<std::size_t>(kind::stream)] == 0)
    return;
  const auto* old = keys_.find_record(key, hash);
  drop_deadline(old);
  if (old != nullptr)
    move_field_deadline(key, old->field_deadline(), 0);
  if (old != nullptr && old->what() == kind::stream)
    signal(key, hash, kind::stream);
}

void keyspace::add_deadline(std::int64_t deadline, std::string_view key) {
  if (deadline == 0)
    return;
  deadlines_.insert(now(), place_of(deadlines_, deadline, key), deadline_item(deadline, key));
  ++shared_->expiring;
  deadline_sum_ += static_cast<std::uint64_t>(deadline);
}

void keyspace::list_deadlines() {
  std::deque<timed_record> of_keys;
  std::deque<timed_record> of_fields;
  keys_.walk_from(0, [&](std::uint64_t, const record& each, bool) {
    if (const auto deadline = static_cast<std::uint64_t>(each.deadline()); deadline != 0) {
      of_keys.push_back({deadline, each});
      deadline_sum_ += deadline;
    }
    if (const auto deadline = static_cast<std::uint64_t>(each.field_deadline()); deadline != 0)
      of_fields.push_back({deadline, each});
    return true;
  });
  shared_->expiring += of_keys.size() + of_fields.size();
  deadlines_ = sorted_deadlines(now(), std::move(of_keys));
  field_deadlines_ = sorted_deadlines(now(), std::move(of_fields));
}

void keyspace::drop_deadline(const record* of) {
  if (of == nullptr || of->deadline() == 0)
    return;
  deadlines_.erase(now(), place_of(deadlines_, of->deadline(), of->key()));
  --shared_->expiring;
  deadline_sum_ -= static_cast<std::uint64_t>(of->deadline());
}

void keyspace::move_field_deadline(std::string_view key, std::int64_t from, std::int64_t to) {
  if (from == to)
    return;
  if (from != 0) {
    field_deadlines_.erase(now(), place_of(field_deadlines_, from, key));
    --shared_->expiring;
  }
  if (to != 0) {
    field_deadlines_.insert(now(), place_of(field_deadlines_, to, key), deadline_item(to, key));
    ++shared_->expiring;
  }
}

bool keyspace::remove(std::string_view key, std::uint64_t hash) {
  end_value(key, hash);
  if (!keys_.erase(key, hash))
    return false;
  note_change(key, hash);
  return true;
}

void keyspace::put_string(std::string_view key, std::uint64_t hash, std::string_view value) {
  const auto* ready = shared_->context.uploaded;
  if (ready != nullptr && ready->value().data() == value.data() && ready->value().size() == value.size()
      && ready->key() == key)
    keys_.put_record(*ready, hash);
  else
    keys_.put(key, hash, value);
}

void keyspace::put(std::string_view key, std::string_view value) {
  const auto hash = prepare_value(key);
  end_value(key, hash);
  put_string(key, hash, value);
  note_change(key, hash);
}

void keyspace::put_in_place(std::string_view key, std::string_view value) {
  const auto hash = prepare_value(key);
  const auto* old = has_deadlines() ? keys_.find_record(key, hash) : nullptr;
  const auto deadline = old ? old->deadline() : 0;
  move_field_deadline(key, old ? old->field_deadline() : 0, 0);
  put_string(key, hash, value);
  if (deadline != 0)
    keys_.set_deadline(key, hash, deadline);
  note_change(key, hash);
}

void keyspace::append(std::string_view key, std::string_view suffix) {
  const auto hash = prepare_value(key);
  keys_.append(key, hash, suffix);
  note_change(key, hash);
}

void keyspace::write(std::string_view key, std::size_t at, std::string_view part) {
  const auto hash = prepare_value(key);
  keys_.write(key, hash, at, part);
  note_change(key, hash);
}

void keyspace::put_record(record made) {
  const auto hash = prepare(made.key());
  notify(event_class::new_key, "new", made.key());
  signal(made.key(), hash, made.what());
  place(std::move(made), hash);
}

void keyspace::overwrite(record made) {
  const auto hash = prepare_value(made.key());
  if (keys_.find_record(made.key(), hash) == nullptr)
    signal(made.key(), hash, made.what());
  if (made.what() == kind::set)
    made.change<set_value>().look_for_text(); // What it was made of may have had some.
  made.note_limits(shared_->context.limits);
  place(std::move(made), hash);
}

void keyspace::place(record made, std::uint64_t hash) {
  end_value(made.key(), hash);
  add_deadline(made.deadline(), made.key());
  move_field_deadline(made.key(), 0, made.field_deadline());
  note_change(made.key(), hash);
  keys_.put_record(std::move(made), hash);
}

bool keyspace::erase(std::string_view key) {
  return remove(key, prepare(key));
}

void keyspace::evict(std::string_view key) {
  if (!remove(key, prepare(key))) // It has expired.
    return;
  ++shared_->evicted_keys;
  notify(event_class::evicted, "evicted", key);
  if (auto* log = shared_->context.keys)
    log->note_expiry();
}

void keyspace::set_deadline(std::string_view key, std::int64_t deadline) {
  const auto hash = prepare(key);
  drop_deadline(keys_.find_record(key, hash));
  add_deadline(deadline, key);
  keys_.set_deadline(key, hash, deadline);
  note_change(key, hash);
}

record keyspace::copy_of(const record& from, std::string_view key) const {
  return from.copied(now(), key);
}

void keyspace::close(record& changed, std::uint64_t hash, bool is_new, std::int64_t field_deadline,
                     for_watchers change) {
  const fork_budget::enforcement in_destructor{false};
  keys_.close(changed, hash);
  move_field_deadline(changed.key(), field_deadline, changed.field_deadline());
  changed.note_limits(shared_->context.limits);
  if (changed.what() != kind::stream && changed.size() == 0) {
    notify(event_class::generic, "del", changed.key());
    remove(changed.key(), hash);
    return;
  }
  note_change(changed.key(), hash, change);
  if (is_new || changed.what() == kind::stream)
    signal(changed.key(), hash, changed.what());
}

/// Ends the watches on this database's keys that have a live namesake in `keys`. Walks the smaller of the two.
void keyspace::end_watches_of(keyspace& keys) {
  auto& watches = shared_->watches;
  std::vector<std::uint64_t> watched;
  if (watches.size() < keys.size())
    watched = watches.hashes_in(number_);
  else
    keys.keys_.walk_from(0, [&](std::uint64_t hash, const record&, bool) {
      if (watches.contains({number_, hash}))
        watched.push_back(hash);
      return true;
    });
  for (const auto hash : watched)
    if (keys.prepare_hash(hash))
      watches.erase({number_, hash});
}

void keyspace::note_whole_change(keyspace& keys) {
  end_watches_of(keys);
  if (keys.size() >= shared_state::buckets) {
    shared_->changed_at.fill(shared_->clock.index);
    return;
  }
  keys.keys_.walk_from(0, [&](std::uint64_t hash, const record&, bool) {
    shared_->changed_at[shared_state::bucket_of(number_, hash)] = shared_->clock.index;
    return true;
  });
}

void keyspace::clear() {
  note_whole_change(*this);
  shared_->changes += size();
  shared_->expiring -= expiring() + field_deadlines_.size();
  signal_awaited(true);
  if (auto* log = shared_->context.keys)
    log->note_whole_change();
  keys_.clear();
  deadlines_.clear();
  field_deadlines_.clear();
  deadline_sum_ = 0;
}

std::uint64_t keyspace::expire(std::uint64_t most) {
  std::uint64_t expired = 0;
  for (; expired < most && !deadlines_.is_empty() && shared_->clock.now > first_time_in(deadlines_); ++expired) {
    const std::string key{deadlines_.at(0).substr(time_bytes)};
    ++shared_->expired_keys;
    notify(event_class::expired, "expired", key);
    remove(key, key_hash(key));
  }
  while (expired < most && is_due(first_time_in(field_deadlines_)))
    expired += expire_fields(std::string{field_deadlines_.at(0).substr(time_bytes)}, most - expired);
  return expired;
}

/// A hash without other fields goes at once, and counts as one.
std::uint64_t keyspace::expire_fields(const std::string& key, std::uint64_t most) {
  if (keys_.find_record(key, prepare(key)) == nullptr)
    return 1;
  auto hash = open<hash_value>(key);
  std::uint64_t expired = 0;
  for (; expired < most && is_due(hash->first_deadline()); ++expired)
    hash->erase(now(), std::string{hash->first_expiring()});
  notify(event_class::hash, "hexpired", key);
  return expired;
}

void keyspace::swap_with(keyspace& other) {
  for (auto* each : {this, &other}) {
    each->note_whole_change(*this);
    each->note_whole_change(other);
  }
  for (auto* each : {this, &other})
    each->signal_awaited(true);
  if (auto* log = shared_->context.keys)
    log->note_whole_change();
  std::swap(keys_, other.keys_);
  std::swap(deadlines_, other.deadlines_);
  std::swap(field_deadlines_, other.field_deadlines_);
  std::swap(deadline_sum_, other.deadline_sum_);
  for (auto* each : {this, &other})
    each->signal_awaited(false);
}

} // namespace troupe::kv
