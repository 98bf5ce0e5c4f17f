#include "app/store/transaction.hpp"

#include "app/commands/call.hpp"
#include "app/commands/limit_errors.hpp"
#include "app/commands/scripts/script_runner.hpp"
#include "app/kv/command.hpp"
#include "app/kv/sequence.hpp"
#include "app/protocol/reply_writer.hpp"
#include "app/store/execute.hpp"
#include "app/store/transaction_limits.hpp"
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

/// The parts of a transaction's entry. They point into its content.
class decoded_transaction {
public:
  decoded_transaction() = default;
  decoded_transaction(const decoded_transaction&) = delete;
  decoded_transaction& operator=(const decoded_transaction&) = delete;

  /// Returns false if `content` is malformed. Throws `unknown_entry`, so before any command has run.
  [[nodiscard]] bool read(std::string_view content) {
    kv::command_reader parts{content};
    const auto protocol = parts.next();
    resp3 = protocol == "3";
    if ((!resp3 && protocol != "2") || !reserve(parts))
      return false;
    while (const auto each = parts.next())
      if (!add(*each))
        return false;
    return true;
  }

  bool resp3 = false;
  std::vector<std::string_view> watched;
  std::vector<transaction_step> steps;

private:
  // The steps point into `words_`, which therefore must not grow.
  bool reserve(kv::command_reader parts) {
    std::size_t count = 0;
    std::size_t words = 0;
    for (; const auto each = parts.next(); ++count)
      if (each->starts_with(of_call))
        for (kv::command_reader call{each->substr(1)}; call.next();)
          ++words;
    steps.reserve(count);
    words_.reserve(words);
    return parts.ended();
  }

  bool add(std::string_view part) {
    if (part.starts_with(of_watched)) {
      watched.push_back(part);
      return part.size() >= watched_head_bytes && watched_database(part) < kv::databases::count;
    }
    if (part.starts_with(of_answered)) {
      steps.push_back({nullptr, part.substr(1)});
      return part.size() > 1;
    }
    return part.starts_with(of_call) && add_call(kv::command_reader{part.substr(1)});
  }

  bool add_call(kv::command_reader call) {
    const auto head = call.next();
    if (!head || !header_of(*head))
      return false;
    const auto first = words_.size();
    while (const auto each = call.next())
      words_.push_back(*each);
    const auto arguments = command_words{words_}.subspan(first);
    if (!call.ended() || arguments.empty())
      return false;
    steps.push_back({&command_of(arguments), *head, arguments});
    return true;
  }

  std::vector<std::string_view> words_;
};

std::size_t budget_beside(std::size_t reply_bytes) {
  return kv::max_answer_bytes - std::min(kv::max_answer_bytes, reply_bytes);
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

/// Executes the commands of a transaction that may run, and appends their replies.
class transaction_run {
public:
  transaction_run(kv::databases& all, std::span<const transaction_step> steps, std::string& out)
      : all_{all}, context_{all.context()}, steps_{steps}, out_{out} {}

  void run() {
    const bool was_replicated = context_.is_reply_replicated;
    context_.is_reply_replicated = was_replicated || !runs_reads_apart_;
    context_.transaction_work = runs_reads_apart_ ? &work_ : nullptr;
    context_.is_in_whole_transaction = is_whole_;
    bool has_refusal = false;
    bool has_written = false;
    reply::append_array(out_, steps_.size());
    for (const auto& each : steps_) {
      if (each.row == nullptr) {
        out_ += each.head;
        continue;
      }
      is_whole_ ? run_as_part_of_whole(each) : run_within_what_is_left(each);
      has_refusal = has_refusal || context_.is_refused;
      has_written = has_written || (!each.row->is_pure_read() && !context_.is_refused);
    }
    context_.is_refused = has_refusal && !has_written;
    context_.is_reply_replicated = was_replicated;
    context_.transaction_work = nullptr;
    context_.is_in_whole_transaction = false;
    reads_.fit(out_, budget_beside(out_.size() - begin_ - reads_.bytes()));
  }

private:
  /// Returns the command's reply.
  std::string_view run(const transaction_step& step, std::size_t most_bytes) {
    const auto at = out_.size();
    const auto position = static_cast<std::size_t>(&step - steps_.data());
    if (context_.keys != nullptr)
      context_.keys->set_position(position);
    context_.is_refused = false;
    context_.passed = kv::passed_limit::none;
    execute(all_, step.header(), step.arguments, !TROUPE_MUTANT(partial_transaction) || position == 0, out_,
            most_bytes);
    return std::string_view{out_}.substr(at);
  }

  // Each command has the limit that it had in the trial, so none fails now. A script's reply has its own limit.
  void run_as_part_of_whole(const transaction_step& step) {
    const auto& row = *step.row;
    const auto own = run(step, row.has(local_reply) ? reply_writer::no_limit : kv::max_answer_bytes);
    if (context_.scripts != nullptr)
      if (auto error = meter_.add(row, context_.passed, own, row.has(evaluated) ? 0 : own.size()); !error.empty())
        context_.scripts->abort_at_leader(error);
    if (context_.passed == kv::passed_limit::reply_memory) {
      out_.resize(out_.size() - own.size());
      reply::append_error(out_, std::string{read_lacks_memory}.append(writes_have_run));
    }
  }

  void run_within_what_is_left(const transaction_step& step) {
    const bool is_apart = runs_reads_apart_ && step.row->is_pure_read();
    const auto at = out_.size();
    const auto own = run(step, budget_beside(at - begin_ - (is_apart ? 0 : reads_.bytes())));
    if (is_apart)
      reads_.add(at, own.size());
  }

  kv::databases& all_;
  kv::apply_context& context_;
  std::span<const transaction_step> steps_;
  std::string& out_;
  std::size_t begin_ = out_.size();
  bool is_whole_ = runs_whole(steps_, context_.level);
  /// Below the level, a read's reply takes budget from later writes. So every replica has to build it.
  bool runs_reads_apart_ = has_feature(context_.level, feature::limited_work);
  std::uint64_t work_ = 0;
  read_replies reads_;
  reply_meter meter_;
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
  decoded_transaction decoded;
  if (!decoded.read(content))
    return std::nullopt;
  read_transaction found{.resp3 = decoded.resp3, .has_watched_keys = !decoded.watched.empty()};
  for (const auto& each : decoded.steps)
    if (each.row == nullptr)
      found.has_answers = true;
    else
      found.calls.push_back({each.header(), {each.arguments.begin(), each.arguments.end()}});
  return found;
}

bool execute_transaction(kv::databases& all, std::string_view content, std::string& out) {
  decoded_transaction decoded;
  if (!decoded.read(content))
    return false;
  const bool has_conflict = std::ranges::any_of(decoded.watched, [&](auto each) { return has_changed(all, each); });
  for (const auto each : decoded.watched)
    end_watch(all, each);
  if (has_conflict) {
    reply_writer{out, decoded.resp3}.null_array();
  } else if (const auto error = why_discarded(all, decoded.steps); !error.empty()) {
    reply::append_error(out, std::string{transaction_discarded} + error);
    all.context().is_refused = true;
  } else {
    transaction_run{all, decoded.steps, out}.run();
  }
  return true;
}

std::string without_commands(std::string_view content) {
  std::string rest;
  for (kv::command_reader parts{content}; const auto each = parts.next();)
    if (!each->starts_with(of_call) && !each->starts_with(of_answered))
      kv::append_argument(rest, *each);
  return rest;
}

} // namespace troupe::commands
