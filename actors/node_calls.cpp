#include "actors/node_calls.hpp"

#include "actors/link/tickets.hpp"
#include "actors/loop/calling_thread.hpp"
#include "actors/members/remedies.hpp"
#include "actors/members/transfer_result.hpp"
#include "actors/peer/policies/handover_wait.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

namespace troupe {

peer_state for_embedder(peer_state state) {
  if (!state.why_refused.empty())
    state.waits_for = state.why_refused;
  else if (state.waits_for.empty())
    state.waits_for = why_not_joined(state.id, state.members);
  return state;
}

peer_id await_leader(const peer_actor& peer, duration timeout, peer_id other_than) {
  const auto began = std::chrono::steady_clock::now();
  const blocking_caller self{peer.home_system()};
  self->monitor(peer);
  self->send(peer, subscribe_to_leadership{caf::actor_cast<leadership_actor>(self)});
  peer_id leader;
  bool is_over = false;
  const auto take = [&](const leadership_change& m) {
    is_over = m.role == "stopped";
    leader = m.leader != other_than && !is_over ? m.leader : nobody;
  };
  const auto end = [&](const caf::down_msg&) { is_over = true; };
  self->receive(take, end); // The present leadership counts, however short the timeout is.
  const auto left = [&] { return timeout - (std::chrono::steady_clock::now() - began); };
  while (leader == nobody && !is_over && timeout > duration::zero() && left() > duration::zero())
    self->receive(
        take, end, caf::after(std::min<duration>(left(), std::chrono::hours{1})) >> [] {});
  self->demonitor(peer.address()); // Otherwise the peer keeps this actor's memory until it ends.
  return leader;
}

namespace {

/// Like `await_leader`, for the client deadline, or longer on slow disks.
peer_id await_successor(const peer_actor& peer, const node_config& config) {
  const blocking_caller self{peer.home_system()};
  const auto usual_end = std::chrono::steady_clock::now() + config.options.client_deadline;
  handover_wait wait{config.options.times.election_timeout_min};
  peer_id next;
  bool is_running = true;
  do {
    next = await_leader(peer, config.options.times.heartbeat, config.id);
    self->request(peer, caf::infinite, ask_state{})
        .receive(
            [&](const peer_state& state) {
              wait.note(state, std::chrono::steady_clock::now());
              is_running = state.role != "stopped";
            },
            [&](const caf::error&) { is_running = false; });
  } while (next == nobody && is_running && std::chrono::steady_clock::now() < usual_end + wait.extra());
  return next;
}

} // namespace

change_result transfer_leadership(const peer_actor& peer, const node_config& config, peer_id to) {
  const blocking_caller self{peer.home_system()};
  std::string why_not = "the node has stopped";
  self->request(peer, caf::infinite, hand_over{to})
      .receive([&](std::string& words) { why_not = std::move(words); }, [](const caf::error&) {});
  if (!why_not.empty())
    return {change_result::kind::not_done, why_not};
  return result_of_transfer(to, await_successor(peer, config));
}

change_result change_members_at(const node_actor& node, const node_config& config, const member_change& change) {
  const auto prepared = prepare(change, config.insecure || config.tls == tls_mode::require);
  if (!prepared.wrong.empty())
    return {change_result::kind::not_done, prepared.wrong};
  const blocking_caller self{node.home_system()};
  change_result result{change_result::kind::unknown, "the node has stopped"};
  self->request(node, caf::infinite, prepared.request)
      .receive([&](const change_outcome& outcome) { result = prepared.result_of(outcome, config.cluster); },
               [](const caf::error&) {});
  return result;
}

} // namespace troupe
