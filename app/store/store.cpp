#include "app/store/store.hpp"
#include "app/store/short_entries.hpp"

#include "app/commands/growth.hpp"
#include "app/kv/fork_budget.hpp"
#include "app/protocol/reply.hpp"
#include "app/store/execute.hpp"
#include "app/store/memory_entry.hpp"
#include "app/store/prefetch.hpp"
#include "app/store/transaction.hpp"
#include "app/store/watching.hpp"
#include "messages/allocation_meter.hpp"
#include "messages/features.hpp"
#include "messages/mutant.hpp"
#include "messages/program_version.hpp"
#include "messages/unfinished_query.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace troupe::kv {

namespace {

constexpr std::string_view undecodable = "ERR command could not be decoded; nothing was done";

/// One that has nothing else to do may remove more keys than other entries, in about a millisecond.
constexpr std::uint64_t most_expired_by_tick = 2000;
constexpr std::uint64_t most_sessions_ended_by_entry = 20;
/// A tip that has copied so much ends anyway. So it need not finish its entry.
constexpr std::uint64_t most_copied_by_tip = std::uint64_t{16} << 20;

/// Extends that bound by the largest copy, if the process has memory to spare. So does `speculative_state`.
struct largest_copy_grant {
  bool operator()(std::uint64_t bytes) {
    const auto largest = allocation_meter::largest_bytes();
    if (largest > most_bytes && of.memory_before(shortage::caches) > 2 * largest)
      most_bytes = largest;
    granted_bytes += bytes;
    return granted_bytes <= most_bytes;
  }

  const store& of;
  std::uint64_t most_bytes = 0;
  std::uint64_t granted_bytes = 0;
};

/// Returns whether release 0.1 cannot read entries with this code.
bool is_new_form(opcode code) {
  return code == opcode::ask || (code >= opcode::call && code <= opcode::end_logins);
}

} // namespace

void store::set_options(const commands::replica_options& options, commands::event_listener notify_keys) {
  options_ = options;
  notify_keys_ = options.reports_changes ? std::move(notify_keys) : nullptr;
  keys_.set_node(options.node);
  all_.shared().meter.counts_frequency = options.counts_frequency;
}

void store::begin_entries() {
  if (std::exchange(was_forked_, false)) [[unlikely]]
    separate_from_forks();
  all_.context().limits = options_.encodings;
  all_.context().keys = notify_keys_ ? &keys_ : nullptr;
  all_.context().feed = listeners_.notify ? &feed_ : nullptr;
  all_.context().is_shard = listeners_.role == store_listeners::shard;
  all_.context().reads = reads_.get();
  all_.context().memory_before = &listeners_.memory_before;
  all_.context().is_tip = is_fork_;
  if (const auto& wanted = all_.shared().notes.reports(); all_.context().is_shard && listeners_.notify) {
    keys_.set_node(key_log::any_node);
    all_.context().keys = wanted.nodes.empty() ? nullptr : &keys_;
    all_.context().events = &events_;
  }
}

inline bool store::lacks_room() const {
  return account_->budget() <= 0 && !commands::can_make_room(all_, *account_, listeners_.role == store_listeners::shard);
}

std::int64_t store::growth_of_entry() const {
  return live_bytes_before_ ? static_cast<std::int64_t>(all_.live_bytes() - *live_bytes_before_) : 0;
}

// An entry makes up only for its own growth. So a write that was refused evicts nothing.
// Within a quarter of the margin the choice is left to the leader, which goes by use.
// An entry loses its own keys only if half the margin was gone before it. That bounds a key that keeps growing.
void store::evict_for_entry() {
  const auto growth = growth_of_entry();
  if (growth > room_request_.bytes / 2) // This is the write that has waited, or one that has taken its room.
    room_request_ = {};
  const auto quarter = account_->limits.margin / 4;
  const auto excess = growth - account_->budget() - quarter;
  if (growth > 0 && excess > 0)
    commands::evict_for_entry(all_, account_->limits, static_cast<std::uint64_t>(std::min(growth, excess)),
                              account_->budget() > -2 * quarter);
}

