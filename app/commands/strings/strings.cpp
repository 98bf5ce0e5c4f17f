// Strings.
#include "app/commands/call.hpp"
#include "app/commands/decimal.hpp"
#include "app/commands/expiry.hpp"
#include "app/commands/options.hpp"
#include "app/commands/strings/bits.hpp"
#include "app/commands/strings/lcs.hpp"
#include "app/commands/strings/shared_values.hpp"
#include "app/commands/table.hpp"
#include "app/kv/command.hpp"
#include "app/protocol/integer.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <charconv>
#include <limits>
#include <string>
#include <vector>

namespace troupe::commands {

namespace {

void reply_record(call& c, const kv::record& string) {
  if (!is_shared(c.all.context(), string))
    return c.reply.bulk(string.value());
  c.reply.take_budget(string.value().size());
  append_shared(*c.all.context().sharing, string);
}

inline void set_string(call& c, std::string_view key, std::string_view value) {
  c.db.put(key, value);
  c.db.notify(event_class::string, "set", key);
}

void get(call& c) {
  const auto* found = c.db.find(c[1]);
  if (found == nullptr)
    return c.reply.null();
  if (found->what() != kv::kind::string)
    call::refuse(wrong_type);
  reply_record(c, *found);
}

struct set_words {
  given_option condition;
  given_option gets;
  given_option expiry;

