#include "app/store/waiting.hpp"

#include "app/commands/limit_errors.hpp"
#include "app/kv/command.hpp"
#include "app/kv/hash.hpp"
#include "app/kv/sequence.hpp"
#include "app/store/awaited.hpp"
#include "messages/features.hpp"
#include "messages/mutant_names.hpp"
#include "messages/phrases.hpp"

#include <algorithm>
#include <ranges>

namespace troupe::commands {

namespace {

/// The number of starts remembered per node. No entries of earlier starts are still in flight.
constexpr std::size_t most_starts = 8;

constexpr std::string_view unblocked_words = "UNBLOCKED client unblocked via CLIENT UNBLOCK";
/// Replaces a reply whose receipt the node has confirmed. No client waits for this error.
constexpr std::string_view received_reply = "-ERR the reply was received before, and is no longer kept\r\n";
constexpr std::string_view too_large_words = "ERR the reply would exceed the limit of 48 MiB; nothing was taken";

template <class Text>
std::string as_words(const std::vector<Text>& arguments) {
  std::string words;
  for (const auto& each : arguments)
    kv::append_argument(words, each);
  return words;
}

std::vector<std::string_view> arguments_in(std::string_view words) {
  std::vector<std::string_view> arguments;
  auto parts = kv::command_reader{words};
  while (const auto each = parts.next())
    arguments.push_back(*each);
  return arguments;
}

std::size_t bucket_of(unsigned database, std::string_view key) {
  return kv::shared_state::bucket_of(database, kv::key_hash(key));
}

} // namespace

// -- what nodes ask ---------------------------------------------------------------------------------------------------

bool waiting_clients::wait(kv::databases& all, std::string_view content, std::string& out) {
  const auto asked = wait_of(content);
  if (!asked)
    return false;
  const auto& [who, call] = *asked;
  if (!is_present(all, who.home)) {
    out += not_waiting;
    return true;
  }
  const auto key = client_key{who.home, who.client};
  if (const auto known = all_.find(key); known != all_.end() && known->second.number >= who.number) {
    // The entry is a repeat: its node did not receive the answer.
    append_answer(all, known, who, end_of_wait::served, out);
    return true;
  } else if (known != all_.end()) {
    forget(all, known);
  }
  const auto read = call_of(call);
  std::string reply;
  if (is_at_limit(all, who.home, call))
    reply::append_error(reply, phrases::too_many_kept_replies);
  else
    execute(all, read->header, read->arguments, true, reply, kv::max_answer_bytes, true);
  out += reply;
  auto& one = all_[key];
  one.number = who.number;
  if (!reply.starts_with(still_waits)) {
    answer(key, one, std::move(reply));
    return true;
  }
  std::string unused;
  const commands::call present{read->arguments, all, read->header.database, reply_writer{unused, false}, 0};
  const auto kept = kept_arguments(present);
  append_call(one.call, read->header, std::vector<std::string_view>{kept.begin(), kept.end()});
  one.waits_reply = std::move(reply);
  one.since = all.clock().index;
  static_cast<void>(enqueue(all, key, one));
  note_change(key, one);
  return true;
}

bool waiting_clients::end(kv::databases& all, std::string_view content, std::string& out) {
  const auto asked = end_of(content);
  if (!asked)
    return false;
  const auto known = all_.find({asked->who.home, asked->who.client});
  const auto starts = starts_.find(asked->who.home.node);
  if (known == all_.end())
    out += has_feature(all.context().level, feature::kept_blocking_replies) && starts != starts_.end()
            && starts->second.back() == asked->who.home.start
        ? never_served
        : not_waiting;
  else
    append_answer(all, known, asked->who, asked->why, out);
  return true;
}

/// Appends the answer about a known client, and applies `why` to its wait.
void waiting_clients::append_answer(kv::databases& all, clients::iterator known, const waiter_id& who, end_of_wait why,
                                    std::string& out) {
  auto& [key, one] = *known;
  if (why == end_of_wait::closed && one.number <= who.number) {
    forget(all, known);
    out += reply::ok;
    return;
  }
  if (one.number != who.number) {
    out += not_waiting;
    return;
  }
  if (why == end_of_wait::received) {
    // Keep the command's number: its entry may arrive again, and must not take more elements.
    if (one.now == phase::answered)
      answer(key, one, std::string{received_reply});
    out += reply::ok;
    return;
  }
  if (one.now == phase::waits) {
    if (why == end_of_wait::served) {
      out += one.waits_reply;
      return;
    }
    std::string reply;
    reply_writer writer{reply, call_of(one.call)->header.resp3};
    if (why == end_of_wait::timeout)
      writer.null_array();
    else
      writer.error(unblocked_words);
    leave_queue(all, one);
    answer(key, one, std::move(reply));
  } else if (one.now == phase::held) {
    if (TROUPE_MUTANT(pop_duplicates_element))
      put_back(all, key, one);
    held_.erase({one.due, key});
    answer(key, one, std::move(one.reply));
  }
  out += one.reply;
}

/// Stores the final reply. The client's node receives this reply however often it asks.
void waiting_clients::answer(const client_key& who, client& one, std::string reply) {
  reply.shrink_to_fit(); // The reply has grown piece by piece, and may be kept for long.
  auto answered = client{};
  answered.number = one.number;
  answered.hash = one.hash;
  answered.kept_bytes = one.kept_bytes;
  answered.reply = std::move(reply);
  std::swap(one, answered); // Assigning empty strings would not free the old strings' memory.
  note_change(who, one);
}

// -- the queue --------------------------------------------------------------------------------------------------------

/// Queues the client. Returns false, and changes nothing, if it awaits no key or another client has its place.
bool waiting_clients::enqueue(kv::databases& all, const client_key& who, client& one) {
  const auto read = call_of(one.call);
  std::string unused;
  const commands::call present{read->arguments, all, read->header.database, reply_writer{unused, false}, 0};
  auto keys = awaited_keys(present);
  const auto is_taken = [&](const std::string& key) {
    const auto queue = queues_.find({present.number, key});
    return queue != queues_.end() && queue->second.line.contains(one.since);
  };
  if (keys.empty() || std::any_of(keys.begin(), keys.end(), is_taken))
    return false;
  one.now = phase::waits;
  one.reads_group = present.is(0, "xreadgroup");
  one.wants = awaited_kind(present);
  ++all.shared().waiting[static_cast<std::size_t>(one.wants)];
  for (auto& key : keys) {
    ++all.shared().awaited[bucket_of(present.number, key)];
    one.demands.push_back(demand_on(present, key));
    one.keys.emplace_back(present.number, std::move(key));
    all.shared().awaited_keys.insert(one.keys.back());
    auto& queue = queues_[one.keys.back()];
    queue.line.emplace(one.since, who);
    queue.by_demand[one.demands.back()].insert(one.since);
    if (one.reads_group && ++queue.group_readers == 1)
      ++group_blocking_keys_;
  }
  return true;
}

void waiting_clients::leave_queue(kv::databases& all, client& one) {
  --all.shared().waiting[static_cast<std::size_t>(one.wants)];
  for (const auto& [key, demand] : std::views::zip(one.keys, one.demands)) {
    --all.shared().awaited[bucket_of(key.first, key.second)];
    const auto queue = queues_.find(key);
    queue->second.line.erase(one.since);
    const auto alike = queue->second.by_demand.find(demand);
    alike->second.erase(one.since);
    if (alike->second.empty())
      queue->second.by_demand.erase(alike);
    if (one.reads_group && --queue->second.group_readers == 0)
      --group_blocking_keys_;
    if (queue->second.line.empty()) {
      queues_.erase(queue);
      all.shared().awaited_keys.erase(key);
    }
  }
  one.keys.clear();
  one.demands.clear();
}

void waiting_clients::put_back(kv::databases& all, const client_key& who, client& one) {
  held_.erase({one.due, who});
  if (one.undo.empty() || TROUPE_MUTANT(loses_held_elements))
    return;
  std::string unused; // If the key has changed its type, the elements count as overwritten.
  const auto is_full = std::exchange(all.shared().is_full, false); // The elements were stored before.
  const auto most = std::exchange(all.context().most_live_bytes, kv::apply_context::no_bound);
  static_cast<void>(execute(all, one.undo, true, unused));
  all.context().most_live_bytes = most;
  all.shared().is_full = is_full;
}

void waiting_clients::forget(kv::databases& all, clients::iterator who) {
  auto& [key, one] = *who;
  if (one.now == phase::waits)
    leave_queue(all, one);
  else if (one.now == phase::held)
    put_back(all, key, one);
  hash_ -= one.hash;
  count_kept(key.first, one, 0);
  all_.erase(who);
}

/// Returns whether `home` is the node's latest start. An unknown start ends the previous start.
bool waiting_clients::is_present(kv::databases& all, const node_start& home) {
  auto& starts = starts_[home.node];
  if (!starts.empty() && starts.back() == home.start)
    return true;
  if (std::find(starts.begin(), starts.end(), home.start) != starts.end())
    return false;
  if (!starts.empty())
    forget_start(all, {home.node, starts.back()});
  if (starts.size() == most_starts)
    starts.erase(starts.begin());
  starts.push_back(home.start);
  return true;
}

/// Drops the clients of an ended start, and notifies their node. If the node still runs, it queues them again.
void waiting_clients::forget_start(kv::databases& all, const node_start& home) {
  take_for_dead(all, home);
  for (auto at = all_.lower_bound({home, 0}); at != all_.end() && at->first.first == home;)
    forget(all, at++);
}

void waiting_clients::take_for_dead(kv::databases& all, const node_start& home) {
  std::vector<clients::iterator> dead;
  for (auto at = all_.lower_bound({home, 0}); at != all_.end() && at->first.first == home; ++at)
    if (at->second.now != phase::answered) {
      changed_.push_back({home, at->first.second, at->second.number});
      dead.push_back(at);
    }
  // Elements go back in reverse order of serving, which restores their original order.
  std::sort(dead.begin(), dead.end(), [](auto a, auto b) { return a->second.since > b->second.since; });
  for (const auto each : dead) {
    auto& [key, one] = *each;
    if (has_feature(all.context().level, feature::kept_blocking_replies) && one.now == phase::held
        && one.undo.empty()) {
      held_.erase({one.due, key});
      answer(key, one, std::move(one.reply));
    } else if (!has_feature(all.context().level, feature::kept_blocking_replies) || one.now == phase::held
               || one.reads_group || one.wants != kv::kind::stream) {
      forget(all, each); // XREAD takes nothing, and a new `$` would skip what has come since.
    }
  }
}

// -- entries ---------------------------------------------------------------------------------------------------------

void waiting_clients::set_time_back(std::int64_t step) {
  for (const auto& [due, who] : std::exchange(held_, {})) {
    auto& one = all_.at(who);
    held_.emplace(one.due = due - step, who);
    note_change(who, one);
  }
}

void waiting_clients::end_overdue(kv::databases& all) {
  while (!held_.empty() && held_.begin()->first < all.clock().now)
    take_for_dead(all, held_.begin()->second.first);
  serve(all);
}

void waiting_clients::serve_touched(kv::databases& all) {
  auto& shared = all.shared();
  while (!shared.touched.empty())
    for (const auto& each : std::exchange(shared.touched, {}))
      serve_from(all, {each.database, each.key});
}

// Clients run in the order in which they blocked. One that finds nothing stands for all others with its demand.
void waiting_clients::serve_from(kv::databases& all, const awaited_key& key) {
  const auto is_there = [&] { return all.at(key.first).find(key.second) != nullptr; };
  const auto was_there = is_there();
  const bool skips = has_feature(all.context().level, feature::skipped_waiters);
  const auto found = queues_.find(key);
  if (found == queues_.end())
    return;
  std::map<std::uint64_t, std::string> firsts; // The next client of each demand.
  for (const auto& [demand, alike] : found->second.by_demand)
    firsts.emplace(*alike.begin(), demand);
  while (!firsts.empty() && (is_there() || (!was_there && found->second.group_readers > 0))) {
    auto next = firsts.extract(firsts.begin());
    const auto who = found->second.line.at(next.key());
    const auto& alike = found->second.by_demand.at(next.mapped());
    const auto behind = alike.upper_bound(next.key());
    const bool is_last = behind == alike.end();
    next.key() = is_last ? 0 : *behind;
    auto* log = all.context().keys;
    if (log != nullptr)
      log->begin(who.first.node, {who.second, all_.at(who).number, who.first.start, true});
    // A served client leaves the queue. The last one erases it, but then `firsts` is empty.
    const bool is_served = serve_one(all, who, key);
    if (log != nullptr)
      log->end();
    if (!is_last && (is_served || !skips))
      firsts.insert(std::move(next));
  }
}

bool waiting_clients::serve_one(kv::databases& all, const client_key& who, const awaited_key& key) {
  auto& one = all_.at(who);
  const auto read = call_of(one.call);
  std::string reply;
  std::vector<std::string> undo;
  call present{read->arguments, all, key.first, reply_writer{reply, read->header.resp3, kv::max_answer_bytes}, 0};
  try {
    if (is_at_limit(all, who.first, one.call))
      call::refuse(phrases::too_many_kept_replies);
    if (all.shared().notes.is_importing() && (one.reads_group || one.wants != kv::kind::stream))
      call::refuse(kv::import_refuses_writes);
    if (!commands::serve_from(present, key.second, undo))
      return false;
  } catch (const refused& why) {
    reply.clear();
    present.reply.error(why.text);
  } catch (const reply_too_large&) {
    reply.clear();
    undo.clear();
    present.reply.error(present.has_level(feature::whole_transactions)
                            ? limit_error(kv::passed_limit::reply_size, command_of(read->arguments))
                            : std::string{too_large_words});
  }
  leave_queue(all, one);
  one.now = phase::held;
  one.reply = std::move(reply);
  one.waits_reply.clear();
  if (!undo.empty()) {
    auto header = call_header{};
    header.database = read->header.database;
    append_call(one.undo, header, std::vector<std::string_view>{undo.begin(), undo.end()});
  }
  one.due = all.clock().now + held_ms;
  held_.emplace(one.due, who);
  changed_.push_back({who.first, who.second, one.number});
  note_change(who, one);
  return true;
}

/// A pop moves its elements into the reply. The other commands copy them, so many clients can multiply one value.
bool waiting_clients::is_at_limit(kv::databases& all, const node_start& home, std::string_view call) const {
  const auto kept = kept_bytes_.find(home);
  return kept != kept_bytes_.end() && kept->second >= most_kept_bytes
      && has_feature(all.context().level, feature::kept_blocking_replies) && !can_be_undone(call);
}

void waiting_clients::count_kept(const node_start& home, client& one, std::size_t bytes) {
  if (bytes == one.kept_bytes)
    return;
  if ((kept_bytes_[home] += bytes - std::exchange(one.kept_bytes, bytes)) == 0)
    kept_bytes_.erase(home);
}

// -- snapshots --------------------------------------------------------------------------------------------------------

std::string waiting_clients::words_of(std::uint64_t node, const std::vector<std::uint64_t>& starts) {
  std::string numbers;
  kv::append_ordered(numbers, node);
  for (const auto each : starts)
    kv::append_ordered(numbers, each);
  return numbers;
}

std::string waiting_clients::words_of(const client_key& who, const client& one) {
  std::string numbers{static_cast<char>(one.now)};
  for (const auto number :
       {who.first.node, who.first.start, who.second, one.number, one.since, static_cast<std::uint64_t>(one.due)})
    kv::append_ordered(numbers, number);
  return numbers;
}

std::vector<std::string> waiting_clients::rows() const {
  std::vector<std::string> rows;
  rows.reserve(starts_.size() + all_.size());
  for (const auto& [node, starts] : starts_)
    rows.push_back(as_words(std::vector{words_of(node, starts)}));
  for (const auto& [who, one] : all_)
    rows.push_back(
        as_words(std::vector<std::string_view>{words_of(who, one), one.call, one.waits_reply, one.reply, one.undo}));
  return rows;
}

bool waiting_clients::read_row(kv::databases& all, std::string_view row) {
  const auto parts = arguments_in(row);
  if (as_words(parts) != row)
    return false;
  if (parts.size() == 1)
    return read_starts(parts[0]);
  if (parts.size() != 5 || parts[0].size() != 49)
    return false;
  const auto number = [&](std::size_t i) { return kv::ordered_at(parts[0].substr(1 + 8 * i)); };
  const auto who = client_key{{number(0), number(1)}, number(2)};
  const auto starts = starts_.find(who.first.node);
  if (starts == starts_.end() || starts->second.back() != who.first.start
      || (!all_.empty() && who <= all_.rbegin()->first))
    return false;
  auto one = client{};
  one.now = static_cast<phase>(parts[0][0]);
  one.number = number(3);
  one.since = number(4);
  one.due = static_cast<std::int64_t>(number(5));
  one.call = parts[1];
  one.waits_reply = parts[2];
  one.reply = parts[3];
  one.undo = parts[4];
  switch (one.now) {
  case phase::waits:
    if (one.due != 0 || !one.reply.empty() || !one.undo.empty() || !one.waits_reply.starts_with(still_waits)
        || !is_call(one.call) || !enqueue(all, who, one))
      return false;
    break;
  case phase::held:
    if (!one.waits_reply.empty() || !is_call(one.call) || (!one.undo.empty() && !is_call(one.undo)))
      return false;
    held_.emplace(one.due, who);
    break;
  case phase::answered:
    if (one.since != 0 || one.due != 0 || !one.call.empty() || !one.waits_reply.empty() || !one.undo.empty())
      return false;
    break;
  default: return false;
  }
  note_change(who, all_.emplace(who, std::move(one)).first->second);
  return true;
}

bool waiting_clients::read_starts(std::string_view numbers) {
  if (numbers.size() % 8 != 0 || numbers.size() < 16 || numbers.size() > 8 * (most_starts + 1) || !all_.empty())
    return false;
  const auto node = kv::ordered_at(numbers);
  if (!starts_.empty() && node <= starts_.rbegin()->first)
    return false;
  for (numbers.remove_prefix(8); !numbers.empty(); numbers.remove_prefix(8))
    starts_[node].push_back(kv::ordered_at(numbers));
  return true;
}

std::uint64_t waiting_clients::state_hash() const {
  auto sum = hash_;
  for (const auto& [node, starts] : starts_)
    sum += kv::key_hash(words_of(node, starts));
  return sum;
}

void waiting_clients::note_change(const client_key& who, client& one) {
  count_kept(who.first, one, one.reply.size() >= large_reply_bytes ? one.reply.size() : 0);
  auto head = words_of(who, one);
  std::uint64_t words = 0;
  std::uint64_t sum = 0;
  for (const auto* part : {&one.call, &one.waits_reply, &one.reply, &one.undo}) {
    kv::append_ordered(head, part->size());
    sum += kv::words_sum(*part, words);
    words += part->size() / 8 + 1;
  }
  hash_ -= one.hash;
  one.hash = kv::entry_hash(kv::key_hash(head), sum, words);
  hash_ += one.hash;
}

} // namespace troupe::commands
