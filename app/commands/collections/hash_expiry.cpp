// The commands of hashes that take FIELDS: deadlines of fields, and HGETDEL. Their errors are those of Redis 8.
#include "app/commands/collections/hash_fields.hpp"
#include "app/commands/expiry.hpp"
#include "app/commands/growth.hpp"
#include "app/commands/options.hpp"
#include "app/commands/table.hpp"
#include "messages/features.hpp"

#include <limits>
#include <set>

namespace troupe::commands {

namespace {

using kv::hash_value;

/// The replies for one field.
enum field_outcome : int { no_field = -2, no_deadline = -1, field_kept = 0, field_changed = 1, field_deleted = 2 };

constexpr auto most_fields = std::numeric_limits<std::int64_t>::max();

// -- arguments -------------------------------------------------------------------------------------------------------

/// Returns the fields of a command that has nothing else behind its key.
command_words only_fields(const call& c) {
  if (!c.is(2, "fields"))
    call::refuse("ERR Mandatory argument FIELDS is missing or not at the right position");
  if (c.integer_within(3, 1, most_fields, "ERR Number of fields must be a positive integer") != std::ssize(c) - 4)
    call::refuse("ERR The `numfields` parameter must match the number of arguments");
  return c.arguments.subspan(4);
}

/// Returns argument `at` as a deadline above 0. An import from Valkey may bring later ones than Redis takes.
std::int64_t field_deadline_of(const call& c, std::size_t at, time_unit unit) {
  if (c.integer(at) < 0)
    call::refuse("ERR invalid expire time, must be >= 0");
  const auto name = lower_case(c[0]);
  const auto deadline = deadline_of(c, at, unit, name, false);
  if (deadline > hash_value::latest_deadline && !c.all.shared().notes.is_importing())
    call::refuse("ERR invalid expire time in '" + name + "' command");
  return std::max<std::int64_t>(deadline, 1);
}

/// Reads options that stand before or behind FIELDS.
class field_options : public option_reader {
public:
  field_options(const call& c, std::size_t from) : option_reader{c.arguments, from}, c_{c} {}

  /// Takes FIELDS, its number, and `step` words for each field. Throws `refused` if anything else is next.
  /// `too_short` is the error for fewer than `least` words behind FIELDS.
  void take_fields(std::size_t step, std::string_view bad_count, std::size_t least, std::string_view too_short) {
    const auto keyword = take({"fields"});
    if (!keyword)
      call::refuse("ERR unknown argument: "
                   + std::string{next().substr(0, std::min<std::size_t>(128, next().find('\0')))});
    if (!fields_.empty())
      call::refuse("ERR FIELDS keyword specified multiple times");
    if (left() < least)
      call::refuse(too_short);
    const auto count = c_.integer_within(keyword.at, 1, std::numeric_limits<std::int32_t>::max(), bad_count);
    if (static_cast<std::size_t>(count) * step >= left())
      call::refuse("ERR wrong number of arguments");
    fields_ = pass(1 + static_cast<std::size_t>(count) * step).subspan(1);
  }

  /// Takes EX, PX, EXAT, PXAT or `other` into `expiry` and `deadline`. Returns false if anything else is next.
  bool take_expiry(std::string_view other) {
    const auto found = take({"ex", "px", "exat", "pxat", other});
    if (found && std::exchange(expiry, found))
      call::refuse("ERR Only one of EX, PX, EXAT, PXAT or " + upper_case(other) + " arguments can be specified");
    if (const auto unit = time_option(found.name)) {
      if (left() == 0)
        call::refuse("ERR missing expire time");
      deadline = field_deadline_of(c_, found.at, *unit);
      pass(1);
    }
    return static_cast<bool>(found);
  }

  [[nodiscard]] command_words fields() const {
    if (fields_.empty())
      call::refuse("ERR missing FIELDS argument");
    return fields_;
  }

