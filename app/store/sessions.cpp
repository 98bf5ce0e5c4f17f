#include "app/store/sessions.hpp"

#include "app/commands/call.hpp"
#include "app/commands/growth.hpp"
#include "app/kv/command.hpp"
#include "app/kv/message_feed.hpp"
#include "app/kv/sequence.hpp"
#include "app/protocol/slots.hpp"
#include "app/store/execute.hpp"
#include "app/store/transaction.hpp"
#include "app/store/waiting_calls.hpp"
#include "messages/features.hpp"
#include "messages/memory_account.hpp"
#include "messages/mutant_names.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace troupe::commands {

namespace {

constexpr std::size_t u64_bytes = 8;
constexpr std::size_t session_head_bytes = 2 * u64_bytes;
/// Precedes each message in a row. No reply begins with it.
constexpr char stored_message = '^';

constexpr std::string_view only_this_try = "; this try did not run, but an earlier one may have";
constexpr std::string_view reply_lost =
    "REPLYLOST the command ran, but its reply was over 1 MiB and is not stored; do not run it again";

constexpr std::string_view session_share_is_used =
    "OOM the replies stored for TROUPE.ONCE have used their share of 'maxmemory'. The command has not run; retry it "
    "unchanged when sessions have ended, or raise maxmemory";

/// Returns whether the reply may hold stored values. That of a counter is short.
bool may_return_values(const command& row, command_words arguments) {
  const auto& key = row.keys.front();
  const auto flags = key.flags_for != nullptr && row.takes(arguments.size()) ? key.flags_for(arguments) : key.flags;
  const bool is_counter = row.short_form == kv::opcode::add || row.name.find("incrby") != std::string_view::npos;
  return row.has(evaluated) || key.flags == 0 || ((flags & key_flag::access) != 0 && !is_counter);
}

std::int64_t end_of_session(std::string_view key) {
  return static_cast<std::int64_t>(kv::ordered_at(key));
}

bool is_session_key(std::string_view key) {
  return key.size() >= u64_bytes + session_id_bytes && end_of_session(key) > 0;
}

std::uint64_t session_bytes(std::string_view key, std::string_view row) {
  constexpr std::uint64_t overhead = 160;
  return 2 * key.size() + row.size() + overhead;
}

/// The command or transaction that a session wraps.
class wrapped_entry {
public:
  /// Returns nothing if `entry` is malformed. Throws `unknown_entry`.
  static std::optional<wrapped_entry> read(std::string_view entry) {
    kv::command_reader parts{entry};
    const auto code = parts.code();
    wrapped_entry made{code == kv::opcode::exec, parts.rest()};
    if (code == kv::opcode::call) {
      const auto call = call_of(made.content_);
      if (!call)
        return std::nullopt;
      made.add(*call);
      return made;
    }
    const auto queued = made.is_transaction_ ? transaction_of(made.content_) : std::nullopt;
    if (!queued)
      return std::nullopt;
    made.hash_ = queued->resp3 ? 3 : 2;
    if (queued->has_watched_keys || queued->has_answers)
      made.error_ = queued->has_watched_keys
          ? "ERR TROUPE.ONCE cannot wrap a transaction with WATCH; nothing was done"
          : "ERR TROUPE.ONCE cannot wrap a transaction with a command that the node answers itself; nothing was done";
    for (const auto& each : queued->calls)
      made.add(each);
    return made;
  }

  /// Returns the error if no session may run the entry; else an empty string.
  [[nodiscard]] const std::string& error() const { return error_; }
  /// Returns a hash of all that a retry repeats: words, database and protocol, but no seed.
  [[nodiscard]] std::uint64_t hash() const { return hash_; }
  [[nodiscard]] bool takes_memory() const { return takes_memory_; }
  [[nodiscard]] bool is_pure_read() const { return is_pure_read_; }
  [[nodiscard]] bool may_be_large() const { return may_be_large_; }

  /// Reads run on every replica, because each stores the reply.
  void execute(kv::databases& all, std::string& out) const {
    all.context().is_reply_replicated = true;
    static_cast<void>(is_transaction_ ? execute_transaction(all, content_, out)
                                      : commands::execute(all, content_, true, out));
    all.context().is_reply_replicated = false;
  }

private:
  wrapped_entry(bool is_transaction, std::string_view content) : is_transaction_{is_transaction}, content_{content} {}

