#include "stage/cluster/knobs.hpp"

#include "stage/scenario/fault.hpp"

#include <algorithm>

namespace troupe {

namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

template <class Number>
Number draw(dice& chance, Number least, Number most) {
  return least + static_cast<Number>(chance.below(static_cast<std::uint64_t>(most - least) + 1));
}

duration scaled(duration span, unsigned percent) {
  return span * 100 / percent;
}

} // namespace

peer_options stage_knobs::options_of(peer_id node) const {
  auto options = peers;
  const auto at = static_cast<std::size_t>(node.value() - 1);
  const auto percent = at < clock_percent.size() ? clock_percent[at] : 100;
  auto& times = options.times;
  for (auto* span : {&times.heartbeat, &times.election_timeout_min, &times.election_timeout_max, &times.commit_notice,
                     &times.spare_interval, &times.idle_heartbeat, &options.client_deadline})
    *span = scaled(*span, percent);
  return options;
}

stage_knobs plain_knobs(std::uint64_t nodes) {
  stage_knobs knobs;
  knobs.nodes = nodes;
  return knobs;
}

stage_knobs draw_knobs(dice& chance, std::uint64_t nodes) {
  auto knobs = plain_knobs(nodes);
  auto& times = knobs.peers.times;
  if (chance.chance(60)) {
    times.heartbeat = milliseconds{draw(chance, 10, 150)};
    times.election_timeout_min = times.heartbeat * draw(chance, 3, 8);
    times.election_timeout_max = times.election_timeout_min * draw(chance, 2, 3);
    times.commit_notice = milliseconds{draw(chance, 0, 20)};
    times.spare_interval = 2 * times.commit_notice; // Long enough for a few clients to fill a batch.
    times.idle_heartbeat = times.election_timeout_min * 2 / 5;
  }
  knobs.peers.client_deadline = milliseconds{draw(chance, 1000, 5000)};
  auto& limits = knobs.peers.limits;
  if (chance.chance(50)) {
    limits.log_window_bytes = draw<std::size_t>(chance, 500, 20'000);
    limits.request_bytes = draw<std::size_t>(chance, 100, 2000);
    limits.request_entries = draw<std::size_t>(chance, 1, 20);
    limits.in_flight_bytes = draw<std::size_t>(chance, 200, 5000);
    limits.in_flight_entries = draw<std::size_t>(chance, 2, 60);
    limits.in_flight_requests = draw<std::size_t>(chance, 1, 6);
    limits.apply_backlog_bytes = draw<std::size_t>(chance, 100, 3000);
    limits.uncommitted_bytes = draw<std::size_t>(chance, 500, 20'000);
    knobs.peers.effect_bytes = limits.uncommitted_bytes;
  }
  limits.snapshot_piece_bytes = draw<std::size_t>(chance, 50, 5000);
  auto& snapshots = knobs.peers.snapshots;
  snapshots.log_entries = chance.chance(70) ? draw<std::uint64_t>(chance, 10, 400) : 1'000'000;
  snapshots.trailing_entries = chance.chance(50) ? 0 : draw<std::uint64_t>(chance, 1, chance.chance(70) ? 100 : 5000);
  snapshots.ratio_percent = chance.chance(70) ? 0 : 50;
  snapshots.kept = chance.chance(30) ? 1 : 2;
  knobs.peers.state_hash_entries = draw<std::uint64_t>(chance, 5, 300);
  knobs.segment_bytes = std::size_t{4096} << chance.below(5);
  // The disk is quicker than a heartbeat, or no leader could stay one (paper §5.6).
  const auto slowest = std::chrono::duration_cast<microseconds>(times.heartbeat).count() / 2;
  knobs.latency = {microseconds{50}, microseconds{draw<std::int64_t>(chance, 100, slowest)}};
  knobs.clients = draw(chance, 1u, 8u);
  knobs.operations_per_second = static_cast<double>(draw(chance, 5, 150));
  knobs.most_in_a_batch = chance.chance(50) ? draw(chance, 2u, 8u) : 1;
  knobs.read_percent = draw(chance, 0u, 70u);
  knobs.value_bytes = chance.chance(80) ? draw<std::size_t>(chance, 1, 64) : draw<std::size_t>(chance, 100, 3000);
  knobs.keys = chance.chance(60) ? draw(chance, 2u, 8u) : draw(chance, 20u, 100u);
  if (chance.chance(30))
    for (std::uint64_t node = 0; node < nodes; ++node)
      knobs.clock_percent.push_back(draw(chance, 80u, 125u));
  return knobs;
}

void add_shard_knobs(dice& chance, stage_knobs& knobs) {
  auto& shards = knobs.shards.emplace();
  shards.options = {.shards = 6, .deletes_after = milliseconds{chance.chance(50) ? 500 : 6000}};
  shards.options.replicas = knobs.nodes >= 5 && chance.chance(20) ? 5 : std::min<std::uint32_t>(3, knobs.nodes);
  shards.part_bytes = draw<std::size_t>(chance, 50, 450);
  shards.moves.short_backlog_bytes = draw<std::size_t>(chance, 1, 200);
  shards.moves.long_backlog_bytes = draw<std::size_t>(chance, 200, 5200);
  knobs.wanted_level = 2;
  knobs.wall_clocks = true;
  knobs.peers.times = {.heartbeat = milliseconds{150}};
  knobs.peers.times.idle_heartbeat = knobs.peers.times.election_timeout_min * 2 / 5;
  knobs.peers.times.read_lease = milliseconds{chance.chance(30) ? 20 : 0};
  knobs.latency.most = std::min<duration>(knobs.latency.most, milliseconds{draw(chance, 1, 10)});
  knobs.operations_per_second = static_cast<double>(draw(chance, 15, 50));
  knobs.most_in_a_batch = 4;
  knobs.peers.has_long_evaluations = true;
  knobs.peers.evaluation_piece_bytes = 16;
}

void add_zone_knobs(stage_knobs& knobs, std::uint64_t zones, duration repair_after) {
  knobs.zones = zones;
  knobs.wanted_level = knobs.supported_level;
  if (knobs.shards)
    knobs.shards->options.repair_after = repair_after;
}

std::string to_string(const lasting_condition& condition) {
  switch (condition.what) {
  case lasting_kind::slow_syncs: return "slow syncs";
  case lasting_kind::frozen_applier: return "a frozen applier";
  case lasting_kind::freezing_appliers: return "appliers that all freeze";
  case lasting_kind::hung_query: return "a hung query";
  case lasting_kind::thin_link: return "a thin link";
  case lasting_kind::rollback: return "a reverted follower";
  case lasting_kind::clones: return "clones";
  case lasting_kind::long_import: return "a long import";
  case lasting_kind::slow_handlers: return "slow handlers";
  case lasting_kind::busy_appliers: return "busy appliers";
  case lasting_kind::equally_slow_disks: return "equally slow disks";
  }
  return {};
}

std::string to_string(const stage_knobs& knobs) {
  const auto& times = knobs.peers.times;
  const auto& limits = knobs.peers.limits;
  std::string line = std::to_string(knobs.nodes) + " nodes, heartbeat " + to_text(times.heartbeat)
      + (times.idle_heartbeat > times.heartbeat ? " (idle " + to_text(times.idle_heartbeat) + ")" : "")
      + ", election timeout " + to_text(times.election_timeout_min) + ".." + to_text(times.election_timeout_max)
      + ", syncs up to " + to_text(knobs.latency.most) + ", segments of " + std::to_string(knobs.segment_bytes)
      + " bytes, window " + std::to_string(limits.log_window_bytes) + ", requests "
      + std::to_string(limits.request_bytes) + " bytes " + std::to_string(limits.request_entries)
      + " entries, in flight " + std::to_string(limits.in_flight_bytes) + " bytes, snapshot every "
      + std::to_string(knobs.peers.snapshots.log_entries) + " entries keeping "
      + std::to_string(knobs.peers.snapshots.trailing_entries.value_or(default_trailing_entries)) + ", "
      + std::to_string(knobs.clients) + " clients" + (knobs.is_served ? " through gates, " : ", ")
      + std::to_string(static_cast<int>(knobs.operations_per_second)) + " operations/s, up to "
      + std::to_string(knobs.most_in_a_batch) + " together, of " + std::to_string(knobs.value_bytes) + " bytes to "
      + std::to_string(knobs.keys) + " keys, " + std::to_string(knobs.read_percent) + " % reads";
  if (const auto& shards = knobs.shards)
    line += ", shards in groups of " + std::to_string(shards->options.replicas) + ", moving in parts of "
        + std::to_string(shards->part_bytes) + " bytes";
  line += knobs.zones > 0 ? ", " + std::to_string(knobs.zones) + " zones" : "";
  if (times.read_lease > duration::zero())
    line += ", read lease " + to_text(times.read_lease) + " at " + std::to_string(knobs.lease_clock_percent) + " %";
  line += knobs.wall_clocks ? ", wall clocks" : "";
  line += knobs.has_far_member ? ", a far member" : "";
  line += knobs.lasting ? ", at last " + to_string(*knobs.lasting) : "";
  for (std::size_t i = 0; i < knobs.clock_percent.size(); ++i)
    line += (i == 0 ? ", clocks at " : "/") + std::to_string(knobs.clock_percent[i]);
  return knobs.clock_percent.empty() ? line : line + " %";
}

} // namespace troupe
