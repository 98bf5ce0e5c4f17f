/// \file
/// A follower returns on a thin link that has bandwidth to spare, while the leader takes snapshot after snapshot.
#pragma once

#include "stage/cluster/register_workload.hpp"
#include "stage/cluster/world.hpp"
#include "stage/simulation.hpp"

#include <chrono>
#include <cstdint>
#include <memory>
#include <set>
#include <string>

namespace troupe {

/// The state has 1 MiB. The load is 200 KB/s, with five snapshots a second. The link carries 400 to 700 KB/s.
inline void tell_thin_follower(stage_world& world, std::uint64_t seed) {
  using namespace std::chrono_literals;
  auto& runtime = world.runtime();
  world.start_all();
  world.clients().let_ask(false);
  runtime.run_for(5s);
  const auto leader = world.leader();
  const peer_id thin{leader.value() % 3 + 1};
  const auto write = [&](int key, std::size_t bytes) {
    const auto words = "set " + std::to_string(key);
    world.clients().ask_once(leader, {operation::command, words + ' ' + std::string(bytes, 'v'), words});
    runtime.run_for(20ms);
  };
  const auto state_of = [&](peer_id id) { return world.state(id).value_or(peer_state{}); };
  world.crash(thin);
  for (int key = 1; key <= 64; ++key)
    write(key, 16 << 10);
  const auto installed = std::make_shared<std::set<log_index>>();
  world.network().watch([installed](const peer_message& message) {
    if (const auto* reply = std::get_if<snapshot_reply>(&message); reply != nullptr && reply->is_installed)
      installed->insert(reply->at.index);
  });
  world.network().set_quality(leader, thin, {.bytes_per_second = 400'000 + seed % 4 * 100'000});
  world.start(thin);
  for (const auto end = runtime.now() + 15s; state_of(thin).applied + 4 < state_of(leader).commit; write(0, 4000))
    if (installed->size() > 1 || runtime.now() > end)
      throw story_failed{"L18: a follower with spare bandwidth has installed " + std::to_string(installed->size())
                         + " snapshots, and has not caught up"};
  if (installed->size() != 1)
    throw story_failed{"the follower was to catch up by one snapshot"};
}

inline run_result play_thin_follower(std::uint64_t seed) {
  auto knobs = plain_knobs(3);
  knobs.peers.snapshots = {.log_entries = 10, .ratio_percent = 0, .trailing_entries = 0, .kept = 1 + seed % 2};
  auto& limits = knobs.peers.limits; // Otherwise the whole backlog would leave at once.
  limits.request_bytes = limits.snapshot_piece_bytes = 8 << 10;
  limits.in_flight_bytes = 32 << 10;
  return play(
      seed, {knobs, false, 0},
      [](const stage_knobs& drawn) {
        return make_register_workload(drawn.keys, drawn.read_percent, drawn.value_bytes);
      },
      [seed](stage_world& world) { tell_thin_follower(world, seed); });
}

} // namespace troupe
