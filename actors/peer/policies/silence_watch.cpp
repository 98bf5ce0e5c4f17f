#include "actors/peer/policies/silence_watch.hpp"

#include "messages/mutant_names.hpp"

namespace troupe {

// A removed member is no follower, so it stays silent.
std::vector<down_notice> silence_watch::step(const std::map<peer_id, std::int64_t>& shortest,
                                             const peer_context& peer) {
  const auto& times = peer.state.options.times;
  const auto now = peer.now - peer.state.paused;
  std::erase_if(contacts_, [&](const auto& each) { return !shortest.contains(each.first); });
  const auto& followers = peer.core.leadership()->followers();
  std::vector<down_notice> overdue;
  for (const auto& [node, allowed] : shortest) {
    auto& contact = contacts_.try_emplace(node, now).first->second;
    if (const auto found = followers.find(node); found != followers.end() && !TROUPE_MUTANT(live_follower_as_silent))
      contact = std::max(contact, found->second.contact_at + times.heartbeat); // Its next reply was not due before.
    const auto silence = std::chrono::floor<std::chrono::microseconds>(now - contact);
    if (node != peer.state.self && silence >= times.election_timeout_max && silence.count() >= allowed
        && !TROUPE_MUTANT(silence_not_reported))
      overdue.push_back({down_reason::node_silent, {node}, silence.count()});
  }
  return overdue;
}

} // namespace troupe
