#include "app/store/transaction_limits.hpp"

#include "app/commands/call.hpp"
#include "app/commands/cost_estimate.hpp"
#include "app/commands/limit_errors.hpp"
#include "app/kv/hash.hpp"
#include "messages/features.hpp"
#include "messages/mutant_names.hpp"

#include <algorithm>
#include <functional>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace troupe::commands {

namespace {

/// Returns what counts for a reply that differs between replicas. Only that of DUMP can be long.
std::uint64_t bytes_of_local_reply(const kv::databases& all, const transaction_step& step) {
  constexpr std::uint64_t bytes_beside_element = 8;
  const bool is_dump = step.row->name == "dump" && step.row->takes(step.arguments.size());
  const auto* value = is_dump ? all.at(step.header().database).find(step.arguments[1]) : nullptr;
  if (value == nullptr)
    return reply_writer::short_reply * step.arguments.size();
  return value->live_bytes() + (value->what() == kv::kind::string ? 0 : bytes_beside_element * value->size());
}

/// Returns the keys that the command may reach, in any database; nothing if it may reach keys that it does not name.
std::optional<std::vector<found_key>> keys_reached_by(const transaction_step& step) {
  if (step.row == nullptr || step.row->has(pubsub) || !step.row->takes(step.arguments.size()))
    return std::vector<found_key>{};
  if (step.row->key_specs().empty() || step.row->name.starts_with("sort"))
    return std::nullopt;
  return find_keys(step.row->key_specs(), step.arguments);
}

/// Frees a fork's copy of each key once no later command can reach it.
class last_uses {
public:
  explicit last_uses(std::span<const transaction_step> steps) {
    std::set<std::string_view> seen;
    for (auto step = steps.rbegin(); step != steps.rend(); ++step) {
      const auto keys = keys_reached_by(*step);
      if (!keys)
        break;
      for (const auto& each : *keys)
        if (seen.insert(each.key).second)
          uses_.emplace_back(&*step, each.key);
    }
  }

  /// Call it behind each step, in their order.
  void drop_keys_of(const transaction_step& step, kv::databases& trial) {
    for (; !uses_.empty() && uses_.back().first == &step; uses_.pop_back()) {
      const auto key = uses_.back().second;
      const auto hash = kv::key_hash(key);
      for (unsigned number = 0; number < kv::databases::count; ++number) {
        auto& space = trial.at(number);
        if (const auto* found = space.keys().find_record(key, hash); found != nullptr && found->made() == space.now())
          space.erase(key);
      }
    }
  }

private:
  std::vector<std::pair<const transaction_step*, std::string_view>> uses_; ///< The last step comes first.
};

/// Runs the commands in a trial, and notes their replies in `result`.
void try_steps(kv::databases& trial, std::span<const transaction_step> steps, const trial_plan& plan,
               trial_result& result) {
  auto& context = trial.context();
  std::uint64_t work = 0;
  std::uint64_t skipped = 0;
  context.transaction_work = &work;
  context.skipped_reply_bytes = &skipped;
  context.is_in_whole_transaction = plan.is_whole;
  last_uses uses{plan.drops_keys ? steps : steps.first(0)};
  reply_meter meter;
  std::string reply;
  for (auto each = steps.begin(); each != steps.end() && result.error.empty() && !trial.is_over_budget(); ++each) {
    if (each->row == nullptr)
      continue;
    const bool is_local = each->row->has(local_reply);
    reply.clear();
    skipped = 0;
    context.passed = kv::passed_limit::none;
    context.is_reply_replicated = plan.runs_reads && !is_local;
    execute(trial, each->header(), each->arguments, true, reply);
    if (plan.checks_limits)
      result.error = meter.add(*each->row, context.passed, reply,
                               is_local ? bytes_of_local_reply(trial, *each) : reply.size() + skipped);
    uses.drop_keys_of(*each, trial);
  }
  result.reply_bytes = meter.bytes();
  context.transaction_work = nullptr;
  context.skipped_reply_bytes = nullptr;
}

std::vector<planned_command> planned_commands_of(std::span<const transaction_step> steps) {
  std::vector<planned_command> planned;
  planned.reserve(steps.size());
  for (const auto& each : steps)
    if (each.row != nullptr && check_arguments(*each.row, each.arguments).empty())
      planned.push_back({each.row, each.header().database, each.arguments});
  return planned;
}

} // namespace

