#include "app/server/eviction_watch.hpp"

#include "app/health/group_health.hpp"
#include "app/protocol/integer.hpp"
#include "app/store/memory_entry.hpp"
#include "messages/features.hpp"
#include "messages/mutant_names.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <numeric>
#include <span>
#include <utility>

namespace troupe::resp {

namespace {

/// A round holds up the applier for some milliseconds at most.
constexpr std::uint64_t most_victims_of_round = 6144;
constexpr std::uint64_t least_samples_of_round = 256;
constexpr int most_spared_rounds = 15;
constexpr auto round_timeout = std::chrono::seconds{1};
constexpr auto pause_after_failed_round = std::chrono::milliseconds{100};
constexpr auto pause_after_empty_round = std::chrono::milliseconds{500};
constexpr auto renewal_timeout = std::chrono::seconds{1};
/// Writers go on if eviction stands still for so long. So they get their errors if the group has lost its quorum.
constexpr auto eviction_timeout = std::chrono::seconds{2};
constexpr auto longest_hold_of_writers = std::chrono::seconds{30};
/// Writers go on after this long, since a group that is down never shows its limits.
constexpr auto first_limits_timeout = std::chrono::seconds{5};

/// Returns whether a data group has applied limits, at this node or at any that reports.
bool is_known_to_have_limits(const node_state& node, std::uint64_t group) {
  const auto is_set = [group](const memory_account& each) { return each.group == group && each.is_set; };
  const auto names_group = [group](const auto& reported) {
    return std::ranges::count(reported.second.replicas, group, &replica_size::group) > 0;
  };
  return std::ranges::any_of(node.stores.accounts, is_set) || std::ranges::any_of(node.memory, names_group);
}

} // namespace

void eviction_watch::note_statistics() {
  const auto& stores = node_.stores;
  if (!stores.read_samples.empty() && !upkeep_.leads(root_store) && has_feature(node_.level, feature::eviction)
      && node_.has_peer)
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

void eviction_watch::set_thresholds(std::uint64_t group, const eviction_thresholds& thresholds) {
  const auto found = groups_.find(group);
  if (found == groups_.end())
    return;
  auto& record = found->second;
  const bool needed_eviction = record.needs_eviction();
  record.thresholds = thresholds;
  if (!needed_eviction && record.needs_eviction())
    begin_round(record);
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

// A renewal spreads a large write's overdraft over the node's groups. One group alone might have to evict that value.
bool eviction_watch::awaits_renewal(group_record& group) const {
  const auto& limits = group.account.limits;
  if (data_groups() == 1 || group.account.budget() >= -std::max(limits.margin / 16, limits.reserve)) {
    group.overdrawn_since.reset();
  } else if (!group.overdrawn_since) {
    group.overdrawn_since = node_.now;
    group.overdrawn_ceiling = limits.most_growth;
  }
  return group.overdrawn_since && limits.most_growth == group.overdrawn_ceiling
      && node_.now < *group.overdrawn_since + renewal_timeout;
}

void eviction_watch::begin_round(group_record& group) {
  if (awaits_renewal(group))
    return;
  const auto& account = group.account;
  const auto reserve = account.limits.reserve;
  // After a restart, the account has the former flags' policy until the leader renews it.
  if (!group.needs_eviction() || node_.settings.now().policy == kv::eviction_policy::noeviction) {
    group.is_exhausted = false;
    group.spared_rounds = 0;
    return;
  }
  if (node_.now < group.next_round || !node_.has_peer)
    return;
  const auto stores = led_stores(account.group);
  if (stores.empty()) {
    group.is_exhausted = group.is_budget_confirmed = false;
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
      std::min(static_cast<std::uint64_t>(2 * reserve - account.budget()) / key_bytes + 1, most_victims_of_round);
  const auto samples = std::max(group.victims * commands::samples_per_victim(policy), least_samples_of_round);
  const auto query =
      commands::candidates_query(policy, commands::whole_share * samples / (evictable + 1) + 1, node_.store_time);
  group.round = ++last_round_;
  group.next_round = node_.now + round_timeout;
  group.awaited = group.live_bytes = 0;
  group.candidates.clear();
  group.is_sampling = true;
  group.has_failed = false;
  for (const auto store : stores)
    submit(group, store, operation::query, query);
  // A new leader may still replay its log. An entry without victims returns the present budget.
  if (!group.is_budget_confirmed)
    submit(group, stores.front(), operation::command, commands::evict_entry(0, {}));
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
    const auto budget = strict_integer(ended.answer.substr(1, ended.answer.size() - 3));
    group.account.growth = group.account.limits.most_growth - budget.value_or(group.account.budget());
    group.is_budget_confirmed = true;
  } else {
    group.has_failed = true;
  }
  if (--group.awaited > 0)
    return;
  if (std::exchange(group.is_sampling, false))
    choose(group);
  if (group.awaited == 0) {
    const duration pause = group.has_failed ? pause_after_failed_round
        : group.is_exhausted                ? pause_after_empty_round
                                            : std::chrono::milliseconds{};
    group.next_round = node_.now + pause;
    begin_round(group);
  }
  limit_writers();
}

// A node's groups have equal rooms. One with more than its part of the node's data evicts more. One with less than half
// stays below its reserve: that lowers the others' rooms, until they evict for it.
std::int64_t eviction_watch::wanted_budget(const group_record& group) const {
  const auto share = static_cast<double>(group.live_bytes) / static_cast<double>(node_.stores.live_bytes + 1);
  const auto parts = node_.shards ? static_cast<double>(data_groups()) * std::min(share, 1.0) : 1.0;
  const auto reserves = std::clamp(2 * parts, 0.25, 1 + parts);
  return static_cast<std::int64_t>(static_cast<double>(group.account.limits.reserve) * reserves);
}

void eviction_watch::choose(group_record& group) {
  auto candidates = std::exchange(group.candidates, {});
  group.is_exhausted = candidates.empty() && !group.has_failed;
  if (!group.is_budget_confirmed || !group.needs_eviction())
    return;
  const auto wanted = std::min(wanted_budget(group), group.account.limits.most_growth - group.thresholds.end);
  std::ranges::stable_sort(candidates, std::greater{}, [](const stored_candidate& each) { return each.key.score; });
  // A small shard names even its best keys. So only the worse half may go, and a further round takes the rest.
  // The last key is the group's best. If it is large, the other groups first get some renewals to evict instead.
  if (node_.shards && commands::samples_per_victim(static_cast<kv::eviction_policy>(group.account.limits.policy)) > 1) {
    const bool is_spared = candidates.size() == 1
        && std::cmp_greater(candidates[0].key.bytes, group.account.limits.limit / reserve_part)
        && ++group.spared_rounds <= most_spared_rounds;
    candidates.resize(is_spared ? 0 : (candidates.size() + 1) / 2);
  }
  std::map<store_id, std::vector<commands::eviction_candidate>> chosen;
  auto budget = group.account.budget();
  for (const auto& each : std::span{candidates}.first(std::min<std::size_t>(candidates.size(), group.victims))) {
    if (budget >= wanted)
      break;
    budget += static_cast<std::int64_t>(each.key.bytes);
    chosen[each.store].push_back(each.key);
  }
  for (const auto& [store, victims] : chosen)
    for (std::span<const commands::eviction_candidate> left{victims};
         !left.empty() && !TROUPE_MUTANT(evictions_not_logged);) {
      const auto count = std::min(left.size(), commands::most_victims_of_entry);
      submit(group, store, operation::command, commands::evict_entry(wanted, left.first(count)));
      left = left.subspan(count);
    }
  if (group.awaited == 0 && !group.is_exhausted)
    group.has_failed = true;
}

// -- writers ---------------------------------------------------------------------------------------------------------

/// Returns false for a sharded cluster's group 0, which has no keys, and for a data group that is down.
bool eviction_watch::takes_writes(std::uint64_t group) const {
  if (!node_.shards)
    return true;
  const auto* view = node_.shards->view.get();
  return group != 0 && view != nullptr && live_leader_of(*view, group_id{static_cast<std::uint32_t>(group)}) != nobody;
}

// Only the groups of the founding, or of a rising level, lack limits. A later one gets them with its first shard.
bool eviction_watch::awaits_first_limits() {
  if (has_first_limits_ || !node_.shards || node_.memory_limit() == 0 || !node_.has_peer)
    return false;
  std::span<const group_id> owners;
  if (node_.shards->view)
    owners = node_.shards->view->map->owners;
  const bool is_founding = !node_.waits_for.empty() || std::ranges::count(owners, no_group) > 0;
  if (!is_founding && !has_feature(node_.coming_level(), feature::memory_budget)) {
    first_limits_due_.reset();
    return false;
  }
  if (!first_limits_due_ && node_.paused.has_writers)
    first_limits_due_ = node_.now + first_limits_timeout;
  const bool is_overdue = first_limits_due_ && node_.now >= *first_limits_due_;
  if (is_overdue)
    first_limits_due_.reset();
  if (is_founding || owners.empty())
    return !is_overdue;
  const auto has_limits = [&](group_id owner) { return is_known_to_have_limits(node_, owner.value()); };
  has_first_limits_ = is_overdue || std::ranges::all_of(owners, has_limits);
  // Nearly every node has the backstop. Its restart must not stop the writes to all shards for a group that is down.
  const bool skips_down_groups = node_.settings.now().max_memory == 0;
  const auto is_awaited = [&](group_id owner) {
    return !has_limits(owner) && (!skips_down_groups || takes_writes(owner.value()));
  };
  if (!has_first_limits_ && std::ranges::any_of(owners, is_awaited))
    return true;
  first_limits_due_.reset();
  return false;
}

void eviction_watch::limit_writers() {
  auto budget = memory_limits::unbounded;
  for (const auto& [id, group] : groups_)
    if (group.account.limits.overdraft > 0 && !group.is_exhausted && takes_writes(id))
      budget = std::min(budget, group.account.budget());
  if (budget > 0)
    hold_.reset();
  else if (!hold_)
    hold_ = writer_hold{node_.now, node_.now, budget};
  else if (std::exchange(hold_->budget, budget) < budget)
    hold_->last_progress = node_.now;
  const bool is_outrun = hold_ && node_.now < hold_->last_progress + eviction_timeout
      && node_.now < hold_->began + longest_hold_of_writers;
  node_.paused.awaits_room = awaits_first_limits() || is_outrun;
  // Other nodes have writers, too. So this one's may use half of the least budget.
  node_.paused.write_window.reset();
  if (budget != memory_limits::unbounded)
    node_.paused.write_window = static_cast<std::size_t>(std::max<std::int64_t>(budget, 0) / 2);
}

} // namespace troupe::resp
