#include "app/store/effects.hpp"

#include "app/commands/growth.hpp"
#include "app/commands/limit_errors.hpp"
#include "app/commands/scripts/script_runner.hpp"
#include "app/kv/fork_budget.hpp"
#include "app/kv/sequence.hpp"
#include "app/store/transaction.hpp"
#include "messages/features.hpp"
#include "messages/memory_account.hpp"
#include "messages/mutant_names.hpp"
#include "messages/phrases.hpp"

#include <algorithm>
#include <chrono>
#include <new>
#include <optional>
#include <utility>

namespace troupe::commands {

namespace {

constexpr std::string_view denial_mark = "?denied";
constexpr std::string_view precondition_failed =
    "TRYAGAIN the script met another state than the replicas have; nothing was done; please report this bug";
constexpr std::size_t step_number_bytes = 8;
/// So many more copies are made on the way through the log.
constexpr std::size_t copies_of_effects = 5;

/// Sets a variable until the end of the scope.
template <class T>
class scoped_value {
public:
  scoped_value(T& variable, std::type_identity_t<T> value)
      : variable_{variable}, old_{std::exchange(variable, value)} {}
  scoped_value(const scoped_value&) = delete;
  scoped_value& operator=(const scoped_value&) = delete;
  ~scoped_value() { variable_ = old_; }

private:
  T& variable_;
  T old_;
};

std::string precondition_of(const effect_target& store) {
  std::string precondition;
  kv::append_ordered(precondition, store.state_hash);
  kv::append_ordered(precondition, static_cast<std::uint64_t>(store.all.clock().now));
  if (store.all.context().account != nullptr && store.all.shared().is_full)
    precondition += 'f'; // A shard's state hash lacks its group's account.
  if (const auto* account = store.all.context().account; account != nullptr && account->session_budget() <= 0)
    precondition += account->are_sessions_full() ? 'S' : 's';
  return precondition;
}

bool starts_with_code(std::string_view entry, kv::opcode code) {
  return entry.starts_with(static_cast<char>(code));
}

bool is_wrapper(std::string_view entry) {
  return starts_with_code(entry, kv::opcode::exec) || starts_with_code(entry, kv::opcode::once);
}

/// The content of `opcode::request`.
struct request_parts {
  explicit request_parts(std::string_view content) {
    kv::command_reader parts{content};
    user = parts.next();
    entry = parts.rest();
    wishes = take_wishes(entry);
  }

  /// Returns the entry of the command or transaction, without TROUPE.ONCE.
  [[nodiscard]] std::string_view unwrapped() const {
    kv::command_reader parts{entry};
    return parts.code() == kv::opcode::once && parts.next() ? parts.rest() : entry;
  }