  given_option expiry;
  std::int64_t deadline = 0;

private:
  const call& c_;
  command_words fields_;
};

// -- changes ---------------------------------------------------------------------------------------------------------

/// Returns whether NX, XX, GT or LT lets a field's deadline change. No deadline counts as an infinite one.
bool allows_deadline(const given_option& condition, std::int64_t old, std::int64_t wanted) {
  if (condition.is("nx") || condition.is("xx"))
    return (old != 0) == condition.is("xx");
  return !condition || (condition.is("gt") ? old != 0 && wanted > old : old == 0 || wanted < old);
}

/// Gives fields a deadline, or with 0 none. One that has passed deletes them. Returns the outcome for each field.
std::vector<field_outcome> set_field_deadlines(call& c, command_words fields, std::int64_t deadline,
                                               const given_option& condition = {}) {
  const auto* hash = drop_due_fields(c, fields);
  const bool is_past = deadline != 0 && c.has_passed(deadline);
  std::optional<kv::opened<hash_value>> changed; // A command that changes nothing fails no WATCH.
  std::vector<field_outcome> outcomes;
  for (const auto name : fields) {
    if (!c.db.find_field(hash, name)) {
      outcomes.push_back(no_field);
    } else if (deadline == 0 && hash->deadline(name) == 0) {
      outcomes.push_back(no_deadline);
    } else if (!allows_deadline(condition, hash->deadline(name), deadline)) {
      outcomes.push_back(field_kept);
    } else {
      auto& value = changed ? **changed : *changed.emplace(c.db, c[1]);
      hash = &value;
      if (is_past)
        value.erase(c.db.now(), name);
      else
        value.set_deadline(c.db.now(), name, deadline);
      outcomes.push_back(is_past ? field_deleted : field_changed);
    }
  }
  if (changed)
    c.notify(event_class::hash, is_past ? "hdel" : deadline != 0 ? "hexpire" : "hpersist");
  return outcomes;
}

/// A deadline holds its field's name twice, so it takes more than its arguments.
void require_budget_for_deadlines(const call& c, command_words fields) {
  const auto* hash = c.find<hash_value>(c[1]);
  std::uint64_t bytes = 0;
  for (const auto name : fields)
    bytes += hash != nullptr && hash->deadline(name) == 0 ? 2 * name.size() + 32 : 0;
  if (bytes == 0)
    return;
  c.require_memory(bytes);
  c.require_growth(bytes + bytes / 4 + most_bytes_of_new_key + c[1].size());
}

void reply_outcomes(call& c, const std::vector<field_outcome>& outcomes) {
  c.reply.array(outcomes.size());
  for (const int each : outcomes)
    c.reply.integer(each);
}

/// Replies before anything changes, since the reply may be too large. `deletes`: a repeated field is gone by then.
void reply_field_values(call& c, const hash_value* hash, command_words fields, bool deletes) {
  std::set<std::string_view> seen;
  c.reply.array(fields.size());
  for (const auto name : fields)
    reply_string(c, deletes && !seen.insert(name).second ? std::nullopt : c.db.find_field(hash, name));
}

// -- handlers --------------------------------------------------------------------------------------------------------

template <bool is_seconds, bool is_absolute>
void expire_fields(call& c) {
  static_cast<void>(c.find<hash_value>(c[1]));
  const auto deadline = field_deadline_of(c, 2, {is_seconds, is_absolute});
  field_options given{c, 3};
  given_option condition;
  bool has_several = false;
  while (given.left() > 0)
    if (const auto found = given.take({"nx", "xx", "gt", "lt"})) {
      has_several = has_several || (condition && !condition.is(found.name));
      condition = found;
    } else {
      given.take_fields(1, "ERR Parameter `numFields` should be greater than 0", 2,
                        "ERR FIELDS requires at least numfields and one field argument");
    }
  const auto fields = given.fields();
  if (has_several)
    call::refuse("ERR Multiple condition flags specified");
  if (!c.has_passed(deadline))
    require_budget_for_deadlines(c, fields);
  reply_outcomes(c, set_field_deadlines(c, fields, deadline, condition));
}

void hpersist(call& c) {
  static_cast<void>(c.find<hash_value>(c[1]));
  reply_outcomes(c, set_field_deadlines(c, only_fields(c), 0));
}

template <bool is_seconds, bool is_absolute>
void reply_field_times(call& c) {
  const auto* hash = c.find<hash_value>(c[1]);
  const auto fields = only_fields(c);
  c.reply.array(fields.size());
  for (const auto name : fields) {
    const bool is_there = c.db.find_field(hash, name).has_value();
    const auto deadline = is_there ? hash->deadline(name) : 0;
    const auto time = is_absolute ? deadline : std::max<std::int64_t>(deadline - c.now(), 0);
    if (deadline == 0)
      c.reply.integer(is_there ? no_deadline : no_field);
    else
      c.reply.integer(is_seconds ? (time + 999) / 1000 : time);
  }
}

void hgetdel(call& c) {
  const auto* hash = c.find<hash_value>(c[1]);
  const auto fields = only_fields(c);
  reply_field_values(c, hash, fields, true);
  erase_fields(c, fields);
}

void hgetex(call& c) {
  const auto* hash = c.find<hash_value>(c[1]);
  field_options given{c, 2};
  while (given.left() > 0)
    if (!given.take_expiry("persist"))
      given.take_fields(1, "ERR invalid number of fields", 1, wrong_arity("hgetex"));
  const bool is_past = given.deadline != 0 && c.has_passed(given.deadline);
  reply_field_values(c, hash, given.fields(), is_past);
  if (given.deadline != 0 && !is_past)
    require_budget_for_deadlines(c, given.fields());
  if (given.expiry)
    set_field_deadlines(c, given.fields(), given.deadline);
}

// NX and XX are Valkey's, and concern the key.
void hsetex(call& c) {
  field_options given{c, 2};
  given_option of_fields;
  given_option of_key;
  while (given.left() > 0)
    if (const auto found = given.take({"fnx", "fxx"})) {
      if (std::exchange(of_fields, found))
        call::refuse("ERR Only one of FXX or FNX arguments can be specified");
    } else if (const auto other = of_key ? given_option{} : given.take({"nx", "xx"})) {
      of_key = other;
    } else if (!given.take_expiry("keepttl")) {
      given.take_fields(2, "ERR invalid number of fields", 1, wrong_arity("hsetex"));
    }
  const auto pairs = given.fields();
  const auto* old = drop_due_fields(c, pairs, 2);
  bool is_met = !of_key || (old != nullptr) == of_key.is("xx");
  for (std::size_t i = 0; is_met && of_fields && i < pairs.size(); i += 2)
    is_met = c.db.find_field(old, pairs[i]).has_value() == of_fields.is("fxx");
  c.reply.integer(is_met ? 1 : 0);
  if (!is_met)
    return;
  auto hash = c.db.open<hash_value>(c[1]);
  put_fields(c, hash, pairs, given.expiry.is("keepttl") ? std::nullopt : std::optional{given.deadline});
  c.notify(event_class::hash, "hset");
  const bool is_past = given.deadline != 0 && c.has_passed(given.deadline);
  for (std::size_t i = 0; is_past && i < pairs.size(); i += 2)
    hash->erase(hash.now(), pairs[i]);
  if (given.deadline != 0)
    c.notify(event_class::hash, is_past ? "hdel" : "hexpire");
}

// clang-format off
constexpr command hash_expiry_table[] = {
    {.name = "hexpire", .arity = -6, .flags = write | fast, .keys = {key_at(1, updates)},
     .run = expire_fields<true, false>, .since = feature::newer_commands, .summary = "Set how many seconds fields live"},
    {.name = "hexpireat", .arity = -6, .flags = write | fast, .keys = {key_at(1, updates)},
     .run = expire_fields<true, true>, .since = feature::newer_commands, .summary = "Set the deadline of fields, in seconds"},
    {.name = "hexpiretime", .arity = -5, .flags = readonly | fast, .keys = {key_at(1, reads)},
     .run = reply_field_times<true, true>, .since = feature::newer_commands, .summary = "Get the deadlines of fields, in seconds"},
    {.name = "hgetdel", .arity = -5, .flags = write | fast, .keys = {key_at(1, pops)},
     .run = hgetdel, .since = feature::newer_commands, .summary = "Get fields and delete them"},
    {.name = "hgetex", .arity = -5, .flags = write | fast, .keys = {key_at(1, modifies)},
     .run = hgetex, .since = feature::newer_commands, .summary = "Get fields and set how long they live"},
    {.name = "hpersist", .arity = -5, .flags = write | fast, .keys = {key_at(1, updates)},
     .run = hpersist, .since = feature::newer_commands, .summary = "Remove the deadlines of fields"},
    {.name = "hpexpire", .arity = -6, .flags = write | fast, .keys = {key_at(1, updates)},
     .run = expire_fields<false, false>, .since = feature::newer_commands, .summary = "Set how many milliseconds fields live"},
    {.name = "hpexpireat", .arity = -6, .flags = write | fast, .keys = {key_at(1, updates)},
     .run = expire_fields<false, true>, .since = feature::newer_commands, .summary = "Set the deadline of fields, in milliseconds"},
    {.name = "hpexpiretime", .arity = -5, .flags = readonly | fast, .keys = {key_at(1, reads)},
     .run = reply_field_times<false, true>, .since = feature::newer_commands, .summary = "Get the deadlines of fields, in milliseconds"},
    {.name = "hpttl", .arity = -5, .flags = readonly | fast, .keys = {key_at(1, reads)},
     .run = reply_field_times<false, false>, .since = feature::newer_commands, .summary = "Get how many milliseconds fields live",
     .tips = varying},
    {.name = "hsetex", .arity = -6, .flags = write | denyoom | fast, .keys = {key_at(1, updates)},
     .run = hsetex, .since = feature::newer_commands, .summary = "Set fields and how long they live"},
    {.name = "httl", .arity = -5, .flags = readonly | fast, .keys = {key_at(1, reads)},
     .run = reply_field_times<true, false>, .since = feature::newer_commands, .summary = "Get how many seconds fields live", .tips = varying},
};
// clang-format on

} // namespace

const command_group hash_expiry_commands{"hash", hash_expiry_table};

} // namespace troupe::commands