  [[nodiscard]] bool read(command_words arguments, std::size_t from = 3) {
    return arguments.size() <= from
        || option_reader{arguments, from}.read_all({{condition, {"nx", "xx"}},
                                                    {expiry, {"ex", "px", "exat", "pxat"}, 1},
                                                    {expiry, {"keepttl"}},
                                                    {condition, {"ifeq", "ifne"}, 1},
                                                    {gets, {"get"}}});
  }
  [[nodiscard]] bool compares() const { return condition.name.starts_with("if"); }
};

/// Returns the deadline that EX, PX, EXAT or PXAT gives; 0 for any other option.
std::int64_t deadline_by(const call& c, const given_option& expiry, std::string_view command) {
  const auto unit = expiry ? time_option(expiry.name) : std::nullopt;
  return unit ? deadline_of(c, expiry.at, *unit, command) : 0;
}

/// Returns whether NX, XX, IFEQ or IFNE holds for the key.
bool meets_condition(const call& c, const given_option& condition, std::string_view key) {
  if (condition.is("nx") || condition.is("xx"))
    return (c.db.find(key) != nullptr) == condition.is("xx");
  return !condition || (c.string(key) == c[condition.at]) == condition.is("ifeq");
}

/// Sets the key at position `at` to the value behind it.
void set_with_expiry(call& c, std::size_t at, const given_option& expiry, std::int64_t deadline) {
  if (expiry.is("keepttl"))
    c.db.put_in_place(c[at], c[at + 1]);
  else
    c.db.put(c[at], c[at + 1]);
  c.db.notify(event_class::string, "set", c[at]);
  if (deadline != 0)
    c.set_deadline(c[at], deadline);
}

void set(call& c) {
  if (c.size() == 3) {
    set_string(c, c[1], c[2]);
    return c.reply.ok();
  }
  set_words given;
  if (!given.read(c.arguments) || (given.compares() && !c.knows_newer()))
    call::refuse(syntax_error);
  const auto deadline = deadline_by(c, given.expiry, "set");
  if (given.gets)
    reply_string(c, c.string(c[1]));
  const bool is_met = meets_condition(c, given.condition, c[1]);
  if (is_met)
    set_with_expiry(c, 1, given.expiry, deadline);
  if (!given.gets)
    is_met ? c.reply.ok() : c.reply.null();
}

bool set_compares(command_words arguments) {
  set_words given;
  return given.read(arguments) && given.compares();
}

key_flags set_key_flags(command_words arguments) {
  return arguments.size() > 3 && (has_word(arguments.subspan(3), "get") || set_compares(arguments)) ? modifies
                                                                                                    : overwrites;
}

void msetex(call& c) {
  const auto count = c.integer_within(1, 1, std::numeric_limits<std::int32_t>::max(), "ERR invalid numkeys value");
  const auto end = 2 + 2 * static_cast<std::size_t>(count);
  if (end > c.size())
    call::refuse("ERR wrong number of key-value pairs");
  set_words given;
  if (!given.read(c.arguments, end) || given.compares() || given.gets)
    call::refuse(syntax_error);
  const auto deadline = deadline_by(c, given.expiry, "msetex");
  bool is_met = true;
  for (std::size_t i = 2; is_met && i < end; i += 2)
    is_met = meets_condition(c, given.condition, c[i]);
  for (std::size_t i = 2; is_met && i < end; i += 2)
    set_with_expiry(c, i, given.expiry, deadline);
  c.reply.integer(is_met ? 1 : 0);
}

void delifeq(call& c) {
  c.reply.integer(c.string(c[1]) == c[2] && c.erase(c[1]) ? 1 : 0);
}

void delex(call& c) {
  if (c.size() != 2 && c.size() != 4)
    call::refuse(wrong_arity("delex"));
  const auto* found = c.db.find(c[1]);
  const auto condition = option_reader{c.arguments, 2}.take({"ifeq", "ifne", "ifdeq", "ifdne"}, 1);
  if (found != nullptr && c.size() == 4 && found->what() != kv::kind::string)
    call::refuse("ERR Key should be of string type if conditions are specified");
  if (found != nullptr && c.size() == 4 && !condition)
    call::refuse("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
  if (condition.name.starts_with("ifd"))
    call::refuse("ERR Troupe has no digests of values; compare with IFEQ or IFNE");
  c.reply.integer(meets_condition(c, condition, c[1]) && c.erase(c[1]) ? 1 : 0);
}

void setnx(call& c) {
  const bool is_new = c.db.find(c[1]) == nullptr;
  if (is_new)
    set_string(c, c[1], c[2]);
  c.reply.integer(is_new ? 1 : 0);
}

void set_for(call& c, time_unit unit, std::string_view name) {
  const auto deadline = deadline_of(c, 2, unit, name);
  set_string(c, c[1], c[3]);
  c.set_deadline(c[1], deadline);
  c.reply.ok();
}

void setex(call& c) {
  set_for(c, {true, false}, "setex");
}

void psetex(call& c) {
  set_for(c, {false, false}, "psetex");
}

void getset(call& c) {
  reply_string(c, c.string(c[1]));
  set_string(c, c[1], c[2]);
}

void getdel(call& c) {
  const auto value = c.string(c[1]);
  reply_string(c, value);
  if (value)
    c.erase(c[1]);
}

void getex(call& c) {
  given_option expiry;
  read_options(c, 2, {{expiry, {"ex", "px", "exat", "pxat"}, 1}, {expiry, {"persist"}}});
  const auto value = c.string(c[1]);
  const auto deadline = value ? deadline_by(c, expiry, "getex") : 0;
  if (deadline != 0 && !c.has_passed(deadline))
    c.require_budget_for_deadline(c[1]);
  reply_string(c, value);
  if (deadline != 0 && c.has_passed(deadline))
    c.erase(c[1]);
  else if (deadline != 0 || (value && expiry && c.db.find(c[1])->deadline() != 0))
    c.set_deadline(c[1], deadline);
}

void mget(call& c) {
  c.reply.array(c.size() - 1);
  for (const auto key : c.arguments.subspan(1)) {
    const auto* found = c.db.find(key);
    if (found != nullptr && found->what() == kv::kind::string)
      reply_record(c, *found);
    else
      c.reply.null();
  }
}

void require_pairs(const call& c, std::string_view name) {
  if (c.size() % 2 == 0)
    call::refuse(wrong_arity(name));
}

void mset(call& c) {
  require_pairs(c, "mset");
  for (std::size_t i = 1; i < c.size(); i += 2)
    set_string(c, c[i], c[i + 1]);
  c.reply.ok();
}

void msetnx(call& c) {
  require_pairs(c, "msetnx");
  bool is_new = true;
  for (std::size_t i = 1; i < c.size(); i += 2)
    is_new = is_new && c.db.find(c[i]) == nullptr;
  for (std::size_t i = 1; is_new && i < c.size(); i += 2)
    set_string(c, c[i], c[i + 1]);
  c.reply.integer(is_new ? 1 : 0);
}

void add(call& c, std::int64_t delta) {
  const auto text = c.string(c[1]);
  const auto old = text ? strict_integer(*text) : std::optional<std::int64_t>{0};
  if (!old)
    call::refuse(not_an_integer);
  std::int64_t sum = 0;
  if (__builtin_add_overflow(*old, delta, &sum))
    call::refuse("ERR increment or decrement would overflow");
  c.db.put_in_place(c[1], std::to_string(sum));
  c.notify(event_class::string, "incrby");
  c.reply.integer(sum);
}

void incr(call& c) {
  add(c, 1);
}

void decr(call& c) {
  add(c, -1);
}

void incrby(call& c) {
  add(c, c.integer(2));
}

void decrby(call& c) {
  const auto delta = c.integer(2);
  if (delta == std::numeric_limits<std::int64_t>::min())
    call::refuse("ERR decrement would overflow");
  add(c, -delta);
}

void incrbyfloat(call& c) {
  const auto text = c.string(c[1]);
  const auto sum = decimal_sum(text.value_or("0"), c[2]);
  c.reply.bulk(sum);
  c.db.put_in_place(c[1], sum);
  c.notify(event_class::string, "incrbyfloat");
}

void append(call& c) {
  const auto size = c.string(c[1]).value_or("").size() + c[2].size();
  if (size > most_string_bytes(c))
    call::refuse_at_limit(too_long);
  c.db.append(c[1], c[2]);
  c.notify(event_class::string, "append");
  c.reply.integer(static_cast<std::int64_t>(size));
}

void strlen(call& c) {
  c.reply.integer(static_cast<std::int64_t>(c.string(c[1]).value_or("").size()));
}

void getrange(call& c) {
  auto first = c.integer(2);
  auto last = c.integer(3);
  const auto value = c.string(c[1]).value_or("");
  const auto size = static_cast<std::int64_t>(value.size());
  if (first < 0 && last < 0 && first > last)
    return c.reply.bulk("");
  first = std::max<std::int64_t>(first < 0 ? first + size : first, 0);
  last = std::min(std::max<std::int64_t>(last < 0 ? last + size : last, 0), size - 1);
  if (first > last || size == 0)
    return c.reply.bulk("");
  c.reply.bulk(value.substr(static_cast<std::size_t>(first), static_cast<std::size_t>(last - first + 1)));
}

void setrange(call& c) {
  const auto offset = c.integer(2);
  if (offset < 0)
    call::refuse("ERR offset is out of range");
  const auto size = c.string(c[1]).value_or("").size();
  if (c[3].empty())
    return c.reply.integer(static_cast<std::uint64_t>(size));
  const auto end = static_cast<std::uint64_t>(offset) + c[3].size();
  constexpr auto limit_of_redis = std::uint64_t{512} << 20;
  if (end > limit_of_redis)
    call::refuse(too_long);
  require_budget_in_string(c, size, end);
  c.db.write(c[1], static_cast<std::size_t>(offset), c[3]);
  c.notify(event_class::string, "setrange");
  c.reply.integer(std::max<std::uint64_t>(size, end));
}

// clang-format off
constexpr command strings_table[] = {
    {.name = "append", .arity = 3, .flags = write | denyoom | fast, .keys = {key_at(1, inserts)}, .run = append,
     .short_form = kv::opcode::append, .summary = "Append a value to a key"},
    {.name = "decr", .arity = 2, .flags = write | denyoom | fast, .keys = {key_at(1, modifies)}, .run = decr,
     .short_form = kv::opcode::add, .summary = "Subtract one from an integer"},
    {.name = "decrby", .arity = 3, .flags = write | denyoom | fast, .keys = {key_at(1, modifies)}, .run = decrby,
     .short_form = kv::opcode::add, .summary = "Subtract from an integer"},
    {.name = "delex", .arity = -2, .flags = write | fast, .keys = {key_at(1, deletes)}, .run = delex, .since = feature::newer_commands,
     .summary = "Delete a key, or only if it has or lacks a value"},
    {.name = "delifeq", .arity = 3, .flags = write | fast, .keys = {key_at(1, removes)}, .run = delifeq, .since = feature::newer_commands,
     .summary = "Delete a key if it has a value"},
    {.name = "get", .arity = 2, .flags = readonly | fast, .keys = {key_at(1, reads)}, .run = get,
     .short_form = kv::opcode::get, .summary = "Get the value of a key"},
    {.name = "getdel", .arity = 2, .flags = write | fast, .keys = {key_at(1, pops)}, .run = getdel,
     .summary = "Get the value of a key and delete the key"},
    {.name = "getex", .arity = -2, .flags = write | fast, .keys = {key_at(1, modifies)}, .run = getex,
     .summary = "Get the value of a key and set how long it lives"},
    {.name = "getrange", .arity = 4, .flags = readonly, .keys = {key_at(1, reads)}, .run = getrange,
     .summary = "Get a part of a string"},
    {.name = "getset", .arity = 3, .flags = write | denyoom | fast, .keys = {key_at(1, modifies)}, .run = getset,
     .short_form = kv::opcode::get_set, .summary = "Set a string and get what was there"},
    {.name = "incr", .arity = 2, .flags = write | denyoom | fast, .keys = {key_at(1, modifies)}, .run = incr,
     .short_form = kv::opcode::add, .summary = "Add one to an integer"},
    {.name = "incrby", .arity = 3, .flags = write | denyoom | fast, .keys = {key_at(1, modifies)}, .run = incrby,
     .short_form = kv::opcode::add, .summary = "Add to an integer"},
    {.name = "incrbyfloat", .arity = 3, .flags = write | denyoom | fast, .keys = {key_at(1, modifies)},
     .run = incrbyfloat, .summary = "Add to a decimal number"},
    {.name = "lcs", .arity = -3, .flags = readonly, .keys = {key_range(1, 2, reads)}, .run = lcs,
     .summary = "Find the longest common subsequence of two strings"},
    {.name = "mget", .arity = -2, .flags = readonly | fast, .keys = {key_range(1, -1, reads)}, .run = mget,
     .short_form = kv::opcode::mget, .summary = "Get the values of several keys", .tips = multi_shard},
    {.name = "mset", .arity = -3, .flags = write | denyoom, .keys = {key_range(1, -1, overwrites, 2)}, .run = mset,
     .short_form = kv::opcode::mset, .summary = "Set several keys", .tips = multi_shard | all_succeeded},
    {.name = "msetex", .arity = -4, .flags = write | denyoom, .keys = {counted_keys(1, overwrites, 2)}, .run = msetex,
     .since = feature::newer_commands, .summary = "Set several keys with one time to live", .tips = multi_shard | all_succeeded},
    {.name = "msetnx", .arity = -3, .flags = write | denyoom, .keys = {key_range(1, -1, creates, 2)}, .run = msetnx,
     .summary = "Set several keys if none of them is there"},
    {.name = "psetex", .arity = 4, .flags = write | denyoom, .keys = {key_at(1, overwrites)}, .run = psetex,
     .summary = "Set a string that lives some milliseconds"},
    {.name = "set", .arity = -3, .flags = write | denyoom, .keys = {key_at(1, modifies, set_key_flags)}, .run = set,
     .short_form = kv::opcode::set, .has_newer_option = set_compares, .summary = "Set a string"},
    {.name = "setex", .arity = 4, .flags = write | denyoom, .keys = {key_at(1, overwrites)}, .run = setex,
     .summary = "Set a string that lives some seconds"},
    {.name = "setnx", .arity = 3, .flags = write | denyoom | fast, .keys = {key_at(1, creates)}, .run = setnx,
     .short_form = kv::opcode::set_nx, .summary = "Set a string if the key is not there"},
    {.name = "setrange", .arity = 4, .flags = write | denyoom, .keys = {key_at(1, updates)}, .run = setrange,
     .summary = "Write over a part of a string"},
    {.name = "strlen", .arity = 2, .flags = readonly | fast, .keys = {key_at(1, inspects)}, .run = strlen,
     .short_form = kv::opcode::strlen, .summary = "Get the length of a string"},
    {.name = "substr", .arity = 4, .flags = readonly, .keys = {key_at(1, reads)}, .run = getrange,
     .summary = "Get a part of a string; GETRANGE is its newer name"},
};
// clang-format on

} // namespace

const command_group string_commands{"string", strings_table};

} // namespace troupe::commands
