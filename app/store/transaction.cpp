#include "app/store/transaction.hpp"

#include "app/commands/call.hpp"
#include "app/commands/growth.hpp"
#include "app/kv/command.hpp"
#include "app/kv/sequence.hpp"
#include "app/protocol/reply_writer.hpp"
#include "app/store/execute.hpp"
#include "messages/features.hpp"
#include "messages/mutant_names.hpp"

#include <algorithm>
#include <optional>
#include <span>
#include <vector>

namespace troupe::commands {

namespace {

// The first argument is the protocol, "2" or "3". Each watched key is one argument: 'w', the database, the index and
// the key. The database's highest bit marks a registered key. Each command is one argument: 'a' (answered) or
// 'c' (call), and its content.
constexpr char of_watched = 'w';
constexpr char of_answered = 'a';
constexpr char of_call = 'c';
constexpr std::size_t watched_head_bytes = 10;
constexpr unsigned registered_bit = 0x80;

std::string words_of(const watched_key& key) {
  std::string words{of_watched, static_cast<char>(key.database | (key.is_registered ? registered_bit : 0))};
  kv::append_ordered(words, key.index);
  return words + key.key;
}

unsigned watched_database(std::string_view words) {
  return static_cast<std::uint8_t>(words[1]) & ~registered_bit;
}

bool has_changed(kv::databases& all, std::string_view words) {
  return all.has_changed(watched_database(words), words.substr(watched_head_bytes), kv::ordered_at(words.substr(2)));
}

void end_watch(kv::databases& all, std::string_view words) {
  if ((static_cast<std::uint8_t>(words[1]) & registered_bit) != 0)
    all.shared().watches.release({watched_database(words), kv::key_hash(words.substr(watched_head_bytes))},
                                 kv::ordered_at(words.substr(2)));
}

bool makes_sense(std::string_view words) {
  if (words.empty())
    return false;
  switch (words.front()) {
  case of_watched: return words.size() >= watched_head_bytes && watched_database(words) < kv::databases::count;
  case of_answered: return words.size() > 1;
  case of_call: {
    const auto call = call_of(words.substr(1));
    if (call)
      static_cast<void>(command_of(call->arguments)); // Throws before any command has run.
    return call.has_value();
  }
  default: return false;
  }
}

std::size_t budget_beside(std::size_t reply_bytes) {
  return kv::max_answer_bytes - std::min(kv::max_answer_bytes, reply_bytes);
}

/// Returns whether the entry has budget for all commands. The leader has decided that for a transaction with scripts.
bool transaction_fits(kv::databases& all, std::span<const std::string_view> commands) {
  if (all.context().account == nullptr || all.context().scripts != nullptr
      || TROUPE_MUTANT(unbounded_transaction_growth))
    return true;
  std::vector<read_call> calls;
  for (const auto each : commands)
    if (auto call = each.front() == of_call ? call_of(each.substr(1)) : std::nullopt)
      calls.push_back(std::move(*call));
  std::vector<planned_write> writes;
  for (const auto& each : calls)
    if (const auto& row = command_of(each.arguments); row.is_write() && check_arguments(row, each.arguments).empty())
      writes.push_back({&row, each.header.database, each.arguments});
  return fit_together(all, writes, [&](kv::databases& trial) {
    std::uint64_t work = 0;
    trial.context().transaction_work = &work;
    std::string unused;
    for (auto each = calls.begin(); each != calls.end() && !trial.is_over_budget(); ++each, unused.clear())
      execute(trial, each->header, each->arguments, true, unused);
    trial.context().transaction_work = nullptr;
  });
}

/// Where the replies of a transaction's reads are. The writes ignore their size, since most replicas skip them.
class read_replies {
public:
  void add(std::size_t at, std::size_t bytes) {
    bytes_ += bytes;
    if (bytes > reply_writer::short_reply)
      long_ones_.emplace_back(at, bytes);
  }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

