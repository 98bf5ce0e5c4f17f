#include "actors/shards/routing/cluster_picture.hpp"

#include "messages/mutant_names.hpp"
#include "messages/terms.hpp"
#include "messages/text.hpp"

#include <algorithm>

namespace troupe::sharding {

bool gets_copy(const shard_map& map, const shard_move& move, peer_id node) {
  const auto from = map.groups.find(move.from);
  const auto to = map.groups.find(move.to);
  if (from == map.groups.end() || to == map.groups.end())
    return false;
  const auto disk = std::ranges::find(to->second.members, node, &group_member::id);
  return disk != to->second.members.end() && std::ranges::count(from->second.members, *disk) == 0;
}

void cluster_picture::receive(peer_id from, const node_report& report, instant now) {
  const auto before = connected_.find(from);
  has_changed_ = has_changed_ || before == connected_.end() || before->second.is_full != report.is_full
      || before->second.senders != report.senders || before->second.is_behind != report.is_behind
      || before->second.unready != report.unready || before->second.refusing != report.refusing
      || before->second.full_disk_cause != report.full_disk_cause;
  connected_[from] = {report, now};
  for (auto& [group, known] : leaders_)
    if (known.leader == from && !report.leads.contains(group)) {
      router_.set_leader(group, known.leader = nobody);
      has_changed_ = true;
    }
  for (const auto& [group, led] : report.leads) {
    if (given_up_.contains(group))
      continue;
    auto& known = leaders_[group];
    const bool is_new = led.term > known.term;
    if (is_new) {
      known = {from, led.term};
      router_.set_leader(group, from);
    }
    for (const auto& [shard, epoch] : led.served)
      if (router_.set_epoch(shard, group, epoch))
        unsure_.insert(shard);
    for (shard_id shard = 0; is_new && shard < shards_; ++shard)
      if (router_.group_of(shard) == group)
        unsure_.insert(shard);
    has_changed_ = has_changed_ || is_new || !unsure_.empty();
  }
  note_sizes(report);
}

// A follower may lag, so its sizes count only without a leader's. A shard's former group may still hold it.
void cluster_picture::note_sizes(const node_report& report) {
  for (const auto& [group, sizes] : report.sizes) {
    const auto* leader = leaders_report(group) != nullptr ? report_of(leaders_.at(group).leader) : nullptr;
    if (!report.leads.contains(group) && leader != nullptr && leader->sizes.contains(group))
      continue;
    for (const auto& [shard, size] : sizes)
      if (shard < shards_ && (router_.group_of(shard) == group || router_.group_of(shard) == no_group)) {
        // A mover may be waiting for this node to reserve that size.
        has_changed_ = has_changed_ || size.bytes > sizes_[shard].bytes + most_unreserved_bytes / 2;
        sizes_[shard] = size;
      }
  }
}

const node_report* cluster_picture::report_of(peer_id node) const {
  const auto found = connected_.find(node);
  return found != connected_.end() ? &found->second : nullptr;
}

bool cluster_picture::is_ready(group_id group, peer_id node) const {
  return health_of(group, node) == replica_health::sound && !connected_.at(node).unready.contains(group);
}

void cluster_picture::lose_notices(peer_id from) {
  for (shard_id shard = 0; shard < shards_; ++shard)
    if (const auto found = leaders_.find(router_.group_of(shard));
        found != leaders_.end() && found->second.leader == from)
      unsure_.insert(shard);
}

void cluster_picture::disconnect(peer_id node) {
  has_changed_ = connected_.erase(node) > 0 || has_changed_;
}

void cluster_picture::reconnect(peer_id node) {
  for (const auto& [group, known] : leaders_)
    if (known.leader == node)
      router_.set_leader(group, node);
}

void cluster_picture::follow(const shard_map& map) {
  for (const auto& [id, group] : map.groups)
    if (group.repair && !TROUPE_MUTANT(recovery_without_fencing))
      given_up_.insert(id);
  std::erase_if(leaders_, [&](const auto& each) {
    const bool has_ended =
        given_up_.contains(each.first) || (each.first <= map.last_group && !map.groups.contains(each.first));
    if (has_ended)
      router_.forget(each.first);
    return has_ended;
  });
  has_changed_ = true;
}

void cluster_picture::tick(instant now) {
  std::erase_if(connected_, [&](const auto& each) {
    return each.first != self_ && now - each.second.heard_at > 3 * status_exchange::interval;
  });
  has_changed_ = true;
}

const node_report::led_group* cluster_picture::leaders_report(group_id group) const {
  const auto known = leaders_.find(group);
  const auto node = known != leaders_.end() ? connected_.find(known->second.leader) : connected_.end();
  return node != connected_.end() && node->second.leads.contains(group) ? &node->second.leads.at(group) : nullptr;
}

replica_health cluster_picture::health_of(group_id group, peer_id node) const {
  if (!is_connected(node))
    return replica_health::not_connected;
  const auto& replicas = connected_.at(node).replicas;
  const auto own = replicas.contains(group) ? replicas.at(group) : replica_health::not_open;
  const auto* led = leaders_report(group);
  return own == replica_health::sound && led != nullptr && led->lagging.contains(node) ? replica_health::lagging : own;
}

// The old disk of a full node has used its margin, too. Without that, its last shards would never get their copy.
bool cluster_picture::inherits(const shard_map& map, const group_member& disk) const {
  const auto is_old_disk = [&](const group_member& each) { return each.id == disk.id && each.since < disk.since; };
  std::set<group_id> groups;
  for (const auto& [id, group] : map.groups)
    if (std::ranges::any_of(group.members, is_old_disk))
      groups.insert(id);
  const auto* report = report_of(disk.id);
  if (groups.empty() || report == nullptr || !report->budget || report->is_disk_full)
    return false;
  std::uint64_t bytes = 0;
  std::uint64_t largest = 0;
  for (const auto& [shard, size] : sizes_)
    if (groups.contains(map.owners[shard])) {
      bytes += size.bytes;
      largest = std::max(largest, size.bytes);
    }
  return bytes - largest + memory_for_move(largest) <= *report->budget + 2 * spare_memory;
}

// A member of the source shares its copy.
bool cluster_picture::needs_memory(const shard_map& map, const group_member& node, group_id source) const {
  const auto found = map.groups.find(source);
  if (found == map.groups.end())
    return true;
  const auto same = std::ranges::find(found->second.members, node.id, &group_member::id);
  return same == found->second.members.end() || (*same != node && !inherits(map, node));
}

bool cluster_picture::is_full(const shard_map& map, group_id to, group_id from) const {
  return std::ranges::any_of(map.groups.at(to).members, [&](const group_member& each) {
    const auto* report = report_of(each.id);
    return report != nullptr && (report->is_disk_full || (report->is_full && needs_memory(map, each, from)));
  });
}

// A node holds the view's bytes beside the copy, until that is built. A cache evicts only once the shard has arrived.
std::string cluster_picture::why_no_memory(const shard_map& map, shard_id shard, const shard_move& move) const {
  const auto need_of = [&](const group_member& node, shard_id which, const shard_move& by) -> std::uint64_t {
    const bool receives = map.groups.contains(by.to) && std::ranges::count(map.groups.at(by.to).members, node) > 0;
    const auto bytes =
        receives && sizes_.contains(which) && needs_memory(map, node, by.from) ? sizes_.at(which).bytes : 0;
    return memory_for_move(bytes);
  };
  for (const auto& node : map.groups.at(move.to).members) {
    const auto* report = report_of(node.id);
    auto need = need_of(node, shard, move);
    if (need == 0 || report == nullptr || !report->budget)
      continue;
    for (const auto& [other, earlier] : map.moves)
      need += earlier.number < move.number ? need_of(node, other, earlier) : 0;
    if (need > *report->budget + std::min(report->evictable, spare_memory))
      return "node " + text(node.id) + " needs " + text((need >> 20) + 1) + " MiB of memory for the move, and has "
          + text(*report->budget >> 20) + "; " + terms().raise_memory + ", or choose another group";
  }
  return {};
}

std::optional<std::uint64_t> cluster_picture::reserved_for(const shard_map& map, const shard_move& move) const {
  std::optional<std::uint64_t> least;
  for (const auto& [id, node] : connected_) {
    if (!node.budget || !gets_copy(map, move, id))
      continue;
    const std::uint64_t bytes = node.reserved.contains(move.number) ? node.reserved.at(move.number) : 0;
    least = std::min(least.value_or(bytes), bytes);
  }
  return least;
}

cluster_facts cluster_picture::facts(const shard_map& map, const membership& roster) const {
  cluster_facts known;
  for (const auto& [id, member] : roster.members) {
    const auto* report = member.is_invited() ? nullptr : report_of(id);
    if (report != nullptr && !report->zone.empty())
      known.zones[id] = report->zone;
    else if (report == nullptr && map.notes.zones.contains(id))
      known.zones[id] = map.notes.zones.at(id);
    if (member.is_invited())
      continue;
    auto& own = known.nodes[id];
    own = {{id, member.since}, report != nullptr};
    own.inherits = inherits(map, own.disk);
    if (report != nullptr && (report->is_full || report->is_disk_full))
      own.budget = 0;
    else if (report != nullptr && report->budget)
      own.budget = *report->budget + report->evictable;
  }
  known.bytes.resize(shards_);
  for (const auto& [shard, size] : sizes_)
    known.bytes[shard] = size.bytes;
  for (const auto& [id, node] : connected_)
    if (const auto& last = node.last_cancelled; last && last->shard < shards_ && last->seconds_ago < 3)
      known.cancelled.insert(last->shard);
  return known;
}

// No relay brings the reports from behind one-way links. A follower then vouches for its leader,
// while it receives from that node. A connected node reports by itself what it leads.
void cluster_picture::describe_service(shard_view& view) const {
  for (const auto& [id, node] : connected_)
    for (const auto& [group, replica] : node.figures) {
      const auto known = leaders_.find(group);
      if (is_connected(replica.leader) || !node.senders.contains(replica.leader) || given_up_.contains(group)
          || (known != leaders_.end() && replica.term < known->second.term))
        continue;
      if (auto& remote = view.remote_leaders[group]; replica.term >= remote.term)
        remote = {replica.leader, replica.term};
    }
  for (shard_id shard = 0; shard < shards_; ++shard)
    if (const auto* led = leaders_report(router_.group_of(shard)); led == nullptr || !led->served.contains(shard))
      view.unserved.insert(view.unserved.end(), shard);
}

// The leader knows best. But a group may have none.
std::vector<peer_id> cluster_picture::disks_that_stop(group_id id, const data_group& group) const {
  std::vector<peer_id> full;
  std::size_t with_room = 0;
  bool is_leader_full = false;
  for (const auto& each : group.members) {
    const auto* report = report_of(each.id);
    if (report == nullptr)
      continue;
    if (report->refusing.contains(id))
      return report->refusing.at(id);
    if (health_of(id, each.id) == replica_health::disk_full) {
      full.push_back(each.id);
      is_leader_full = is_leader_full || report->leads.contains(id);
    } else {
      ++with_room;
    }
  }
  return is_leader_full || 2 * with_room <= group.members.size() ? full : std::vector<peer_id>{};
}

void cluster_picture::describe(shard_view& view) const {
  describe_service(view);
  view.leaders = leaders_;
  view.sizes = sizes_;
  for (const auto& [id, group] : view.map->groups) {
    for (const auto& each : group.members) {
      view.health[{id, each.id}] = health_of(id, each.id);
      if (is_ready(id, each.id))
        view.ready.emplace(id, each.id);
    }
    if (const auto* led = leaders_report(id); led != nullptr && led->is_time_ahead)
      view.ahead.insert(id);
    for (const auto node : disks_that_stop(id, group))
      view.full_disks[id][node] =
          std::max(disk_fault::no_space, is_connected(node) ? connected_.at(node).full_disk_cause : disk_fault::none);
  }
  for (shard_id shard = 0; shard < shards_; ++shard)
    view.groups.push_back(router_.group_of(shard));
  for (const auto& [id, node] : connected_) {
    view.connected.insert(id);
    for (const auto& sender : connected_)
      if (!node.senders.empty() && !node.senders.contains(sender.first))
        view.cut_links.emplace(sender.first, id);
    if (const auto& last = node.last_cancelled;
        last && (!view.last_cancelled || last->move.number > view.last_cancelled->move.number))
      view.last_cancelled = last;
    for (const auto& [group, figures] : node.figures)
      view.figures[{group, id}] = figures;
    if (node.is_full)
      view.full.insert(id);
    if (node.is_behind)
      view.behind.insert(id);
  }
}

} // namespace troupe::sharding
