#include "app/server/eviction_watch.hpp"

#include "app/node/memory_plan.hpp"
#include "app/protocol/integer.hpp"
#include "messages/mutant.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <numeric>
#include <span>
#include <utility>

namespace troupe::resp {

namespace {

/// A round holds up the applier for some milliseconds at most.
constexpr std::uint64_t most_victims_of_round = 4096;
constexpr std::uint64_t least_samples_of_round = 256;
constexpr auto patience_with_round = std::chrono::seconds{1};
constexpr auto pause_behind_failed_round = std::chrono::milliseconds{100};
constexpr auto pause_behind_empty_round = std::chrono::milliseconds{500};
/// Then writers go on, so that they get their errors if the group has lost its quorum.
constexpr auto longest_hold_of_writers = std::chrono::seconds{2};

} // namespace

void eviction_watch::note_statistics() {
  const auto& stores = node_.stores;
  if (!stores.read_samples.empty() && !upkeep_.leads(root_store) && node_.level >= kv::eviction_level && node_.has_peer)
    submissions_.add(root_store, operation::query, {}, commands::reads_query(stores.read_samples, node_.store_time));
  std::erase_if(groups_, [&](const auto& each) {
    return std::ranges::count(stores.accounts, each.first, &memory_account::group) == 0;
  });
  for (const auto& each : stores.accounts) {
    auto& group = groups_[each.group];
    group.account = each;
    begin_round(group);
  }
  limit_writers();
}

void eviction_watch::note_account(const memory_account& account) {
  auto& group = groups_[account.group];
  group.account = account;
  begin_round(group);
  limit_writers();
}

bool eviction_watch::is_exhausted(std::uint64_t group) const {
  const auto found = groups_.find(group);
  return found != groups_.end() && found->second.is_exhausted;
}

// -- rounds ----------------------------------------------------------------------------------------------------------

// A shard that is moving may be frozen, and would hold up the round.
std::vector<store_id> eviction_watch::led_stores(std::uint64_t group) const {
  std::vector<store_id> stores;
  if (!node_.shards && upkeep_.leads(root_store))
    stores.push_back(root_store);
  const auto* view = node_.shards ? node_.shards->view.get() : nullptr;
  for (store_id shard = 0; view != nullptr && group != 0 && shard < view->groups.size(); ++shard)
    if (view->groups[shard].value() == group && upkeep_.leads(shard) && !view->map->moves.contains(shard))
      stores.push_back(shard);
  return stores;
}

std::int64_t eviction_watch::data_groups() const {
  return std::max<std::int64_t>(std::ranges::count_if(node_.stores.accounts, &memory_account::group), 1);
}

void eviction_watch::begin_round(group_record& group) {
  const auto& account = group.account;
  const auto reserve = account.limits.reserve;
  if (reserve <= 0 || account.room() >= reserve) {
    group.is_exhausted = false;
    return;
  }
  if (node_.now < group.next_round || !node_.has_peer)
    return;
  const auto stores = led_stores(account.group);
  if (stores.empty()) {
    group.is_exhausted = false;
    return;
  }
  // The node's last statistics only size the sample.
  const auto policy = static_cast<kv::eviction_policy>(account.limits.policy);
  const auto sum = [](const auto& counts) { return std::accumulate(counts.begin(), counts.end(), std::uint64_t{}); };
  const auto keys = sum(node_.stores.keys);
  const auto key_bytes = std::max<std::uint64_t>(node_.stores.live_bytes / std::max<std::uint64_t>(keys, 1), 64);
  const auto evictable =
      (kv::is_volatile(policy) ? sum(node_.stores.expiring) : keys) / static_cast<std::uint64_t>(data_groups());
  group.victims =
      std::min(static_cast<std::uint64_t>(2 * reserve - account.room()) / key_bytes + 1, most_victims_of_round);
  const auto samples = std::max(group.victims * commands::samples_per_victim(policy), least_samples_of_round);
  const auto query =
      commands::candidates_query(policy, commands::whole_share * samples / (evictable + 1) + 1, node_.store_time);
  group.round = ++last_round_;
  group.next_round = node_.now + patience_with_round;
  group.awaited = group.live_bytes = 0;
  group.candidates.clear();
  group.is_sampling = true;
  group.has_failed = false;
  for (const auto store : stores)
    submit(group, store, operation::query, query);
}

void eviction_watch::submit(group_record& group, store_id store, operation way, std::string_view content) {
  submissions_.add(store, way, {own_eviction, group.round}, content);
  ++group.awaited;
}

void eviction_watch::receive(const operation_outcome& ended) {
  const auto found =
      std::ranges::find_if(groups_, [&](const auto& each) { return each.second.round == ended.tag.sequence; });
  if (found == groups_.end() || found->second.awaited == 0)
    return;
  auto& group = found->second;
  if (const auto sample = group.is_sampling ? commands::read_eviction_sample(ended.answer) : std::nullopt) {
    group.live_bytes += sample->live_bytes;
    for (const auto& each : sample->candidates)
      group.candidates.push_back({ended.store, each});
  } else if (ended.answer.starts_with(':')) { // The replica's own report may come later.
    const auto room = strict_integer(ended.answer.substr(1, ended.answer.size() - 3));
    group.account.growth = group.account.limits.most_growth - room.value_or(group.account.room());
  } else {
    group.has_failed = true;
  }
  if (--group.awaited > 0)
    return;
  if (std::exchange(group.is_sampling, false))
    choose(group);
  if (group.awaited == 0) {
    const duration pause = group.has_failed ? pause_behind_failed_round
        : group.is_exhausted                ? pause_behind_empty_round
                                            : std::chrono::milliseconds{};
    group.next_round = node_.now + pause;
    begin_round(group);
  }
  limit_writers();
}

// A node's groups have equal rooms. One with more of the node's data evicts more beyond its reserve.
void eviction_watch::choose(group_record& group) {
  auto candidates = std::exchange(group.candidates, {});
  group.is_exhausted = candidates.empty() && !group.has_failed;
  const auto groups = static_cast<double>(data_groups());
  const auto share = static_cast<double>(group.live_bytes) / static_cast<double>(node_.stores.live_bytes + 1);
  const auto reserve = group.account.limits.reserve;
  const auto wanted_room =
      reserve + static_cast<std::int64_t>(static_cast<double>(reserve) * groups * std::min(share, 1.0));
  std::ranges::stable_sort(candidates, std::greater{}, [](const stored_candidate& each) { return each.key.score; });
  std::map<store_id, std::vector<commands::eviction_candidate>> chosen;
  auto room = group.account.room();
  for (const auto& each : std::span{candidates}.first(std::min<std::size_t>(candidates.size(), group.victims))) {
    if (room >= wanted_room)
      break;
    room += static_cast<std::int64_t>(each.key.bytes);
    chosen[each.store].push_back(each.key);
  }
  for (const auto& [store, victims] : chosen)
    for (std::span<const commands::eviction_candidate> left{victims}; !left.empty() && !TROUPE_MUTANT(N14);) {
      const auto count = std::min(left.size(), commands::most_victims_of_entry);
      submit(group, store, operation::command, commands::evict_entry(wanted_room, left.first(count)));
      left = left.subspan(count);
    }
  group.has_failed = group.has_failed || (TROUPE_MUTANT(N14) && !chosen.empty());
}

// -- writers ---------------------------------------------------------------------------------------------------------

// Other nodes have writers, too. So this one's may use half of the least room.
void eviction_watch::limit_writers() {
  auto room = memory_limits::unbounded;
  for (const auto& [id, group] : groups_)
    if (group.account.limits.overdraft > 0 && !group.is_exhausted && (id != 0 || !node_.shards))
      room = std::min(room, group.account.room());
  const bool evicts = room != memory_limits::unbounded;
  const bool is_outrun = evicts
      && (room <= 0 || std::ranges::any_of(node_.memory, [](const auto& each) { return is_strained(each.second, 4); }));
  if (!is_outrun)
    outrun_since_.reset();
  else if (!outrun_since_)
    outrun_since_ = node_.now;
  node_.paused.write_window =
      evicts ? std::optional{static_cast<std::size_t>(std::max<std::int64_t>(room, 0) / 2)} : std::nullopt;
  node_.paused.is_eviction_outrun = is_outrun && node_.now < *outrun_since_ + longest_hold_of_writers;
}

} // namespace troupe::resp