  void add(const read_call& call) {
    const auto& row = command_of(call.arguments);
    if (error_.empty())
      error_ = why_not_once(row, call.arguments);
    takes_memory_ = takes_memory_ || row.takes_memory();
    is_pure_read_ = is_pure_read_ && row.is_pure_read();
    may_be_large_ = may_be_large_ || !row.is_write() || may_return_values(row, call.arguments);
    hash_ = kv::entry_hash(hash_, 2U * call.header.database + (call.header.resp3 ? 1U : 0U), call.arguments.size());
    add(lower_case(call.arguments.front()));
    for (const auto each : std::span{call.arguments}.subspan(1))
      add(each);
  }
  void add(std::string_view word) { hash_ = kv::entry_hash(hash_, kv::words_sum(word), word.size()); }

  bool is_transaction_;
  std::string_view content_;
  std::string error_;
  std::uint64_t hash_ = 0;
  bool takes_memory_ = false;
  bool is_pure_read_ = true;
  bool may_be_large_ = false; ///< The reply.
};

/// Collects the messages that a command publishes in a shard. A fork has no feed, but must store the same row.
class message_recorder {
public:
  explicit message_recorder(kv::apply_context& context) : context_{context}, outer_{context.feed} {
    if (context.is_shard && has_feature(context.level, feature::stored_messages))
      context.feed = &own_;
  }
  message_recorder(const message_recorder&) = delete;
  message_recorder& operator=(const message_recorder&) = delete;
  ~message_recorder() { context_.feed = outer_; }

  /// Passes the messages on to the entry's feed, and returns them as a row holds them.
  std::string finish() {
    std::string stored;
    for (auto& each : own_.items) {
      if (const auto* message = std::get_if<kv::message_feed::message>(&each)) {
        kv::append_argument(stored += stored_message, message->key);
        kv::append_argument(stored, message->body.view());
      }
      if (outer_ != nullptr)
        outer_->items.push_back(std::move(each));
    }
    return stored;
  }

private:
  kv::apply_context& context_;
  kv::message_feed* outer_;
  kv::message_feed own_;
};

/// Adds the messages that begin `stored` to `feed`, which may be null. Returns the reply behind them.
std::string_view repeat_messages(std::string_view stored, kv::message_feed* feed) {
  while (stored.starts_with(stored_message)) {
    kv::command_reader parts{stored.substr(1)};
    const auto key = parts.next();
    const auto body = parts.next();
    if (key && body && feed != nullptr)
      feed->items.emplace_back(kv::message_feed::message{std::string{*key}, shared_bytes{std::string{*body}}});
    stored = parts.rest();
  }
  return stored;
}

/// Answers a number that is not above the last one in `row`.
void answer_again(std::string_view row, std::uint64_t number, std::uint64_t hash, kv::message_feed* feed,
                  std::string& out) {
  const auto last = kv::ordered_at(row);
  if (number < last)
    reply::append_error(out,
                        "ERR number " + std::to_string(number) + " is below the session's last number, "
                            + std::to_string(last).append(only_this_try));
  else if (hash != kv::ordered_at(row.substr(u64_bytes)))
    reply::append_error(out,
                        "ERR the session has used number " + std::to_string(number)
                            + " for another command, database or protocol; that one ran, and this one did not");
  else if (row.size() == session_head_bytes)
    reply::append_error(out, reply_lost);
  else
    out += repeat_messages(row.substr(session_head_bytes), feed);
}

} // namespace

void append_once(std::string& out, const session_step& step) {
  std::string head;
  kv::append_ordered(head, step.number);
  kv::append_ordered(head, static_cast<std::uint64_t>(step.end));
  kv::append_opcode(out, kv::opcode::once);
  kv::append_argument(out, head.append(step.id).append(step.user));
}

std::string why_not_once(const command& row, command_words arguments) {
  const std::string_view why = !row.runs_in_store() ? "it is no command on data"
      : row.has(local_reply)                        ? "its reply differs from node to node"
      : row.has(blocking) && may_wait(arguments)    ? "it may block"
                                                    : "";
  if (why.empty())
    return {};
  auto name = upper_case(row.name);
  std::replace(name.begin(), name.end(), '|', ' ');
  return "ERR TROUPE.ONCE cannot wrap " + name.append(", because ").append(why) + "; nothing was done";
}

