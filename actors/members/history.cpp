#include "actors/members/history.hpp"

#include "messages/mutant_names.hpp"

#include <iterator>

namespace troupe {

/// A node that knows of changes needs no founders: until its log has such an entry it is behind.
member_history::member_history(const recovered_members& recovered)
    : logged_{{log_index{}, recovered.known.version == 0 ? recovered.known : membership{}}}, ids_{newest().ids()},
      committed_{recovered.known}, linked_{recovered.known} {
  for (const auto& [index, members] : recovered.logged)
    if (!TROUPE_MUTANT(restart_ignores_new_members) || members.version <= recovered.known.version)
      add(index, members);
}

const membership& member_history::at(log_index index) const {
  return std::prev(logged_.upper_bound(index))->second;
}

void member_history::add(log_index index, const membership& members) {
  if (members.cluster_id != committed_.cluster_id)
    return;
  learn(at(index.before())); // A leader writes a configuration only when the one before is committed.
  logged_[index] = members;
  ids_ = newest().ids();
}

void member_history::learn(const membership& committed) {
  if (committed.version > committed_.version)
    committed_ = committed;
}

/// A leader gives each configuration entry a batch of its own, and batches are never joined.
void member_history::append(const entry_batch& batch) {
  if (const auto entry = *batch.begin(); entry.kind == entry_kind::configuration)
    if (const auto members = decode_membership(entry.content))
      add(entry.index, *members);
}

void member_history::truncate_from(log_index index) {
  if (TROUPE_MUTANT(keeps_truncated_members))
    return;
  logged_.erase(logged_.lower_bound(index), logged_.end());
  ids_ = newest().ids();
}

void member_history::install(log_index index, const std::optional<membership>& of_snapshot) {
  logged_.erase(std::next(logged_.begin()), logged_.upper_bound(index));
  ids_ = newest().ids();
  if (of_snapshot)
    add(index, *of_snapshot);
}

void member_history::forget_up_to(log_index index) {
  if (const auto kept = std::prev(logged_.upper_bound(index)); kept != logged_.begin())
    logged_.erase(std::next(logged_.begin()), kept);
}

void member_history::hear(const linked_members& linked) {
  linked_ = linked;
  if (linked.members.version == 0 && committed_.version == 0) // The founders again, now with their disks.
    logged_.begin()->second = committed_ = linked.members;
  learn(linked.members);
}

bool member_history::hears(peer_id id) const {
  const auto* known = committed_.find(id);
  const auto* on_link = linked_.members.find(id);
  return (known != nullptr && on_link != nullptr && known->since == on_link->since)
      || TROUPE_MUTANT(accepts_removed_node);
}

bool member_history::is_behind() const {
  return newest().version < committed_.version && !TROUPE_MUTANT(new_disk_uses_old_members);
}

bool member_history::may_run(peer_id self) const {
  return !is_behind()
      && (ids_.is_voter(self) || (newest().version > committed_.version && committed_.ids().is_voter(self)));
}

} // namespace troupe