inline void store::open_account(feature_level level) {
  auto& context = all_.context();
  context.lacks_room = false;
  if (!account_->is_set) {
    live_bytes_before_.reset();
    context.account = nullptr;
    context.most_live_bytes = context.most_scratch_bytes = apply_context::no_bound;
    return;
  }
  live_bytes_before_ = all_.live_bytes();
  session_bytes_before_ = state_.sessions.bytes();
  context.account = account_;
  context.most_live_bytes = *live_bytes_before_ + account_->entry_room();
  context.most_scratch_bytes = has_feature(level, feature::bounded_trials)
      ? commands::most_scratch_bytes(*account_)
      : apply_context::no_bound;
  room_before_ = account_->budget();
  all_.shared().is_full = lacks_room();
}

inline void store::settle_account() {
  if (live_bytes_before_ && !TROUPE_MUTANT(N1))
    account_->growth += static_cast<std::int64_t>(all_.live_bytes() - *live_bytes_before_);
  if (live_bytes_before_)
    account_->session_growth += static_cast<std::int64_t>(state_.sessions.bytes() - session_bytes_before_);
  live_bytes_before_.reset();
  if (account_->is_set)
    all_.shared().is_full = lacks_room();
  if (const auto reserve = account_->limits.reserve; reserve > 0) [[unlikely]] {
    const auto step = [reserve](std::int64_t room) {
      return room <= 0 ? -1 : room / std::max<std::int64_t>(reserve / 4, 1);
    };
    if (step(room_before_) != step(account_->budget()) || (room_before_ < reserve) != (account_->budget() < reserve))
      changed_account_ = *account_;
  } else if (const auto room = account_->budget(); room < room_before_ && (room ^ room_before_) > room) [[unlikely]] {
    if (account_->is_set && room > account_->limits.limit / 256) // The highest bit of the room is gone.
      changed_account_ = *account_;
  }
}

inline void store::begin_entry(const command& entry) {
  open_account(entry.level);
  all_.begin_entry(entry.index.value(), all_.clock().at(entry.leader_time));
  all_.context().level = entry.level;
  all_.context().is_awaited = entry.is_awaited;
  all_.context().is_kept_for_retry = entry.is_kept_for_retry;
  state_.waiting.begin_entry(all_);
  state_.uploads.begin_entry(all_.clock().now);
  state_.sessions.expire(all_.clock().now, most_sessions_ended_by_entry);
}

// No lease could be renewed behind a long script, so all of them get its time back.
inline void store::end_entry() {
  if (account_->limits.policy != 0) [[unlikely]]
    evict_for_entry();
  state_.waiting.serve(all_);
  if (held_up_ != 0) [[unlikely]] {
    const auto step = -std::exchange(held_up_, 0);
    state_.waiting.set_time_back(step);
    state_.uploads.set_time_back(step);
    all_.shared().channels.set_time_back(step);
  }
  settle_account();
}

std::size_t store::apply(std::span<const command> commands, answer_list& answers) {
  std::size_t applied = 0;
  const allocation_meter allocated;
  largest_copy_grant grant{*this};
  std::optional<fork_budget> budget;
  if (is_fork_ && account_->is_set) [[unlikely]] {
    budget.emplace(most_copied_by_tip).extend_by(std::ref(grant));
    budget->allow_slices();
  }
  begin_entries();
  while (applied < commands.size() && !answers.is_full() && !allocated.is_portion_full()) {
    if (applied % trie_prefetch::most_keys == 0 && applied + 1 < commands.size()) // One lookup overlaps with none.
      prefetch(commands.subspan(applied));
    const auto& next = commands[applied++];
    begin_entry(next);
    auto content = std::string_view{next.content};
    const auto by = commands::take_author(content);
    if (by)
      forget_old_changes();
    if (by && all_.context().keys != nullptr)
      keys_.begin(by->home.node, {by->client, by->command, by->home.start});
    execute(content, true, answers.bytes);
    if (all_.context().keys != nullptr)
      keys_.end();
    if (by)
      all_.use_new_forms();
    end_entry();
    answers.end_answer();
  }
  end_entries();
  return applied;
}

void store::set_time_back(const command& at, std::int64_t offset) {
  begin_entries();
  forget_old_changes();
  all_.use_new_forms();
  if (!TROUPE_MUTANT(T2))
    begin_entry(at);
  all_.expire(most_expired_by_tick);
  state_.waiting.serve(all_);
  if (const auto next = all_.next_deadline(); next == 0 || next >= all_.clock().now) {
    const auto step = all_.set_time_back(at.leader_time, offset);
    state_.waiting.set_time_back(step);
    state_.uploads.set_time_back(step);
    state_.sessions.set_time_back(all_.clock().now);
    backups_.set_time_back(step);
    room_request_ = {}; // A write that still waits repeats it.
  }
  settle_account();
  end_entries();
}

