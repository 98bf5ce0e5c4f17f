#include "stage/simulation.hpp"

#include <algorithm>
#include <cctype>
#include <iterator>
#include <utility>

namespace troupe {

namespace {

/// Rolled apart: everything else about a seed is as it is without gates.
void send_through_gates(std::uint64_t seed, unsigned percent, stage_knobs& knobs) {
  dice chance{seed ^ 0x6761746573ull};
  if (!chance.chance(percent))
    return;
  knobs.is_served = knobs.wall_clocks = true;
  knobs.value_bytes = 400; // Of the larger commands.
  knobs.peers.has_long_evaluations = true;
  knobs.peers.evaluation_piece_bytes = 128;
  if (knobs.shards) { // These shards are many, and their states larger.
    knobs.shards->part_bytes *= 4;
    knobs.peers.snapshots.log_entries = std::max<std::uint64_t>(knobs.peers.snapshots.log_entries, 100);
  }
  if (chance.chance(60))
    knobs.wanted_level = knobs.supported_level;
  if (chance.chance(75))
    knobs.most_in_a_batch = 1 + static_cast<unsigned>(chance.below(12));
}

/// Rolled apart, too.
void give_clocks(std::uint64_t seed, const simulation_options& options, run_options& run) {
  dice chance{seed ^ 0x636c6f636b73ull};
  const auto percent = options.sharded ? 100 : options.wall_clock_percent;
  if (percent == 0 || !options.faults.contains(fault_kind::clock)
      || (options.faults.size() == fault_kinds && !chance.chance(percent)))
    return;
  auto& knobs = run.world.knobs;
  knobs.wall_clocks = true;
  knobs.value_bytes = std::max<std::size_t>(knobs.value_bytes, 300); // A transaction is larger than a small value.
  if (options.faults_per_second > 0)
    add_clock_faults(run.plan, chance, knobs.nodes, options.lasts);
}

/// In one run of four, in one of two with shards, or in all if faults were chosen by name. Rolled apart, too.
void change_members(std::uint64_t seed, const simulation_options& options, run_options& run) {
  dice chance{seed ^ 0x6d656d62657273ull};
  if (options.faults_per_second > 0 && std::any_of(options.faults.begin(), options.faults.end(), is_of_members)
      && (options.faults.size() < fault_kinds || chance.chance(options.sharded ? 50 : 25)))
    add_member_faults(run.plan, chance, run.world.knobs.nodes, options.lasts, options.faults);
}

/// Likewise.
void raise_levels(std::uint64_t seed, const simulation_options& options, run_options& run) {
  dice chance{seed ^ 0x6c6576656c73ull};
  if (options.faults_per_second > 0 && std::any_of(options.faults.begin(), options.faults.end(), is_of_levels)
      && (options.faults.size() < fault_kinds || chance.chance(run.world.knobs.wall_clocks ? 75 : 25)))
    add_level_faults(run.plan, chance, run.world.knobs.nodes, options.lasts, options.faults);
  auto& supported = run.world.knobs.supported_level;
  if (!options.sharded && chance.below(2) == 0)
    supported = 2;
  else if (chance.chance(25))
    supported = 3;
  else if (chance.chance(15))
    supported = 4;
  else if (chance.chance(15))
    supported = 5;
  run.world.knobs.wanted_level = std::min(run.world.knobs.wanted_level, supported);
}

/// In two of three runs that raise the level. Rolled apart, too. The leaders' clocks drift as far as leases allow.
void give_leases(std::uint64_t seed, run_options& run) {
  dice chance{seed ^ 0x6c6561736573ull};
  if (std::ranges::none_of(run.plan, [](const fault& f) { return f.what == fault_kind::raise; }) || !chance.chance(67))
    return;
  auto& knobs = run.world.knobs;
  knobs.peers.times.read_lease =
      chance.chance(50) ? longest_read_lease : std::chrono::milliseconds{5 + chance.below(100)};
  knobs.lease_clock_percent = chance.chance(50) ? 76 : 76 + static_cast<unsigned>(chance.below(60));
}

bool has_long_faults(std::uint64_t seed, const simulation_options& options) {
  return options.sharded ? seed % 8 < 2 : seed % 20 == 13;
}

/// Leaves few faults, which last so long that the other nodes must serve meanwhile (L10).
void prolong_faults(fault_plan& plan) {
  constexpr int times = 8;
  std::erase_if(plan, [count = 0](const fault&) mutable { return count++ % times != 0; });
  for (auto& each : plan)
    each.lasts *= times;
}

/// Rolled apart, too. Only one node's disk is ruined, for a group of three survives no second loss.
void shard(std::uint64_t seed, const simulation_options& options, run_options& run) {
  dice chance{seed ^ 0x736861726473ull};
  auto& knobs = run.world.knobs;
  if (options.plain_knobs) {
    knobs.shards = sharding::setup{{.shards = 6, .replicas = std::min<std::uint32_t>(3, knobs.nodes)}, nullptr};
    knobs.wanted_level = 2;
    knobs.wall_clocks = true;
  } else {
    add_shard_knobs(chance, knobs);
  }
  run.world.crash_image_every *= 10; // Each look reads all logs of a node.
  run.strikes_after_steps =
      options.faults_per_second > 0 && options.faults.contains(fault_kind::crash) && !has_long_faults(seed, options);
  const peer_id victim{1 + chance.below(knobs.nodes)};
  const bool may_ruin = options.faults.size() < fault_kinds || chance.chance(50);
  const auto ruins_disk = [](const fault& f) {
    return f.what == fault_kind::lie || (f.what >= fault_kind::rot && f.what <= fault_kind::put_back);
  };
  std::set more{fault_kind::lie, fault_kind::rot, fault_kind::wipe};
  std::erase_if(more, [&](fault_kind what) { return !options.faults.contains(what); });
  std::ranges::copy(draw_plan(chance, knobs.nodes, options.lasts, options.faults_per_second / 8, more),
                    std::back_inserter(run.plan));
  std::ranges::stable_sort(run.plan, {}, &fault::at);
  std::erase_if(run.plan, [&](const fault& f) { return ruins_disk(f) && !may_ruin; });
  for (auto& each : run.plan) {
    if (ruins_disk(each))
      each.node = victim;
    if (each.what == fault_kind::fill) { // These logs grow slowly.
      each.amount /= 10;
      each.lasts *= 3;
    }
  }
}

/// In one sharded run of three. Rolled apart, too. Two zones are too few, and without zones each node is one.
void heal_unattended(std::uint64_t seed, stage_knobs& knobs) {
  dice chance{seed ^ 0x7a6f6e6573ull};
  if (!chance.chance(33))
    return;
  const std::uint64_t zones = chance.chance(25) ? 0 : 2 + chance.below(3);
  add_zone_knobs(knobs, zones, std::chrono::seconds{1 + chance.below(4)});
}

/// In one of two unsharded runs that compact their logs often. Rolled apart, too.
void place_member_far_away(std::uint64_t seed, stage_knobs& knobs) {
  dice chance{seed ^ 0x666172ull};
  const auto& policy = knobs.peers.snapshots;
  knobs.has_far_member = !knobs.shards
      && policy.log_entries + policy.trailing_entries.value_or(default_trailing_entries) <= 250 && chance.chance(50);
}

/// Rolled apart, too. With small limits, slow syncs or a thin link would only be overloaded.
void add_lasting_condition(std::uint64_t seed, const simulation_options& options, stage_knobs& knobs) {
  dice chance{seed ^ 0x6c617374696e67ull};
  if (options.lasting_percent == 0 || options.faults_per_second <= 0 || knobs.is_served
      || (options.faults.size() == fault_kinds && !chance.chance(options.lasting_percent)))
    return;
  const bool has_usual_limits = knobs.peers.limits.request_bytes == bounds{}.request_bytes;
  std::vector<lasting_kind> kinds;
  const auto offer = [&](lasting_kind what, fault_kind needed, std::size_t weight) {
    kinds.insert(kinds.end(), options.faults.contains(needed) ? weight : 0, what);
  };
  offer(lasting_kind::slow_syncs, fault_kind::slow_disk, has_usual_limits ? 6 : 0);
  offer(lasting_kind::equally_slow_disks, fault_kind::slow_disk, has_usual_limits ? 2 : 0);
  offer(lasting_kind::long_import, fault_kind::slow_apply, has_usual_limits ? 3 : 0);
  offer(lasting_kind::slow_handlers, fault_kind::slow_apply, 2);
  offer(lasting_kind::busy_appliers, fault_kind::slow_apply, 1);
  if (!knobs.shards) {
    offer(lasting_kind::hung_query, fault_kind::slow_apply, knobs.nodes > 1 ? 3 : 0);
    offer(lasting_kind::frozen_applier, fault_kind::slow_apply, 2);
    offer(lasting_kind::freezing_appliers, fault_kind::slow_apply, 1);
    offer(lasting_kind::thin_link, fault_kind::way, has_usual_limits && knobs.nodes > 2 ? 4 : 0);
    offer(lasting_kind::rollback, fault_kind::put_back, knobs.nodes > 2 ? 2 : 0);
    offer(lasting_kind::clones, fault_kind::put_back, knobs.nodes > 1 ? 1 : 0);
  }
  if (kinds.empty())
    return;
  knobs.lasting = {kinds[chance.below(kinds.size())], chance.roll()};
  // A healthy program's deadline fits its work, which may take many election timeouts.
  if (knobs.lasting->what == lasting_kind::slow_handlers || knobs.lasting->what == lasting_kind::equally_slow_disks)
    knobs.peers.client_deadline = 40 * knobs.peers.times.election_timeout_min;
}

} // namespace

run_options plan_run(std::uint64_t seed, const simulation_options& options) {
  dice chance{seed};
  run_options run;
  const auto nodes = options.nodes != 0 ? options.nodes : options.sharded ? 4 + seed % 2 : 3 + 2 * (seed % 2);
  run.world.knobs = options.plain_knobs ? plain_knobs(nodes) : draw_knobs(chance, nodes);
  run.world.crash_image_every = options.crash_image_every;
  run.plan = draw_plan(chance, nodes, options.lasts, options.faults_per_second, options.faults);
  if (has_long_faults(seed, options))
    prolong_faults(run.plan);
  if (options.sharded)
    shard(seed, options, run);
  else if (!options.plain_knobs && chance.chance(25))
    run.pasts = draw_pasts(chance, nodes);
  if (options.sharded && !options.plain_knobs)
    heal_unattended(seed, run.world.knobs);
  run.lasts = options.lasts;
  give_clocks(seed, options, run);
  if (!has_long_faults(seed, options) || options.faults.size() < fault_kinds) { // Both add many short faults.
    change_members(seed, options, run);
    raise_levels(seed, options, run);
  }
  give_leases(seed, run);
  place_member_far_away(seed, run.world.knobs);
  send_through_gates(seed, options.served_percent, run.world.knobs);
  add_lasting_condition(seed, options, run.world.knobs);
  return run;
}

std::string kind_of_violation(const std::string& words) {
  std::string kind;
  for (const unsigned char c : words)
    if (!std::isdigit(c))
      kind += static_cast<char>(c);
  return kind;
}

namespace {

class shrinker {
public:
  shrinker(std::uint64_t seed, run_options run, const std::string& violation, const workload_maker& clients,
           unsigned most_runs, const std::function<void(std::size_t, unsigned)>& progress)
      : seed_{seed}, run_{std::move(run)}, kind_{kind_of_violation(violation)}, clients_{clients}, left_{most_runs},
        progress_{progress}, smallest_{run_.plan.size()} {}