  std::optional<std::string_view> user;
  script_wishes wishes;
  std::string_view entry;
};

/// Returns for how many milliseconds the request holds up the log: it runs, travels in pieces, and is applied.
/// Returns 0 if no lease would notice.
std::int64_t time_held_up(const script_request& request, bool is_applied) {
  constexpr std::size_t bytes_per_millisecond = std::size_t{16} << 10;
  constexpr std::int64_t noticeable = 250;
  const auto times = request.times.value_or(script_times{});
  std::int64_t all = times.taken / std::chrono::milliseconds{1};
  if (is_applied)
    all += times.in_writes / std::chrono::milliseconds{1}
        + static_cast<std::int64_t>(request.effects.steps().size() / bytes_per_millisecond);
  return all >= noticeable ? all : 0;
}

/// Removes the step `w` from the front of `steps`, and returns its milliseconds; 0 if there is none.
std::int64_t take_time_held_up(kv::command_reader& steps) {
  constexpr std::uint64_t longest = 86'400'000;
  auto rest = steps;
  const auto first = rest.next().value_or("");
  if (first.size() != 1 + step_number_bytes || !first.starts_with('w'))
    return 0;
  steps = rest;
  return static_cast<std::int64_t>(std::min(kv::ordered_at(first.substr(1)), longest));
}

std::string effects_entry(std::string_view precondition, std::string_view wrapper, const effect_log& effects,
                          std::int64_t held_up = 0) {
  std::string entry;
  entry.reserve(wrapper.size() + effects.steps().size() + 128);
  kv::append_opcode(entry, kv::opcode::effects);
  for (const auto part : {precondition, std::string_view{effects.denial()}, wrapper})
    kv::append_argument(entry, part);
  if (held_up > 0) {
    std::string step{"w"};
    kv::append_ordered(step, static_cast<std::uint64_t>(held_up));
    kv::append_argument(entry, step);
  }
  return std::move(entry.append(effects.steps()));
}

std::string without_watched_keys(std::string_view transaction) {
  std::string rest{transaction.front()};
  for (kv::command_reader parts{transaction.substr(1)}; const auto part = parts.next();)
    if (!part->starts_with('w'))
      kv::append_argument(rest, *part);
  return rest;
}

evaluation aborted(kv::databases& all, std::string_view error, std::int64_t held_up = 0,
                   std::string_view wrapper = {}) {
  std::string reply;
  reply::append_error(reply, error);
  effect_log nothing{all};
  nothing.add_reply(reply);
  return {effects_entry({}, wrapper, nothing, held_up), true};
}

/// Returns what the reply to a script's command may take. A write may end there, so all replicas need the same bound.
std::size_t most_inner_reply_bytes(kv::databases& all) {
  return has_feature(all.context().level, feature::long_scripts) ? most_script_reply_bytes : kv::max_answer_bytes;
}

/// Executes a step that is no reply.
void apply_step(kv::databases& all, std::string_view step) {
  const auto content = step.substr(1);
  switch (step.front()) {
  case 'c': {
    const scoped_value has_room{all.shared().is_full, false};
    const scoped_value no_scripts{all.context().scripts, nullptr};
    const scoped_value counted_by_fork{all.context().reads, nullptr};
    std::string unused;
    static_cast<void>(execute(all, content, true, unused, most_inner_reply_bytes(all)));
    break;
  }
  case 's': all.scripts().add_source(content.substr(0, kv::digest_bytes), content.substr(kv::digest_bytes)); break;
  case 'e':
  case 'p':
    all.scripts().cache(
        content.substr(step_number_bytes, kv::digest_bytes), content.substr(step_number_bytes + kv::digest_bytes),
        step.front() == 'e' ? kv::source_origin::eval : kv::source_origin::script_load, kv::ordered_at(content));
    break;
  case 'm': all.scripts().mark_script_completed(content); break;
  case 'f': all.scripts().mark_function_completed(content); break;
  case 'l': all.scripts().add_library(content); break;
  case 'k':
  case 'u':
  case 'o': break;
  default: all.scripts().erase_library(content); break;
  }
}

/// Returns how many scripts the steps have; nothing if they are malformed. Appends the commands for MONITOR to `shown`,
/// and the steps that mark a script or function to `completed`.
std::optional<std::size_t> count_scripts(kv::command_reader steps, std::string& shown, std::string& completed) {
  std::size_t count = 0;
  char letter = 'r';
  while (const auto step = steps.next()) {
    letter = step->empty() ? '\0' : step->front();
    const bool is_known = std::string_view{"csepmfldrkuo"}.find(letter) != std::string_view::npos;
    const bool may_be_empty = letter == 'k' || letter == 'u';
    const auto head_bytes = letter == 'e' || letter == 'p' ? step_number_bytes + kv::digest_bytes
        : letter == 's'                                    ? kv::digest_bytes
                                                           : 1;
    if (!is_known || (!may_be_empty && step->size() <= head_bytes))
      return std::nullopt;
    if (letter == 'o')
      kv::append_argument(shown, step->substr(1));
    if (letter == 'm' || letter == 'f')
      kv::append_argument(completed, *step);
    count += letter == 'r' ? 1 : 0;
  }
  return steps.ended() && letter == 'r' ? std::optional{count} : std::nullopt;
}

/// With pieces, a script's reply may exceed the limit of other replies.
void write_script_reply(call& c, std::string_view reply) {
  if (has_feature(c.all.context().level, feature::long_scripts))
    c.reply.out() += reply;
  else
    c.reply.raw(reply);
}

bool is_budget_spent() {
  auto* budget = kv::fork_budget::active();
  return budget != nullptr && budget->is_spent();
}

class recording_runner final : public script_runner {
public:
  recording_runner(script_engine& engine, script_request& request) : engine_{engine}, request_{request} {}