  /// Replaces by an error each reply that would take the reads beyond `budget`.
  void fit(std::string& out, std::size_t budget) const {
    if (bytes_ <= budget)
      return;
    std::string fitted;
    std::size_t copied = 0;
    for (const auto& [at, bytes] : long_ones_) {
      if (bytes <= budget) {
        budget -= bytes;
        continue;
      }
      fitted.append(out, copied, at - copied);
      reply::append_error(fitted, read_too_large);
      copied = at + bytes;
    }
    out = std::move(fitted.append(out, copied));
  }

private:
  std::vector<std::pair<std::size_t, std::size_t>> long_ones_;
  std::size_t bytes_ = 0;
};

} // namespace

void append_transaction(std::string& out, bool resp3, std::span<const watched_key> watched,
                        std::span<const queued_command> commands) {
  kv::append_argument(out, resp3 ? "3" : "2");
  for (const auto& each : watched)
    kv::append_argument(out, words_of(each));
  for (const auto& each : commands) {
    kv::append_length(out, each.content.size() + 1);
    out += each.is_answered ? of_answered : of_call;
    out += each.content;
  }
}

std::optional<read_transaction> transaction_of(std::string_view content) {
  auto parts = kv::command_reader{content};
  const auto protocol = parts.next();
  if (protocol != "2" && protocol != "3")
    return std::nullopt;
  read_transaction found{.resp3 = protocol == "3"};
  while (const auto each = parts.next()) {
    if (!makes_sense(*each))
      return std::nullopt;
    found.has_watched_keys = found.has_watched_keys || each->front() == of_watched;
    found.has_answers = found.has_answers || each->front() == of_answered;
    if (auto call = each->front() == of_call ? call_of(each->substr(1)) : std::nullopt)
      found.calls.push_back(std::move(*call));
  }
  return parts.ended() ? std::optional{std::move(found)} : std::nullopt;
}

bool execute_transaction(kv::databases& all, std::string_view content, std::string& out) {
  auto parts = kv::command_reader{content};
  const auto protocol = parts.next();
  if (protocol != "2" && protocol != "3")
    return false;
  std::vector<std::string_view> steps;
  while (const auto each = parts.next())
    steps.push_back(*each);
  if (!parts.ended() || !std::all_of(steps.begin(), steps.end(), makes_sense))
    return false;
  reply_writer reply{out, protocol == "3"};
  const auto commands =
      std::stable_partition(steps.begin(), steps.end(), [](auto each) { return each[0] == of_watched; });
  const bool has_conflict = std::any_of(steps.begin(), commands, [&](auto each) { return has_changed(all, each); });
  std::for_each(steps.begin(), commands, [&](auto each) { end_watch(all, each); });
  if (has_conflict) {
    reply.null_array();
    return true;
  }
  const auto needs_memory = [](auto each) {
    return each[0] == of_call && command_of(call_of(each.substr(1))->arguments).takes_memory();
  };
  if ((all.shared().is_full && std::any_of(commands, steps.end(), needs_memory))
      || !transaction_fits(all, std::span<const std::string_view>{commands, steps.end()})) {
    reply.error(std::string{"EXECABORT Transaction discarded because of: "}.append(out_of_memory));
    all.context().is_refused = true;
    return true;
  }
  // Below the level, a read's reply takes budget from later writes. So every replica has to build it.
  const bool runs_reads_apart = has_feature(all.context().level, feature::limited_work);
  const bool is_reply_replicated = all.context().is_reply_replicated;
  all.context().is_reply_replicated = is_reply_replicated || !runs_reads_apart;
  std::uint64_t work = 0;
  all.context().transaction_work = runs_reads_apart ? &work : nullptr;
  const auto begin = out.size();
  read_replies reads;
  bool has_refusal = false;
  bool has_written = false;
  reply.array(static_cast<std::uint64_t>(steps.end() - commands));
  for (auto each = commands; each != steps.end(); ++each) {
    const auto call = each->front() == of_call ? call_of(each->substr(1)) : std::nullopt;
    if (!call) {
      reply.raw(each->substr(1));
      continue;
    }
    const bool is_read = command_of(call->arguments).is_pure_read();
    const bool is_apart = runs_reads_apart && is_read;
    const auto at = out.size();
    if (auto* log = all.context().keys)
      log->set_position(static_cast<std::size_t>(each - commands));
    all.context().is_refused = false;
    execute(all, call->header, call->arguments, !TROUPE_MUTANT(partial_transaction) || each == commands, out,
            budget_beside(at - begin - (is_apart ? 0 : reads.bytes())));
    if (is_apart)
      reads.add(at, out.size() - at);
    has_refusal = has_refusal || all.context().is_refused;
    has_written = has_written || (!is_read && !all.context().is_refused);
  }
  all.context().is_refused = has_refusal && !has_written;
  all.context().is_reply_replicated = is_reply_replicated;
  all.context().transaction_work = nullptr;
  reads.fit(out, budget_beside(out.size() - begin - reads.bytes()));
  return true;
}

} // namespace troupe::commands
