#include "app/node/memory_plan.hpp"

#include "messages/mutant_names.hpp"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace troupe::resp {

namespace {

/// Scripts that may run with full memory keep this much, however low the limit is.
constexpr std::int64_t least_entry_budget = std::int64_t{1} << 20;
constexpr std::int64_t least_renewal_bytes = std::int64_t{64} << 10;
/// A leader that runs scripts holds new data twice, and the log may hold it once more.
constexpr std::int64_t most_copies_of_new_data = 3;

bool has_limit(const memory_report& node) {
  return node.limit > 0 && node.groups > 0;
}

/// Returns the group's growth at the time of the voter's report.
std::int64_t reported_growth(const memory_report& voter, const memory_account& own) {
  const auto replica = std::ranges::find(voter.replicas, own.group, &replica_size::group);
  return replica != voter.replicas.end() ? replica->growth : own.growth;
}

/// What one voter grants one of its groups.
struct voter_grant {
  std::int64_t budget = 0;
  std::int64_t margin = 0;
  std::int64_t capacity = 0;
};

// An even share would stop the writers of one busy group early. So the groups together get half the margin on top.
voter_grant grant_of_store(const memory_report& of, std::int64_t usual_margin) {
  const auto margin = std::min(of.margin, usual_margin);
  return {TROUPE_MUTANT(budget_exceeds_voters) ? of.budget() + of.limit
                                               : std::min(of.budget(), (of.budget() + margin / 2) / of.groups),
          margin / of.groups, of.limit - of.used + of.live_bytes};
}

/// Returns a group's share of what a cache has free. All groups evict for a waiting write.
std::int64_t share_of_free(const memory_report& of) {
  return ((TROUPE_MUTANT(shortage_evicts) ? of.budget() : of.limit - of.used) - of.wanted) / of.groups;
}

std::int64_t share_of_reserve(const memory_report& of) {
  return std::max<std::int64_t>(of.limit / reserve_part / of.groups, 1);
}

/// Returns the size of the data at which eviction ends.
std::int64_t kept_bytes(const memory_report& of) {
  return of.limit - 2 * of.limit / reserve_part;
}

// A cache divides its free memory evenly among its groups. A waiting write's bytes go only to that write's group.
//
// For example, a node with two groups uses 3,700 of 4,000 MiB. Each group gets a budget of 150.
// Now a write in group 1 waits for 400 MiB. Each group gets (300 - 400) / 2 = -50, so both evict.
// Once the node uses 3,500, the write fits. Group 2 then gets 50, and group 1 gets 450.
voter_grant grant_of_cache(const memory_report& of, std::uint64_t group, std::int64_t usual_margin) {
  // Evicting groups get no budget on top. They take that half of the margin here instead, so that larger values fit.
  voter_grant grant{of.is_backstop ? memory_limits::unbounded : share_of_free(of),
                    std::min({of.margin, (of.margin + of.margin / 2) / of.groups, cache_margin_factor * usual_margin}),
                    of.limit - of.used + of.live_bytes};
  if (of.wanting_group == group && of.used + of.wanted <= of.limit) // All that the waiting write needs is free.
    grant.budget += of.wanted;
  if (const auto kept = kept_bytes(of); grant.margin >= kept)
    grant.capacity = std::min(grant.capacity, kept); // A larger value would cost all keys, and its own.
  if (of.most_budget != 0)                           // Eviction must promise no budget that the system would not bear.
    grant.capacity = std::min(grant.capacity, std::max<std::int64_t>(of.most_budget, 0) + grant.margin);
  return grant;
}

/// Returns the voter for whose data a cache evicts. Returns null while some guard would refuse writes before that:
/// the budget is then the guard's, and must cost no key.
const memory_report* find_fullest_cache(std::span<const memory_report> voters) {
  const memory_report* fullest = nullptr;
  auto guarded_budget = memory_limits::unbounded;
  for (const auto& each : voters) {
    if (each.is_limit_too_low())
      return nullptr;
    if (has_limit(each) && (each.is_backstop || each.most_budget != 0))
      guarded_budget = std::min(guarded_budget, (each.is_backstop ? each.budget() : each.most_budget) / each.groups);
    if (has_limit(each) && !each.is_backstop && (fullest == nullptr || share_of_free(each) < share_of_free(*fullest)))
      fullest = &each;
  }
  if (fullest == nullptr || share_of_free(*fullest) < 0 || TROUPE_MUTANT(shortage_evicts))
    return fullest;
  const auto until_eviction = share_of_free(*fullest) - share_of_reserve(*fullest);
  return guarded_budget >= std::max<std::int64_t>(until_eviction, 1) ? fullest : nullptr;
}

/// Returns whether the node's groups together can evict for one that has no key to evict.
bool can_others_evict(const memory_report& node, kv::eviction_policy policy) {
  if (kv::is_volatile(policy))
    return node.expiring_keys > 0 && !TROUPE_MUTANT(volatile_ignores_other_groups);
  return share_of_free(node) + node.live_bytes / node.groups > 2 * share_of_reserve(node);
}

} // namespace

std::int64_t most_budget_within(std::int64_t headroom) {
  if (headroom >= memory_limits::unbounded)
    return 0;
  return headroom > 0 ? headroom / most_copies_of_new_data + 1 : headroom - 1; // Never 0.
}