bool store::needs_evaluation(std::string_view content) const {
  const auto at = content.starts_with(commands::code_of_signed) ? commands::author_bytes : 0;
  return at < content.size() && content[at] == static_cast<char>(opcode::request);
}

store_state store_state::fork(fork_kind of_kind) {
  return {all.fork(of_kind),
          TROUPE_MUTANT(V2) ? commands::waiting_clients{} : waiting,
          users,
          uploads.fork(),
          sessions.fork(of_kind),
          account};
}

// A trial fork becomes a lasting one when its origin begins a new generation.
void store::separate_from_forks() {
  if (const bool has_forks = reads_.use_count() > 1; has_forks) {
    static_cast<void>(all_.fork(fork_kind::lasting));
    static_cast<void>(state_.sessions.fork(fork_kind::lasting));
  }
}

std::unique_ptr<state_machine> store::fork() {
  auto made = std::make_unique<store>(store_listeners{{}, false, listeners_.scripts, listeners_.role, listeners_.memory_before});
  made->options_.script_cache_bytes = options_.script_cache_bytes;
  made->state_ = state_.fork(TROUPE_MUTANT(V1) ? fork_kind::lasting : fork_kind::trial);
  was_forked_ = true;
  made->is_fork_ = true;
  made->reads_ = reads_;
  return made;
}

// The steps around the request are those of `apply`, so that the fork and the replicas stay equal.
evaluation store::evaluate(const command& request, const evaluation_limits& limits) {
  if (!listeners_.scripts)
    return {std::string{request.content}, true};
  auto content = request.content;
  const auto author = request.content.substr(0, commands::take_author(content) ? commands::author_bytes : 0);
  if (request.level >= feature::long_scripts && limits.mark == request_mark::missing && !limits.is_overdue
      && commands::has_first_call(all_.scripts(), *listeners_.scripts, content.substr(1)))
    return {.content = {}, .wants_mark = true};
  begin_entries();
  begin_entry(request);
  all_.context().is_awaited = true; // Scripts need the replies of their reads.
  forget_old_changes();
  all_.use_new_forms();
  const auto microseconds = std::max(request.leader_time - all_.clock().offset, 1000 * all_.clock().now);
  auto left = limits;
  left.bytes -= std::min(left.bytes, author.size());
  auto result =
      commands::evaluate_request(as_effect_target(), *listeners_.scripts, content.substr(1), microseconds, left);
  result.content.insert(0, author);
  if (!result.has_spoiled_fork)
    end_entry();
  end_entries();
  return result;
}

commands::effect_target store::as_effect_target() {
  return {all_,
          state_.users,
          state_.state_hash(),
          [this](std::string_view entry, std::string& out) { execute(entry, true, out); },
          all_.context().keys,
          &held_up_,
          options_.script_cache_bytes,
          &skipped_scripts_};
}

void store::end_entries() {
  account_ = &state_.account;
  all_.context().account = nullptr;
  all_.context().most_live_bytes = all_.context().most_scratch_bytes = apply_context::no_bound;
  all_.context().feed = nullptr;
  all_.context().events = nullptr;
  all_.context().keys = nullptr;
  if (!reads_->of_tip.empty() && !is_fork_) [[unlikely]]
    for (const auto each : std::exchange(reads_->of_tip, {}))
      all_.note_use(each);
  if (!backups_.is_empty())
    backups_.drop_idle(all_.clock().now);
  report_events(false);
}

void store::prefetch(std::span<const command> next) const {
  trie_prefetch keys;
  for (const auto& each : next.first(std::min(next.size(), trie_prefetch::most_keys)))
    commands::add_likely_key(keys, all_, each.content);
  keys.run();
}

void store::prefetch_queries(std::span<const std::string_view> contents) const {
  trie_prefetch keys;
  for (const auto each : contents)
    commands::add_likely_key(keys, all_, each);
  keys.run();
}

state_size store::measure_state() const {
  state_size size;
  size.bytes = all_.live_bytes();
  for (unsigned number = 0; number < databases::count; ++number)
    size.keys += all_.at(number).size();
  return size;
}

