// Keys of any type: their names, their time to live, and databases as a whole.
#include "app/commands/call.hpp"
#include "app/commands/expiry.hpp"
#include "app/commands/rdb/import.hpp"
#include "app/commands/scan.hpp"
#include "app/commands/subcommands.hpp"
#include "app/commands/table.hpp"
#include "app/protocol/integer.hpp"
#include "messages/features.hpp"
#include "messages/phrases.hpp"

#include <limits>
#include <string>

namespace troupe::commands {

namespace {

void type(call& c) {
  c.reply.status(type_of(c.db.find(c[1])));
}

void del(call& c) {
  std::int64_t removed = 0;
  for (const auto key : c.arguments.subspan(1))
    removed += c.erase(key) ? 1 : 0;
  c.reply.integer(removed);
}

void exists(call& c) {
  std::int64_t found = 0;
  for (const auto key : c.arguments.subspan(1))
    found += c.db.find(key) != nullptr ? 1 : 0;
  c.reply.integer(found);
}

void touch(call& c) {
  exists(c);
  for (const auto key : c.arguments.subspan(1))
    if (c.db.find(key) != nullptr && c.all.may_keep())
      c.db.note_use(kv::key_hash(key));
}

// -- time to live
// ------------------------------------------------------------------------------------------------------

void expire_by(call& c, time_unit unit, std::string_view name) {
  bool if_none = false;
  bool if_some = false;
  bool if_greater = false;
  bool if_less = false;
  for (std::size_t i = 3; i < c.size(); ++i) {
    if (c.is(i, "nx"))
      if_none = true;
    else if (c.is(i, "xx"))
      if_some = true;
    else if (c.is(i, "gt"))
      if_greater = true;
    else if (c.is(i, "lt"))
      if_less = true;
    else
      refuse_naming({"ERR Unsupported option ", c[i]});
  }
  if (if_none && (if_some || if_greater || if_less))
    call::refuse("ERR NX and XX, GT or LT options at the same time are not compatible");
  if (if_greater && if_less)
    call::refuse("ERR GT and LT options at the same time are not compatible");
  const auto deadline = deadline_of(c, 2, unit, name, false);
  const auto* found = c.db.find(c[1]);
  if (found == nullptr)
    return c.reply.integer(0);
  const auto old = found->deadline();
  // A key that stays has the latest deadline of all.
  const bool is_refused = (if_none && old != 0) || (if_some && old == 0)
      || (if_greater && (old == 0 || deadline <= old)) || (if_less && old != 0 && deadline >= old);
  if (is_refused)
    return c.reply.integer(0);
  if (c.has_passed(deadline)) {
    c.erase(c[1]);
  } else {
    c.require_budget_for_deadline(c[1]);
    c.set_deadline(c[1], deadline);
  }
  c.reply.integer(1);
}

void expire(call& c) {
  expire_by(c, {true, false}, "expire");
}
void pexpire(call& c) {
  expire_by(c, {false, false}, "pexpire");
}
void expireat(call& c) {
  expire_by(c, {true, true}, "expireat");
}
void pexpireat(call& c) {
  expire_by(c, {false, true}, "pexpireat");
}

void persist(call& c) {
  const auto* found = c.db.find(c[1]);
  const bool has_deadline = found != nullptr && found->deadline() != 0;
  if (has_deadline)
    c.set_deadline(c[1], 0);
  c.reply.integer(has_deadline ? 1 : 0);
}

/// -2: there is no key; -1: it stays; else what `tell` makes of the deadline.
template <class F>
void reply_deadline(call& c, F tell) {
  const auto* found = c.db.find(c[1]);
  c.reply.integer(found == nullptr             ? std::int64_t{-2}
                      : found->deadline() == 0 ? std::int64_t{-1}
                                               : tell(found->deadline()));
}

void ttl(call& c) {
  reply_deadline(c, [&](std::int64_t at) { return (std::max<std::int64_t>(at - c.now(), 0) + 500) / 1000; });
}
void pttl(call& c) {
  reply_deadline(c, [&](std::int64_t at) { return std::max<std::int64_t>(at - c.now(), 0); });
}
void expiretime(call& c) {
  // Of the latest deadline there can be, too.
  reply_deadline(c, [](std::int64_t at) { return at / 1000 + (at % 1000 >= 500 ? 1 : 0); });
}
void pexpiretime(call& c) {
  reply_deadline(c, [](std::int64_t at) { return at; });
}

// -- other names, other databases
// --------------------------------------------------------------------------------------

void rename_to(call& c, bool if_absent) {
  const auto* found = c.db.find(c[1]);
  if (found == nullptr)
    call::refuse(no_such_key);
  if (if_absent && c.db.find(c[2]) != nullptr)
    return c.reply.integer(0);
  if (c[1] != c[2]) {
    if (c[2].size() > c[1].size()) // Each kind of deadline holds the name once more.
      c.require_growth((c[2].size() - c[1].size())
                       * (1 + (found->deadline() != 0 ? 1 : 0) + (found->field_deadline() != 0 ? 1 : 0)));
    auto moved = found->renamed(c.db.now(), c[2]);
    c.db.erase(c[1]);
    c.db.put_record(std::move(moved));
    c.notify(event_class::generic, "rename_from");
    c.db.notify(event_class::generic, "rename_to", c[2]);
  }
  if (if_absent)
    c.reply.integer(1);
  else
    c.reply.ok();
}

void rename(call& c) {
  rename_to(c, false);
}
void renamenx(call& c) {
  rename_to(c, true);
}

unsigned database_at(const call& c, std::size_t i, std::string_view error = not_an_integer) {
  const auto number = c.integer(i, error);
  if (number != static_cast<std::int32_t>(number))
    call::refuse(error != not_an_integer ? error
                                         : "ERR value is out of range, value must between -2147483648 and 2147483647");
  if (number < 0 || number >= kv::databases::count)
    call::refuse("ERR DB index is out of range");
  return static_cast<unsigned>(number);
}

void copy(call& c) {
  const bool is_importing = c.all.shared().notes.is_importing();
  bool replaces = false;
  bool is_whole = false;
  auto target = c.number;
  for (std::size_t i = 3; i < c.size(); ++i) {
    if (c.is(i, "replace"))
      replaces = true;
    else if (c.is(i, with_due_fields) && is_importing
             && has_feature(c.all.context().level, feature::copy_with_due_fields))
      is_whole = true;
    else if (c.is(i, "db") && i + 1 < c.size())
      target = database_at(c, ++i);
    else
      call::refuse(syntax_error);
  }
  if (target == c.number && c[1] == c[2])
    call::refuse("ERR source and destination objects are the same");
  auto& to = c.all.at(target);
  const auto* found = c.db.find(c[1]);
  if (found == nullptr || (!replaces && to.find(c[2]) != nullptr))
    return c.reply.integer(0);
  // Valkey leaves due fields out, by its own clock, and does not replicate that.
  if (is_importing && !is_whole && found->what() == kv::kind::hash
      && found->as<kv::hash_value>().count_due(c.now() + 1) > 0)
    call::refuse(phrases::has_due_fields);
  c.require_memory(found->live_bytes(), to.find(c[2]));
  c.require_scratch(found->live_bytes()); // A value that it replaces goes only afterwards.
  c.spend_on(*found);
  to.put_record(to.copy_of(*found, c[2]));
  to.notify(event_class::generic, "copy_to", c[2]);
  c.reply.integer(1);
}

void move(call& c) {
  const auto target = database_at(c, 2);
  if (target == c.number)
    call::refuse("ERR source and destination objects are the same");
  auto& to = c.all.at(target);
  const auto* found = c.db.find(c[1]);
  if (found == nullptr || to.find(c[1]) != nullptr)
    return c.reply.integer(0);
  auto moved = found->renamed(to.now(), c[1]);
  c.db.erase(c[1]);
  to.put_record(std::move(moved));
  c.notify(event_class::generic, "move_from");
  to.notify(event_class::generic, "move_to", c[1]);
  c.reply.integer(1);
}

void swapdb(call& c) {
  const auto one = database_at(c, 1, "ERR invalid first DB index");
  const auto other = database_at(c, 2, "ERR invalid second DB index");
  constexpr auto watch_work = 8 * call::element_work; // Each watched key is looked up in both databases.
  c.spend(watch_work * c.all.shared().watches.size());
  c.all.swap(one, other);
  c.reply.ok();
}

void check_flush_options(const call& c) {
  if (c.size() > 2 || (c.size() == 2 && !c.is(1, "sync") && !c.is(1, "async")))
    call::refuse(syntax_error);
}

void flushdb(call& c) {
  check_flush_options(c);
  c.db.clear();
  c.reply.ok();
}

void flushall(call& c) {
  check_flush_options(c);
  c.all.clear();
  c.reply.ok();
}

// -- finding keys
// ------------------------------------------------------------------------------------------------------

void dbsize(call& c) {
  c.reply.integer(c.db.size());
}

void keys(call& c) {
  const auto pattern = pattern_of(c, 1);
  std::string found;
  std::uint64_t count = 0;
  static_cast<void>(c.db.scan(0, std::numeric_limits<std::uint64_t>::max(), [&](const kv::record& each) {
    if (!pattern.matches(each.key()))
      return;
    c.reply.require_room(found.size());
    ++count;
    reply::append_bulk(found, each.key());
  }));
  c.reply.array(count);
  c.reply.raw(found);
}

void scan(call& c) {
  const auto options = scan_options_of(c, 1, true);
  reply_scanned(c, options.count, [&](std::uint64_t count, scan_page& page) {
    const auto see = [&](const kv::record& each) {
      page.visit();
      if ((options.pattern && !options.pattern->matches(each.key()))
          || (options.type && !is_word(*options.type, type_of(&each))))
        return;
      page.add(each.key());
    };
    return c.db.scan(options.cursor, count, see, options.form);
  });
}

void randomkey(call& c) {
  // The first key from a random place on; the first of all, if there is none behind. Many may be past their deadline.
  std::optional<std::string> found;
  const auto look_from = [&](std::uint64_t from) {
    do
      from = c.db.scan(from, 8, [&](const kv::record& each) {
        if (!found)
          found = each.key();
      });
    while (!found && from != 0);
  };
  look_from(c.draw(std::numeric_limits<std::uint64_t>::max()));
  if (!found)
    look_from(0);
  if (found)
    c.reply.bulk(*found);
  else
    c.reply.null();
}

// clang-format off
constexpr command keys_table[] = {
    {.name = "copy", .arity = -3, .flags = write | denyoom, .keys = {key_at(1, reads), key_at(2, overwrites)},
     .run = copy, .summary = "Copy a key"},
    {.name = "dbsize", .arity = 1, .flags = readonly | fast, .run = dbsize, .short_form = kv::opcode::dbsize,
     .summary = "Get the number of keys", .tips = to_all_shards | agg_sum},
    {.name = "del", .arity = -2, .flags = write, .keys = {key_range(1, -1, removes)}, .run = del,
     .short_form = kv::opcode::del, .summary = "Delete keys", .tips = multi_shard | agg_sum},
    {.name = "exists", .arity = -2, .flags = readonly | fast, .keys = {key_range(1, -1, inspects)}, .run = exists,
     .short_form = kv::opcode::exists, .summary = "Count which of some keys are there", .tips = multi_shard | agg_sum},
    {.name = "expire", .arity = -3, .flags = write | fast, .keys = {key_at(1, updates)}, .run = expire,
     .summary = "Have a key live some seconds"},
    {.name = "expireat", .arity = -3, .flags = write | fast, .keys = {key_at(1, updates)}, .run = expireat,
     .summary = "Have a key live until a second"},
    {.name = "expiretime", .arity = 2, .flags = readonly | fast, .keys = {key_at(1, reads)}, .run = expiretime,
     .summary = "Get the second until which a key lives"},
    {.name = "flushall", .arity = -1, .flags = write, .run = flushall, .acl_add = category("dangerous"),
     .summary = "Delete all keys of all databases", .tips = to_all_shards | all_succeeded},
    {.name = "flushdb", .arity = -1, .flags = write, .run = flushdb, .acl_add = category("dangerous"),
     .summary = "Delete all keys of a database", .tips = to_all_shards | all_succeeded},
    {.name = "keys", .arity = 2, .flags = readonly, .run = keys, .acl_add = category("dangerous"),
     .summary = "Find the keys that match a pattern", .tips = to_all_shards | unordered},
    {.name = "move", .arity = 3, .flags = write | fast, .keys = {key_at(1, modifies)}, .run = move,
     .summary = "Move a key to another database"},
    {.name = "persist", .arity = 2, .flags = write | fast, .keys = {key_at(1, updates)}, .run = persist,
     .summary = "Have a key stay"},
    {.name = "pexpire", .arity = -3, .flags = write | fast, .keys = {key_at(1, updates)}, .run = pexpire,
     .summary = "Have a key live some milliseconds"},
    {.name = "pexpireat", .arity = -3, .flags = write | fast, .keys = {key_at(1, updates)}, .run = pexpireat,
     .summary = "Have a key live until a millisecond"},
    {.name = "pexpiretime", .arity = 2, .flags = readonly | fast, .keys = {key_at(1, reads)}, .run = pexpiretime,
     .summary = "Get the millisecond until which a key lives"},
    {.name = "pttl", .arity = 2, .flags = readonly | fast, .keys = {key_at(1, reads)}, .run = pttl,
     .summary = "Get how many milliseconds a key still lives", .tips = varying},
    {.name = "randomkey", .arity = 1, .flags = readonly | seeded, .run = randomkey, .summary = "Get any key",
     .tips = varying | to_all_shards | special_response},
    {.name = "rename", .arity = 3, .flags = write, .keys = {key_at(1, pops), key_at(2, overwrites)}, .run = rename,
     .summary = "Give a key another name"},
    {.name = "renamenx", .arity = 3, .flags = write | fast, .keys = {key_at(1, pops), key_at(2, creates)},
     .run = renamenx, .summary = "Give a key another name that is not there"},
    {.name = "scan", .arity = -2, .flags = readonly, .run = scan, .summary = "Go through the keys",
     .tips = varying | special_request | special_response},
    {.name = "swapdb", .arity = 3, .flags = write | fast, .run = swapdb, .acl_add = category("dangerous"),
     .summary = "Exchange two databases"},
    {.name = "touch", .arity = -2, .flags = readonly | fast | leaves_trace, .keys = {key_range(1, -1, inspects)},
     .run = touch, .summary = "Have keys count as used, and count them", .tips = multi_shard | agg_sum},
    {.name = "ttl", .arity = 2, .flags = readonly | fast, .keys = {key_at(1, reads)}, .run = ttl,
     .summary = "Get how many seconds a key still lives", .tips = varying},
    {.name = "type", .arity = 2, .flags = readonly | fast, .keys = {key_at(1, inspects)}, .run = type,
     .short_form = kv::opcode::type, .summary = "Get the type of a key"},
    {.name = "unlink", .arity = -2, .flags = write | fast, .keys = {key_range(1, -1, removes)}, .run = del,
     .summary = "Delete keys", .tips = multi_shard | agg_sum},
};
// clang-format on

} // namespace

const command_group key_commands{"generic", keys_table};

} // namespace troupe::commands
