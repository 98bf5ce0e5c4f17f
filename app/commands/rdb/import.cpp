// TROUPE IMPORT: the steps by which `troupe import` copies another server. See docs/decisions/0030-import.md.
// Every form may be sent again, and may arrive late.
#include "app/commands/rdb/import.hpp"

#include "app/commands/call.hpp"
#include "app/commands/growth.hpp"
#include "app/commands/table.hpp"
#include "app/commands/trial.hpp"
#include "app/kv/command.hpp"
#include "app/kv/values.hpp"
#include "app/protocol/slots.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <bitset>
#include <limits>
#include <string>
#include <vector>

namespace troupe::commands {

namespace {

constexpr std::string_view import_is_superseded = "SUPERSEDED another run of troupe import has taken over";
constexpr std::size_t most_position_bytes = 256;
/// From level 3 on, there is a position for each master of a Redis Cluster.
constexpr std::size_t most_masters = 256;
/// From level 3 on, a command counts at most so much. The importer cannot know how large the values of its scans are.
constexpr std::uint64_t most_work_of_one = most_import_work / 32;

/// Holds the words of a step's staged command.
class staged_command {
public:
  /// Joins the pieces in `list`, which may be null. Throws `refused` unless they are a command, and the step's first.
  command_words read(const kv::record* list) {
    require(list != nullptr && list->what() == kv::kind::list && words_.empty());
    list->as<kv::list_value>().items().walk(0, [this](std::string_view piece) {
      require(bytes_.size() + piece.size() <= most_staged_bytes);
      bytes_ += piece;
      return true;
    });
    kv::command_reader parts{bytes_};
    while (const auto each = parts.next()) {
      require(each->size() <= kv::max_answer_bytes && words_.size() < most_staged_words);
      words_.push_back(*each);
    }
    require(parts.ended() && !words_.empty());
    return words_;
  }

private:
  static void require(bool is_sound) {
    if (!is_sound)
      call::refuse("ERR the staged command is missing, malformed, too large or not the only one; nothing was done");
  }

