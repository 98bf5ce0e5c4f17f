#include "app/node/memory_plan.hpp"

#include "app/store/room_request.hpp"
#include "messages/mutant.hpp"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace troupe::resp {

namespace {

/// Scripts that may run with full memory keep this much, however low the limit is.
constexpr std::int64_t least_entry_room = std::int64_t{1} << 20;
constexpr std::int64_t least_renewal_bytes = std::int64_t{64} << 10;
/// A leader that runs scripts holds new data twice, and the log may hold it once more.
constexpr std::int64_t most_copies_of_new_data = 3;

// An even share would stop the writers of one busy group early. So the groups together get half the margin on top.
std::int64_t share_of_room(const memory_report& of) {
  return TROUPE_MUTANT(N4) ? of.room() + of.limit : std::min(of.room(), (of.room() + of.margin / 2) / of.groups);
}

using commands::reserve_part;

/// Returns the most room that the system's limit bears at once in a cache.
std::int64_t most_room_of_cache(const memory_report& of) {
  return of.most_room != 0 && !of.is_view_held ? of.most_room : memory_limits::unbounded;
}

// Evicting frees nothing while a view holds the keys, so the measured memory would empty the store.
std::int64_t share_of_evicting(const memory_report& of) {
  return std::min(of.limit - of.used_without_views - of.wanted, most_room_of_cache(of)) / of.groups;
}

// All groups evict for a waiting write. Its own group gets that room once all of it is free.
std::int64_t room_of_evicting(const memory_report& of, std::uint64_t group) {
  const auto share = share_of_evicting(of);
  const auto used = of.is_view_held ? std::max(of.used_without_views, of.used - of.margin / 4) : of.used_without_views;
  const bool is_granted = of.wanted > 0 && of.wanting_group == group && used + of.wanted <= of.limit;
  return is_granted ? std::max(share, std::min(share + of.wanted, most_room_of_cache(of))) : share;
}

// Evicting groups get no room on top. They take that half of the margin here instead, so that larger values fit.
std::int64_t share_of_margin(const memory_report& of, bool evicts) {
  return std::min(of.margin, (evicts ? of.margin + of.margin / 2 : of.margin) / of.groups);
}

/// Returns whether nothing may be evicted for the room that the node has.
bool forbids_eviction(const memory_report& node) {
  if (node.is_backstop)
    return node.room() < node.limit / reserve_part;
  return node.is_limit_too_low() || is_strained(node, 2);
}

/// Returns whether the node would have its reserve if all its groups evicted all their keys.
bool can_regain_reserve(const memory_report& node) {
  return node.limit <= 0 || node.groups <= 0
      || share_of_evicting(node) + node.live_bytes / node.groups > 2 * node.limit / reserve_part / node.groups;
}

} // namespace

bool is_strained(const memory_report& node, std::int64_t part) {
  const bool nears_system_limit = node.most_room != 0 && node.most_room < node.margin / (2 * part);
  return node.is_view_held && node.limit > 0 && node.used > node.used_without_views
      && (node.used > node.limit + node.margin / part || nears_system_limit);
}

std::int64_t backstop_within(std::int64_t allowed) {
  return std::max(std::min(allowed / 10 * 9, allowed - 2 * usual_memory_margin), allowed / 2);
}

std::int64_t margin_within(std::int64_t allowed, std::int64_t limit) {
  return allowed == 0 ? usual_memory_margin : std::clamp((allowed - limit) / 4, least_entry_room, usual_memory_margin);
}

// The allocator cannot use the last bytes, and reads and deletions need some.
std::int64_t most_room_within(std::int64_t allowed, std::int64_t used) {
  const auto usable = allowed - std::min(allowed / 16, usual_memory_margin);
  return allowed == 0 ? 0 : ((usable - used) / most_copies_of_new_data) | 1; // Never 0.
}

memory_report with_more_used(memory_report node, std::int64_t bytes) {
  node.used += bytes;
  node.used_without_views += bytes;
  if (node.most_room != 0)
    node.most_room = (node.most_room - bytes / most_copies_of_new_data) | 1;
  return node;
}

