#include "app/health/diagnosis.hpp"

#include "actors/members/change.hpp"
#include "actors/members/remedies.hpp"
#include "app/health/group_health.hpp"
#include "app/health/login_problems.hpp"
#include "app/health/service_problems.hpp"
#include "messages/disk_space.hpp"
#include "messages/features.hpp"
#include "messages/terms.hpp"

#include <algorithm>
#include <cstdlib>
#include <iterator>

namespace troupe::resp {

namespace {

std::string rounded_microseconds(std::int64_t microseconds) {
  const auto ms = std::abs(microseconds) / 1000;
  if (ms < 2000)
    return std::to_string(ms) + " ms";
  const auto seconds = (ms + 500) / 1000;
  if (seconds < 120)
    return std::to_string(seconds) + " s";
  return seconds < 7200 ? std::to_string((seconds + 30) / 60) + " min" : std::to_string((seconds + 1800) / 3600) + " h";
}

std::string trouble_text(const link_report* link) {
  return link == nullptr || link->trouble.empty() ? "" : " (" + link->trouble + ")";
}

std::string advice_for_disk(disk_fault fault) {
  switch (fault) {
  case disk_fault::no_inodes: return "delete many files on that disk, however small, until df -i shows free inodes";
  case disk_fault::quota: return "raise the quota, or delete other files that count towards it";
  case disk_fault::no_descriptors: return "close files or connections in that process, or raise its ulimit -n";
  case disk_fault::file_too_large: return "raise ulimit -f of that process, or use a file system for larger files";
  default: return "free some space on that disk, or enlarge it";
  }
}

bool is_voting(const member_health& one) {
  return one.member.role == member_role::voter || one.member.role == member_role::leaving;
}

} // namespace

std::string rounded_time(duration span) {
  return rounded_microseconds(span / std::chrono::microseconds{1});
}

std::string node_names(const std::vector<peer_id>& ids) {
  std::string text = ids.size() == 1 ? "node " : "nodes ";
  for (std::size_t i = 0; i < ids.size(); ++i)
    text += (i == 0 ? "" : i + 1 == ids.size() ? " and " : ", ") + std::to_string(ids[i].value());
  return text;
}

diagnosis::diagnosis(const peer_state& peer, const health_records& records, const shard_map* shards) : self_{peer.id} {
  list_members(peer, records);
  center_clocks();
  check_files(shards);
  if (!peer.why_refused.empty()) {
    problems_.push_back({"refused", self_, peer.why_refused, "correct that, and restart this node"});
    return;
  }
  if (!peer.waits_for.empty()) {
    problems_.push_back({"not_founded", nobody, "the cluster is not founded yet: " + peer.waits_for, "start all nodes,",
                         remedy::match_founders});
    check_disk(*find(self_));
    return;
  }
  check_leader();
  check_disk_space();
  check_links(*find(self_));
  for (const auto& each : members_)
    check_links(each);
  for (const auto& each : members_)
    check_breaks(each);
  for (const auto& each : members_) {
    check_contact(each);
    check_disk(each);
    check_log(each);
  }
  std::ranges::move(service_problems(members_), std::back_inserter(problems_));
  std::ranges::move(login_problems(members_), std::back_inserter(problems_));
  check_clocks(peer.level);
}

// -- members ---------------------------------------------------------------------------------------------------------

void diagnosis::list_members(const peer_state& peer, const health_records& records) {
  for (const auto& each : peer.members)
    members_.push_back({each});
  if (find(self_) == nullptr) // It is joining, or was removed.
    members_.push_back({{self_, member_role::learner, {}, {}}});
  std::ranges::sort(members_, {}, [](const member_health& each) { return each.member.id; });

  for (auto& one : members_) {
    const auto id = one.member.id;
    if (id == self_) {
      one.report.emplace(records.own).update(peer);
      one.release = one.report->release;
      one.is_reachable = true;
      one.silent_for = duration{};
      one.clock_offset = 0;
    } else if (const auto found = records.others.find(id); found != records.others.end()) {
      const auto* link = records.own.link_to(id);
      one.report = found->second.report;
      one.release = found->second.release;
      one.is_reachable = link != nullptr && (link->is_inbound_up || link->is_outbound_up);
      one.silent_for = found->second.silent_for;
      one.clock_offset = found->second.clock_ahead;
      one.reported_after = found->second.reported_after;
    }
  }

  // Raft itself knows a little of members that send no reports.
  const auto* leader = leader_report();
  for (auto& one : members_) {
    const auto id = one.member.id;
    const auto* led = leader != nullptr ? leader->follower(id) : nullptr;
    const bool is_led = led != nullptr && led->is_connected;
    if (one.report && one.report->role != "stopped")
      one.role = one.report->role;
    else if (one.is_reachable && (id == peer.leader || is_led))
      one.role = is_led ? "follower" : "leader";
    if (one.role == "follower" && !is_voting(one))
      one.role = "learner";
    if (one.report || is_led) // A data group's leader may still remember the disk that this one has replaced.
      one.is_disk_full = one.report ? one.report->has_full_disk(id) : leader->has_full_disk(id);
    if (one.report && &*one.report == leader)
      one.lag = 0;
    else if (led != nullptr && led->match > log_index{})
      one.lag = leader->last - std::min(led->match, leader->last);
    else if (is_led) // The leader has not found its match yet.
      one.lag = leader->last - std::min(one.report ? one.report->commit : log_index{}, leader->last);
  }
}

// Of two medians, the one nearer to this node's clock counts.
void diagnosis::center_clocks() {
  std::vector<std::int64_t> offsets;
  for (const auto& each : members_)
    if (each.clock_offset)
      offsets.push_back(*each.clock_offset);
  std::ranges::sort(offsets);
  const auto median = std::clamp<std::int64_t>(0, offsets[(offsets.size() - 1) / 2], offsets[offsets.size() / 2]);
  for (auto& each : members_)
    if (each.clock_offset)
      *each.clock_offset -= median;
}

const member_health* diagnosis::find(peer_id id) const {
  const auto found = std::ranges::find(members_, id, [](const member_health& each) { return each.member.id; });
  return found == members_.end() ? nullptr : &*found;
}

const health_report* diagnosis::leader_report() const {
  const health_report* newest = nullptr;
  for (const auto& each : members_)
    if (each.report && each.report->role == "leader" && (newest == nullptr || each.report->term > newest->term))
      newest = &*each.report;
  return newest;
}

// A member runs if some node that reports has a link with it.
bool diagnosis::is_running(peer_id id) const {
  return id == self_ || std::ranges::any_of(members_, [id](const member_health& each) {
           const auto* link = each.report ? each.report->link_to(id) : nullptr;
           return link != nullptr && (link->is_inbound_up || link->is_outbound_up);
         });
}

bool diagnosis::has_problem(peer_id id) const {
  return std::ranges::find(problems_, id, &cluster_problem::node) != problems_.end();
}

// -- the whole cluster -----------------------------------------------------------------------------------------------

void diagnosis::check_leader() {
  if (own().leader != nobody)
    return;
  for (const auto& each : members_)
    if (each.report && each.report->leader != nobody && each.report->leader != self_)
      if (const auto* link = own().link_to(each.report->leader);
          link != nullptr && !(link->is_inbound_up && link->is_outbound_up) && is_running(link->peer))
        return problems_.push_back({"no_leader", self_,
                                    node_name(self_) + " has no leader: it is cut off from " + node_name(link->peer)
                                        + ", which leads the others",
                                    "send clients to another node until the network is repaired"});
  std::size_t voters = 0;
  std::vector<peer_id> missing;
  std::vector<peer_id> unable;
  std::vector<peer_id> damaged;
  for (const auto& each : members_) {
    if (!is_voting(each))
      continue;
    ++voters;
    const auto id = each.member.id;
    const auto* link = own().link_to(id);
    if (id != self_ && (link == nullptr || !link->is_inbound_up || !link->is_outbound_up))
      missing.push_back(id);
    else if (each.report && (!each.report->can_vote || each.report->is_disk_hanging()))
      unable.push_back(id);
    if (each.is_reachable && each.report && !each.report->can_vote)
      damaged.push_back(id);
  }
  const auto quorum = voters / 2 + 1;
  const auto linked = voters - missing.size();
  const auto needed = "a leader needs " + std::to_string(quorum) + " of " + std::to_string(voters) + " voters";
  const auto running =
      linked + static_cast<std::size_t>(std::ranges::count_if(missing, [this](peer_id id) { return is_running(id); }));
  const auto cut_off = "no quorum: " + needed + ", and " + node_name(self_) + " is cut off from " + node_names(missing);
  if (running < quorum && !missing.empty())
    problems_.push_back(
        {"no_quorum", nobody, cut_off,
         "bring back " + std::to_string(quorum - linked) + " of them; if their disks are lost for good,",
         remedy::recover});
  else if (linked < quorum && !missing.empty())
    problems_.push_back(
        {"no_quorum", nobody, cut_off,
         "enough voters are running: repair the links, and ask " + terms().status + " at another node"});
  else if (!damaged.empty() && voters - damaged.size() < quorum)
    problems_.push_back({"no_quorum", nobody, "no quorum: " + needed + ", and " + node_names(damaged) + " cannot vote",
                         "too many logs are damaged for a repair; keep all directories, and", remedy::recover});
  else if (linked - unable.size() < quorum && !unable.empty())
    problems_.push_back({"no_quorum", nobody, "no quorum: " + needed + ", and " + node_names(unable) + " cannot vote",
                         "repair what is listed for " + node_names(unable) + ", or bring back another voter"});
  else
    problems_.push_back({"no_leader", nobody,
                         "no leader yet: an election is under way, after term " + std::to_string(own().term.value()),
                         "ask again in a few seconds; if elections recur,", remedy::raise_election_timeout});
}

const health_report* diagnosis::leader_without_disk_space() const {
  for (const auto& each : members_)
    if (each.report && each.report->lacks_room && each.is_reachable)
      return &*each.report;
  return nullptr;
}

std::map<peer_id, disk_fault> diagnosis::faults_at(const health_report& leader) const {
  std::map<peer_id, disk_fault> faults;
  for (const auto id : leader.full_disks) {
    const auto* one = find(id);
    faults[id] = one != nullptr && one->fault() != disk_fault::none ? one->fault() : disk_fault::no_space;
  }
  return faults;
}

void diagnosis::check_disk_space() {
  const auto* leader = leader_without_disk_space();
  if (leader == nullptr)
    return;
  const auto faults = faults_at(*leader);
  const bool lacks_only_space =
      std::ranges::all_of(faults, [](const auto& each) { return each.second == disk_fault::no_space; });
  problems_.push_back({"no_room", nobody, "writes are refused: " + disks_in_words(faults),
                       lacks_only_space ? "free some space there; reads go on, and writes resume by themselves"
                                        : "follow the remedy for each disk; reads go on"});
}

// A replacement needs a majority with whole files, in each group.
void diagnosis::check_files(const shard_map* shards) {
  const auto is_hit = [this](peer_id id) {
    return find(id) != nullptr && find(id)->fault() == disk_fault::missing_files;
  };
  const auto lacks_majority = [&](const auto& voters) {
    const auto hit = std::ranges::count_if(voters, [&](const auto& each) { return is_hit(each.id); });
    return hit > 0 && 2 * hit >= std::ssize(voters);
  };
  for (const auto& one : members_) {
    const auto id = one.member.id;
    if (one.fault() != disk_fault::missing_files)
      continue;
    std::vector<member_info> voters;
    for (const auto& each : members_)
      if (is_voting(each))
        voters.push_back(each.member);
    const auto is_lost = [&](const auto& group) {
      return shards->is_in_use(group.first) && lacks_majority(group.second.members);
    };
    const auto text = node_name(id) + " has lost files that a restart needs: " + one.report->missing_file
        + " is missing, emptied or replaced";
    if (lacks_majority(voters) || (shards != nullptr && std::ranges::any_of(shards->groups, is_lost)))
      problems_.push_back({"files_missing", id, text, "memory may hold the last copy:", remedy::back_up_and_restore});
    else
      problems_.push_back(
          {"files_missing", id, text, "stop what deletes them;", remedy::back_up_and_replace, id.value()});
  }
}

void diagnosis::check_store(bool is_importing, bool is_memory_full) {
  if (is_importing)
    problems_.push_back({"importing", nobody, "writes are refused, and no key expires: an import is under way",
                         "end it by its troupe import command with --finish, or give it up with --abort"});
  if (is_memory_full)
    problems_.push_back(
        {"memory_full", nobody, "writes that need memory are refused: a voter has reached its memory limit",
         "delete keys, or raise maxmemory on every node; without maxmemory, give the nodes more memory"});
}

// The leader knows the error of each clock, and a follower only that of its own.
void diagnosis::check_clocks(feature_level level) {
  const auto* leader = leader_report();
  for (const auto& [id, ahead] : (leader != nullptr ? *leader : own()).clock_errors)
    problems_.push_back(
        {"clock_off", id,
         "the clock of " + node_name(id) + " is " + rounded_microseconds(ahead) + (ahead > 0 ? " ahead" : " behind"),
         "check the clocks of all nodes, and run NTP"});
  const auto is_upgraded = [this](const member_health& each) {
    return each.report && each.report->supported_level >= own().supported_level;
  };
  const bool lacks_level = !has_feature(level, feature::time_set_back);
  const bool can_upgrade = lacks_level && std::ranges::all_of(members_, is_upgraded);
  if (leader != nullptr && leader->time_ahead > 0)
    problems_.push_back(
        {"time_ahead", nobody,
         "the cluster's time is " + rounded_microseconds(leader->time_ahead) + " ahead of the clocks, so "
             + terms().early_deadlines,
         terms().sets_time_back + (lacks_level ? " from feature level 2 on" : "") + (can_upgrade ? ":" : ""),
         can_upgrade ? remedy::finish_upgrade : remedy::none});
}

std::string diagnosis::why_busy(bool is_write) const {
  const auto* leader = leader_report();
  const std::string many = is_write ? "too many writes wait " : "too many reads wait ";
  if (const auto* refusing = leader_without_disk_space(); refusing != nullptr)
    return disks_in_words(faults_at(*refusing)).append(is_write ? "" : reads_need_the_log);
  if (own().leader == nobody)
    return many + "for a leader to be elected (--max-forwarded)";
  if (own().leader != self_ && is_write && leader == nullptr)
    return "the leader, " + node_name(own().leader) + ", is not taking writes: see " + terms().status + " there";
  if (own().leader != self_)
    return many + "for the leader, " + node_name(own().leader);
  return many + (is_write ? "to be committed and applied (--max-uncommitted)" : "to be answered (--max-waiting-reads)");
}

// -- links -----------------------------------------------------------------------------------------------------------

// Each finding rests on one node's view of both directions. Two nodes' reports may be of different times.
void diagnosis::check_links(const member_health& observer) {
  if (!observer.report)
    return;
  for (const auto& link : observer.report->links) {
    const auto* other = find(link.peer);
    if (other == nullptr || link.unchanged_for < partition_after || (link.is_inbound_up && link.is_outbound_up))
      continue;
    const auto& from = (link.is_outbound_up ? *other : observer).member;
    const auto& to = (link.is_outbound_up ? observer : *other).member;
    const auto why = trouble_text(link.is_outbound_up ? nullptr : &link);
    if (link.is_inbound_up != link.is_outbound_up)
      add_partition({"one_way", to.id,
                     "one-way partition: " + node_name(from.id) + " cannot reach " + node_name(to.id) + why + ", but "
                         + node_name(to.id) + " reaches " + node_name(from.id),
                     "check firewalls, routes and names from " + node_name(from.id) + " to " + to.address + ", and",
                     remedy::check_listen, to.id.value()},
                    from.id, to.id);
    else if (is_running(to.id))
      add_partition({"partition", to.id,
                     "partition: " + node_names({std::min(from.id, to.id), std::max(from.id, to.id)})
                         + " are running, but cannot reach each other" + why,
                     "check the network between " + from.address + " and " + to.address
                         + "; packets lost in one direction break both"},
                    from.id, to.id);
  }
}

void diagnosis::check_breaks(const member_health& observer) {
  if (!observer.report)
    return;
  const auto& from = observer.member;
  for (const auto& link : observer.report->links)
    if (const auto* to = find(link.peer);
        to != nullptr && link.recent_breaks >= unstable_after && is_running(link.peer))
      add_partition({"link_unstable", link.peer,
                     "the link from " + node_name(from.id) + " to " + node_name(link.peer) + " keeps breaking: "
                         + std::to_string(link.recent_breaks) + " times in a row (" + link.last_break + ")",
                     "check the MTU, packet loss, proxies and firewalls between " + from.address + " and "
                         + to->member.address + ", and whether either machine stalls"},
                    from.id, link.peer);
}

void diagnosis::add_partition(cluster_problem found, peer_id from, peer_id to) {
  const std::pair pair{std::min(from, to), std::max(from, to)};
  if (std::ranges::find(partitions_, pair) != partitions_.end())
    return;
  partitions_.push_back(pair);
  problems_.push_back(std::move(found));
}

// -- one member ------------------------------------------------------------------------------------------------------

void diagnosis::check_contact(const member_health& one) {
  const auto id = one.member.id;
  const auto* link = own().link_to(id);
  const std::pair pair{std::min(self_, id), std::max(self_, id)};
  std::vector<peer_id> voters;
  for (const auto& each : members_)
    if (each.member.role == member_role::voter)
      voters.push_back(each.member.id);
  if (one.member.role == member_role::invited)
    problems_.push_back({"not_joined", id, node_name(id) + " is invited, and has not joined",
                         "start it with its ticket, or", remedy::remove_member, id.value()});
  else if (!one.is_reachable && link != nullptr && std::ranges::find(partitions_, pair) == partitions_.end())
    problems_.push_back(
        {"unreachable", id,
         node_name(id) + " is unreachable: no contact "
             + (one.silent_for ? "for " + rounded_time(*one.silent_for) : "since " + node_name(self_) + " started")
             + trouble_text(link),
         "start it; if it runs, check its log, its machine and the network to " + one.member.address
             + "; if its disk is lost,",
         is_replaceable(id, voters) ? remedy::replace_member : remedy::recover});
}

void diagnosis::check_disk(const member_health& one) {
  const auto id = one.member.id;
  const auto disk = "the disk of " + node_name(id);
  if (one.fault() == disk_fault::missing_files)
    return; // `check_files` has named it.
  if (one.is_disk_full.value_or(false))
    problems_.push_back({is_resource_limit(one.fault()) ? "resource_limit" : "disk_full", id,
                         disk + ' ' + std::string{in_words(one.fault())},
                         advice_for_disk(one.fault()) + "; delete nothing in the data directory"});
  else if (one.report && one.report->is_disk_hanging())
    problems_.push_back({"disk_hangs", id,
                         disk + " hangs: a sync has not finished for " + rounded_time(one.report->sync_pending_for),
                         "check that disk, and the kernel's log on its machine"});
  else if (one.report && one.report->is_disk_slow)
    problems_.push_back({"disk_slow", id,
                         disk + " is slow: a sync takes " + rounded_time(one.report->recent_sync.value_or(duration{})),
                         "stop other load on that disk, or move the node to a faster one"});
}

void diagnosis::check_log(const member_health& one) {
  const auto id = one.member.id;
  const auto* leader = leader_report();
  const auto* led = leader != nullptr ? leader->follower(id) : nullptr;
  const auto has_noticed_rollback = [id](const member_health& each) {
    return each.report && std::ranges::count(each.report->rolled_back, id) > 0;
  };
  if (std::ranges::any_of(members_, has_noticed_rollback))
    problems_.push_back(
        {"rolled_back", id,
         node_name(id)
             + " was rolled back: it lacks entries that it has acknowledged, and counts for "
               "no quorum",
         "the leader refills it once all other voters reply; if one is lost, and the rest are a majority, replace the "
         "reverted member:",
         remedy::replace_member});
  else if (one.report && !one.report->can_vote)
    problems_.push_back({"cannot_vote", id, node_name(id) + " cannot vote: its log was damaged",
                         "keep it running: a leader repairs its log, if the others can elect one"});
  else if (led != nullptr && led->behind_for >= lagging_after && led->is_connected && !has_problem(id))
    problems_.push_back({"lagging", id,
                         node_name(id) + " lags: it has been behind for " + rounded_time(led->behind_for)
                             + ", and lacks " + std::to_string(one.lag.value_or(0)) + " entries",
                         "wait while that number falls; otherwise check its processor, disk and network"});
}

} // namespace troupe::resp