  void run(call& c) override {
    const kv::fork_budget::enforcement in_engine{false};
    const auto reply = engine_.run(c, request_);
    if (is_budget_spent()) // No later command of a transaction may meet a value that was changed in part.
      throw fork_abandoned{};
    if (!request_.memory.take(2 * reply.size()))
      throw script_aborted{std::string{script_lacks_memory}, true};
    if (std::exchange(request_.is_refused, false) && reply.starts_with('-'))
      refusal = reply.substr(1, reply.size() - 3);
    request_.report.end_script(request_.effects);
    request_.effects.add_reply(reply);
    write_script_reply(c, reply);
  }

  void abort_at_leader(const std::string& error) override { throw script_aborted{error, true}; }

  std::string refusal; ///< The error of a script that was refused, and has not made a result of that.

private:
  script_engine& engine_;
  script_request& request_;
};

class repeating_runner final : public script_runner {
public:
  repeating_runner(kv::command_reader steps, kv::key_log* keys) : steps_{steps}, keys_{keys} {}

  /// Repeats the effects of the next script, and returns its reply.
  std::string_view next(kv::databases& all) {
    while (const auto step = steps_.next()) {
      if (step->front() == 'r')
        return step->substr(1);
      if (keys_ != nullptr && step->front() == 'k')
        keys_->note_read(step->substr(1));
      if (keys_ != nullptr && step->front() == 'u')
        keys_->note_other_reads();
      apply_step(all, *step);
    }
    return "-ERR the entry lacks the effects of this script\r\n";
  }