void store::add_statistics(commands::store_statistics& to) {
  const auto& shared = all_.shared();
  const auto& catalog = all_.scripts();
  for (unsigned number = 0; number < databases::count; ++number) {
    to.keys.at(number) += all_.at(number).size();
    to.expiring.at(number) += all_.at(number).expiring();
    to.deadline_sums.at(number) +=
        static_cast<double>(all_.at(number).mean_deadline()) * static_cast<double>(all_.at(number).expiring());
  }
  to.evicted_keys += std::exchange(all_.shared().evicted_keys, 0);
  to.skipped_scripts += std::exchange(skipped_scripts_, 0);
  to.hits += std::exchange(reads_->hits, 0);
  to.misses += std::exchange(reads_->misses, 0);
  if (listeners_.role != store_listeners::shard)
    to.read_samples = reads_->samples;
  reads_->samples.clear();
  to.expired_keys += shared.expired_keys - std::min(shared.expired_keys, reported_expired_);
  reported_expired_ = shared.expired_keys;
  to.changes += shared.changes;
  to.has_new_forms = to.has_new_forms || all_.has_new_forms();
  to.last_backup = std::max(to.last_backup, shared.notes.last_backup());
  to.is_importing = to.is_importing || shared.notes.is_importing();
  to.watched_keys += shared.watches.size();
  to.blocking_keys += state_.waiting.blocking_keys();
  to.group_blocking_keys += state_.waiting.group_blocking_keys();
  to.session_bytes += state_.sessions.bytes();
  to.script_bytes += catalog.source_bytes() + catalog.library_bytes();
  to.scripts += catalog.source_count();
  to.functions += catalog.function_count();
  to.libraries += catalog.library_count();
  to.live_bytes += all_.live_bytes();
  if (room_request_.bytes != 0 && all_.clock().now < room_request_.until)
    to.room_requests.push_back(room_request_);
  if (std::exchange(has_abandoned_snapshot_, false))
    to.has_abandoned_snapshot = true;
  to.is_saving = to.is_saving || is_saving();
  if (listeners_.role == store_listeners::shard)
    return;
  to.accounts.push_back(state_.account);
  to.replicas.push_back({0, state_.account.growth, last_index(), static_cast<std::int64_t>(all_.live_bytes())});
}

void store::report_new_state() {
  all_.shared().meter.counts_frequency = options_.counts_frequency;
  if (listeners_.role == store_listeners::shard) // Its keys have expired at another node, or before this start.
    reported_expired_ = all_.shared().expired_keys;
  if (listeners_.notify && !is_reloading_)
    feed_.items.emplace_back(message_feed::gap{});
  if (notify_keys_)
    keys_.note_whole_change();
  report_events(true);
}

void store::add_shard_reports(commands::replica_events& to) {
  using commands::record_kind;
  const auto changes = keys_.take();
  for (const auto node : all_.shared().notes.reports().nodes)
    if (auto content = commands::encode_changes(changes, node); !content.empty())
      to.emplace_back(commands::shard_reported{node, record_kind::keys, std::move(content)});
  if (auto content = std::exchange(events_, {}); content.size() > shard_reports::most_bytes)
    to.emplace_back(commands::shard_reported{0, record_kind::lost_events});
  else if (!content.empty())
    to.emplace_back(commands::shard_reported{0, record_kind::events, std::move(content)});
}

void store::report_events(bool is_new_state) {
  if (!keys_.empty() && notify_keys_) [[unlikely]]
    notify_keys_({commands::keys_changed{std::make_shared<const commands::key_changes>(keys_.take())}});
  if (!listeners_.notify)
    return;
  commands::replica_events events;
  if (const commands::marks_changed marks{all_.shared().is_full, all_.has_new_forms()}; marks != reported_marks_)
    events.emplace_back(reported_marks_ = marks);
  if (std::exchange(reported_users_, state_.users->version()) != state_.users->version())
    events.emplace_back(commands::users_changed{state_.users});
  if (is_new_state)
    events.emplace_back(commands::state_replaced{});
  if (auto waiters = state_.waiting.take_changed(); !waiters.empty())
    events.emplace_back(commands::waiters_changed{std::move(waiters)});
  const auto due = state_.next_due();
  if (due != reported_due_ && (reported_due_ <= all_.clock().now || (due != 0 && due < reported_due_)))
    events.emplace_back(commands::entry_due{reported_due_ = due});
  if (auto& channels = all_.shared().channels; channels.take_settings_changed() || (is_new_state && !is_reloading_))
    events.emplace_back(commands::settings_changed{channels.settings(),
                                                   all_.clock().steady_now() << 16 | (all_.clock().index & 0xffff)});
  if (!feed_.items.empty())
    events.emplace_back(commands::messages_published{std::make_shared<const message_feed>(std::exchange(feed_, {}))});
  const commands::scripts_changed counts{all_.scripts().library_count(), all_.scripts().function_count()};
  const auto scripts = listeners_.role == store_listeners::root ? all_.scripts().state_hash() : counts.libraries << 32 | counts.functions;
  if (std::exchange(reported_scripts_, scripts) != scripts)
    events.emplace_back(counts);
  if (changed_account_)
    events.emplace_back(commands::account_changed{*std::exchange(changed_account_, std::nullopt)});
  if (!keys_.empty() || !events_.empty()) [[unlikely]]
    add_shard_reports(events);
  if (!events.empty())
    listeners_.notify(events);
}