memory_report with_more_used(memory_report node, std::int64_t data_bytes, std::int64_t process_bytes) {
  node.used += data_bytes;
  if (node.most_budget != 0 && process_bytes > 0)
    node.most_budget =
        most_budget_within(node.most_budget * (node.most_budget > 0 ? most_copies_of_new_data : 1) - process_bytes);
  return node;
}

void take_newer_sizes(memory_report& voter, std::span<const replica_size> others, bool may_grow) {
  std::int64_t added = 0;
  for (auto& each : voter.replicas) {
    const auto newer = std::ranges::find(others, each.group, &replica_size::group);
    if (newer == others.end() || newer->applied <= each.applied)
      continue;
    // A move changes the bytes, but no growth. A shard that has come was reserved, or has left another group.
    const auto grown = newer->growth - each.growth;
    const auto change = each.applied == 0 ? grown : std::min(grown, newer->bytes - each.bytes);
    if (change > 0 ? !may_grow : TROUPE_MUTANT(counts_lagging_replica))
      continue;
    added += change;
    if (each.group == voter.wanting_group) // The waiting write may have run, and must not count twice.
      voter.wanted -= std::min(voter.wanted, std::max<std::int64_t>(grown, 0));
    each = *newer;
  }
  voter.live_bytes += added;
  voter = with_more_used(std::move(voter), added, added);
}

// A leader knows its own growth first. If it lacks the other groups', each leader could take the voter's whole budget.
void take_own_sizes(memory_report& voter, std::span<const replica_size> own) {
  take_newer_sizes(voter, own, std::ranges::all_of(voter.replicas, [&](const replica_size& each) {
                     return std::ranges::count(own, each.group, &replica_size::group) > 0;
                   }));
}

// Each voter's budget is added to its own growth at that time. So an old report grants nothing twice.
//
// For example, a voter reports 30 MiB free at a growth of 100. The ceiling is 130.
// At a growth of 120, that report still gives 130, not 150.
// Another voter reports 15 MiB free at a growth of 110. The lowest ceiling counts, 125, so 5 MiB of budget are left.
memory_limits plan_limits(const memory_account& own, std::span<const memory_report> voters,
                          const eviction_facts& eviction) {
  const auto* cache = eviction.policy != kv::eviction_policy::noeviction ? find_fullest_cache(voters) : nullptr;
  memory_limits planned;
  for (const auto& each : voters) {
    if (!has_limit(each))
      continue;
    const auto grant = cache != nullptr ? grant_of_cache(each, own.group, eviction.usual_margin)
                                        : grant_of_store(each, eviction.usual_margin);
    const bool is_first = planned.limit == 0;
    planned.most_growth = std::min(planned.most_growth, reported_growth(each, own) + grant.budget);
    planned.margin = is_first ? grant.margin : std::min(planned.margin, grant.margin);
    planned.capacity = std::min(planned.capacity, std::max(grant.capacity, least_entry_budget));
    planned.limit = is_first ? each.limit : std::min(planned.limit, each.limit);
  }
  if (cache != nullptr) {
    planned.policy = static_cast<std::uint64_t>(eviction.policy);
    planned.reserve = share_of_reserve(*cache);
    const bool others_evict = own.group != 0 && can_others_evict(*cache, eviction.policy);
    planned.overdraft = eviction.is_exhausted && !others_evict ? 0 : planned.margin;
  }
  return planned;
}

eviction_thresholds plan_eviction_thresholds(const memory_account& own, std::span<const memory_report> voters) {
  eviction_thresholds least{memory_limits::unbounded, memory_limits::unbounded};
  for (const auto& each : voters)
    if (has_limit(each)) {
      const auto end = reported_growth(each, own) + kept_bytes(each) - each.used - each.wanted;
      least = {std::min(least.begin, end + each.limit / reserve_part), std::min(least.end, end)};
    }
  return least;
}

std::int64_t plan_session_growth(const memory_account& own, const memory_limits& planned, std::int64_t session_bytes,
                                 std::int64_t groups) {
  if (planned.limit == 0)
    return memory_limits::unbounded;
  const auto left = planned.session_share() - session_bytes;
  // Each group may take what is left of half the share, so that a large reply fits. The rest is divided.
  const auto budget = left <= 0 ? left : std::max(left / groups, left - planned.session_share() / 2);
  const bool is_alike = own.is_set && (budget > 0) == (own.session_budget() > 0)
      && std::abs(budget - own.session_budget()) < planned.session_share() / 16;
  return is_alike ? own.limits.most_session_growth : own.session_growth + budget;
}

bool needs_renewal(const memory_account& account, const memory_limits& planned) {
  if (!account.is_set)
    return planned.limit != 0;
  const auto& present = account.limits;
  auto alike = planned; // But for the two sizes that vary with each measurement.
  alike.most_growth = present.most_growth;
  alike.capacity = present.capacity;
  if (alike != present || std::abs(planned.capacity - present.capacity) > present.capacity / 16)
    return true;
  const auto before = account.budget();
  const auto after = planned.most_growth - account.growth;
  // A full group opens only when a 64th of the limit is free, or a quarter of its margin.
  // Otherwise it would flip all the time.
  if ((before > 0) != (after > 0))
    return after <= 0 || after >= std::min(planned.limit / 64, planned.margin / 4) || planned.overdraft > 0;
  const auto tolerance = std::min(std::min(std::abs(before), std::abs(after)) / 8, planned.margin / 4);
  return std::abs(after - before) > std::max(tolerance, std::min(least_renewal_bytes, planned.limit / 64));
}

} // namespace troupe::resp
