#include "app/store/eviction.hpp"

#include "app/kv/command.hpp"
#include "app/protocol/reply.hpp"
#include "messages/features.hpp"
#include "messages/mutant_names.hpp"

#include <algorithm>
#include <functional>

namespace troupe::commands {

namespace {

using kv::eviction_policy;

constexpr std::uint8_t asks_candidates = 'c';
constexpr std::uint8_t reports_reads = 'u';
constexpr char sample_tag = '+';
constexpr std::uint64_t most_samples_of_query = 32'768;

std::string eviction_content(kv::opcode code, std::string_view argument) {
  std::string content;
  kv::append_opcode(content, code);
  kv::append_argument(content, argument);
  return content;
}

eviction_policy policy_numbered(std::uint64_t number) {
  return number < kv::eviction_policy_names.size() ? static_cast<eviction_policy>(number) : eviction_policy::noeviction;
}

/// During an import, only its source removes keys.
eviction_policy policy_in_force(const kv::databases& all, std::uint64_t number) {
  return all.shared().notes.is_importing() ? eviction_policy::noeviction : policy_numbered(number);
}

std::uint64_t evictable_keys(const kv::keyspace& in, eviction_policy policy) {
  if (policy == eviction_policy::noeviction)
    return 0;
  return kv::is_volatile(policy) && !TROUPE_MUTANT(volatile_evicts_any_key) ? in.expiring() : in.size();
}

bool is_evictable_key(const kv::record& key, eviction_policy policy) {
  return !kv::is_volatile(policy) || key.deadline() != 0 || TROUPE_MUTANT(volatile_evicts_any_key);
}

// `chance` breaks ties.
std::uint64_t eviction_score(const kv::record& of, const kv::use_meter& meter, eviction_policy policy,
                             std::uint64_t chance) {
  const auto idle = std::uint64_t{meter.idle_ticks(of.use())} << 16 | chance >> 48;
  if (policy == eviction_policy::allkeys_lru || policy == eviction_policy::volatile_lru)
    return idle;
  if (kv::is_lfu(policy))
    return std::uint64_t{255 - meter.frequency(of.use())} << 48 | idle;
  return policy == eviction_policy::volatile_ttl ? ~static_cast<std::uint64_t>(of.deadline()) : chance;
}

/// Returns the first record from `hash` on, around the end, with its hash. `in` must have keys.
std::pair<const kv::record*, std::uint64_t> record_from_hash(const kv::keyspace& in, std::uint64_t hash) {
  std::pair<const kv::record*, std::uint64_t> found{};
  const auto take = [&](std::uint64_t its, const kv::record& each, bool) {
    found = {&each, its};
    return false;
  };
  in.keys().walk_from(hash, take);
  if (found.first == nullptr)
    in.keys().walk_from(0, take);
  return found;
}

/// Returns null if the key is gone, or has changed.
const kv::record* find_victim(const kv::keyspace& in, const eviction_candidate& victim) {
  const kv::record* found = nullptr;
  in.keys().walk_from(victim.key_hash, [&](std::uint64_t hash, const kv::record& each, bool) {
    if (hash == victim.key_hash && each.state_hash(hash) == victim.state_hash)
      found = &each;
    return hash == victim.key_hash && found == nullptr;
  });
  return found;
}

void prefetch_victims(const kv::databases& all, std::span<const eviction_candidate> next) {
  kv::trie_prefetch keys;
  for (const auto& each : next.first(std::min(next.size(), kv::trie_prefetch::most_keys)))
    keys.add(all.at(each.database).keys(), each.key_hash);
  keys.run();
}

/// Returns the live bytes that have gone.
std::uint64_t evict_record(kv::keyspace& from, const kv::record& victim) {
  const auto before = from.live_bytes();
  from.evict(std::string{victim.key()});
  return before - from.live_bytes();
}

} // namespace

// -- at the node -----------------------------------------------------------------------------------------------------

std::uint64_t samples_per_victim(eviction_policy policy) {
  return policy == eviction_policy::allkeys_random || policy == eviction_policy::volatile_random ? 1 : 5;
}

std::string candidates_query(eviction_policy policy, std::uint64_t share, std::int64_t time) {
  std::string argument;
  put_numbers(argument, asks_candidates, time, policy, share);
  return eviction_content(kv::opcode::eviction, argument);
}

std::optional<eviction_sample> read_eviction_sample(std::string_view answer) {
  if (!answer.starts_with(sample_tag))
    return std::nullopt;
  number_reader in{answer.substr(1)};
  eviction_sample sample{in.next()};
  while (!in.rest().empty()) {
    auto& each = sample.candidates.emplace_back();
    in.take(each.database, each.key_hash, each.state_hash, each.bytes, each.score);
  }
  return in.sound() ? std::optional{std::move(sample)} : std::nullopt;
}

std::string reads_query(std::span<const kv::read_sample> reads, std::int64_t time) {
  std::string argument;
  put_numbers(argument, reports_reads, time);
  for (const auto each : reads)
    kv::append_ordered(argument, each);
  return eviction_content(kv::opcode::eviction, argument);
}

std::string evict_entry(std::int64_t budget, std::span<const eviction_candidate> victims) {
  std::string argument;
  put_numbers(argument, budget);
  for (const auto& each : victims)
    put_numbers(argument, each.database, each.key_hash, each.state_hash);
  return eviction_content(kv::opcode::evict, argument);
}

// -- candidates ------------------------------------------------------------------------------------------------------

bool eviction_sampler::answer(kv::databases& all, std::string_view argument, std::string& out) {
  number_reader in{argument};
  const auto kind = in.next<char>();
  all.begin_query(std::clamp<std::int64_t>(in.next<std::int64_t>(), 0, memory_limits::unbounded));
  if (kind == reports_reads && in.sound() && in.rest().size() % sizeof(kv::read_sample) == 0) {
    for (auto reads = in.rest(); !reads.empty(); reads.remove_prefix(sizeof(kv::read_sample)))
      all.note_use(kv::ordered_at(reads));
    out += reply::ok;
    return true;
  }
  const auto policy = policy_in_force(all, in.next());
  const auto share = std::min(in.next(), whole_share);
  if (kind != asks_candidates || !in.complete())
    return false;
  std::vector<sampled_key> found;
  for (unsigned database = 0; database < kv::databases::count; ++database) {
    const auto count = (evictable_keys(all.at(database), policy) * share + whole_share - 1) / whole_share;
    if (count > 0)
      sample(all, database, policy, std::min(count, most_samples_of_query), found);
  }
  // Scoring would wait for memory at each record, so it loads them ahead.
  constexpr std::size_t ahead = 16;
  const auto seed = kv::entry_hash(samples_, all.clock().index, 0);
  for (std::size_t i = 0; i < found.size(); ++i) {
    if (i + ahead < found.size())
      found[i + ahead].record->prefetch();
    auto& each = found[i];
    each.score = eviction_score(*each.record, all.shared().meter, policy, (each.hash ^ seed) * 0x9e3779b97f4a7c15);
  }
  // The node chooses among all shards, and this one may have more than its share of the worst keys.
  const std::size_t shares = all.context().is_shard ? 2 : 1;
  const auto kept = std::min<std::size_t>(found.size(), shares * found.size() / samples_per_victim(policy) + 2);
  std::ranges::nth_element(found, found.begin() + static_cast<std::ptrdiff_t>(kept), std::greater{},
                           &sampled_key::score);
  put_numbers(out += sample_tag, all.live_bytes());
  for (const auto& each : std::span{found}.first(kept))
    put_numbers(out, each.database, each.hash, each.record->state_hash(each.hash), each.record->live_bytes(),
                each.score);
  return true;
}

/// Adds `count` keys, without their scores. The database must have so many.
void eviction_sampler::sample(const kv::databases& all, unsigned database, eviction_policy policy, std::uint64_t count,
                              std::vector<sampled_key>& found) {
  const auto& space = all.at(database);
  const auto seed = kv::entry_hash(++samples_, all.clock().index, 0);
  const auto add = [&](std::uint64_t hash, const kv::record& each) { found.push_back({&each, hash, 0, database}); };
  found.reserve(found.size() + count);
  const bool is_by_deadline = policy == eviction_policy::volatile_ttl;
  if (kv::is_volatile(policy) && !TROUPE_MUTANT(volatile_evicts_any_key)
      && (is_by_deadline || space.expiring() < space.size() / 4)) {
    // Neighbours in this order were mostly written together, so a fair sample takes strides.
    const auto stride = is_by_deadline ? 1 : space.expiring() / count;
    const auto first = is_by_deadline ? 0 : seed % space.expiring();
    for (std::uint64_t i = 0; i < count; ++i) {
      const auto key = space.expiring_key((first + i * stride) % space.expiring());
      const auto hash = kv::key_hash(key);
      add(hash, *space.keys().find_record(key, hash));
    }
    return;
  }
  auto& next = next_hash_.at(database);
  const auto take = [&](std::uint64_t hash, const kv::record& each, bool) {
    next = hash + 1;
    if (is_evictable_key(each, policy)) {
      add(hash, each);
      --count;
    }
    return count > 0;
  };
  space.keys().walk_from(next, take);
  if (count > 0)
    space.keys().walk_from(0, take);
}

// -- entries ---------------------------------------------------------------------------------------------------------

// The policy may have changed since the leader chose, and another leader's entry may have freed memory.
bool apply_evict_entry(kv::databases& all, const memory_limits& limits, std::int64_t budget, std::string_view argument,
                       std::string& out) {
  number_reader in{argument};
  const auto wanted_budget = in.next<std::int64_t>();
  std::vector<eviction_candidate> victims;
  while (!in.rest().empty() && victims.size() < most_victims_of_entry) {
    auto& each = victims.emplace_back();
    in.take(each.database, each.key_hash, each.state_hash);
    if (each.database >= kv::databases::count)
      return false;
  }
  if (!in.complete() || !has_feature(all.context().level, feature::eviction))
    return false;
  const auto policy = policy_in_force(all, limits.policy);
  for (std::size_t i = 0; i < victims.size() && policy != eviction_policy::noeviction && budget < wanted_budget; ++i) {
    if (i % kv::trie_prefetch::most_keys == 0)
      prefetch_victims(all, std::span{victims}.subspan(i));
    const auto& each = victims[i];
    auto& space = all.at(each.database);
    if (const auto* found = find_victim(space, each); found != nullptr && is_evictable_key(*found, policy))
      budget += static_cast<std::int64_t>(evict_record(space, *found));
  }
  reply::append_integer(out, budget);
  return true;
}

bool can_make_room(const kv::databases& all, const memory_account& account, bool is_shard) {
  const auto policy = policy_in_force(all, account.limits.policy);
  if (policy == eviction_policy::noeviction || TROUPE_MUTANT(write_outruns_eviction))
    return false;
  for (unsigned database = 0; database < kv::databases::count; ++database)
    if (evictable_keys(all.at(database), policy) > 0)
      return true;
  return is_shard && account.budget() + account.limits.overdraft > 0;
}

// The index is no seed: a script whose effects travel in pieces has a lower one at the speculative state.
void evict_for_entry(kv::databases& all, const memory_limits& limits, std::uint64_t bytes, bool spares_written) {
  constexpr std::uint64_t most_draws = 65'536;
  constexpr std::uint64_t most_spared = 16;
  const auto policy = policy_in_force(all, limits.policy);
  const auto& shared = all.shared();
  const auto seed = all.state_hash();
  std::uint64_t spared = 0;
  for (std::uint64_t draw = 0; bytes > 0 && draw < most_draws && spared < most_spared; ++draw) {
    std::uint64_t keys = 0;
    for (unsigned database = 0; database < kv::databases::count; ++database)
      keys += evictable_keys(all.at(database), policy);
    if (keys == 0)
      return;
    const auto chance = kv::entry_hash(seed, draw, TROUPE_MUTANT(replicas_evict_differently) ? shared.evicted_keys : 0);
    auto place = chance % keys;
    unsigned database = 0;
    while (place >= evictable_keys(all.at(database), policy))
      place -= evictable_keys(all.at(database++), policy);
    auto& space = all.at(database);
    auto from = chance;
    if (kv::is_volatile(policy) && !TROUPE_MUTANT(volatile_evicts_any_key))
      from =
          kv::key_hash(space.expiring_key(policy == eviction_policy::volatile_ttl ? spared % space.expiring() : place));
    const auto [victim, hash] = record_from_hash(space, from);
    const bool is_written = shared.changed_at.at(kv::shared_state::bucket_of(database, hash)) == shared.clock.index;
    if (!is_evictable_key(*victim, policy) || (spares_written && is_written)) {
      ++spared;
    } else {
      bytes -= std::min(bytes, evict_record(space, *victim));
      spared = 0;
    }
  }
}

} // namespace troupe::commands