bool runs_whole(std::span<const transaction_step> steps, feature_level level) {
  const auto writes = [](const auto& each) { return each.row != nullptr && each.row->is_write_for_clients(); };
  return has_feature(level, feature::whole_transactions) && !TROUPE_MUTANT(limit_splits_transaction)
      && std::ranges::any_of(steps, writes);
}

trial_result try_transaction(kv::databases& all, std::span<const transaction_step> steps, const trial_plan& plan) {
  trial_result result;
  const auto run = [&](kv::databases& trial) { try_steps(trial, steps, plan, result); };
  result.memory = try_on_fork(all, std::cref(run), plan.bounds);
  return result;
}

bool measured_within_limits(kv::databases& all, std::span<const transaction_step> steps, trial_bounds bounds) {
  std::vector<transaction_step> reads; // Those that no earlier command affects.
  std::vector<transaction_step> others;
  std::set<std::string_view> written;
  bool is_all_written = false;
  for (const auto& step : steps) {
    const auto keys = keys_reached_by(step);
    if (step.row != nullptr && step.row->is_pure_read()) {
      const auto is_written = [&](const found_key& each) { return written.contains(each.key); };
      const bool is_affected = is_all_written || (keys ? std::ranges::any_of(*keys, is_written) : !written.empty());
      (is_affected ? others : reads).push_back(step);
      continue;
    }
    others.push_back(step);
    is_all_written = is_all_written || !keys;
    for (const auto& each : keys.value_or(std::vector<found_key>{}))
      written.insert(each.key);
  }
  const auto estimated = reads.empty() ? std::nullopt : bound_of_replies(all, planned_commands_of(others));
  if (!estimated)
    return false;
  trial_result measured;
  const auto run = [&](kv::databases& store) { try_steps(store, reads, {}, measured); };
  // An error may quote its arguments, which no estimate foresees. So near the limit a trial decides.
  return try_reads(all, std::cref(run), bounds).fits && measured.error.empty()
      && *estimated + measured.reply_bytes <= kv::max_answer_bytes / 2;
}

std::string why_discarded(kv::databases& all, std::span<const transaction_step> steps) {
  const auto& context = all.context();
  const auto takes_memory = [](const auto& each) { return each.row != nullptr && each.row->takes_memory(); };
  if (all.shared().is_full && std::ranges::any_of(steps, takes_memory))
    return std::string{out_of_memory};
  const bool is_whole = runs_whole(steps, context.level);
  if (context.scripts != nullptr || (context.account == nullptr && !is_whole)
      || TROUPE_MUTANT(unbounded_transaction_growth))
    return {};
  auto planned = planned_commands_of(steps);
  const bool is_in_doubt = is_whole && !surely_within_limits(all, planned);
  std::erase_if(planned, [](const planned_command& each) { return !each.row->is_write(); });
  const auto growth = estimate_growth(all, planned);
  trial_plan plan{.bounds = {.copied_bytes = growth.most_copied_bytes},
                  .is_whole = is_whole,
                  .checks_limits = is_in_doubt,
                  .runs_reads = is_in_doubt && (!TROUPE_MUTANT(trial_skips_reads) || context.is_awaited)};
  if (growth.verdict == growth_estimate::fits) {
    if (!is_in_doubt || measured_within_limits(all, steps, plan.bounds))
      return {};
    plan.drops_keys = true;
    if (!has_feature(context.level, feature::bounded_trials))
      plan.bounds = {};
  } else {
    plan.bounds.live_bytes = context.most_live_bytes;
  }
  if (growth.verdict != growth_estimate::too_large)
    if (auto tried = try_transaction(all, steps, plan); tried.memory.fits)
      return std::move(tried.error);
  return std::string{out_of_memory} + (is_whole ? " Write less in one transaction, or free some memory." : "");
}

std::string reply_meter::add(const command& row, kv::passed_limit passed, std::string_view reply, std::uint64_t bytes) {
  if (passed != kv::passed_limit::none)
    return limit_error(passed, row, reply);
  if (bytes >= longest_bytes_) {
    longest_bytes_ = bytes;
    longest_ = &row;
  }
  if ((bytes_ += bytes) <= kv::max_answer_bytes)
    return {};
  return limit_error(kv::passed_limit::reply_size, *longest_)
      + (longest_bytes_ <= kv::max_answer_bytes ? "; or split the transaction" : "");
}

} // namespace troupe::commands
