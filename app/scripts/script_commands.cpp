#include "app/scripts/script_commands.hpp"

#include "app/commands/limit_errors.hpp"
#include "app/commands/scripts/function_statistics.hpp"
#include "app/commands/slot_rules.hpp"
#include "app/kv/hash.hpp"
#include "app/protocol/integer.hpp"
#include "app/store/waiting_calls.hpp"
#include "messages/features.hpp"
#include "troupe/evaluation_watch.hpp"

#include <algorithm>
#include <bit>

namespace troupe::scripts {

namespace {

constexpr duration library_time = std::chrono::milliseconds{500};
constexpr duration time_without_label = std::chrono::milliseconds{1};
constexpr std::string_view not_from_script = "ERR This Redis command is not allowed from script";

std::string_view denial_words(std::string_view reason) {
  return reason == "command" ? "can't run this command or subcommand"
      : reason == "key"      ? "can't access at least one of the keys mentioned in the command arguments"
                             : "can't publish to the channel mentioned in the command";
}

/// Returns the fields of INFO that follow from the script's store.
std::string info_of_store(kv::databases& all, command_words sections) {
  const bool wants_all = sections.empty() || has_word(sections, "all") || has_word(sections, "default")
      || has_word(sections, "everything");
  std::string text;
  const auto add = [&](std::string_view title, const std::string& lines) {
    if (wants_all || has_word(sections, lower_case(title)))
      text.append(text.empty() ? "# " : "\r\n# ").append(title).append("\r\n").append(lines);
  };
  add("Server",
      std::string{"redis_version:"}
          .append(redis_version_at(all.context().level).text)
          .append("\r\nserver_name:troupe\r\ntroupe_version:")
          .append(release_version)
          .append("\r\n"));
  add("Memory", "used_memory:" + std::to_string(all.live_bytes()) + "\r\n");
  add("Replication", "role:master\r\n");
  std::string keyspace;
  for (unsigned number = 0; number < kv::databases::count; ++number)
    if (const auto& keys = all.at(number); keys.size() > 0)
      keyspace += "db" + std::to_string(number) + ":keys=" + std::to_string(keys.size())
          + ",expires=" + std::to_string(keys.expiring())
          + ",avg_ttl=" + std::to_string(std::max<std::int64_t>(keys.mean_deadline() - all.clock().now, 0)) + "\r\n";
  add("Keyspace", keyspace);
  return text;
}

} // namespace

std::uint64_t draw_seed(const commands::call& c, commands::script_request& request) {
  return kv::entry_hash(c.all.clock().index, ++request.draws, static_cast<std::uint64_t>(request.microseconds));
}

void script_commands::begin(std::optional<kv::script_flags> flags, bool is_read_only_command, command_words keys) {
  declared_ = outer_.has_level(feature::redis_7_2) ? command_words{} : keys;
  const bool never_writes = (flags.value_or(0) & kv::no_writes) != 0;
  only_reads_ = is_read_only_command || never_writes;
  ignores_full_memory_ = flags.has_value();
  if (!flags || never_writes)
    return;
  if (is_read_only_command)
    commands::call::refuse("ERR Can not execute a script with write flag using *_ro command.");
  if (outer_.all.shared().is_full && (*flags & kv::allow_oom) == 0) {
    request_.is_refused = true;
    commands::call::refuse(commands::out_of_memory);
  }
}

const commands::command* script_commands::row_of(command_words arguments) const {
  const auto* named = table_.find(arguments.front());
  const auto* row = named != nullptr ? &commands::resolve(*named, arguments) : nullptr;
  return row != nullptr && (row->subcommands.empty() || arguments.size() == 1) ? row : nullptr;
}

std::string script_commands::why_refused(const commands::command& row, command_words arguments) {
  using namespace commands::row_words;
  if (!row.takes(arguments.size()))
    return "ERR Wrong number of args calling Redis command from script";
  // As in Redis 7.2, commands that would block return at once.
  const bool returns_at_once = outer_.knows_newer() && (row.has(blocking) || row.name.starts_with("wait"));
  if (row.has(noscript | audited | alone) && !returns_at_once)
    return std::string{not_from_script};
  if (const auto needed = row.level_for(arguments);
      has_feature(needed, feature::newer_commands) && !outer_.has_level(needed))
    return "ERR this command needs feature level " + std::to_string(needed)
        + "; upgrade every member, and run troupe upgrade finish";
  if (const auto denied = user_.check(row, arguments)) {
    request_.effects.note_denial({denied->reason, denied->object});
    if (outer_.has_level(feature::redis_7_2))
      return "ERR ACL failure in script: " + denied->words_for(request_.user);
    return std::string{"ERR The user executing the script "}.append(denial_words(denied->reason));
  }
  if (only_reads_ && (row.has(write | logged) || row.name == "pfcount"))
    return "ERR Write commands are not allowed from read-only scripts.";
  if (outer_.all.shared().is_full && row.has(denyoom) && !ignores_full_memory_) {
    request_.is_refused = true;
    return std::string{commands::out_of_memory};
  }
  if (row.name.starts_with("xread") && commands::may_wait(arguments) && !returns_at_once)
    return std::string{"ERR "}.append(arguments.front()) + " command is not allowed with BLOCK option from scripts";
  return options_.is_sharded ? std::string{why_not_in_shard(row, arguments)} : std::string{};
}

std::string_view script_commands::why_not_in_shard(const commands::command& row, command_words arguments) const {
  using place = commands::command_place;
  const auto found = commands::place_of(row, arguments);
  const auto* attached = request_.attached;
  if (found.what == place::one_slot && (attached == nullptr || found.slot != attached->slot))
    return "ERR Script attempted to access keys that do not hash to the same slot; pass one of its keys in KEYS, and "
           "give all of them one hash tag";
  if (found.what == place::all_shards || (found.what == place::root && attached != nullptr))
    return "ERR a script of a sharded cluster can use only the keys of one slot, and not this command";
  return found.error;
}

// No client could read a longer value, and no backup could hold it. A stream's entry and a message are never split.
std::string script_commands::why_too_large(const commands::command* row, command_words arguments) const {
  std::size_t bytes = 0;
  std::size_t longest = 0;
  for (const auto each : arguments) {
    bytes += each.size();
    longest = std::max(longest, each.size());
  }
  if (bytes > request_.most_bytes)
    return request_.too_large();
  if (longest > kv::max_answer_bytes)
    return "ERR a key or value of the script exceeds 48 MiB; nothing was done";
  if (bytes > request_.limits.bytes && row != nullptr && (row->name == "xadd" || row->name.ends_with("publish")))
    return "ERR a stream entry or message of the script exceeds " + std::to_string(request_.limits.bytes)
        + " bytes (--max-proposal); nothing was done";
  return {};
}

void script_commands::call(command_words arguments, bool resp3, std::string& reply) {
  const auto* row = row_of(arguments);
  if (size_error_.empty())
    size_error_ = why_too_large(row, arguments);
  if (!size_error_.empty())
    return;
  const auto error = row == nullptr ? "ERR Unknown Redis command called from script" : why_refused(*row, arguments);
  if (!error.empty())
    return reply::append_error(reply, error);
  if (row->runs_in_store())
    execute_in_store(*row, arguments, resp3, reply);
  else
    answer_without_store(*row, arguments, {reply, resp3});
  request_.report.note(*row, database_, arguments, declared_, request_.effects);
}

void script_commands::execute_in_store(const commands::command& row, command_words arguments, bool resp3,
                                       std::string& reply) {
  // As in Redis, a script that has begun to write may finish.
  ignores_full_memory_ = ignores_full_memory_ || row.has(commands::write);
  commands::call_header header;
  header.database = database_;
  header.resp3 = resp3;
  if (row.has(commands::seeded))
    header.seed = draw_seed(outer_, request_);
  const auto began = row.is_write() ? options_.clock() : instant{};
  if (!row.has(commands::fast) && row.name != "set") // One such command may take long.
    set_label();
  rest();
  auto& context = outer_.all.context();
  const auto effects_before = request_.effects.steps().size();
  const auto reply_before = reply.size();
  context.is_refused = false;
  context.passed = kv::passed_limit::none;
  request_.effects.execute(row, header, arguments, reply);
  request_.is_refused = request_.is_refused || context.is_refused;
  request_.has_written = request_.has_written || (!context.is_refused && !row.is_pure_read());
  if (const auto effects = request_.effects.steps().size(); std::bit_width(effects) > std::bit_width(effects_before))
    static_cast<void>(take_memory(2 * effects, 0)); // Their buffer doubles.
  if (context.passed != kv::passed_limit::none && outer_.has_level(feature::whole_transactions))
    size_error_ = commands::limit_error(context.passed, row, std::string_view{reply}.substr(reply_before),
                                        commands::most_script_reply_bytes);
  if (context.lacks_room || (context.account != nullptr && outer_.all.is_over_budget()))
    size_error_ = row.is_pure_read() ? commands::script_lacks_memory : commands::script_exceeds_budget;
  pulse();
  if (row.is_write())
    request_.times->in_writes += options_.clock() - began;
}

// The other commands of the node concern a client or a node, and a script runs far from both.
void script_commands::answer_without_store(const commands::command& row, command_words arguments,
                                           commands::reply_writer reply) {
  if (row.name == "time") {
    reply.array(2);
    reply.bulk(std::to_string(request_.microseconds / 1'000'000));
    reply.bulk(std::to_string(request_.microseconds % 1'000'000));
  } else if (row.name == "ping" && arguments.size() != 2) {
    arguments.size() == 1 ? reply.status("PONG") : reply.error(commands::wrong_arity(row.name));
  } else if (row.name == "ping" || row.name == "echo") {
    reply.bulk(arguments[1]);
  } else if (row.name == "info") {
    reply.verbatim(info_of_store(outer_.all, arguments.subspan(1)));
  } else if (row.name.starts_with("wait")) { // No replica has the script's writes yet.
    reply.raw(row.name == "wait" ? ":0\r\n" : "*2\r\n:0\r\n:0\r\n");
  } else if (row.name != "select") {
    reply.error(not_from_script);
  } else if (const auto number = strict_integer(arguments[1]); !number) {
    reply.error(commands::not_an_integer);
  } else if (*number < 0 || *number >= kv::databases::count) {
    reply.error("ERR DB index is out of range");
  } else {
    database_ = static_cast<std::uint8_t>(*number);
    reply.ok();
  }
}

std::optional<bool> script_commands::may_run(command_words arguments) {
  const auto* row = row_of(arguments);
  if (row == nullptr)
    return std::nullopt;
  return !user_.check(*row, arguments);
}

void script_commands::log(int level, std::string_view text) {
  if (options_.log)
    options_.log(level, text);
}

void script_commands::pulse() const {
  if (request_.limits.watch != nullptr)
    request_.limits.watch->pulse();
}

void script_commands::rest() const {
  if (request_.limits.watch != nullptr)
    request_.limits.watch->rest();
}

void script_commands::set_label() {
  if (!unlabelled_function_.empty() && request_.limits.watch != nullptr)
    request_.limits.watch->set_label(commands::function_label(unlabelled_function_, outer_.arguments));
  unlabelled_function_.clear();
}

duration script_commands::used_time(instant now) const {
  const auto& times = *request_.times;
  return options_.processor_time ? options_.processor_time() - times.processor_before : now - times.began;
}

void script_commands::begin_library() {
  if (!outer_.is(0, "function") || !outer_.is(1, "load")) // What was once loaded must load at every leader.
    return;
  request_.times->next_look = options_.clock();
  most_time_ = std::min(request_.limits.time, used_time(request_.times->next_look) + library_time);
}

// Reading the processor time takes a system call. It runs no faster than the clock, so it is seldom needed.
bool script_commands::is_time_over(instant now) {
  auto& times = *request_.times;
  if (now < times.next_look)
    return false;
  const auto used = used_time(now);
  times.next_look = now + (most_time_ - used);
  return used >= most_time_;
}

bool script_commands::take_memory(std::size_t bytes, std::size_t state_bytes) {
  const bool fits = request_.memory.take(bytes) && request_.memory.can_hold(state_bytes);
  if (!fits && size_error_.empty())
    size_error_ = commands::script_lacks_memory;
  return fits;
}

std::string script_commands::why_to_stop() {
  pulse();
  if (request_.limits.watch != nullptr && request_.limits.watch->is_killed())
    return std::string{script_killed};
  if (!size_error_.empty())
    return size_error_;
  if (request_.effects.steps().size() > request_.most_bytes)
    return request_.too_large();
  const auto now = options_.clock();
  if (now - request_.times->began >= time_without_label)
    set_label();
  if (!is_time_over(now))
    return {};
  if (most_time_ < request_.limits.time)
    return "ERR FUNCTION LOAD timeout: the library ran for more than 500 ms; nothing was done";
  return std::string{outer_.is(0, "function") ? "ERR FUNCTION LOAD timeout: the library" : "ERR the script"}
  + " ran for more than " + std::to_string(request_.limits.time / std::chrono::milliseconds{1})
      + " ms (--script-timeout); nothing was done";
}

} // namespace troupe::scripts