  std::string bytes_;
  std::vector<std::string_view> words_;
};

std::uint64_t import_number_at(const call& c, std::size_t i) {
  return static_cast<std::uint64_t>(c.integer_within(i, 1, std::numeric_limits<std::int64_t>::max()));
}

/// Returns the run that argument 3 names. Throws `refused` if a later run has taken over.
std::uint64_t import_run_of(const call& c) {
  const auto run = import_number_at(c, 3);
  if (run < c.all.shared().notes.last_import().run)
    call::refuse(import_is_superseded);
  return run;
}

std::uint64_t keys_and_libraries(const kv::databases& all) {
  std::uint64_t sum = all.scripts().library_count();
  for (unsigned number = 0; number < kv::databases::count; ++number)
    sum += all.at(number).size();
  return sum;
}

void reply_import_state(call& c) {
  const auto& state = c.all.shared().notes.last_import();
  c.reply.array(5);
  c.reply.integer(state.run);
  c.reply.integer(state.is_following ? 1 : 0);
  c.reply.bulk(state.position);
  c.reply.bulk(state.failure);
  c.reply.integer(keys_and_libraries(c.all));
}

void begin_import(call& c, bool flushes) {
  auto& notes = c.all.shared().notes;
  if (const auto run = import_run_of(c); run != notes.last_import().run) {
    if (!flushes && keys_and_libraries(c.all) > 0)
      call::refuse("ERR the cluster has keys or functions already; nothing was done");
    c.all.clear();
    c.all.scripts().clear_libraries();
    notes.set_import({.run = run, .is_following = true});
  }
  c.reply.ok();
}

void resume_import(call& c) {
  auto state = c.all.shared().notes.last_import();
  const auto run = import_run_of(c);
  if (!state.is_following)
    call::refuse(import_is_superseded);
  if (std::exchange(state.run, run) != run) {
    state.step = 0;
    c.all.shared().notes.set_import(std::move(state));
  }
  reply_import_state(c);
}

void end_import(call& c) {
  c.all.shared().notes.set_import({.run = import_run_of(c)});
  c.reply.ok();
}

/// Returns the commands of a step. Throws `refused` if any of them cannot run.
std::vector<planned_command> imported_commands(const call& c, staged_command& staged) {
  std::vector<planned_command> all;
  for (std::size_t at = 6; at < c.size();) {
    if (c.size() - at < 3)
      call::refuse(syntax_error);
    const auto database = static_cast<unsigned>(c.integer_within(at, 0, kv::databases::count - 1));
    const auto count =
        static_cast<std::size_t>(c.integer_within(at + 1, 1, static_cast<std::int64_t>(c.size() - at - 2)));
    auto arguments = c.arguments.subspan(at + 2, count);
    if (count == 2 && arguments[0] == staged_mark && has_feature(c.all.context().level, feature::staged_imports))
      arguments = staged.read(c.all.at(database).find(arguments[1]));
    // A later release refuses its new commands likewise, because their level is higher.
    const auto* row = store_commands().find(arguments);
    if (row == nullptr || row->since > c.all.context().level || !is_importable(*row))
      call::refuse("ERR an import cannot have " + upper_case(arguments.front().substr(0, 32)) + "; nothing was done");
    if (const auto error = check_arguments(*row, arguments); !error.empty())
      call::refuse(error);
    if (c.all.shared().is_full && row->takes_memory())
      call::refuse(out_of_memory);
    all.push_back({row, database, arguments});
    at += 2 + count;
  }
  return all;
}

/// Executes the commands up to the first that fails. Returns its name, first argument and error; else nothing.
std::string execute_imported(kv::databases& all, const std::vector<planned_command>& commands) {
  std::uint64_t work = 0;
  std::string reply;
  for (const auto& each : commands) {
    reply.clear();
    call one{each.arguments, all, each.database, reply_writer{reply, false}, 0};
    one.limit_work(*each.row);
    if (work > most_import_work)
      one.forbid_work();
    try {
      std::get<store_handler>(each.row->run)(one);
    } catch (const refused& why) {
      reply = '-' + why.text + "\r\n";
    }
    work += has_feature(all.context().level, feature::staged_imports) ? std::min(one.spent(), most_work_of_one)
                                                                      : one.spent();
    if (reply.starts_with('-'))
      return upper_case(each.arguments[0]).append(" ").append(one.size() > 1 ? one[1].substr(0, 120) : "") + ": "
          + reply.substr(1, std::min<std::size_t>(reply.size() - 3, 400));
  }
  return {};
}

bool fit_together(kv::databases& all, const std::vector<planned_command>& writes) {
  const auto growth = estimate_growth(all, writes);
  if (growth.verdict != growth_estimate::in_doubt)
    return growth.verdict == growth_estimate::fits;
  const auto run = [&](kv::databases& trial) { static_cast<void>(execute_imported(trial, writes)); };
  return try_on_fork(all, run, {all.context().most_live_bytes, growth.most_copied_bytes}).fits;
}

void apply_import_step(call& c) {
  auto state = c.all.shared().notes.last_import();
  const auto step = import_number_at(c, 4);
  if (import_run_of(c) != state.run || !state.is_following)
    call::refuse(import_is_superseded);
  if (c[5].size() > most_position_bytes * (c.knows_newer() ? most_masters : 1)
      || (step != state.step && step != state.step + 1))
    call::refuse("ERR the step is out of turn, or its position is too long; nothing was done");
  if (step != state.step && state.failure.empty()) {
    staged_command staged;
    const auto writes = imported_commands(c, staged);
    if (!fit_together(c.all, writes))
      call::refuse(out_of_memory);
    // A refusal in mid-step would end the import. A step that copies much has had its trial.
    const auto most_scratch = std::exchange(c.all.context().most_scratch_bytes, kv::apply_context::no_bound);
    state.failure = execute_imported(c.all, writes);
    c.all.context().most_scratch_bytes = most_scratch;
    state.step = step;
    state.position = c[5];
    c.all.shared().notes.set_import(state);
  }
  if (state.failure.empty())
    c.reply.ok();
  else
    c.reply.error("IMPORTFAILED " + state.failure);
}

/// Lets the rest of its transaction write, if that step is the next one. Otherwise the rest is refused.
void admit_functions(call& c) {
  const auto& state = c.all.shared().notes.last_import();
  auto& is_current = c.all.context().importer_is_current = false;
  if (import_run_of(c) != state.run || !state.is_following || import_number_at(c, 4) != state.step + 1)
    call::refuse(import_is_superseded);
  is_current = true;
  c.reply.ok();
}

void import_into_store(call& c) {
  if (c.is(2, "function") && c.size() == 5)
    admit_functions(c);
  else if (c.all.context().transaction_work != nullptr)
    call::refuse("ERR Command not allowed inside a transaction");
  else if (c.is(2, "state") && c.size() == 3)
    reply_import_state(c);
  else if (c.is(2, "begin") && (c.size() == 4 || (c.size() == 5 && c.is(4, "flush"))))
    begin_import(c, c.size() == 5);
  else if (c.is(2, "resume") && c.size() == 4)
    resume_import(c);
  else if (c.is(2, "apply") && c.size() >= 6)
    apply_import_step(c);
  else if (c.is(2, "end") && c.size() == 4)
    end_import(c);
  else
    call::refuse("ERR TROUPE IMPORT does not take these words; see TROUPE HELP");
}

/// In a sharded cluster, `ROOT` or `SHARD n` names the store first.
bool names_store(command_words arguments) {
  return (is_word(arguments[2], "root") && arguments.size() > 3)
      || (is_word(arguments[2], "shard") && arguments.size() > 4);
}

void troupe_import(call& c) {
  if (!c.knows_newer() || !names_store(c.arguments))
    return import_into_store(c);
  call rest{c.arguments.subspan(c.is(2, "root") ? 1 : 2), c.all, c.number, c.reply, 0};
  import_into_store(rest);
}

/// TROUPE FLUSH-SLOTS first last ...: what FLUSHDB does at one master of a Redis Cluster. It walks all keys once.
void flush_slots(call& c) {
  if (c.size() % 2 != 0)
    call::refuse(syntax_error);
  std::bitset<slot_count> slots;
  std::int64_t next = 0;
  for (std::size_t i = 2; i < c.size(); i += 2) {
    next = c.integer_within(i, next, slot_count - 1);
    for (const auto last = c.integer_within(i + 1, next, slot_count - 1); next <= last; ++next)
      slots.set(static_cast<std::size_t>(next));
  }
  std::uint64_t cursor = 0;
  do {
    std::vector<std::string> keys;
    cursor = c.db.scan(cursor, 1024, [&](const kv::record& each) {
      if (slots[slot_of(each.key())])
        keys.emplace_back(each.key());
    });
    for (const auto& each : keys)
      c.db.erase(each);
  } while (cursor != 0);
  c.reply.ok();
}

// clang-format off
constexpr command import_rows[] = {
    {.name = "troupe|import", .arity = -3, .flags = admin | audited | logged | noscript | local_reply,
     .run = troupe_import, .since = feature::imports, .has_newer_option = names_store},
    {.name = "troupe|flush-slots", .arity = -4, .flags = write | admin | audited | noscript | alone, .run = flush_slots,
     .since = feature::staged_imports},
};
// clang-format on

} // namespace

bool is_importable(const command& row) {
  return row.runs_in_store() && (row.has(write) || row.name == "pfcount") && !row.has(evaluated);
}

const command_group import_commands{"generic", import_rows};

} // namespace troupe::commands
