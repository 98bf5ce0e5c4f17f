#include "app/cli/recover/judgement.hpp"

#include <algorithm>
#include <map>
#include <tuple>

namespace troupe {

namespace {

using copy_place = judgement::place;

/// Does `one` know a disk of the same node as `other` that is another?
bool knows_another(const disk_copy& one, peer_id node, const uuid& disk) {
  const auto known = one.peers.find(node);
  return known != one.peers.end() && known->second.uuid != disk;
}

bool may_be_of_one_cluster(const disk_copy& a, const disk_copy& b) {
  if (const auto& newer = (a.changed_members.version > b.changed_members.version ? a : b).changed_members;
      newer.version > 0) {
    const auto is_named = [&](const disk_copy& one) {
      return newer.has(one.owner.node, one.owner.disk) || newer.has_removed(one.owner.disk);
    };
    return a.cluster_id != 0 && b.cluster_id != 0 ? a.cluster_id == b.cluster_id : is_named(a) && is_named(b);
  }
  if (a.owner.cluster != b.owner.cluster || (a.owner.node == b.owner.node && a.owner.disk != b.owner.disk))
    return false;
  if (a.cluster_id != 0 && b.cluster_id != 0 && a.cluster_id != b.cluster_id)
    return false;
  if (!a.members.empty() && !b.members.empty() && a.members != b.members)
    return false;
  return !knows_another(a, b.owner.node, b.owner.disk) && !knows_another(b, a.owner.node, a.owner.disk)
      && std::ranges::none_of(a.peers,
                              [&](const auto& each) { return knows_another(b, each.first, each.second.uuid); });
}

/// Was the node of `copy` started after it was taken, by what `witness` knows?
bool is_outdated_for(const disk_copy& copy, const disk_copy& witness) {
  if (copy.boot == 0) // Its identity cannot be read.
    return false;
  if (witness.owner.disk == copy.owner.disk)
    return witness.boot > copy.boot;
  const auto met = witness.peers.find(copy.owner.node);
  return met != witness.peers.end() && met->second.uuid == copy.owner.disk && met->second.boot != 0
      && !may_have_started(copy.boot, copy.start_ids, met->second.boot, met->second.start_id);
}

/// Were both started since one was copied from the other?
bool ran_apart(const disk_copy& a, const disk_copy& b) {
  if (a.boot == 0 || b.boot == 0)
    return false;
  if (a.owner.disk != b.owner.disk)
    return is_outdated_for(a, b) && is_outdated_for(b, a);
  const auto& [older, newer] = a.boot <= b.boot ? std::tie(a, b) : std::tie(b, a);
  return !may_have_started(newer.boot, newer.start_ids, older.boot,
                           older.start_ids.empty() ? 0 : older.start_ids.front());
}

/// Looks at the copies of one cluster.
class comparison {
public:
  comparison(const std::vector<disk_copy>& copies, const std::vector<copy_place>& places, judgement& result)
      : copies_{copies}, places_{places}, result_{result} {}

  void compare() {
    find_members();
    find_same_disks();
    find_outdated();
    find_best();
    find_vouching();
  }

private:
  [[nodiscard]] bool is_voter(copy_place at) const {
    const auto& owner = copies_[at].owner;
    return changed_.version == 0 || (changed_.has(owner.node, owner.disk) && changed_.ids().is_voter(owner.node));
  }

  void find_members() {
    for (const auto at : places_)
      if (result_.members.empty())
        result_.members = copies_[at].members;
    for (const auto at : places_)
      if (copies_[at].changed_members.version > changed_.version)
        changed_ = copies_[at].changed_members;
    if (const auto ids = changed_.ids(); changed_.version > 0) // One half of a joint configuration contains the other.
      result_.members = ids.outgoing.size() > ids.incoming.size() ? ids.outgoing : ids.incoming;
    for (const auto id : result_.members)
      if (std::ranges::none_of(places_, [&](copy_place at) { return copies_[at].owner.node == id && is_voter(at); }))
        result_.missing.push_back(id);
  }

  void find_same_disks() {
    std::map<uuid, std::vector<copy_place>> by_disk;
    for (const auto at : places_)
      by_disk[copies_[at].owner.disk].push_back(at);
    for (const auto& each : by_disk)
      if (each.second.size() > 1)
        result_.of_one_disk.push_back(each.second);
    std::ranges::sort(result_.of_one_disk);
  }

  void find_outdated() {
    for (const auto at : places_) {
      const auto is_witness = [&](copy_place other) {
        return other != at && is_outdated_for(copies_[at], copies_[other]);
      };
      if (std::ranges::any_of(places_, is_witness))
        result_.outdated.push_back(at);
      for (const auto other : places_)
        result_.has_two_histories = result_.has_two_histories || (other < at && ran_apart(copies_[at], copies_[other]));
    }
  }

  void find_best() {
    const auto merit = [&](copy_place at) { return std::tuple{*copies_[at].last, copies_[at].is_sound}; };
    for (const auto at : places_)
      if (copies_[at].last && copies_[at].last->index != log_index{}
          && (!result_.best || merit(*result_.best) < merit(at)))
        result_.best = at;
  }

  /// Of a member's copies the latest counts.
  void find_vouching() {
    std::map<peer_id, copy_place> latest;
    for (const auto at : places_) {
      if (!copies_[at].is_sound || !is_voter(at))
        continue;
      const auto [of_member, is_first] = latest.emplace(copies_[at].owner.node, at);
      if (!is_first && copies_[of_member->second].last_time < copies_[at].last_time)
        of_member->second = at;
    }
    const auto members = result_.members.size();
    const auto quorum = members / 2 + 1;
    result_.needed = members + 1 - quorum;
    // A change may have been under way. A majority, of both halves if it is joint, also meets every quorum of the next
    // one.
    if (changed_.version > 0)
      result_.needed = changed_.is_joint() ? (members - 1) / 2 + 2 : quorum;
    result_.sound = latest.size();
    if (members == 0 || latest.size() < result_.needed || result_.has_two_histories)
      return;
    for (const auto& each : latest)
      result_.vouching.push_back(each.second);
    std::ranges::stable_sort(result_.vouching,
                             [&](copy_place a, copy_place b) { return copies_[a].last_time > copies_[b].last_time; });
    result_.vouching.resize(result_.needed);
    result_.complete_until = copies_[result_.vouching.back()].last_time;
    std::ranges::sort(result_.vouching);
  }

  const std::vector<disk_copy>& copies_;
  const std::vector<copy_place>& places_;
  judgement& result_;
  membership changed_; ///< The newest that any copy has noted.
};

} // namespace

judgement judge(const std::vector<disk_copy>& copies) {
  judgement result;
  for (copy_place at = 0; at < copies.size(); ++at) {
    if (copies[at].is_fresh || copies[at].owner.node == nobody) {
      result.left_out.push_back(at);
      continue;
    }
    const auto fits = [&](const std::vector<copy_place>& cluster) {
      return std::ranges::all_of(cluster,
                                 [&](copy_place other) { return may_be_of_one_cluster(copies[at], copies[other]); });
    };
    const auto its_own = std::ranges::find_if(result.clusters, fits);
    if (its_own == result.clusters.end())
      result.clusters.push_back({at});
    else
      its_own->push_back(at);
  }
  if (result.clusters.size() == 1)
    comparison{copies, result.clusters.front(), result}.compare();
  return result;
}

} // namespace troupe
