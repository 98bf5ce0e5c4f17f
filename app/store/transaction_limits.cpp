#include "app/store/transaction_limits.hpp"

#include "app/commands/call.hpp"
#include "app/commands/cost_estimate.hpp"
#include "app/commands/limit_errors.hpp"
#include "messages/features.hpp"
#include "messages/mutant_names.hpp"

#include <algorithm>
#include <functional>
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

/// Runs the commands on a fork. If it `checks_limits`, it returns the error for the first limit that is passed.
std::string try_steps(kv::databases& trial, std::span<const transaction_step> steps, bool checks_limits,
                      bool runs_reads) {
  auto& context = trial.context();
  std::uint64_t work = 0;
  std::uint64_t skipped = 0;
  context.transaction_work = &work;
  context.skipped_reply_bytes = &skipped;
  context.is_in_whole_transaction = runs_whole(steps, context.level);
  reply_meter meter;
  std::string reply;
  std::string error;
  for (auto each = steps.begin(); each != steps.end() && error.empty() && !trial.is_over_budget(); ++each) {
    if (each->row == nullptr)
      continue;
    const bool is_local = each->row->has(local_reply);
    reply.clear();
    skipped = 0;
    context.passed = kv::passed_limit::none;
    context.is_reply_replicated = runs_reads && !is_local;
    execute(trial, each->header(), each->arguments, true, reply);
    if (checks_limits)
      error = meter.add(*each->row, context.passed, reply,
                        is_local ? bytes_of_local_reply(trial, *each) : reply.size() + skipped);
  }
  context.transaction_work = nullptr;
  context.skipped_reply_bytes = nullptr;
  return error;
}

} // namespace

bool runs_whole(std::span<const transaction_step> steps, feature_level level) {
  const auto writes = [](const auto& each) { return each.row != nullptr && each.row->is_write_for_clients(); };
  return has_feature(level, feature::whole_transactions) && !TROUPE_MUTANT(limit_splits_transaction)
      && std::ranges::any_of(steps, writes);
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
  std::vector<planned_command> planned;
  planned.reserve(steps.size());
  for (const auto& each : steps)
    if (each.row != nullptr && check_arguments(*each.row, each.arguments).empty())
      planned.push_back({each.row, each.header().database, each.arguments});
  const bool is_in_doubt = is_whole && !surely_within_limits(all, planned);
  const bool runs_reads = is_in_doubt && (!TROUPE_MUTANT(trial_skips_reads) || context.is_awaited);
  std::erase_if(planned, [](const planned_command& each) { return !each.row->is_write(); });
  std::string error;
  const auto run = [&](kv::databases& trial) { error = try_steps(trial, steps, is_in_doubt, runs_reads); };
  if (fit_together(all, planned, std::cref(run), is_in_doubt))
    return error;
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
