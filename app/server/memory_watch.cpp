#include "app/server/memory_watch.hpp"

#include "actors/shards/routing/cluster_picture.hpp"
#include "app/commands/call.hpp"
#include "app/health/group_health.hpp"
#include "app/node/memory_plan.hpp"
#include "app/store/memory_entry.hpp"
#include "messages/features.hpp"
#include "messages/mutant_names.hpp"

#include <algorithm>
#include <chrono>
#include <numeric>
#include <string>
#include <utility>

namespace troupe::resp {

namespace {

/// Limits that the replica has not applied after this long count as lost.
constexpr auto limits_timeout = std::chrono::milliseconds{500};
/// For this long after a node's start, a voter without a report may still send one.
constexpr auto reports_timeout = std::chrono::seconds{3};

std::int64_t as_memory_size(std::uint64_t bytes) {
  return static_cast<std::int64_t>(std::min<std::uint64_t>(bytes, memory_limits::unbounded));
}

std::uint64_t sum_of_counts(const auto& counts) {
  return std::accumulate(counts.begin(), counts.end(), std::uint64_t{});
}

/// Returns an estimate, which takes all keys to be of one size.
std::int64_t evictable_bytes(const memory_report& node, kv::eviction_policy policy) {
  const auto key_bytes = static_cast<std::uint64_t>(node.live_bytes) / std::max<std::uint64_t>(node.keys, 1);
  return as_memory_size(key_bytes * (kv::is_volatile(policy) ? node.expiring_keys : node.keys));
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

void memory_watch::begin_check() {
  is_limit_new_ = is_limit_new_ || has_new_limit();
  limit_ = node_.settings.now().max_memory;
  const bool is_first = !began_at_;
  began_at_ = began_at_.value_or(node_.now);
  const bool is_under_way = awaits_statistics_ || awaits_status_; // On a busy node, until the next check is due.
  if (is_limit_new_ || is_first)
    measure(); // By the last status, so that a new limit counts for the next command.
  else if (is_under_way)
    update_guard();
  if (!is_under_way)
    awaits_statistics_ = awaits_status_ = true;
  // A node without a limit checks for a mark that an earlier leader has left.
  const auto& system = node_.guard.measured();
  const bool nears_backstop = node_.guard.has_reached(shortage::caches)
      || (node_.guard.headroom() < (1 << 30) && node_.stores.live_bytes > node_.memory_limit() / 16);
  const bool is_awaited = system.allowed != 0 && (node_.paused.awaits_room || !arrivals().empty());
  const duration usual =
      std::chrono::milliseconds{limit_ != 0 || nears_backstop || is_awaited || node_.is_memory_full() ? 100 : 1000};
  // Measuring must not take much of the node's time. But it also seems slow whenever the thread was preempted.
  const auto after = std::max(usual, std::min<duration>(20 * system.took, std::chrono::seconds{1}));
  timers_.set(timer_kind::memory, node_.now + after);
  out_.add(action::set_timer{{server_due::alarm}, after, {.late = after / 4}});
}

void memory_watch::note_statistics() {
  node_.guard.note_snapshots(node_.stores.has_abandoned_snapshot, node_.stores.is_saving, node_.now);
  if (std::exchange(awaits_statistics_, false) && !awaits_status_)
    measure();
}

void memory_watch::note_status() {
  if (std::exchange(awaits_status_, false) && !awaits_statistics_)
    measure();
}

// Writers set the pace of renewals, so they cannot outrun them on a slow machine.
bool memory_watch::note_shrinking(const memory_account& account) {
  const auto own = node_.memory.find(peer_id{node_.home.node});
  if (own == node_.memory.end())
    return false;
  // A cache's group needs a renewal once it is down to its reserve, unless eviction restores that.
  const auto thresholds = plan_eviction_thresholds(account, {&own->second, 1});
  const auto growth_after_eviction = account.growth > thresholds.begin ? thresholds.end : account.growth;
  if (account.limits.reserve > 0 && account.limits.most_growth - growth_after_eviction >= account.limits.reserve)
    return false;
  const auto has_grown = [&](const replica_size& measured) {
    return measured.group == account.group && account.growth - measured.growth > account.budget() / 8;
  };
  const bool is_due = std::ranges::any_of(own->second.replicas, has_grown);
  is_report_urgent_ = is_report_urgent_ || is_due;
  return is_due;
}

void memory_watch::update_guard() {
  auto& guard = node_.guard;
  guard.note(gauges_.measure_memory(), as_memory_size(node_.stores.live_bytes), node_.stores.dropped_parts > 0);
  if (is_short_ == guard.has_reached(is_short_ ? shortage::caches : shortage::backups))
    return;
  is_short_ = !is_short_;
  out_.add(action::log{is_short_ ? action::log::warn : action::log::info,
                       std::string{is_short_ ? "event=memory_short" : "event=memory_shortage_ended"}
                           + " left_bytes=" + std::to_string(guard.measured().left)
                           + " allowed_bytes=" + std::to_string(guard.measured().allowed)});
}

void memory_watch::measure() {
  const bool is_limit_new = std::exchange(is_limit_new_, false);
  update_guard();
  auto own = make_report();
  const bool was_full = is_full_;
  update_fullness(own, is_limit_new);
  reserve_for_moves(own);
  const auto last = std::exchange(node_.memory[peer_id{node_.home.node}], own);
  cause_.reset();
  log_settings(own, is_limit_new);
  // Writers may be waiting for that group's first limits.
  const bool has_new_group = node_.shards && own.is_backstop && own.replicas.size() > last.replicas.size();
  const bool is_urgent = std::exchange(is_report_urgent_, false) || is_limit_new || is_full_ != was_full
      || own.is_guard_first() != last.is_guard_first() || own.wanted != 0 || last.wanted != 0 || has_new_group
      || own.margin != last.margin || own.limit != last.limit;
  out_.add(action::report_memory{std::make_shared<const memory_report>(own), is_urgent});
  if (!has_feature(node_.level, feature::memory_budget))
    return;
  renew();
  // The leader has anticipated its limits, and they may have been lost.
  if (const auto root = account_of(0); root.is_set)
    upkeep_.note_mark(root_store, root.is_full());
}

void memory_watch::log_settings(const memory_report& own, bool is_limit_new) {
  const auto warn = [this](const std::string& fields, const std::string& why) {
    out_.add(action::log{action::log::warn, fields + " why=\"" + why + '"'});
  };
  if (is_limit_new && own.is_limit_too_low())
    warn("event=memory_limit_too_low max_bytes=" + std::to_string(own.limit)
             + " needed_bytes=" + std::to_string(own.needed),
         "all writes get OOM, and nothing is evicted; raise maxmemory");
  if (is_limit_new && own.allowed != 0 && (own.allowed - node_.guard.measured().stacks) / 2 < own.max_memory)
    warn("event=memory_limit_too_high max_bytes=" + std::to_string(own.max_memory)
             + " allowed_bytes=" + std::to_string(own.allowed),
         "the process needs twice its maxmemory; give it more memory, or lower maxmemory");
  if (limit_ != 0 && is_full_ && !has_feature(node_.coming_level(), feature::eviction)
      && node_.settings.now().policy != kv::eviction_policy::noeviction && !std::exchange(has_warned_of_level_, true))
    warn("event=eviction_needs_level",
         "eviction needs feature level 3; upgrade every member, and run troupe upgrade finish");
  const auto known = std::exchange(notes_, memory_notes(node_.memory, peer_id{node_.home.node}, node_.level));
  for (const auto& each : notes_)
    if (std::ranges::count(known, each) == 0)
      warn("event=memory_setting code=" + each.code, each.text);
}

memory_report memory_watch::make_report() const {
  const auto& stores = node_.stores;
  const auto& settings = node_.settings;
  const auto& system = node_.guard.measured();
  memory_report own{.limit = as_memory_size(node_.memory_limit()),
                    .is_backstop = limit_ == 0 && system.allowed != 0,
                    .live_bytes = as_memory_size(stores.live_bytes),
                    .most_budget = most_budget_within(node_.guard.headroom()),
                    .groups = std::max<std::int64_t>(std::ranges::count_if(stores.accounts, &memory_account::group), 1),
                    .replicas = stores.replicas,
                    .resident = system.resident,
                    .allowed = system.allowed,
                    .cache_limit = node_.guard.cache_limit(),
                    .keys = sum_of_counts(stores.keys),
                    .expiring_keys = sum_of_counts(stores.expiring),
                    .evicted_keys = node_.evicted_keys,
                    .max_memory = as_memory_size(limit_),
                    .max_memory_flag = as_memory_size(settings.flags().max_memory),
                    .policy_flag = std::string{kv::name_of(settings.flags().policy)},
                    .policy = std::string{kv::name_of(settings.now().policy)},
                    .is_policy_set = settings.is_policy_set()};
  own.used = TROUPE_MUTANT(other_memory_as_data) ? std::max(own.live_bytes, own.resident) : own.live_bytes;
  const bool is_cache = settings.now().policy != kv::eviction_policy::noeviction;
  if (limit_ != 0 && own.limit < node_.least_memory_limit) { // Such a limit is a slip, or meant to stop all writes.
    own.needed = node_.least_memory_limit;
    own.used += own.limit + 1;
  } else if (limit_ != 0 && is_cache && own.allowed != 0 && has_feature(node_.level, feature::cache_limit)) {
    own.limit = std::min(own.limit, own.cache_limit);
  }
  const auto margins = is_cache ? cache_margin_factor * (node_.shards ? 2 : 1) : 1;
  own.margin = node_.guard.margin_beside(own.budget(), margins * node_.memory_margin, node_.shards != nullptr);
  // Waiting writes take turns, in the same order at all nodes. Together they might not fit.
  for (const auto& each : node_.stores.room_requests)
    if (node_.store_time < each.until && std::pair{each.bytes, each.group} > std::pair{own.wanted, own.wanting_group}) {
      own.wanted = each.bytes;
      own.wanting_group = each.group;
    }
  return own;
}

void memory_watch::update_fullness(const memory_report& own, bool is_limit_new) {
  const bool has_memory_budget = has_feature(node_.level, feature::memory_budget);
  const bool is_limited = own.limit != 0 && (has_memory_budget || !own.is_backstop);
  const bool sets_oom_flag = !node_.shards && !has_memory_budget;
  if (sets_oom_flag && (!upkeep_.leads(root_store) || !has_feature(node_.level, feature::oom_flag)))
    return;
  const bool was_full = sets_oom_flag ? node_.is_memory_full() : is_full_;
  const bool is_refusing = std::ranges::any_of(node_.stores.accounts, [](const auto& each) { return each.is_full(); });
  // Memory stops being full only when a 64th of the limit is free. Otherwise the mark could flip with each command.
  const auto kept_free = !is_limit_new && (was_full || is_refusing) ? own.limit / 64 : 0;
  const bool evicts =
      std::ranges::any_of(node_.stores.accounts, [](const auto& each) { return each.limits.overdraft > 0; });
  const bool is_short = own.most_budget != 0 && own.most_budget < std::min(kept_free, own.margin / 4);
  is_full_ = is_limited && (own.used > own.limit - kept_free || is_short) && (is_refusing || !evicts);
  if (sets_oom_flag || (!node_.shards && !is_limited && !account_of(0).is_set))
    upkeep_.set_full(root_store, is_full_);
  if (is_full_ != was_full)
    out_.add(action::log{is_full_ ? action::log::warn : action::log::info,
                         std::string{is_full_ ? "event=memory_full" : "event=memory_has_room"} + " used_bytes="
                             + std::to_string(own.live_bytes) + " max_bytes=" + std::to_string(own.limit)
                             + (own.is_backstop || is_short ? " limit=backstop" : "")});
  if (!node_.shards)
    return;
  node_.shards->is_memory_full = is_full_;
  // Sizes go in whole MiB, so that an idle node reports no changes. The simulator's tiny limits need finer steps.
  const auto in_steps = [step = std::max<std::int64_t>(node_.least_memory_limit / 4, 1)](std::int64_t bytes) {
    return static_cast<std::uint64_t>(std::max<std::int64_t>(bytes, 0) / step * step);
  };
  sharding::budget_changed next{is_full_};
  if (is_limited)
    next.budget = in_steps(std::min(own.limit - own.used, node_.guard.headroom()));
  if (is_limited && evicts && !own.is_backstop)
    next.evictable = in_steps(evictable_bytes(own, node_.settings.now().policy));
  next.reserved = shards_budget_.reserved;
  if (std::exchange(shards_budget_, next) != next)
    out_.add(next);
}

// -- moves -----------------------------------------------------------------------------------------------------------

// The mover may know a newer size. So a reservation begins well before it needs one.
std::map<std::uint64_t, shard_id> memory_watch::arrivals() const {
  std::map<std::uint64_t, shard_id> found;
  const auto* view = node_.shards ? node_.shards->view.get() : nullptr;
  if (view == nullptr || !shards_budget_.budget)
    return found;
  for (const auto& [shard, move] : view->map->moves)
    if (view->sizes.contains(shard) && sharding::gets_copy(*view->map, move, peer_id{node_.home.node})
        && can_send(*view, move.from)
        && (view->sizes.at(shard).bytes > sharding::most_unreserved_bytes / 2
            || shards_budget_.reserved.contains(move.number)))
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
std::int64_t memory_watch::granted_budget() const {
  std::int64_t sum = 0;
  for (const auto& group : groups()) {
    const auto account = std::ranges::find(node_.stores.accounts, group.id, &memory_account::group);
    if (account != node_.stores.accounts.end() && account->is_set
        && follows_limits(*node_.shards->view, group_id{static_cast<std::uint32_t>(group.id)},
                          peer_id{node_.home.node}))
      sum = std::min(sum + std::max<std::int64_t>(account->budget(), 0), memory_limits::unbounded);
  }
  return sum;
}

// A shard that the node lacks counts whole from its reservation on, so the leaders take it from their groups' budget.
// Movers learn of a reservation only once this node's replicas have applied such limits.
// A reservation may grow into the margin. Only a replaced disk or a cache may begin a move without budget.
//
// For example, this node has 300 MiB free and a margin of 64. Its groups hold all 300 as their budget.
// A shard of 200 MiB is to arrive, so the node reports only 100 free. Clients could still add 300, so the mover waits.
// The leaders lower the budgets. Once those sum up to at most 100 + 64, the node notifies the mover.
void memory_watch::reserve_for_moves(memory_report& own) {
  const bool evicts =
      std::ranges::any_of(node_.stores.accounts, [](const auto& each) { return each.limits.policy != 0; });
  const auto left_in = [evicts](const memory_report& node) {
    return node.margin + (evicts && node.most_budget >= 0 ? node.limit - node.used : node.budget());
  };
  const auto data_of = [this](shard_id shard, std::uint64_t bytes) {
    const auto& owned = node_.stores.shard_bytes;
    return as_memory_size(bytes - std::min<std::uint64_t>(bytes, shard < owned.size() ? owned[shard] : 0));
  };
  const auto need_of = [this](shard_id shard, std::uint64_t bytes) {
    const auto& arrived = node_.stores.arrived_bytes;
    const auto need = sharding::memory_for_move(bytes);
    return as_memory_size(need - std::min<std::uint64_t>(need, arrived.contains(shard) ? arrived.at(shard) : 0));
  };
  const auto open = arrivals();
  auto kept = shards_budget_.reserved;
  std::erase_if(kept, [&](const auto& each) { return !open.contains(each.first); });
  for (const auto& [move, bytes] : kept)
    own = with_more_used(own, data_of(open.at(move), bytes), need_of(open.at(move), bytes));
  auto wanted = kept;
  for (const auto& [move, shard] : open) {
    const std::uint64_t before = kept.contains(move) ? kept.at(move) : 0;
    const std::uint64_t bytes = node_.shards->view->sizes.at(shard).bytes >> 20 << 20;
    const auto more = with_more_used(own, data_of(shard, bytes) - data_of(shard, before),
                                     need_of(shard, bytes) - need_of(shard, before));
    const auto& map = *node_.shards->view->map;
    const bool is_new_disk = has_member(map.groups.at(map.moves.at(shard).from), peer_id{node_.home.node});
    const bool may_use_margin = before != 0 || evicts || is_new_disk;
    if (bytes > before && left_in(more) >= 0 && (may_use_margin || more.budget() >= 0)) {
      own = more;
      wanted[move] = bytes;
    }
  }
  is_report_urgent_ = is_report_urgent_ || wanted != kept;
  const auto& reserved = wanted != kept && granted_budget() <= left_in(own) ? wanted : kept;
  if (std::exchange(shards_budget_.reserved, reserved) != reserved)
    out_.add(shards_budget_);
}

// -- renewing --------------------------------------------------------------------------------------------------------

void memory_watch::receive(const event::memory_reported& others) {
  std::erase_if(node_.memory, [this](const auto& each) { return each.first.value() != node_.home.node; });
  node_.memory.insert(others.reports.begin(), others.reports.end());
  cause_.reset();
  follow_policy();
  renew();
}

void memory_watch::note_leader(peer_id leader) {
  leader_ = leader;
  follow_policy();
  renew();
}

void memory_watch::follow_policy() {
  const auto leader = node_.memory.find(leader_);
  if (leader == node_.memory.end())
    return;
  const auto policy = kv::eviction_policy_of(leader->second.policy_flag);
  node_.settings.follow_policy(policy.value_or(node_.settings.flags().policy));
}

std::string memory_watch::explain(std::string_view error) {
  if ((!error.starts_with("-OOM") && !error.starts_with("-EXECABORT"))
      || error.find(commands::out_of_memory) == std::string_view::npos)
    return {};
  if (!cause_) {
    auto voters = node_.memory;
    if (const auto ids = node_.members.ids().incoming; !node_.shards && !ids.empty())
      std::erase_if(voters, [&](const auto& each) { return std::ranges::count(ids, each.first) == 0; });
    const auto found = find_memory_cause(voters);
    cause_ = found && !found->is_obvious ? found->text : "";
  }
  return cause_->empty() ? "" : std::string{error.substr(0, error.size() - 2)} + " (" + *cause_ + ")\r\n";
}

void memory_watch::renew() {
  if (!began_at_ || !has_feature(node_.level, feature::memory_budget))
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
  if (const auto sent = sent_.find(group); sent != sent_.end() && node_.now < sent->second.at + limits_timeout) {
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
      || std::ranges::count(own->second.replicas, group, &replica_size::group) > 0;
}

/// Returns the reports of the group's voters, with what this node has learned since.
std::vector<memory_report> memory_watch::reports_of(const known_group& group) const {
  std::vector<memory_report> reports;
  for (const auto voter : group.voters) {
    const auto found = node_.memory.find(voter);
    if (found == node_.memory.end())
      continue;
    auto& report = reports.emplace_back(found->second);
    for (const auto& [id, other] : node_.memory)
      if (id.value() != node_.home.node)
        take_newer_sizes(report, other.replicas);
    take_own_sizes(report, node_.stores.replicas);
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
  auto planned = plan_limits(account, reports,
                             {node_.settings.now().policy, eviction_.is_exhausted(group.id), node_.memory_margin});
  planned.most_session_growth = plan_session_growth(
      account, planned, as_memory_size(node_.stores.session_bytes),
      std::max<std::int64_t>(std::ranges::count_if(node_.stores.accounts, &memory_account::group), 1));
  const bool lacks_reports = reports.size() < group.voters.size() && node_.now < *began_at_ + reports_timeout;
  const bool may_forget_voter = lacks_reports && account.is_set && planned.limit != account.limits.limit
      && planned.most_growth > account.limits.most_growth;
  eviction_.set_thresholds(group.id,
                           may_forget_voter ? eviction_thresholds{} : plan_eviction_thresholds(account, reports));
  if (may_forget_voter || !needs_renewal(account, planned)
      || (TROUPE_MUTANT(budget_not_renewed) && account.is_set && account.budget() <= 0))
    return;
  upkeep_.submit_limits(group.store, commands::memory_entry(group.id, planned, is_proposal));
  sent_[group.id] = {planned, is_proposal ? node_.now - limits_timeout : node_.now};
  if (group.store == root_store && !is_proposal)
    upkeep_.note_mark(root_store, planned.most_growth <= account.growth && planned.overdraft == 0);
}

} // namespace troupe::resp
