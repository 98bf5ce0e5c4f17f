#include "app/server/memory_watch.hpp"

#include "actors/shards/cluster_picture.hpp"
#include "app/health/group_health.hpp"
#include "app/node/memory_plan.hpp"
#include "app/store/memory_entry.hpp"
#include "messages/mutant.hpp"

#include <algorithm>
#include <chrono>
#include <numeric>
#include <string>
#include <utility>

namespace troupe::resp {

namespace {

constexpr auto between_system_limits = std::chrono::seconds{5};
/// Limits that the replica has not applied after this long count as lost.
constexpr auto patience_with_limits = std::chrono::milliseconds{500};
/// For this long after a node's start, a voter without a report may still send one.
constexpr auto patience_with_reports = std::chrono::seconds{3};
/// An abandoned snapshot begins anew within this time.
constexpr auto patience_with_next_view = std::chrono::seconds{3};
/// A backup's client may hold its view for any time.
constexpr auto longest_pause_for_view = std::chrono::minutes{2};

std::int64_t as_memory_size(std::uint64_t bytes) {
  return static_cast<std::int64_t>(std::min<std::uint64_t>(bytes, memory_limits::unbounded));
}

/// Returns an estimate, which takes all keys to be of one size.
std::int64_t evictable_bytes(const commands::store_statistics& stores, kv::eviction_policy policy) {
  const auto sum = [](const auto& counts) { return std::accumulate(counts.begin(), counts.end(), std::uint64_t{}); };
  const auto key_bytes = stores.live_bytes / std::max<std::uint64_t>(sum(stores.keys), 1);
  return as_memory_size(key_bytes * sum(kv::is_volatile(policy) ? stores.expiring : stores.keys));
}

bool has_member(const data_group& group, peer_id node) {
  return std::ranges::any_of(group.members, [node](const auto& each) { return each.id == node; });
}

/// Returns whether the group's leader counts the node's memory, and its limits reach the node's replica.
bool follows_limits(const sharding::shard_view& view, group_id group, peer_id node) {
  const auto leader = view.leader_of(group);
  const auto health = view.health.find({group, node});
  const bool is_cut = view.cut_links.contains({leader, node}) || view.cut_links.contains({node, leader});
  return leader == node
      || (view.connected.contains(leader) && !is_cut
          && (health == view.health.end() || health->second == sharding::replica_health::sound));
}

/// Returns whether some node can send the shards of `source`.
bool can_send(const sharding::shard_view& view, group_id source) {
  const auto& repair = view.map->groups.at(source).repair;
  return repair ? view.connected.contains(repair->survivor) : live_leader_of(view, source) != nobody;
}

} // namespace

// -- measuring -------------------------------------------------------------------------------------------------------

void memory_watch::begin_check(std::size_t buffer_bytes) {
  is_limit_new_ = is_limit_new_ || has_new_limit();
  limit_ = node_.settings.now().max_memory;
  if (node_.now >= asks_system_at_) {
    allowed_ = as_memory_size(gauges_.memory_allowed());
    asks_system_at_ = node_.now + std::max<duration>(between_system_limits, 50 * took_);
  }
  const bool is_first = !began_at_;
  began_at_ = began_at_.value_or(node_.now);
  if (is_limit_new_ || is_first)
    measure(buffer_bytes);                    // By the last status, so that a new limit counts for the next command.
  if (!awaits_statistics_ && !awaits_status_) // On a busy node, one check may last until the next is due.
    awaits_statistics_ = awaits_status_ = true;
  // A node without a limit checks for a mark that an earlier leader has left.
  const auto own = node_.memory.find(peer_id{node_.home.node});
  const bool nears_backstop = own != node_.memory.end() && own->second.limit != 0
      && own->second.limit - own->second.used < (1 << 30) && own->second.live_bytes > own->second.limit / 16;
  const bool is_awaited = allowed_ != 0 && (node_.paused.awaits_room || !arrivals().empty());
  const duration usual =
      std::chrono::milliseconds{limit_ != 0 || nears_backstop || is_awaited || node_.is_memory_full() ? 100 : 1000};
  // Measuring takes longer the more memory is used. It must not take much of the node's time.
  const auto after = std::max(usual, 50 * took_);
  timers_.set(timer_kind::memory, node_.now + after);
  out_.add(action::set_timer{{server_due::alarm}, after, {.late = after / 4}});
}

void memory_watch::note_statistics(std::size_t buffer_bytes) {
  if (node_.stores.has_dropped_views) {
    views_dropped_at_ = node_.now;
    is_report_urgent_ = true;
  } else if (views_dropped_at_) {
    const duration pause =
        node_.stores.is_view_held ? duration{longest_pause_for_view} : duration{patience_with_next_view};
    if (node_.now >= *views_dropped_at_ + pause)
      views_dropped_at_.reset();
  }
  if (std::exchange(awaits_statistics_, false) && !awaits_status_)
    measure(buffer_bytes);
}

// Room needs the growth that goes with the measurement. A mark does not, so it does not wait for a busy applier.
void memory_watch::note_status(std::size_t buffer_bytes) {
  awaits_statistics_ = awaits_statistics_ && node_.level >= commands::memory_room_level;
  if (std::exchange(awaits_status_, false) && !awaits_statistics_)
    measure(buffer_bytes);
}

// Writers set the pace of renewals, so they cannot outrun them on a slow machine.
bool memory_watch::note_shrinking(const memory_account& account) {
  const auto own = node_.memory.find(peer_id{node_.home.node});
  const auto has_grown = [&](const auto& measured) {
    return measured.first == account.group && account.growth - measured.second > account.room() / 8;
  };
  const bool is_due = own != node_.memory.end() && std::ranges::any_of(own->second.growth, has_grown);
  is_report_urgent_ = is_report_urgent_ || is_due;
  return is_due;
}

void memory_watch::measure(std::size_t buffer_bytes) {
  const peer_id self{node_.home.node};
  const bool is_limit_new = std::exchange(is_limit_new_, false);
  const auto limit = limit_ != 0 ? as_memory_size(limit_) : backstop_within(allowed_);
  auto own = limit != 0 ? make_report(limit, buffer_bytes) : memory_report{};
  if (is_limit_new && own.is_limit_too_low())
    out_.add(action::log{action::log::warn,
                         "event=memory_limit_too_low max_bytes=" + std::to_string(limit)
                             + " needed_bytes=" + std::to_string(own.needed)
                             + " why=\"the node needs more without any keys, so writes get OOM and nothing is "
                               "evicted; raise maxmemory\""});
  if (limit_ != 0 && is_full_ && node_.level < kv::eviction_level
      && node_.settings.now().policy != kv::eviction_policy::noeviction && !std::exchange(has_warned_of_level_, true))
    out_.add(action::log{action::log::warn,
                         "event=eviction_needs_level why=\"eviction needs feature level 3; upgrade every member, and "
                         "run troupe upgrade finish\""});
  const bool was_full = is_full_;
  update_fullness(own, is_limit_new);
  reserve_for_moves(own);
  if (limit != 0 || node_.memory.contains(self)) {
    const auto last = std::exchange(node_.memory[self], own);
    // Writers may be waiting for that group's first limits.
    const bool has_new_group = node_.shards && own.is_backstop && own.growth.size() > last.growth.size();
    const bool is_urgent = std::exchange(is_report_urgent_, false) || is_limit_new || is_full_ != was_full
        || is_strained(own, 4) != is_strained(last, 4) || own.wanted != 0 || last.wanted != 0 || has_new_group;
    out_.add(action::report_memory{std::make_shared<const memory_report>(own), is_urgent});
  }
  if (node_.level < commands::memory_room_level)
    return;
  renew();
  // The leader has anticipated its limits, and they may have been lost.
  if (const auto root = account_of(0); root.is_set)
    upkeep_.note_mark(root_store, root.is_full());
}

memory_report memory_watch::make_report(std::int64_t limit, std::size_t buffer_bytes) {
  const auto [all, took] = gauges_.memory_in_use(static_cast<std::uint64_t>(limit));
  took_ = took;
  // A large value counts once its command has run. Before that it is held twice, and would keep itself out.
  // The backstop guards the system's limit, which makes no exceptions.
  const auto not_counted = limit_ == 0 || !gauges_.measures_buffers()
      ? 0
      : node_.log_window_bytes + buffer_bytes + static_cast<std::uint64_t>(node_.upload_bytes) + node_.dropped.bytes();
  memory_report own;
  own.limit = limit;
  own.is_backstop = limit_ == 0;
  own.used = as_memory_size(all - std::min<std::uint64_t>(all, not_counted));
  own.live_bytes = as_memory_size(node_.stores.live_bytes);
  own.is_view_held = node_.stores.is_view_held;
  // No key is evicted for a brief peak, or for a large value that may yet be refused.
  const bool evicts = node_.settings.now().policy != kv::eviction_policy::noeviction;
  const auto measured = own.used - own.live_bytes;
  const auto before = std::exchange(last_other_bytes_, measured);
  const auto other = evicts ? std::min(measured, before.value_or(measured)) : measured;
  const bool has_large_value = node_.upload_bytes != 0 || as_memory_size(buffer_bytes) > limit / 2;
  if (!before || other < other_bytes_ || !(own.is_view_held || (evicts && has_large_value)))
    other_bytes_ = other;
  // Some of the other memory goes with the keys, whose sizes are estimates. So only its least amount is needed.
  if (other_bytes_ > 0)
    least_other_bytes_ =
        own.live_bytes == 0 ? other_bytes_ : std::min(least_other_bytes_.value_or(other_bytes_), other_bytes_);
  own.needed = least_other_bytes_.value_or(0);
  own.used_without_views = own.live_bytes + other_bytes_;
  own.margin = std::min(node_.memory_margin, margin_within(allowed_, limit));
  own.most_room = most_room_within(allowed_, as_memory_size(all));
  // The next burst could abandon the next snapshot, too, and the log would never shrink. So until that one has ended,
  // the node stays as strained as the abandoned view had left it: it has no room, and nothing is evicted for that.
  if (views_dropped_at_) {
    own.is_view_held = true;
    own.used = std::max(own.used, own.used_without_views + 1);
    own.most_room = -1;
  }
  const auto& accounts = node_.stores.accounts;
  own.groups = std::max<std::int64_t>(std::ranges::count_if(accounts, &memory_account::group), 1);
  for (const auto& each : accounts)
    if (each.is_set || each.group == 0) // A new replica of a data group knows nothing of its growth yet.
      own.growth.emplace_back(each.group, each.growth);
  // Waiting writes take turns, in the same order at all nodes. Together they might not fit.
  for (const auto& each : node_.stores.room_requests)
    if (node_.store_time < each.until && std::pair{each.bytes, each.group} > std::pair{own.wanted, own.wanting_group}) {
      own.wanted = each.bytes;
      own.wanting_group = each.group;
    }
  return own;
}

void memory_watch::update_fullness(const memory_report& own, bool is_limit_new) {
  const bool has_room_level = node_.level >= commands::memory_room_level;
  const bool is_limited = own.limit != 0 && (has_room_level || !own.is_backstop);
  const bool sets_mark = !node_.shards && !has_room_level;
  if (sets_mark && (!upkeep_.leads(root_store) || node_.level < 1))
    return;
  const bool was_full = sets_mark ? node_.is_memory_full() : is_full_;
  const bool is_refusing = std::ranges::any_of(node_.stores.accounts, [](const auto& each) { return each.is_full(); });
  // Memory stops being full only when a 64th of the limit is free. Otherwise the mark could flip with each command.
  const auto kept_free = !is_limit_new && (was_full || is_refusing) ? own.limit / 64 : 0;
  const bool evicts =
      std::ranges::any_of(node_.stores.accounts, [](const auto& each) { return each.limits.overdraft > 0; });
  is_full_ = is_limited && (own.used > own.limit - kept_free || own.most_room < 0) && (is_refusing || !evicts);
  if (sets_mark || (!node_.shards && !is_limited && !account_of(0).is_set))
    upkeep_.set_full(root_store, is_full_);
  if (is_full_ != was_full)
    out_.add(action::log{is_full_ ? action::log::warn : action::log::info,
                         std::string{is_full_ ? "event=memory_full" : "event=memory_has_room"}
                             + " used_bytes=" + std::to_string(own.used) + " max_bytes=" + std::to_string(own.limit)
                             + (own.is_backstop ? " limit=backstop" : "")});
  if (!node_.shards)
    return;
  node_.shards->is_memory_full = is_full_;
  const auto in_whole_mib = [](std::int64_t bytes) { // So that an idle node reports no changes.
    return static_cast<std::uint64_t>(std::max<std::int64_t>(bytes, 0)) >> 20 << 20;
  };
  sharding::room_changed next{is_full_};
  if (is_limited)
    next.room = in_whole_mib(own.limit - own.used);
  if (is_limited && evicts && !own.is_backstop)
    next.evictable = in_whole_mib(evictable_bytes(node_.stores, node_.settings.now().policy));
  next.reserved = shards_room_.reserved;
  if (std::exchange(shards_room_, next) != next)
    out_.add(next);
}

// -- moves -----------------------------------------------------------------------------------------------------------

// The mover may know a newer size. So a reservation begins well before it needs one.
std::map<std::uint64_t, shard_id> memory_watch::arrivals() const {
  std::map<std::uint64_t, shard_id> found;
  const auto* view = node_.shards ? node_.shards->view.get() : nullptr;
  if (view == nullptr || !shards_room_.room)
    return found;
  for (const auto& [shard, move] : view->map->moves)
    if (view->sizes.contains(shard) && sharding::gets_copy(*view->map, move, peer_id{node_.home.node})
        && can_send(*view, move.from)
        && (view->sizes.at(shard).bytes > sharding::most_unreserved_bytes / 2
            || shards_room_.reserved.contains(move.number)))
      found[move.number] = shard;
  return found;
}

bool memory_watch::note_moves() {
  const auto open = arrivals();
  const bool is_due = !open.empty() && open.rbegin()->first > last_arrival_;
  if (is_due)
    last_arrival_ = open.rbegin()->first;
  return is_due;
}

/// Returns what clients may still add to this node's replicas. A replica without a leader or shards takes no writes.
std::int64_t memory_watch::granted_room() const {
  std::int64_t sum = 0;
  for (const auto& group : groups()) {
    const auto account = std::ranges::find(node_.stores.accounts, group.id, &memory_account::group);
    if (account != node_.stores.accounts.end() && account->is_set
        && follows_limits(*node_.shards->view, group_id{static_cast<std::uint32_t>(group.id)},
                          peer_id{node_.home.node}))
      sum = std::min(sum + std::max<std::int64_t>(account->room(), 0), memory_limits::unbounded);
  }
  return sum;
}

// What a copy still needs counts as used, so the leaders take it from their groups' room.
// Movers learn of a reservation only once this node's replicas have applied such limits.
// A reservation may grow into the margin. Only a replaced disk or a cache may begin a move without room.
void memory_watch::reserve_for_moves(memory_report& own) {
  const bool evicts =
      std::ranges::any_of(node_.stores.accounts, [](const auto& each) { return each.limits.policy != 0; });
  const auto left_in = [evicts](const memory_report& node) {
    return node.margin + (evicts ? node.limit - node.used_without_views : node.room());
  };
  const auto need_of = [this](shard_id shard, std::uint64_t bytes) {
    const auto& arrived = node_.stores.arrived_bytes;
    const auto need = sharding::room_for_move(bytes);
    return as_memory_size(need - std::min<std::uint64_t>(need, arrived.contains(shard) ? arrived.at(shard) : 0));
  };
  const auto open = arrivals();
  auto kept = shards_room_.reserved;
  std::erase_if(kept, [&](const auto& each) { return !open.contains(each.first); });
  for (const auto& [move, bytes] : kept)
    own = with_more_used(own, need_of(open.at(move), bytes));
  auto wanted = kept;
  for (const auto& [move, shard] : open) {
    const std::uint64_t before = kept.contains(move) ? kept.at(move) : 0;
    const std::uint64_t bytes = node_.shards->view->sizes.at(shard).bytes >> 20 << 20;
    const auto more = with_more_used(own, need_of(shard, bytes) - need_of(shard, before));
    const auto& map = *node_.shards->view->map;
    const bool is_new_disk = has_member(map.groups.at(map.moves.at(shard).from), peer_id{node_.home.node});
    const bool may_use_margin = before != 0 || evicts || is_new_disk;
    if (bytes > before && left_in(more) >= 0 && (may_use_margin || more.used <= more.limit)) {
      own = more;
      wanted[move] = bytes;
    }
  }
  is_report_urgent_ = is_report_urgent_ || wanted != kept;
  const auto& reserved = wanted != kept && granted_room() <= left_in(own) ? wanted : kept;
  if (std::exchange(shards_room_.reserved, reserved) != reserved)
    out_.add(shards_room_);
}

// -- renewing --------------------------------------------------------------------------------------------------------

void memory_watch::receive(const event::memory_reported& others) {
  std::erase_if(node_.memory, [this](const auto& each) { return each.first.value() != node_.home.node; });
  node_.memory.insert(others.reports.begin(), others.reports.end());
  renew();
}

void memory_watch::renew() {
  if (!began_at_ || node_.level < commands::memory_room_level)
    return;
  const auto all = groups();
  std::erase_if(sent_, [&](const auto& each) { return std::ranges::count(all, each.first, &known_group::id) == 0; });
  for (const auto& each : all)
    renew(each);
}

std::vector<memory_watch::known_group> memory_watch::groups() const {
  const peer_id self{node_.home.node};
  if (!node_.shards) {
    auto voters = node_.members.ids().incoming;
    return {
        known_group{0, root_store, upkeep_.leads(root_store), voters.empty() ? std::vector{self} : std::move(voters)}};
  }
  std::vector<known_group> all; // Group 0 has no keys.
  const auto* view = node_.shards->view.get();
  if (view == nullptr)
    return all;
  for (const auto& [id, group] : view->map->groups) {
    if (!has_member(group, self))
      continue;
    // A shard that is moving may be frozen, and its commands wait.
    std::optional<store_id> store;
    for (store_id shard = 0; shard < view->groups.size() && (!store || view->map->moves.contains(*store)); ++shard)
      if (view->groups[shard] == id)
        store = shard;
    if (!store)
      continue;
    auto& made = all.emplace_back(known_group{id.value(), *store, view->leader_of(id) == self});
    for (const auto& member : group.members) { // A replica that installs a snapshot holds two states for a while.
      const auto health = view->health.find({id, member.id});
      if (member.id == self || health == view->health.end() || health->second != sharding::replica_health::lagging)
        made.voters.push_back(member.id);
    }
  }
  return all;
}

/// Returns the account of this node's replica, with the limits that are on their way to it.
memory_account memory_watch::account_of(std::uint64_t group) const {
  const auto found = std::ranges::find(node_.stores.accounts, group, &memory_account::group);
  auto account = found != node_.stores.accounts.end() ? *found : memory_account{group};
  if (const auto sent = sent_.find(group); sent != sent_.end() && node_.now < sent->second.at + patience_with_limits) {
    account.is_set = true;
    account.limits = sent->second.limits;
  }
  return account;
}

/// Returns whether this node's report goes with the account of its replica.
bool memory_watch::has_measured(std::uint64_t group) const {
  const auto account = std::ranges::find(node_.stores.accounts, group, &memory_account::group);
  if (account == node_.stores.accounts.end())
    return false;
  const auto own = node_.memory.find(peer_id{node_.home.node});
  return !account->is_set || own == node_.memory.end() || own->second.limit == 0
      || std::ranges::any_of(own->second.growth, [group](const auto& each) { return each.first == group; });
}

/// Returns the reports of the group's voters, with what this node has learned since.
std::vector<memory_report> memory_watch::reports_of(const known_group& group) const {
  std::vector<memory_report> reports;
  for (const auto voter : group.voters) {
    const auto found = node_.memory.find(voter);
    if (found == node_.memory.end())
      continue;
    auto& report = reports.emplace_back(found->second);
    add_later_growth(report, node_.stores.accounts);
    if (node_.shards) { // The report may be older than some of the voter's groups.
      const auto has_voter = [voter](const auto& each) { return has_member(each.second, voter); };
      const auto count = std::ranges::count_if(node_.shards->view->map->groups, has_voter);
      report.groups = std::max<std::int64_t>(report.groups, count);
    }
  }
  return reports;
}

void memory_watch::renew(const known_group& group) {
  const auto account = account_of(group.id);
  // This node's clients may reach a new group before its leader's first limits do. So a voter proposes some, once.
  // A leader does no more, until it has measured its replica.
  const bool is_proposal = !group.is_led || !has_measured(group.id);
  if (is_proposal
      && ((limit_ == 0 && !node_.shards) || account.is_set || sent_.contains(group.id)
          || std::ranges::count(group.voters, peer_id{node_.home.node}) == 0))
    return;
  const auto reports = reports_of(group);
  auto planned = plan_limits(account, reports, {node_.settings.now().policy, eviction_.is_exhausted(group.id)});
  planned.most_session_growth = plan_session_growth(
      account, planned, as_memory_size(node_.stores.session_bytes),
      std::max<std::int64_t>(std::ranges::count_if(node_.stores.accounts, &memory_account::group), 1));
  const bool lacks_reports = reports.size() < group.voters.size() && node_.now < *began_at_ + patience_with_reports;
  const bool may_forget_voter = lacks_reports && account.is_set && planned.limit != account.limits.limit
      && planned.most_growth > account.limits.most_growth;
  if (may_forget_voter || !needs_renewal(account, planned)
      || (TROUPE_MUTANT(N5) && account.is_set && account.room() <= 0))
    return;
  upkeep_.submit_limits(group.store, commands::memory_entry(group.id, planned, is_proposal));
  sent_[group.id] = {planned, is_proposal ? node_.now - patience_with_limits : node_.now};
  if (group.store == root_store && !is_proposal)
    upkeep_.note_mark(root_store, planned.most_growth <= account.growth && planned.overdraft == 0);
}

} // namespace troupe::resp