std::int64_t store_state::next_due() const {
  std::int64_t next = 0;
  for (const auto due : {all.next_deadline(), waiting.next_due(), uploads.next_due(), sessions.next_due(),
                         all.shared().channels.next_due()})
    if (due != 0 && (next == 0 || due < next))
      next = due;
  return next;
}

void store::query(std::string_view content, answer_list& answers) try {
  const auto before = answers.bytes.size();
  const auto shared_before = answers.shared.size();
  all_.context().sharing = listeners_.shares_values ? &answers : nullptr;
  all_.context().reads = reads_.get();
  all_.context().memory_before = &listeners_.memory_before;
  all_.context().promised_level = listeners_.promised ? listeners_.promised->get() : 1;
  execute(content, false, answers.bytes);
  all_.context().sharing = nullptr;
  if (answers.bytes[before] == '-' || answers.bytes[before] == '?') // It has taken the place of a reply that was begun.
    answers.shared.resize(shared_before);
  answers.end_answer();
} catch (...) {
  throw unfinished_query{current_exception_text()};
}

void store::execute(std::string_view content, bool is_entry, std::string& out) try {
  auto arguments = command_reader{content};
  const auto code = arguments.code();
  if (!code && !content.empty() && content.front() != commands::code_of_signed)
    throw commands::unknown_entry{"the code " + std::to_string(static_cast<unsigned char>(content.front()))};
  const auto before = out.size();
  const bool is_new = is_entry && code && is_new_form(*code);
  if (is_new)
    forget_old_changes();
  if (!code || !execute(*code, arguments, is_entry, out))
    return reply::append_error(out, undecodable);
  if (is_new)
    all_.use_new_forms();
  if (!is_entry && out[before] == '?' && std::string_view{out}.substr(before) == commands::ask_through_log)
    out += content;
} catch (const commands::unknown_entry& unknown) {
  if (is_entry)
    throw commands::unknown_entry{"entry " + std::to_string(all_.clock().index) + " has " + unknown.what()
                                  + ", which this release does not know; start the node with a newer release"};
  reply::append_error(out, std::string{"ERR this node does not know "} + unknown.what() + "; nothing was done");
}

/// Returns false, and changes nothing, if the arguments are malformed.
bool store::execute(opcode code, command_reader& arguments, bool is_entry, std::string& out) {
  switch (code) {
  case opcode::call:
  case opcode::ask: return commands::execute(all_, arguments.rest(), is_entry, out);
  case opcode::watch: return watch(arguments, is_entry, out);
  case opcode::reload: return reload(arguments, is_entry, out);
  case opcode::users:
    if (is_entry || !confirmations_.note(arguments.rest()))
      return users::answer_query(*state_.users, arguments.rest(), is_entry, out);
    out += users::all_confirmed;
    return true;
  case opcode::script_code:
    if (listeners_.role != store_listeners::root)
      return false;
    commands::find_script_code(all_.scripts(), arguments.next().value_or(""), out);
    if (is_entry && all_.context().level >= feature::long_scripts && !arguments.ended()) {
      forget_old_changes();
      all_.use_new_forms();
      commands::note_completions(all_.scripts(), arguments.rest());
      out += reply::ok;
    }
    return true;
  case opcode::eviction: {
    const auto argument = arguments.next();
    return !is_entry && argument && arguments.ended() && sampler_.answer(all_, *argument, out);
  }
  case opcode::backup:
    if (is_entry)
      return false;
    all_.begin_query(0);
    all_.context().is_shard = listeners_.role == store_listeners::shard;
    return backups_.answer(arguments.rest(), all_, *state_.users, out);
  default:
    return is_new_form(code) ? is_entry && change(code, arguments, out)
                             : commands::execute_short_entry(all_, code, arguments, is_entry, out);
  }
}

