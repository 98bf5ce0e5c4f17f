#include "app/store/execute.hpp"

#include "app/commands/call.hpp"
#include "app/commands/growth.hpp"
#include "app/commands/limit_errors.hpp"
#include "app/kv/command.hpp"
#include "app/kv/hash.hpp"
#include "app/kv/sequence.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <utility>

namespace troupe::commands {

namespace {

enum header_flags : std::uint8_t { in_resp3 = 1, has_seed = 2, has_time = 4, has_limits = 8, has_no_touch = 16 };

std::string words_of(const call_header& header) {
  std::string words;
  words +=
      static_cast<char>((header.resp3 ? in_resp3 : 0) | (header.seed ? has_seed : 0) | (header.asked_at ? has_time : 0)
                        | (header.limits ? has_limits : 0) | (header.is_no_touch ? has_no_touch : 0));
  words += static_cast<char>(header.database);
  if (header.seed)
    kv::append_ordered(words, *header.seed);
  if (header.asked_at)
    kv::append_ordered(words, static_cast<std::uint64_t>(header.asked_at));
  if (const auto& its = header.limits)
    for (const auto each :
         {its->hash_entries, its->hash_bytes, its->set_integers, its->sorted_set_entries, its->sorted_set_bytes})
      kv::append_ordered(words, each);
  return words;
}

/// Runs a write, and adds what it spends to `work`. Reads do not count, since most replicas skip them.
void run_in_transaction(const command& row, call& present, std::uint64_t& work) {
  if (work > call::most_transaction_work)
    present.forbid_work();
  try {
    std::get<store_handler>(row.run)(present);
  } catch (const refused&) {
    work += present.spent();
    throw;
  }
  work += present.spent();
}

/// Call behind the command, since a read may change its key.
void note_reads(kv::databases& all, const command& row, command_words arguments) {
  auto* log = all.context().keys;
  if (log == nullptr || !log->wants_reads() || !row.has(readonly) || row.has(evaluated)) [[likely]]
    return;
  if (const auto keys = find_keys(row.key_specs(), arguments))
    for (const auto& each : *keys)
      log->note_read(each.key);
}

/// Call behind a write that has changed nothing, such as SET NX of a key that is there.
void note_use_of_keys(const kv::keyspace& in, const command& row, command_words arguments) {
  for (const auto& each : find_keys(row.key_specs(), arguments).value_or(std::vector<found_key>{}))
    in.note_use(kv::key_hash(each.key));
}

void refuse_for_now(kv::databases& all, std::string& out, std::string_view error) {
  all.context().is_refused = true;
  reply::append_error(out, error);
}

// A write builds its reply before it changes anything. Sessions in released logs have stored the older words.
std::string large_reply_error(const command& row, feature_level level) {
  if (!row.is_write() && (row.name != "xread" || !has_feature(level, feature::whole_stream_reads)))
    return std::string{read_too_large};
  return has_feature(level, feature::whole_transactions)
      ? limit_error(kv::passed_limit::reply_size, row)
      : "ERR the reply would exceed the limit of 48 MiB; some of it may have been carried out";
}

/// Has `keyspace::find` count one command's hits and misses, at the one replica that answers it.
class counted_reads {
public:
  counted_reads(kv::databases& all, const command& row, unsigned database, command_words arguments, bool is_entry)
      : context_{all.context()} {
    if (row.reading == key_reading::none || context_.reads == nullptr
        || (is_entry
            && !(context_.is_tip ? context_.is_in_script : context_.is_awaited && !context_.is_kept_for_retry)))
      return;
    hits_ = context_.reads->hits;
    misses_ = context_.reads->misses;
    is_counting_ = true;
    context_.is_read_a_use = row.reading != key_reading::inspects && (!context_.is_no_touch || row.name == "touch");
    if (row.reading == key_reading::sources) [[unlikely]]
      count_sources(all.at(database), row, arguments);
    else
      context_.uncounted = arguments.subspan(1);
  }
  counted_reads(const counted_reads&) = delete;
  counted_reads& operator=(const counted_reads&) = delete;
  ~counted_reads() {
    if (is_counting_)
      context_.uncounted = {};
  }