void add_later_growth(memory_report& voter, std::span<const memory_account> accounts) {
  auto later = voter;
  std::int64_t added = 0;
  for (auto& [group, growth] : later.growth) {
    const auto known = std::ranges::find(accounts, group, &memory_account::group);
    if (known == accounts.end() || (!known->is_set && group != 0))
      return;
    if (known->growth <= growth)
      continue;
    const auto grown = known->growth - std::exchange(growth, known->growth);
    added += grown;
    if (group == later.wanting_group) // The waiting write may have run, and must not count twice.
      later.wanted -= std::min(later.wanted, grown);
  }
  later.live_bytes += added;
  voter = with_more_used(std::move(later), added);
}

// Each voter's room is added to its own growth at that time. So an old report grants nothing twice.
memory_limits plan_limits(const memory_account& own, std::span<const memory_report> voters,
                          const eviction_facts& eviction) {
  const bool evicts =
      eviction.policy != kv::eviction_policy::noeviction && std::ranges::none_of(voters, forbids_eviction);
  memory_limits planned;
  auto lowest_limit = memory_limits::unbounded;
  for (const auto& each : voters) {
    if (each.limit <= 0 || each.groups <= 0)
      continue;
    const auto its = std::ranges::find(each.growth, own.group, &std::pair<std::uint64_t, std::int64_t>::first);
    const auto growth = its != each.growth.end() ? its->second : own.growth;
    const bool has_policy = evicts && !each.is_backstop;
    const auto margin = share_of_margin(each, has_policy);
    const bool is_first = planned.limit == 0;
    planned.most_growth =
        std::min(planned.most_growth, growth + (has_policy ? room_of_evicting(each, own.group) : share_of_room(each)));
    if (has_policy && each.limit <= lowest_limit) {
      lowest_limit = each.limit;
      planned.reserve = std::max<std::int64_t>(each.limit / reserve_part / each.groups, 1);
    }
    planned.margin = is_first ? margin : std::min(planned.margin, margin);
    auto capacity = each.limit - each.used_without_views + each.live_bytes;
    if (has_policy) // Eviction must promise no room that the system's limit would not bear.
      capacity = std::min(capacity, std::max<std::int64_t>(most_room_of_cache(each), 0) + margin);
    planned.capacity = std::min(planned.capacity, std::max(capacity, least_entry_room));
    planned.limit = is_first ? each.limit : std::min(planned.limit, each.limit);
  }
  if (planned.reserve > 0) {
    planned.policy = static_cast<std::uint64_t>(eviction.policy);
    // A data group without keys goes on while the others evict for it.
    const bool others_evict =
        own.group != 0 && !kv::is_volatile(eviction.policy) && std::ranges::all_of(voters, can_regain_reserve);
    planned.overdraft = eviction.is_exhausted && !others_evict ? 0 : planned.margin;
  }
  return planned;
}

std::int64_t plan_session_growth(const memory_account& own, const memory_limits& planned, std::int64_t session_bytes,
                                 std::int64_t groups) {
  if (planned.limit == 0)
    return memory_limits::unbounded;
  const auto left = planned.session_share() - session_bytes;
  // Each group may take what is left of half the share, so that a large reply fits. The rest is divided.
  const auto room = left <= 0 ? left : std::max(left / groups, left - planned.session_share() / 2);
  const bool is_alike = own.is_set && (room > 0) == (own.session_room() > 0)
      && std::abs(room - own.session_room()) < planned.session_share() / 16;
  return is_alike ? own.limits.most_session_growth : own.session_growth + room;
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
  const auto before = account.room();
  const auto after = planned.most_growth - account.growth;
  // A full group opens only when a 64th of the limit is free, or its whole margin. Otherwise it would flip all the
  // time.
  if ((before > 0) != (after > 0))
    return after <= 0 || after >= std::min(planned.limit / 64, planned.margin) || planned.overdraft > 0;
  const auto tolerance = std::min(std::min(std::abs(before), std::abs(after)) / 8, planned.margin / 4);
  return std::abs(after - before) > std::max(tolerance, std::min(least_renewal_bytes, planned.limit / 64));
}

} // namespace troupe::resp
