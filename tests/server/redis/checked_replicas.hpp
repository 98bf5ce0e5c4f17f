/// \file
/// Two replicas with different histories. Each entry must give both the same reply and state, in bounded memory.
#pragma once

#include "app/commands/cost_estimate.hpp"
#include "app/connection/dispatch.hpp"
#include "app/scripts/lua_engine.hpp"
#include "app/store/memory_entry.hpp"
#include "app/store/transaction_limits.hpp"
#include "tests/server/app/two_replicas.hpp"
#include "tests/server/redis/any_commands.hpp"
#include "tests/server/redis/heap_peak.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <vector>

namespace troupe::testing::costs {

enum class wrapping : std::uint8_t { none, transaction, once, once_transaction, script };

/// `replying` runs without a pause, and `other` restarts from a snapshot before each entry.
class checked_replicas {
public:
  /// A shard's store takes its growth from its group's account.
  explicit checked_replicas(bool is_shard = false)
      : two{.level = highest_feature_level,
            .replying = kv::store{listeners(is_shard)},
            .other = kv::store{listeners(is_shard)}},
        is_shard_{is_shard} {}

  /// Sends the commands as one entry, and returns its reply. Only a transaction has several.
  std::string send(const std::vector<line>& lines, wrapping how) {
    sent_ = &lines;
    if (restarts)
      restart();
    const bool is_transaction = how == wrapping::transaction || how == wrapping::once_transaction;
    const bool has_script = how == wrapping::script || has_any(lines, commands::evaluated);
    if (is_transaction && !has_script)
      check_trials(lines);
    auto entry = entry_of(lines, how);
    if (has_script) {
      std::string request;
      commands::append_request(request, "default");
      request += entry;
      const command next{log_index{two.index + 1}, term_number{1}, two.time, request, two.level};
      const auto fork = two.replying.fork();
      auto account = account_of(two.replying);
      if (is_shard_)
        dynamic_cast<kv::store&>(*fork).use_account(account);
      entry = fork->evaluate(next, {std::chrono::seconds{10}, kv::max_answer_bytes}).content;
    }
    return apply(entry, has_any(lines, commands::local_reply));
  }

  /// Lets the data grow by `budget` bytes, and one entry by `margin` more. A cache evicts beyond that.
  void limit(std::int64_t budget, std::int64_t margin, bool is_cache = false) {
    memory_limits limits{.most_growth = account_of(two.replying).growth + budget, .margin = margin};
    if (is_cache) {
      limits.policy = static_cast<std::uint64_t>(kv::eviction_policy::allkeys_lru);
      limits.reserve = limits.overdraft = margin;
    }
    ++two.index;
    for (auto* each : {&two.replying, &two.other})
      apply_to(*each, commands::memory_entry(0, limits), false);
  }

  void restart() { two.other.load(*two.other.save()); }

  two_replicas two;
  bool restarts = true;
  std::uint64_t largest_string_bytes = 0; ///< A trial may copy one string, and BITOP builds one.
  std::string fault{};                    ///< The first one, with its commands; empty if there is none.

private:
  static constexpr std::uint64_t least_scratch_bytes = 2 * commands::spare_copied_bytes;

  /// A read that only one replica runs is bounded by the node's own memory, of which little is left.
  static kv::store_listeners listeners(bool is_shard) {
    return {.notify = {},
            .scripts = scripts::make_lua_engine(resp::all_commands(), {.clock = [] { return instant{}; }}),
            .role = is_shard ? kv::store_listeners::shard : kv::store_listeners::whole,
            .memory_before = [](shortage) { return least_scratch_bytes; }};
  }

  memory_account& account_of(kv::store& store) {
    return is_shard_ ? group_accounts_.at(&store == &two.other ? 1 : 0) : store.state().account;
  }

  std::string apply_to(kv::store& store, const std::string& entry, bool is_awaited) {
    store.use_account(account_of(store));
    return two.apply_to(store, entry, is_awaited);
  }

  static bool has_any(const std::vector<line>& lines, commands::command_flags flags) {
    return std::ranges::any_of(lines, [&](const line& each) { return store_row_of(each)->has(flags); });
  }

  [[nodiscard]] std::string call_of(const line& words) const {
    std::string call;
    commands::append_call(call, {.resp3 = two.index % 3 == 0, .seed = two.index, .limits = {}},
                          std::vector<std::string_view>{words.begin(), words.end()});
    return call;
  }