  [[nodiscard]] bool is_counting() const { return is_counting_; }

  /// The query goes through the log, and counts there.
  void take_back() const {
    if (!is_counting_)
      return;
    context_.reads->hits = hits_;
    context_.reads->misses = misses_;
  }

private:
  void count_sources(const kv::keyspace& in, const command& row, command_words arguments) {
    for (const auto& each : find_keys(row.key_specs(), arguments).value_or(std::vector<found_key>{})) {
      if (each.flags != reads)
        continue;
      context_.uncounted = {&each.key, 1};
      static_cast<void>(in.find(each.key));
    }
  }

  kv::apply_context& context_;
  std::uint64_t hits_ = 0;
  std::uint64_t misses_ = 0;
  bool is_counting_ = false;
};

} // namespace

std::optional<call_header> header_of(std::string_view words) {
  if (words.size() < 2)
    return std::nullopt;
  const auto flags = static_cast<std::uint8_t>(words[0]);
  call_header header;
  header.resp3 = flags & in_resp3;
  header.is_no_touch = flags & has_no_touch;
  header.database = static_cast<std::uint8_t>(words[1]);
  words.remove_prefix(2);
  const std::size_t numbers = (flags & has_seed ? 1 : 0) + (flags & has_time ? 1 : 0) + (flags & has_limits ? 5 : 0);
  if (flags > (in_resp3 | has_seed | has_time | has_limits | has_no_touch) || header.database >= kv::databases::count
      || words.size() != 8 * numbers)
    return std::nullopt;
  const auto next = [&] {
    const auto number = kv::ordered_at(words);
    words.remove_prefix(8);
    return number;
  };
  if (flags & has_seed)
    header.seed = next();
  if (flags & has_time)
    header.asked_at = static_cast<std::int64_t>(next());
  if (flags & has_limits)
    header.limits = kv::encoding_limits{next(), next(), next(), next(), next()};
  return header;
}

void append_call(std::string& out, const call_header& header, std::span<const std::string_view> arguments) {
  kv::append_argument(out, words_of(header));
  for (const auto each : arguments)
    kv::append_argument(out, each);
}

std::optional<read_call> call_of(std::string_view call) {
  auto parts = kv::command_reader{call};
  const auto words = parts.next();
  const auto header = words ? header_of(*words) : std::nullopt;
  if (!header)
    return std::nullopt;
  read_call found{*header, {}};
  found.arguments.reserve(8); // Few commands have more.
  while (const auto each = parts.next())
    found.arguments.push_back(*each);
  if (!parts.ended() || found.arguments.empty())
    return std::nullopt;
  return found;
}

bool is_call(std::string_view call) {
  return call_of(call).has_value();
}

const command& command_of(command_words arguments) {
  const auto* row = store_commands().find(arguments);
  if (row == nullptr)
    throw unknown_entry{"the command " + lower_case(arguments.front().substr(0, 32))};
  return *row;
}

bool execute(kv::databases& all, std::string_view call, bool is_entry, std::string& out, std::size_t most_bytes) {
  const auto found = call_of(call);
  if (found)
    execute(all, found->header, found->arguments, is_entry, out, most_bytes);
  return found.has_value();
}

void execute(kv::databases& all, const call_header& header, command_words arguments, bool is_entry, std::string& out,
             std::size_t most_bytes, bool may_wait) {
  const auto& row = command_of(arguments);
  if (const auto error = check_arguments(row, arguments); !error.empty())
    return reply::append_error(out, error);
  if (row.is_write() && !is_entry)
    return reply::append_error(out, "ERR a write cannot run as a query; nothing was done");
  const auto own_limits = std::exchange(all.context().limits, header.limits.value_or(all.context().limits));
  const bool was_no_touch = std::exchange(all.context().is_no_touch, header.is_no_touch);
  const auto own_level = all.context().level;
  if (!is_entry && has_feature(all.context().promised_level, feature::redis_7_2))
    all.context().level = std::max(own_level, all.context().promised_level);
  execute(all, row, header, arguments, is_entry, out, most_bytes, may_wait);
  all.context().level = own_level;
  all.context().is_no_touch = was_no_touch;
  if (row.has(evaluated)) // The leader alone judges a script's refusals: see `script_request::is_refused`.
    all.context().is_refused = false;
  all.context().limits = own_limits;
}

void execute(kv::databases& all, const command& row, const call_header& header, command_words arguments, bool is_entry,
             std::string& out, std::size_t most_bytes, bool may_wait) {
  if (is_entry && all.shared().is_full && row.takes_memory())
    return refuse_for_now(all, out, out_of_memory);
  if (is_entry && all.context().account != nullptr)
    if (const auto bytes = budget_to_begin(row, arguments, all.context().level);
        bytes != 0 && !has_room_for(all, bytes)) [[unlikely]]
      return reply::append_error(out, cannot_fit(all, bytes));
  if (const auto& is_current = all.context().importer_is_current;
      row.has(write) && (is_current ? !*is_current : all.shared().notes.is_importing())) [[unlikely]]
    return refuse_for_now(all, out, kv::import_refuses_writes);
  if (!is_entry) {
    all.begin_query(header.asked_at);
  } else if (!all.context().needs_reply() && row.is_pure_read() && !may_wait) { // A wait's reply is part of the state.
    out += reply::null;
    return note_reads(all, row, arguments);
  }
  const counted_reads counted{all, row, header.database, arguments, is_entry};
  const auto before = out.size();
  const auto changes_before = all.shared().changes;
  try {
    call present{arguments, all, header.database, reply_writer{out, header.resp3, most_bytes}, header.seed.value_or(0),
                 may_wait};
    present.reply.skip_bulks(all.context().skipped_reply_bytes);
    if (row.is_pure_read() && !may_wait && (!all.context().is_reply_replicated || all.context().is_in_script)) {
      present.reply.guard_by(all.context().memory_before,
                             (is_entry || all.context().is_shard) && !all.context().is_in_script);
      present.guard_scratch_by(all.context().memory_before);
    }
    if (header.limits && has_feature(all.context().level, feature::logged_hash_limits))
        [[unlikely]] // Only limits in the entry are the same at all replicas.
      present.small_hash_bytes =
          std::clamp<std::uint64_t>(header.limits->hash_bytes, kv::field_map::small_bytes, 0xffff);
    if (!is_entry || has_feature(all.context().level, feature::limited_work))
      present.limit_work(row);
    if (auto* work = all.context().transaction_work; work != nullptr && row.is_write()) [[unlikely]]
      run_in_transaction(row, present, *work);
    else
      std::get<store_handler>(row.run)(present);
    if (all.shared().changes == changes_before && row.has(write) && !counted.is_counting() && !all.context().is_tip
        && !all.context().is_no_touch)
      note_use_of_keys(present.db, row, arguments);
    if (const auto timeout = present.blocks_for())
      out.append(still_waits).append(std::to_string(*timeout)).append("\r\n");
  } catch (const refused& why) {
    out.resize(before);
    reply::append_error(out, why.text);
    if (why.is_limit)
      all.context().passed = kv::passed_limit::other;
  } catch (const reply_lacks_memory&) {
    if (all.context().is_in_script)
      all.context().lacks_room = true; // That undoes the script.
    out.resize(before);
    reply::append_error(out, std::string{read_lacks_memory} + "; ask for less");
    all.context().passed = kv::passed_limit::reply_memory;
  } catch (const reply_too_large&) {
    out.resize(before);
    reply::append_error(out, large_reply_error(row, all.context().level));
    all.context().passed = kv::passed_limit::reply_size;
  }
  note_reads(all, row, arguments);
  if (!is_entry && all.is_in_doubt()) {
    out.resize(before);
    out += ask_through_log;
    counted.take_back();
  }
}

} // namespace troupe::commands