bool sessions::execute(kv::databases& all, std::string_view content, std::string& out) {
  kv::command_reader parts{content};
  const auto head = parts.next().value_or("");
  const auto key = head.substr(std::min(head.size(), u64_bytes));
  const auto wrapped = is_session_key(key) ? wrapped_entry::read(parts.rest()) : std::nullopt;
  if (!wrapped)
    return false;
  const auto refuse = [&out](std::string_view error) {
    reply::append_error(out, error);
    return true;
  };
  if (!wrapped->error().empty())
    return refuse(wrapped->error());
  if (end_of_session(key) <= all.clock().now)
    return refuse("SESSIONEXPIRED the session has ended at " + std::to_string(end_of_session(key))
                  + " ms, and the cluster's time is " + std::to_string(all.clock().now) + " ms"
                  + std::string{only_this_try});
  const auto number = kv::ordered_at(head);
  const auto known = rows_.find(key);
  if (known && number <= kv::ordered_at(*known)) {
    answer_again(*known, number, wrapped->hash(), all.context().feed, out);
    if (auto* log = all.context().keys) // The keys of a stored reply may have changed since.
      log->note_other_reads();
    return true;
  }
  if (const auto error = known ? std::string{} : why_not_begun(end_of_session(key), all.clock().now); !error.empty())
    return refuse(error);
  const auto reserve = all.context().is_shard ? reserve_bytes / shard_count : reserve_bytes;
  if (all.shared().is_full && (wrapped->takes_memory() || bytes_ >= reserve))
    return refuse(std::string{out_of_memory} + " The command has not run; retry it unchanged later");
  // A write is judged before it runs, and a read by its reply. The session's last reply is about to make room.
  const auto* account = all.context().account;
  const auto room = account == nullptr
      ? memory_limits::unbounded
      : account->session_budget() + static_cast<std::int64_t>(known ? known->size() : 0);
  if ((!known && account != nullptr && account->are_sessions_full())
      || (room <= 0 && wrapped->may_be_large() && !wrapped->is_pure_read()))
    return refuse(session_share_is_used);
  const auto before = out.size();
  message_recorder recorder{all.context()};
  all.context().is_refused = false;
  wrapped->execute(all, out);
  const auto messages = recorder.finish();
  if (all.context().is_refused && has_feature(all.context().level, feature::strict_memory_budget)
      && !TROUPE_MUTANT(once_stores_refusal))
    return true;
  if (const auto bytes = out.size() - before; wrapped->is_pure_read() && bytes > small_reply_bytes
      && bytes <= most_reply_bytes && static_cast<std::int64_t>(bytes) > room) {
    out.resize(before);
    return refuse(session_share_is_used);
  }
  std::string row;
  kv::append_ordered(row, number);
  kv::append_ordered(row, wrapped->hash());
  if (messages.size() + out.size() - before <= most_reply_bytes)
    row.append(messages).append(out, before);
  put(key, row);
  return true;
}

std::string sessions::why_not_begun(std::int64_t end, std::int64_t now) const {
  if (end <= removed_until_ && !TROUPE_MUTANT(ended_session_returns))
    return "SESSIONEXPIRED the cluster's time was set back, and new sessions must end after "
        + std::to_string(removed_until_).append(" ms").append(only_this_try);
  if (end > now + longest_life)
    return "ERR the session's end is over an hour ahead of the cluster's time, "
        + std::to_string(now).append(" ms").append(only_this_try);
  return {};
}

void sessions::put(std::string_view key, std::string_view row) {
  if (const auto old = rows_.find(key))
    bytes_ -= session_bytes(key, *old);
  else
    keys_.insert(rows_.now(), keys_.first_not_before(kv::ordered_at(key), [key](auto each) { return each < key; }),
                 key);
  bytes_ += session_bytes(key, row);
  rows_.put(key, row);
}

void sessions::remove_first() {
  const auto key = keys_.at(0);
  removed_until_ = std::max(removed_until_, end_of_session(key));
  bytes_ -= session_bytes(key, rows_.find(key).value_or(""));
  rows_.erase(key);
  keys_.erase(rows_.now(), 0);
}

// Without this bound, no session could begin for as long as the time has gone back.
void sessions::set_time_back(std::int64_t now) {
  removed_until_ = std::min(removed_until_, std::max<std::int64_t>(now, 0) + longest_life);
}

std::int64_t sessions::next_due() const {
  return keys_.is_empty() ? 0 : end_of_session(keys_.at(0));
}

std::uint64_t sessions::state_hash() const {
  return is_used() ? kv::entry_hash(static_cast<std::uint64_t>(removed_until_), rows_.state_hash(), keys_.size()) : 0;
}

bool sessions::read_row(std::string_view key, std::string_view row) {
  if (!is_session_key(key) || row.size() < session_head_bytes)
    return false;
  put(key, row);
  return true;
}

} // namespace troupe::commands