  void run(call& c) override { write_script_reply(c, next(c.all)); }

private:
  kv::command_reader steps_;
  kv::key_log* keys_;
};

} // namespace

void append_request(std::string& out, std::string_view user, script_wishes wishes) {
  kv::append_opcode(out, kv::opcode::request);
  kv::append_argument(out, user);
  append_wishes(out, wishes);
}

std::optional<script_denial> take_denial(std::string_view& answer) {
  if (!answer.starts_with(denial_mark))
    return std::nullopt;
  kv::command_reader parts{answer.substr(denial_mark.size())};
  const auto words = parts.next().value_or("");
  answer = parts.rest();
  for (const std::string_view reason : {"command", "key", "channel"})
    if (words.starts_with(reason))
      return script_denial{reason, words.substr(reason.size())};
  return std::nullopt;
}

bool is_failed_precondition(std::string_view answer) {
  return answer.starts_with('-') && answer.substr(1).starts_with(precondition_failed);
}

std::string_view effect_log::add(char letter, std::string_view content) {
  kv::append_length(steps_, content.size() + 1);
  steps_.append(1, letter).append(content);
  return std::string_view{steps_}.substr(steps_.size() - content.size() - 1);
}

// A write is recorded even if it fails, since failing may remove an expired key.
void effect_log::execute(const command& row, const call_header& header, command_words arguments, std::string& out) {
  auto with_limits = header;
  if (all_.context().limits != kv::encoding_limits{})
    with_limits.limits = all_.context().limits;
  if (TROUPE_MUTANT(effects_omit_pfcount) ? row.is_write() : !row.is_pure_read()) {
    auto recorded = with_limits;
    if (TROUPE_MUTANT(effects_get_other_seed) && header.seed)
      ++*recorded.seed;
    call_.clear();
    append_call(call_, recorded, arguments);
    add('c', call_);
  }
  const scoped_value has_room{all_.shared().is_full, false};
  const scoped_value in_script{all_.context().is_in_script, true};
  const auto before = out.size();
  try {
    const kv::fork_budget::enforcement in_command{true};
    commands::execute(all_, row, with_limits, arguments, true, out, most_inner_reply_bytes(all_));
  } catch (const fork_abandoned&) {
    out.resize(before);
    reply::append_error(out, script_exceeds_budget);
    all_.context().lacks_room = true;
  }
}

void effect_log::add_source(std::string_view digest, std::string_view source) {
  apply_step(all_, add('s', std::string{digest}.append(source)));
}

void effect_log::cache_source(std::string_view digest, std::string_view source, kv::source_origin origin,
                              std::uint64_t room) {
  std::string content;
  kv::append_ordered(content, room);
  apply_step(all_, add(origin == kv::source_origin::eval ? 'e' : 'p', content.append(digest).append(source)));
}

void effect_log::mark_script_completed(std::string_view digest) {
  apply_step(all_, add('m', digest));
}

void effect_log::mark_function_completed(std::string_view name) {
  apply_step(all_, add('f', name));
}

void effect_log::add_library(std::string_view row) {
  apply_step(all_, add('l', row));
}

void effect_log::erase_library(std::string_view name) {
  apply_step(all_, add('d', name));
}

void effect_log::note_denial(const script_denial& denied) {
  denial_.assign(denied.reason).append(denied.object);
}

std::string script_request::too_large() const {
  return "ERR the script's writes and reply exceed " + std::to_string(most_bytes) + " bytes"
      + (most_bytes == limits.bytes ? " (--max-proposal)" : "") + "; nothing was done";
}

// A SCRIPT LOAD in a transaction may bring the code for a later call.
bool has_first_call(const kv::script_catalog& own, script_engine& engine, std::string_view content) try {
  kv::command_reader parts{request_parts{content}.unwrapped()};
  const auto code = parts.code();
  const auto is_first = [&](const read_call& each) { return engine.is_first_call(each.arguments, own, nullptr); };
  if (code == kv::opcode::call) {
    const auto call = call_of(parts.rest());
    return call && is_first(*call);
  }
  const auto queued = code == kv::opcode::exec ? transaction_of(parts.rest()) : std::nullopt;
  return queued && std::ranges::any_of(queued->calls, [&](const read_call& each) {
           return is_first(each) || command_of(each.arguments).name == "script|load";
         });
} catch (const unknown_entry&) {
  return false;
}

evaluation evaluate_request(const effect_target& fork, script_engine& engine, std::string_view content,
                            std::int64_t microseconds, const evaluation_limits& limits) {
  const request_parts asked{content};
  const auto entry = asked.entry;
  if (!asked.user || (!is_wrapper(entry) && !starts_with_code(entry, kv::opcode::call)))
    return aborted(fork.all, "ERR command could not be decoded; nothing was done");
  if (limits.is_overdue) // Nothing has run, so the fork stays of use.
    return {aborted(fork.all, phrases::script_waited_too_long).content};
  const bool is_long_level = has_feature(fork.all.context().level, feature::long_scripts);
  const auto precondition = precondition_of(fork);
  script_request request{*asked.user, fork.users,           microseconds,
                         limits,      effect_log{fork.all}, {asked.wishes, limits.bytes}};
  request.accepts_repeats = asked.wishes.accepts_repeats;
  request.memory = script_memory{fork.all.context().memory_before};
  request.cache_bytes = fork.cache_bytes;
  request.most_bytes = is_long_level ? std::max(limits.bytes, limits.split_bytes) : limits.bytes;
  if (is_long_level && limits.mark != request_mark::impossible)
    request.limits.is_resent = limits.mark == request_mark::earlier;
  // The fork and the store will each hold what the script adds.
  auto& most_live_bytes = fork.all.context().most_live_bytes;
  const auto* account = fork.all.context().account;
  const scoped_value half_the_room{most_live_bytes,
                                   TROUPE_MUTANT(unbounded_script_growth) ? kv::apply_context::no_bound
                                       : account != nullptr               ? most_live_bytes - account->entry_room() / 2
                                                                          : most_live_bytes};
  // The store also keeps what the script changes or deletes. Without a guard, the room bounds those copies.
  std::optional<kv::fork_budget> budget;
  if (request.memory.has_gauge())
    budget.emplace(spare_copied_bytes).extend_by([&](std::uint64_t bytes) { return request.memory.take(bytes); });
  else if (account != nullptr)
    budget.emplace(account->entry_room() + spare_copied_bytes);
  recording_runner runner{engine, request};
  const scoped_value in_use{fork.all.context().scripts, &runner};
  const bool is_whole = has_feature(fork.all.context().level, feature::whole_transactions)
      && starts_with_code(asked.unwrapped(), kv::opcode::exec);
  const auto abort = [&](std::string_view error, bool is_limit = true) {
    const auto held_up = is_long_level ? time_held_up(request, false) : 0;
    if (!is_whole)
      return aborted(fork.all, error, held_up);
    return aborted(fork.all, std::string{is_limit ? transaction_discarded : ""}.append(error), held_up,
                   static_cast<char>(kv::opcode::exec) + without_commands(asked.unwrapped().substr(1)));
  };
  try {
    std::string answer;
    const auto changes_before = fork.all.shared().changes - fork.all.shared().expired_keys;
    fork.execute(entry, answer);
    if (fork.all.is_over_budget() || is_budget_spent())
      return abort(script_exceeds_budget);
    if (is_whole && fork.all.shared().is_full && !runner.refusal.empty())
      return abort(runner.refusal);
    // A refusal is no result, so the session must not store it.
    if (starts_with_code(entry, kv::opcode::once) && !runner.refusal.empty() && !request.has_written
        && fork.all.shared().changes - fork.all.shared().expired_keys == changes_before
        && !TROUPE_MUTANT(once_stores_refusal))
      throw script_aborted{std::string{answer.starts_with('*') ? transaction_discarded : ""} + runner.refusal};
    if (!request.memory.take(copies_of_effects * request.effects.steps().size()))
      throw script_aborted{std::string{script_lacks_memory}, true};
    // A call that has not reached its script is its own wrapper. Replicas refuse it as the fork did.
    const bool keeps_entry = is_wrapper(entry) || request.effects.steps().empty();
    const auto held_up = is_long_level ? time_held_up(request, true) : 0;
    evaluation result{effects_entry(precondition, keeps_entry ? entry : "", request.effects, held_up), false,
                      is_long_level};
    if (TROUPE_MUTANT(effects_omit_watched_keys) && starts_with_code(entry, kv::opcode::exec))
      result.content = effects_entry(precondition, without_watched_keys(entry), request.effects, held_up);
    if (result.content.size() > request.most_bytes)
      throw script_aborted{request.too_large(), true};
    if (fork.held_up != nullptr)
      *fork.held_up = held_up;
    return result;
  } catch (const script_aborted& why) {
    if (why.is_limit)
      engine.report_limit(request, why.error);
    return abort(why.error, why.is_limit);
  } catch (const fork_abandoned&) {
    return abort(script_exceeds_budget);
  } catch (const std::bad_alloc&) {
    return abort(script_lacks_memory);
  } catch (const unknown_entry&) {
    return aborted(fork.all, "ERR the leader does not know a command of this request; nothing was done");
  }
}

bool apply_effects(const effect_target& store, std::string_view content, std::string& out) {
  kv::command_reader parts{content};
  const auto precondition = parts.next();
  const auto denial = parts.next();
  const auto wrapper = parts.next();
  const auto held_up = take_time_held_up(parts);
  std::string shown;
  std::string completed;
  const auto scripts = wrapper ? count_scripts(parts, shown, completed) : std::nullopt;
  if (!scripts
      || (wrapper->empty() ? *scripts != 1 : !is_wrapper(*wrapper) && !starts_with_code(*wrapper, kv::opcode::call)))
    return false;
  const bool ends_watches = precondition->empty() && starts_with_code(*wrapper, kv::opcode::exec)
      && has_feature(store.all.context().level, feature::whole_transactions);
  if (precondition->empty()
      && ((!wrapper->empty() && !ends_watches) || !kv::command_reader{parts}.next()->starts_with('r')))
    return false;
  if (!precondition->empty() && *precondition != precondition_of(store)) {
    if (store.skipped_scripts != nullptr)
      ++*store.skipped_scripts;
    reply::append_error(out, precondition_failed);
    return true;
  }
  if (store.held_up != nullptr)
    *store.held_up = held_up;
  if (!completed.empty() && store.all.context().is_shard
      && has_feature(store.all.context().level, feature::long_scripts))
    kv::append_argument(out.append(completed_mark), completed);
  if (!shown.empty())
    kv::append_argument(out.append(shown_mark), shown);
  if (!denial->empty())
    kv::append_argument(out.append(denial_mark), *denial);
  // The leader has found that the effects fit.
  const scoped_value unbounded{store.all.context().most_live_bytes, kv::apply_context::no_bound};
  const scoped_value any_scratch{store.all.context().most_scratch_bytes, kv::apply_context::no_bound};
  repeating_runner runner{parts, store.keys};
  const scoped_value in_use{store.all.context().scripts, &runner};
  if (std::string unused; ends_watches)
    store.execute(*wrapper, unused);
  if (wrapper->empty() || ends_watches)
    out += runner.next(store.all);
  else
    store.execute(*wrapper, out);
  return true;
}

} // namespace troupe::commands