/// What only entries do, beside single commands.
bool store::change(opcode code, command_reader& arguments, std::string& out) {
  switch (code) {
  case opcode::exec: return commands::execute_transaction(all_, arguments.rest(), out);
  case opcode::wait: return state_.waiting.wait(all_, arguments.rest(), out);
  case opcode::end_wait: return state_.waiting.end(all_, arguments.rest(), out);
  case opcode::piece: return state_.uploads.take_piece(all_, arguments.rest(), out);
  case opcode::uploaded_call: return state_.uploads.execute_call(all_, arguments.rest(), out);
  case opcode::once: return state_.sessions.execute(all_, arguments.rest(), out);
  case opcode::request: reply::append_error(out, commands::not_evaluated); return true;
  case opcode::effects: all_.use_new_forms(); return commands::apply_effects(as_effect_target(), arguments.rest(), out);
  case opcode::subscriptions:
    if (!all_.shared().channels.apply(arguments.rest(), all_.clock().now, all_.context().feed, all_.context().level))
      return false;
    out += reply::ok;
    return true;
  case opcode::evict: {
    const auto argument = arguments.next();
    return argument && arguments.ended()
        && commands::apply_evict_entry(all_, account_->limits, account_->budget() - growth_of_entry(), *argument, out);
  }
  case opcode::want_room: {
    const auto argument = arguments.next();
    return argument && arguments.ended() && commands::apply_want_room(all_, *argument, room_request_, out);
  }
  case opcode::reports: {
    const auto argument = arguments.next();
    return argument && arguments.ended() && commands::apply_reports_entry(all_.shared().notes, *argument, out);
  }
  case opcode::backup_done:
    if (!arguments.ended())
      return false;
    if (all_.shared().notes.is_importing()) {
      reply::append_error(out, import_refuses_writes);
      return true;
    }
    all_.shared().notes.set_last_backup(all_.clock().now);
    out += reply::ok;
    return true;
  case opcode::set_user:
  case opcode::delete_users: return users::carry_out(state_.users, code, arguments.rest(), all_.context().level, out);
  case opcode::end_logins:
    return has_feature(all_.context().level, feature::user_kills)
        && users::carry_out(state_.users, code, arguments.rest(), all_.context().level, out);
  case opcode::tick:
    if (!arguments.ended())
      return false;
    all_.expire(most_expired_by_tick);
    state_.sessions.expire(all_.clock().now, most_expired_by_tick);
    all_.shared().channels.sweep();
    reported_due_ = -1; // Whoever has sent the tick waits for the next deadline.
    out += reply::ok;
    return true;
  case opcode::memory: {
    const auto argument = arguments.next();
    if (!argument || !arguments.ended() || !commands::apply_memory_entry(all_, *account_, *argument))
      return false;
    out += reply::ok;
    return true;
  }
  default: return false;
  }
}

void store::forget_old_changes() {
  if (!all_.has_new_forms())
    all_.forget_changes();
}

/// What is changed from now on must be known to all replicas, those that begin with a snapshot, too. Old ones do not
/// tell it, so an entry has to see to it that there will be no more of them.
bool store::watch(command_reader& arguments, bool is_entry, std::string& out) {
  if (!arguments.ended() && !(is_entry && commands::change_watches(all_, arguments)))
    return false;
  if (is_entry) {
    forget_old_changes();
    all_.use_new_forms();
  }
  if (all_.has_new_forms())
    reply::append_integer(out, static_cast<std::int64_t>(all_.clock().index));
  else
    out += commands::ask_through_log;
  return true;
}

/// DEBUG RELOAD. Old snapshots tell less than the state knows: they must be over, as for `watch`.
bool store::reload(command_reader& arguments, bool is_entry, std::string& out) {
  if (!arguments.ended())
    return false;
  if (is_entry) {
    forget_old_changes();
    all_.use_new_forms();
  }
  if (!all_.has_new_forms()) {
    out += commands::ask_through_log;
    return true;
  }
  auto* const keys = all_.context().keys;
  auto* const feed = all_.context().feed;
  if (!is_fork_) {
    report_events(false); // The new state does not know that settings have changed.
    is_reloading_ = true;
    load(*save());
    is_reloading_ = false;
  }
  all_.context().feed = feed;
  all_.context().keys = keys;
  out += reply::ok;
  return true;
}

} // namespace troupe::kv