  fault_plan shrink() {
    auto plan = run_.plan;
    if (fails({}))
      return {};
    for (std::size_t parts = 2; left_ > 0 && plan.size() > 1;) {
      parts = std::min(parts, plan.size());
      if (auto smaller = without_one_part(plan, parts)) {
        plan = *std::move(smaller);
        parts = std::max<std::size_t>(2, parts - 1);
      } else if (parts == plan.size()) {
        break;
      } else {
        parts *= 2;
      }
    }
    return plan;
  }

private:
  std::optional<fault_plan> without_one_part(const fault_plan& plan, std::size_t parts) {
    for (std::size_t part = 0; part < parts && left_ > 0; ++part) {
      const auto begin = plan.size() * part / parts;
      const auto end = plan.size() * (part + 1) / parts;
      fault_plan rest{plan.begin(), plan.begin() + static_cast<std::ptrdiff_t>(begin)};
      rest.insert(rest.end(), plan.begin() + static_cast<std::ptrdiff_t>(end), plan.end());
      if (fails(rest))
        return rest;
    }
    return std::nullopt;
  }

  bool fails(const fault_plan& plan) {
    if (left_ == 0)
      return false;
    --left_;
    auto run = run_;
    run.plan = plan;
    const auto result = play(seed_, run, clients_);
    const bool does = result.violation && kind_of_violation(*result.violation) == kind_;
    if (does)
      smallest_ = plan.size();
    if (progress_)
      progress_(smallest_, ++played_);
    return does;
  }

  std::uint64_t seed_;
  run_options run_;
  std::string kind_;
  const workload_maker& clients_;
  unsigned left_;
  unsigned played_ = 0;
  const std::function<void(std::size_t, unsigned)>& progress_;
  std::size_t smallest_;
};

} // namespace

fault_plan shrink(std::uint64_t seed, const run_options& failing, const std::string& violation,
                  const workload_maker& clients, unsigned most_runs,
                  const std::function<void(std::size_t, unsigned)>& progress) {
  return shrinker{seed, failing, violation, clients, most_runs, progress}.shrink();
}

} // namespace troupe
