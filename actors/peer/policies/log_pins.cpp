#include "actors/peer/policies/log_pins.hpp"

#include "messages/mutant_names.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace troupe {

void log_pins::note_sending(peer_id follower, const snapshot_mark& what) {
  const auto found = pins_.find(follower);
  if (found != pins_.end() && found->second.sent == what && found->second.term == peer_.state.term())
    found->second.advanced_at = peer_.now;
  else
    pins_.insert_or_assign(follower, pin{what, peer_.state.term(), peer_.now});
}

bool log_pins::note_reply(const snapshot_reply& reply) {
  const auto found = pins_.find(reply.about.from);
  if (found == pins_.end() || found->second.sent.at != reply.at || found->second.term != reply.about.term)
    return false;
  found->second.advanced_at = peer_.now;
  return true;
}

// Under load, a follower may always lack the newest commit. It has caught up if it has all that a new snapshot covers.
void log_pins::note_snapshot(log_index index, std::uint64_t log_bytes) {
  follow();
  std::erase_if(pins_, [index](const auto& each) { return each.second.match >= index; });
  for (auto& [id, one] : pins_)
    if (index > one.sizes.back().up_to)
      one.sizes.push_back({index, one.sizes.back().bytes + log_bytes});
}

void log_pins::follow() {
  const auto* leading = peer_.core.leadership();
  const auto is_needed = [&](peer_id id, pin& one) {
    if (leading == nullptr || !leading->followers().contains(id) || one.term != peer_.state.term())
      return false;
    if (const auto match = leading->followers().at(id).match; std::exchange(one.match, match) < match)
      one.advanced_at = peer_.now;
    if (TROUPE_MUTANT(log_kept_for_one_entry) && one.match > one.sent.at.index)
      return false;
    return one.match < peer_.state.commit
        && peer_.now - one.advanced_at <= 10 * peer_.state.options.times.election_timeout_max;
  };
  for (auto each = pins_.begin(); each != pins_.end();)
    each = is_needed(each->first, each->second) ? std::next(each) : pins_.erase(each);
}

forgetting log_pins::limit(forgetting wanted, bool is_disk_full, std::uint64_t free_bytes) {
  follow();
  std::erase_if(pins_, [&](const auto& each) {
    const auto& [id, one] = each;
    const auto left = one.limit(wanted);
    const auto kept_bytes = one.bytes_up_to(wanted.up_to) - one.bytes_up_to(left.up_to);
    const auto most_bytes = std::max<std::uint64_t>(2 * one.sent.size_bytes, peer_.state.options.snapshots.log_bytes);
    const bool is_disk_short = is_disk_full || (free_bytes != 0 && free_bytes < kept_bytes);
    if (left == wanted || (kept_bytes <= most_bytes && !is_disk_short))
      return false;
    peer_.log(fact::weight::warn, "event=follower_too_slow follower=", id, " kept_bytes=", kept_bytes,
              is_disk_short ? " why=\"this disk has no room for the log that it lacks\" remedy=\"free space here\""
                            : " why=\"the log grows faster than it catches up, so it gets another snapshot\" "
                              "remedy=\"give it a faster link or disk, or lower the load\"");
    return true;
  });
  for (const auto& [id, one] : pins_)
    wanted = one.limit(wanted);
  return wanted;
}

forgetting log_pins::pin::limit(const forgetting& wanted) const {
  const auto index = sent.at.index;
  return {std::min(wanted.up_to, std::max(match, index)),
          match >= index ? wanted.oldest_snapshot : std::min(wanted.oldest_snapshot, index)};
}

// The entries between two snapshots count as equally large.
std::uint64_t log_pins::pin::bytes_up_to(log_index index) const {
  const auto next = std::ranges::upper_bound(sizes, index, {}, &log_size::up_to);
  if (next == sizes.begin())
    return 0;
  const auto& last = *std::prev(next);
  if (next == sizes.end())
    return last.bytes;
  return last.bytes + (next->bytes - last.bytes) / (next->up_to - last.up_to) * (index - last.up_to);
}

} // namespace troupe
