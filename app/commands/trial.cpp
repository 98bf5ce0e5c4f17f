#include "app/commands/trial.hpp"

#include "app/kv/fork_budget.hpp"
#include "messages/features.hpp"

#include <utility>

namespace troupe::commands {

namespace {

/// Returns the part of an entry's context that all replicas share.
kv::apply_context context_of_trial(const kv::apply_context& of_entry, trial_bounds bounds) {
  return {.level = of_entry.level,
          .is_awaited = false,
          .limits = of_entry.limits,
          .is_shard = of_entry.is_shard,
          .account = of_entry.account,
          .most_live_bytes = bounds.live_bytes,
          .most_scratch_bytes = of_entry.most_scratch_bytes};
}

trial_outcome run_within(kv::databases& trial, const trial_run& run, trial_bounds bounds) {
  kv::fork_budget copies{bounds.copied_bytes};
  if (has_feature(trial.context().level, feature::hashed_score_maps))
    copies.require_hashed_scores();
  try {
    run(trial);
  } catch (const fork_abandoned&) {
    return {false, copies.peak_bytes()};
  }
  return {!trial.is_over_budget() && !copies.is_spent(), copies.peak_bytes()};
}

} // namespace

trial_outcome try_on_fork(kv::databases& all, const trial_run& run, trial_bounds bounds) {
  auto awaited = std::exchange(all.shared().awaited_keys, {}); // A trial serves no blocked client, so it copies none.
  auto trial = all.fork(kv::fork_kind::trial);
  all.shared().awaited_keys = std::move(awaited);
  trial.context() = context_of_trial(all.context(), bounds);
  return run_within(trial, run, bounds);
}

// Any other exception ends the node or the leader's fork, so the context need not be restored then.
trial_outcome try_reads(kv::databases& all, const trial_run& run, trial_bounds bounds) {
  const auto of_entry = std::exchange(all.context(), context_of_trial(all.context(), bounds));
  const auto outcome = run_within(all, run, bounds);
  all.context() = of_entry;
  return outcome;
}

} // namespace troupe::commands