  [[nodiscard]] std::string entry_of(const std::vector<line>& lines, wrapping how) const {
    std::string entry;
    if (how == wrapping::once || how == wrapping::once_transaction)
      commands::append_once(entry, {"default", "sixteen byte id.", (two.time / 1'000'000 + 2) * 1000, two.index});
    if (how == wrapping::script)
      return encoded(kv::opcode::call, {})
          + call_of(with({"EVAL", "return redis.pcall(unpack(ARGV))", "0"}, lines.front(), 1));
    if (how == wrapping::none || how == wrapping::once)
      return entry + encoded(kv::opcode::call, {}) + call_of(lines.front());
    std::vector<commands::queued_command> queued;
    queued.reserve(lines.size());
    for (const auto& each : lines)
      queued.push_back({false, call_of(each)});
    commands::append_transaction(entry += encoded(kv::opcode::exec, {}), false, {}, queued);
    return entry;
  }

  /// Every fourth entry is of a client of `replying` alone, so `other` skips its reads.
  std::string apply(const std::string& entry, bool has_local_reply) {
    const auto& account = account_of(two.replying);
    const auto room = account.is_set ? std::optional{account.entry_room()} : std::nullopt;
    const bool do_both_reply = ++two.index % 4 != 0;
    std::string reply;
    const auto peak = std::max(heap_peak_of([&] { reply = apply_to(two.replying, entry, true); }),
                               heap_peak_of([&] { two.dropped = apply_to(two.other, entry, do_both_reply); }));
    require(has_local_reply || !do_both_reply || reply == two.dropped, "the replies differ");
    require(two.replying.state_hash() == two.other.state_hash(), "the state hashes differ");
    require(two.replying.state().all.live_bytes() == two.other.state().all.live_bytes(), "the live bytes differ");
    require(!commands::is_failed_precondition(two.dropped), "a script is skipped");
    // A string doubles as it grows. A reply that is refused has been built up to its limit.
    const auto reply_bytes = reply.find("limit of 48 MiB") != std::string::npos ? kv::max_answer_bytes : reply.size();
    const auto beside = 2 * largest_string_bytes + 4 * (reply_bytes + entry.size());
    require(!room || peak <= 5 * (*room + commands::spare_copied_bytes) + beside,
            "the entry takes " + std::to_string(peak) + " bytes");
    return reply;
  }

  /// Forces the trials that the estimates would spare.
  void check_trials(const std::vector<line>& lines) {
    std::string head;
    commands::append_call(head, {.seed = two.index, .limits = {}}, {});
    std::vector<std::vector<std::string_view>> words;
    std::vector<commands::transaction_step> steps;
    std::vector<commands::planned_command> planned;
    for (const auto& each : lines) {
      const auto& own = words.emplace_back(each.begin(), each.end());
      steps.push_back({store_row_of(each), kv::command_reader{head}.next().value_or(""), own});
      planned.push_back({store_row_of(each), 0, own});
    }
    auto& all = two.replying.state().all;
    for (auto* each : {&all, &two.other.state().all}) {
      each->context().level = two.level;
      each->context().most_scratch_bytes = least_scratch_bytes;
    }
    const auto forced = commands::try_transaction(all, steps, {});
    const auto restarted = commands::try_transaction(two.other.state().all, steps, {});
    require(forced.memory.copied_bytes == restarted.memory.copied_bytes, "the trials' counts differ");
    require(have_one_verdict(forced, restarted), "the trials' verdicts differ");
    require(have_one_verdict(forced, commands::try_transaction(all, steps, {.drops_keys = true})),
            "dropping keys changes the trial");
    const bool passes = forced.memory.fits && forced.error.empty();
    const auto bound = commands::bound_of_replies(all, planned);
    require(!bound || (passes && forced.reply_bytes <= *bound), "the estimate is too low");
    require(passes || !commands::measured_within_limits(all, steps, {}), "the measured estimate is too low");
  }

  static bool have_one_verdict(const commands::trial_result& one, const commands::trial_result& other) {
    return one.memory.fits == other.memory.fits && one.error == other.error && one.reply_bytes == other.reply_bytes;
  }

  void require(bool holds, const std::string& otherwise) {
    constexpr std::size_t most_shown = 600;
    if (holds || !fault.empty())
      return;
    fault = otherwise + " at entry " + std::to_string(two.index) + ':';
    for (const auto& each : *sent_) {
      for (const auto& word : std::span{each}.first(std::min<std::size_t>(each.size(), 12)))
        fault += ' ' + word.substr(0, 40);
      fault += ';';
    }
    fault.resize(std::min(fault.size(), most_shown));
  }

  bool is_shard_;
  std::array<memory_account, 2> group_accounts_{};
  const std::vector<line>* sent_ = nullptr;
};

} // namespace troupe::testing::costs
