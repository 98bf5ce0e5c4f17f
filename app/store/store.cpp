#include "app/store/store.hpp"

#include "app/commands/call.hpp"
#include "app/store/machine.hpp"
#include "app/store/prefetch.hpp"
#include "app/commands/strings/shared_values.hpp"
#include "app/store/transaction.hpp"
#include "app/protocol/integer.hpp"
#include "app/protocol/reply.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <iterator>
#include <limits>
#include <optional>
#include <utility>

namespace troupe::kv {

namespace {

constexpr std::string_view undecodable = "ERR command could not be decoded; nothing was done";
constexpr std::string_view not_an_integer = "ERR value is not an integer or out of range";
constexpr std::string_view would_overflow = "ERR increment or decrement would overflow";
constexpr std::string_view answer_too_long = "ERR reply would exceed the limit of 48 MiB; ask for fewer keys";

/// One that has nothing else to do may remove more keys than other entries, in about a millisecond.
constexpr std::uint64_t most_expired_by_tick = 2000;

/// Exactly `N` arguments and nothing behind them.
template <std::size_t N>
std::optional<std::array<std::string_view, N>> exactly(command_reader& arguments) {
  std::array<std::string_view, N> all;
  for (auto& one : all) {
    const auto argument = arguments.next();
    if (!argument)
      return std::nullopt;
    one = *argument;
  }
  if (!arguments.ended())
    return std::nullopt;
  return all;
}

/// Walks all arguments ahead of any change: a command that is damaged near its end must not be half carried out.
std::optional<std::size_t> count(command_reader arguments) {
  std::size_t n = 0;
  while (arguments.next())
    ++n;
  return arguments.ended() ? std::optional{n} : std::nullopt;
}

bool sum_overflows(std::int64_t a, std::int64_t b) {
  return b > 0 ? a > std::numeric_limits<std::int64_t>::max() - b : a < std::numeric_limits<std::int64_t>::min() - b;
}

} // namespace

std::size_t store::apply(std::span<const command> commands, answer_list& answers) {
  std::size_t applied = 0;
  if (listeners_.figures)
    all_.clock().limits = listeners_.figures->limits();
  const auto notes_changes = listeners_.tell && listeners_.figures && listeners_.figures->are_changes_wanted();
  all_.clock().notes_changes = notes_changes;
  all_.clock().has_changed_whole = false;
  all_.clock().dropped = listeners_.tell ? &dropped_ : nullptr;
  while (applied < commands.size() && !answers.is_full()) {
    if (applied % trie_prefetch::most_keys == 0)
      prefetch(commands.subspan(applied));
    const auto& next = commands[applied++];
    all_.begin_entry(next.index.value(), next.leader_time / 1000);
    state_.waiting.begin_entry(all_);
    state_.uploads.begin_entry(all_.clock().now);
    if (notes_changes)
      note_changes({});
    auto content = std::string_view{next.content};
    const auto by = commands::take_author(content);
    if (by)
      forget_old_changes();
    carry_out(content, true, answers.bytes);
    if (by)
      note_new_form();
    state_.waiting.serve(all_);
    if (notes_changes)
      note_changes(by);
    answers.end_answer();
  }
  all_.clock().dropped = nullptr;
  if (listeners_.figures)
    listeners_.figures->note(all_, state_.uploads.bytes());
  if (!backups_.is_empty())
    backups_.drop_idle(all_.clock().now);
  tell_news(false);
  return applied;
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

void store::note_changes(const std::optional<commands::author>& by) {
  auto& clock = all_.clock();
  const auto is_whole = std::exchange(clock.has_changed_whole, false);
  if (clock.changed_keys.empty() && !is_whole)
    return;
  changes_.steps.push_back({clock.index, by, clock.changed_keys.size(), is_whole});
  std::move(clock.changed_keys.begin(), clock.changed_keys.end(), std::back_inserter(changes_.keys));
  clock.changed_keys.clear();
}

void store::tell_new_state() {
  if (listeners_.figures)
    listeners_.figures->note(all_, state_.uploads.bytes());
  if (listeners_.releases && all_.has_new_forms())
    listeners_.releases->note_all_new();
  tell_news(true);
}

void store::tell_news(bool is_new_state) {
  if (!listeners_.tell)
    return;
  auto news = commands::waiting_news{state_.waiting.take_changed(), is_new_state, {}, {}};
  news.dropped = dropped_.take();
  if (!changes_.steps.empty())
    news.keys = std::make_shared<const commands::key_changes>(std::exchange(changes_, {}));
  if (std::exchange(told_users_, state_.users->version()) != state_.users->version())
    news.users = state_.users;
  const auto due = state_.next_due();
  if (due != told_due_ && (told_due_ <= all_.clock().now || (due != 0 && due < told_due_)))
    news.due = told_due_ = due;
  if (!news.is_empty())
    listeners_.tell(news);
}

std::int64_t store_state::next_due() const {
  std::int64_t next = 0;
  for (const auto due : {all.next_deadline(), waiting.next_due(), uploads.next_due()})
    if (due != 0 && (next == 0 || due < next))
      next = due;
  return next;
}

void store::query(std::string_view content, answer_list& answers) {
  const auto before = answers.bytes.size();
  const auto shared_before = answers.shared.size();
  all_.clock().sharing = listeners_.shares_values ? &answers : nullptr;
  carry_out(content, false, answers.bytes);
  all_.clock().sharing = nullptr;
  if (answers.bytes[before] == '-' || answers.bytes[before] == '?') // It has taken the place of a reply that was begun.
    answers.shared.resize(shared_before);
  answers.end_answer();
}

void store::carry_out(std::string_view content, bool may_write, std::string& out) {
  auto arguments = command_reader{content};
  const auto code = arguments.code();
  const auto before = out.size();
  bool is_understood = false;
  const bool is_new =
      code == opcode::call || code == opcode::ask || (code >= opcode::exec && code <= opcode::uploaded_call);
  if (may_write && is_new)
    forget_old_changes();
  if (code == opcode::call || code == opcode::ask) {
    is_understood = commands::carry_out(all_, arguments.rest(), may_write, out);
  } else if (is_new) {
    is_understood = may_write && change(*code, arguments, out);
  } else if (code) {
    if (!may_write)
      all_.begin_query(0);
    try {
      is_understood =
          is_read(*code) ? read(*code, arguments, may_write, out) : may_write && write(*code, arguments, out);
    } catch (const commands::refused& why) {
      out.resize(before);
      reply::append_error(out, why.text);
      if (may_write || !all_.is_in_doubt())
        return;
      out.resize(before); // Perhaps the key is gone, and with it the mistake.
      out.append(commands::ask_through_log).append(content);
      return;
    }
  }
  if (!is_understood)
    return reply::append_error(out, undecodable);
  if (may_write && is_new)
    note_new_form();
  if (!may_write && out[before] == '?' && std::string_view{out}.substr(before) == commands::ask_through_log)
    out += content;
}

/// What only entries do, beside single commands.
bool store::change(opcode code, command_reader& arguments, std::string& out) {
  switch (code) {
  case opcode::exec: return commands::carry_out_transaction(all_, arguments.rest(), out);
  case opcode::wait: return state_.waiting.wait(all_, arguments.rest(), out);
  case opcode::end_wait: return state_.waiting.end(all_, arguments.rest(), out);
  case opcode::piece: return state_.uploads.take_piece(all_, arguments.rest(), out);
  case opcode::uploaded_call: return state_.uploads.carry_out_call(all_, arguments.rest(), out);
  case opcode::set_user:
  case opcode::delete_users: return users::carry_out(state_.users, code, arguments.rest(), out);
  case opcode::tick:
    if (!arguments.ended())
      return false;
    all_.expire(most_expired_by_tick);
    out += reply::ok;
    return true;
  case opcode::memory: {
    const auto state = exactly<1>(arguments);
    if (!state || (*state)[0].size() != 1)
      return false;
    all_.clock().is_full = (*state)[0][0] != 0;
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

void store::note_new_form() {
  all_.use_new_forms();
  if (listeners_.releases)
    listeners_.releases->note_all_new();
}

/// The string that a key of database 0 stands for.
const record* store::string(std::string_view key) const {
  const auto* found = values().find(key);
  if (found != nullptr && found->what() != kind::string)
    throw commands::refused{std::string{commands::wrong_type}};
  return found;
}

std::optional<std::string_view> store::value(std::string_view key) const {
  const auto* found = string(key);
  return found != nullptr ? std::optional{found->value()} : std::nullopt;
}

bool store::write(opcode code, command_reader& arguments, std::string& out) {
  if (all_.clock().is_full && code != opcode::del)
    throw commands::refused{std::string{commands::out_of_memory}};
  switch (code) {
  case opcode::set: return set(arguments, out);
  case opcode::set_nx: return set_nx(arguments, out);
  case opcode::get_set: return get_set(arguments, out);
  case opcode::del: return del(arguments, out);
  case opcode::add: return add(arguments, out);
  case opcode::append: return append(arguments, out);
  case opcode::mset: return mset(arguments, out);
  default: return false;
  }
}

bool store::read(opcode code, command_reader& arguments, bool is_entry, std::string& out) {
  switch (code) {
  case opcode::exists: return exists(arguments, out);
  case opcode::mget: return mget(arguments, out);
  case opcode::dbsize:
    if (!arguments.ended())
      return false;
    reply::append_integer(out, static_cast<std::int64_t>(values().size()));
    return true;
  case opcode::get: return get(arguments, is_entry, out);
  case opcode::watch: return watch(arguments, is_entry, out);
  case opcode::reload: return reload(arguments, is_entry, out);
  case opcode::backup: return !is_entry && backups_.answer(arguments.rest(), all_, *state_.users, out);
  case opcode::users: return users::carry_out(state_.users, code, arguments.rest(), out);
  case opcode::strlen:
  case opcode::type: {
    const auto key = exactly<1>(arguments);
    if (!key)
      return false;
    if (code == opcode::strlen)
      reply::append_integer(out, static_cast<std::int64_t>(value((*key)[0]).value_or("").size()));
    else
      reply::append_status(out, commands::type_of(values().find((*key)[0])));
    return true;
  }
  default: return false;
  }
}

bool store::get(command_reader& arguments, bool is_entry, std::string& out) {
  const auto key = arguments.next();
  if (!key)
    return false;
  if (!arguments.ended()) {
    const auto time = exactly<1>(arguments);
    if (!time || (*time)[0].size() != 8)
      return false;
    if (!is_entry)
      all_.begin_query(static_cast<std::int64_t>(ordered_at((*time)[0])));
  }
  const auto before = out.size();
  if (const auto* found = string(*key); found == nullptr)
    out += reply::null;
  else if (commands::is_shared(all_.clock(), *found))
    commands::append_shared(*all_.clock().sharing, *found);
  else
    reply::append_bulk(out, found->value());
  if (all_.is_in_doubt()) {
    out.resize(before);
    out += commands::ask_through_log;
  }
  return true;
}

/// What is changed from now on must be known to all replicas, those that begin with a snapshot, too. Old ones do not
/// tell it, so an entry has to see to it that there will be no more of them.
bool store::watch(command_reader& arguments, bool is_entry, std::string& out) {
  if (!arguments.ended())
    return false;
  if (is_entry) {
    forget_old_changes();
    note_new_form();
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
    note_new_form();
  }
  if (!all_.has_new_forms()) {
    out += commands::ask_through_log;
    return true;
  }
  const auto notes_changes = all_.clock().notes_changes;
  load(*save());
  all_.clock().notes_changes = notes_changes;
  out += reply::ok;
  return true;
}

bool store::set(command_reader& arguments, std::string& out) {
  const auto key = arguments.next();
  const auto value = arguments.next();
  if (!key || !value)
    return false;
  std::uint8_t flags = 0;
  if (!arguments.ended()) {
    const auto given = arguments.next();
    if (!given || given->size() != 1 || !arguments.ended())
      return false;
    flags = static_cast<std::uint8_t>(given->front());
  }
  const bool is_there = flags != 0 && values().find(*key) != nullptr;
  const auto allowed = !((flags & set_if_absent) && is_there) && !((flags & set_if_present) && !is_there);
  if (flags & set_and_get)
    append_value(out, this->value(*key));
  else
    out += allowed ? reply::ok : reply::null;
  if (allowed)
    values().put(*key, *value);
  return true;
}

bool store::set_nx(command_reader& arguments, std::string& out) {
  const auto both = exactly<2>(arguments);
  if (!both)
    return false;
  const auto absent = values().find((*both)[0]) == nullptr;
  if (absent)
    values().put((*both)[0], (*both)[1]);
  reply::append_integer(out, absent ? 1 : 0);
  return true;
}

bool store::get_set(command_reader& arguments, std::string& out) {
  const auto both = exactly<2>(arguments);
  if (!both)
    return false;
  append_value(out, value((*both)[0]));
  values().put((*both)[0], (*both)[1]);
  return true;
}

bool store::del(command_reader& arguments, std::string& out) {
  const auto n = count(arguments);
  if (!n || *n == 0)
    return false;
  std::int64_t removed = 0;
  while (const auto key = arguments.next())
    removed += values().erase(*key) ? 1 : 0;
  reply::append_integer(out, removed);
  return true;
}

bool store::add(command_reader& arguments, std::string& out) {
  const auto both = exactly<2>(arguments);
  const auto delta = both ? read_delta((*both)[1]) : std::nullopt;
  if (!delta)
    return false;
  const auto text = value((*both)[0]);
  const auto old = text ? strict_integer(*text) : std::optional<std::int64_t>{0};
  if (!old) {
    reply::append_error(out, not_an_integer);
    return true;
  }
  if (sum_overflows(*old, *delta)) {
    reply::append_error(out, would_overflow);
    return true;
  }
  char digits[24];
  const auto sum = *old + *delta;
  const auto size = static_cast<std::size_t>(std::to_chars(digits, digits + sizeof digits, sum).ptr - digits);
  values().put_in_place((*both)[0], {digits, size});
  reply::append_integer(out, sum);
  return true;
}

bool store::append(command_reader& arguments, std::string& out) {
  const auto both = exactly<2>(arguments);
  if (!both)
    return false;
  const auto [key, suffix] = *both;
  const auto old = value(key);
  const auto size = (old ? old->size() : 0) + suffix.size();
  if (size > max_value_bytes) {
    reply::append_error(out, commands::too_long);
    return true;
  }
  values().append(key, suffix);
  reply::append_integer(out, static_cast<std::int64_t>(size));
  return true;
}

bool store::mset(command_reader& arguments, std::string& out) {
  const auto n = count(arguments);
  if (!n || *n == 0 || *n % 2 != 0)
    return false;
  while (const auto key = arguments.next())
    values().put(*key, *arguments.next());
  out += reply::ok;
  return true;
}

bool store::mget(command_reader& arguments, std::string& out) const {
  const auto n = count(arguments);
  if (!n || *n == 0)
    return false;
  const auto begin = out.size();
  reply::append_array(out, *n);
  while (const auto key = arguments.next()) {
    const auto* found = values().find(*key);
    const auto value = found != nullptr && found->what() == kind::string ? std::optional{found->value()} : std::nullopt;
    if (value && out.size() - begin + value->size() > max_answer_bytes) {
      out.resize(begin);
      reply::append_error(out, answer_too_long);
      return true;
    }
    append_value(out, value);
  }
  return true;
}

bool store::exists(command_reader& arguments, std::string& out) const {
  const auto n = count(arguments);
  if (!n || *n == 0)
    return false;
  std::int64_t found = 0;
  while (const auto key = arguments.next())
    found += values().find(*key) != nullptr ? 1 : 0;
  reply::append_integer(out, found);
  return true;
}

void store::append_value(std::string& out, std::optional<std::string_view> value) const {
  if (value)
    reply::append_bulk(out, *value);
  else
    out += reply::null;
}

} // namespace troupe::kv
