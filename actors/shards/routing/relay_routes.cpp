#include "actors/shards/routing/relay_routes.hpp"

#include "messages/mutant_names.hpp"

#include <algorithm>

namespace troupe::sharding {

void relay_routes::note_direct(peer_id node, instant now) {
  auto& from = links_[node];
  from.received_at = now;
  if (std::exchange(from.is_receiving, true))
    return;
  changes_.needs_report = true;
  choose_relays();
}

void relay_routes::note_relayed(peer_id node, peer_id relay, instant now) {
  auto& from = links_[node];
  from.relayed_at = now;
  if (std::exchange(from.relayed_by, relay) != relay)
    choose_relays();
}

void relay_routes::note_senders(peer_id node, const std::set<peer_id>& senders) {
  if (auto& from = links_[node]; from.senders != senders) {
    from.senders = senders;
    for (const auto each : senders)
      if (each != self_)
        links_.try_emplace(each); // Its link may have been cut since this node's start.
    choose_relays();
  }
}

void relay_routes::disconnect(peer_id node) {
  if (!std::exchange(links_[node].is_receiving, false))
    return;
  changes_.needs_report = true;
  choose_relays();
}

void relay_routes::tick(instant now) {
  for (auto& [node, from] : links_) {
    if (from.is_receiving && now - from.received_at > longest_silence) {
      from.is_receiving = false;
      changes_.needs_report = true;
    }
    if (now - from.relayed_at > longest_silence)
      from.relayed_by = nobody;
    if (!from.is_receiving && from.relayed_by == nobody)
      from.senders.clear();
  }
  choose_relays();
}

peer_id relay_routes::find_relay(peer_id node, const link& to) const {
  for (const auto& [relay, between] : links_)
    if (is_direct(relay) && between.senders.contains(node) && (to.senders.empty() || to.senders.contains(relay)))
      return relay;
  return nobody;
}

void relay_routes::choose_relays() {
  for (auto& [node, to] : links_) {
    const bool is_cut = !is_direct(node) && !TROUPE_MUTANT(no_relay);
    const auto for_frames = is_cut ? find_relay(node, to) : nobody;
    const auto for_operations = is_cut && is_direct(to.relayed_by) ? to.relayed_by : nobody;
    if (std::exchange(to.for_frames, for_frames) != for_frames && for_frames != nobody)
      changes_.needs_report = true;
    if (std::exchange(to.for_operations, for_operations) != for_operations)
      changes_.rerouted.insert(node);
  }
}

std::set<peer_id> relay_routes::senders() const {
  std::set<peer_id> all{self_};
  for (const auto& [node, from] : links_)
    if (from.is_receiving)
      all.insert(node);
  return all;
}

bool relay_routes::is_direct(peer_id node) const {
  const auto found = links_.find(node);
  return found != links_.end() && found->second.is_receiving
      && (found->second.senders.empty() || found->second.senders.contains(self_));
}

peer_id relay_routes::relay_for_frames(peer_id node) const {
  const auto found = links_.find(node);
  return found != links_.end() ? found->second.for_frames : nobody;
}

peer_id relay_routes::relay_for_operations(peer_id node) const {
  const auto found = links_.find(node);
  return found != links_.end() ? found->second.for_operations : nobody;
}

std::set<peer_id> relay_routes::better_connected() const {
  std::set<peer_id> found;
  if (std::ranges::all_of(links_, [](const auto& each) { return each.second.for_operations == nobody; }))
    return found;
  for (const auto& candidate : links_) {
    const auto is_linked = [&](const auto& other) {
      const auto& senders = other.second.senders;
      return senders.empty() || (senders.contains(candidate.first) && candidate.second.senders.contains(other.first));
    };
    if (is_direct(candidate.first) && std::ranges::all_of(links_, is_linked))
      found.insert(candidate.first);
  }
  return found;
}

} // namespace troupe::sharding
