// Hashes.
#include "app/commands/call.hpp"
#include "app/commands/collections/hash_fields.hpp"
#include "app/commands/decimal.hpp"
#include "app/commands/draws.hpp"
#include "app/commands/scan.hpp"
#include "app/commands/table.hpp"
#include "app/kv/values.hpp"
#include "app/protocol/integer.hpp"
#include "messages/mutant_names.hpp"

#include <algorithm>
#include <string>

namespace troupe::commands {

namespace {

using kv::hash_value;

std::optional<std::string_view> field(const call& c, std::string_view name) {
  return c.db.find_field(c.find<hash_value>(c[1]), name);
}

/// Returns how many fields are not due. `hash` may be null.
std::uint64_t live_field_count(const call& c, const hash_value* hash) {
  if (hash == nullptr)
    return 0;
  const bool has_due = !TROUPE_MUTANT(reads_expired_fields) && c.db.is_due(hash->first_deadline());
  return hash->size() - (has_due ? hash->count_due(c.all.clock().now) : 0);
}

/// Calls `see(entry, place)` for each of those fields.
void walk_live_fields(const call& c, const hash_value* hash, const auto& see) {
  if (hash == nullptr)
    return;
  const bool has_due = c.db.is_due(hash->first_deadline());
  if (has_due) // The size of the reply does not limit this walk.
    c.spend(hash->size() * call::element_work);
  std::uint64_t place = 0;
  hash->fields.walk([&](const kv::field_map::entry& each) {
    if (!has_due || !c.db.is_due(hash->deadline(each.field)))
      see(each, place);
    return ++place > 0;
  });
}

/// Sets the field at argument 2, which keeps its deadline.
void put_field(call& c, std::string_view value, std::string_view event) {
  drop_due_fields(c, c.arguments.subspan(2, 1));
  auto hash = c.db.open<hash_value>(c[1]);
  hash->fields.put(hash.now(), c[2], value, c.small_hash_bytes);
  c.notify(event_class::hash, event);
}

std::int64_t set_fields(call& c, std::string_view name) {
  if (c.size() % 2 != 0)
    call::refuse(std::string{"ERR wrong number of arguments for '"}.append(name).append("' command"));
  drop_due_fields(c, c.arguments.subspan(2), 2);
  auto hash = c.db.open<hash_value>(c[1]);
  const auto added = put_fields(c, hash, c.arguments.subspan(2), 0);
  c.notify(event_class::hash, "hset");
  return added;
}

void hset(call& c) {
  c.reply.integer(set_fields(c, "hset"));
}

void hmset(call& c) {
  static_cast<void>(set_fields(c, "hmset"));
  c.reply.ok();
}

void hsetnx(call& c) {
  const bool is_new = !field(c, c[2]);
  if (is_new)
    put_field(c, c[3], "hset");
  c.reply.integer(is_new ? 1 : 0);
}

void hget(call& c) {
  reply_string(c, field(c, c[2]));
}

void hmget(call& c) {
  const auto* hash = c.find<hash_value>(c[1]);
  c.reply.array(c.size() - 2);
  for (const auto name : c.arguments.subspan(2))
    reply_string(c, c.db.find_field(hash, name));
}

void hdel(call& c) {
  c.reply.integer(erase_fields(c, c.arguments.subspan(2)));
}

void hlen(call& c) {
  c.reply.integer(live_field_count(c, c.find<hash_value>(c[1])));
}

void hexists(call& c) {
  c.reply.integer(field(c, c[2]) ? 1 : 0);
}

void hstrlen(call& c) {
  c.reply.integer(static_cast<std::int64_t>(field(c, c[2]).value_or("").size()));
}

void hgetall(call& c) {
  const auto* hash = c.find<hash_value>(c[1]);
  c.reply.map(live_field_count(c, hash));
  walk_live_fields(c, hash, [&](const kv::field_map::entry& each, std::uint64_t /*place*/) {
    c.reply.bulk(each.field);
    c.reply.bulk(each.value);
  });
}

template <std::string_view kv::field_map::entry::*part>
void reply_all(call& c) {
  const auto* hash = c.find<hash_value>(c[1]);
  c.reply.array(live_field_count(c, hash));
  walk_live_fields(c, hash,
                   [&](const kv::field_map::entry& each, std::uint64_t /*place*/) { c.reply.bulk(each.*part); });
}

void hincrby(call& c) {
  const auto delta = c.integer(3);
  const auto text = field(c, c[2]);
  const auto old = text ? strict_integer(*text) : std::optional<std::int64_t>{0};
  if (!old)
    call::refuse("ERR hash value is not an integer");
  std::int64_t sum = 0;
  if (__builtin_add_overflow(*old, delta, &sum))
    call::refuse("ERR increment or decrement would overflow");
  put_field(c, std::to_string(sum), "hincrby");
  c.reply.integer(sum);
}

void hincrbyfloat(call& c) {
  require_finite(c[3]);
  const auto sum = decimal_sum(field(c, c[2]).value_or("0"), c[3], "ERR hash value is not a float");
  c.reply.bulk(sum);
  put_field(c, sum, "hincrbyfloat");
}

void hscan(call& c) {
  const auto cursor = scan_cursor_of(c, 2);
  const auto* hash = c.find<hash_value>(c[1]);
  if (hash == nullptr)
    return reply_empty_scan(c);
  const auto options = scan_options_of(c, 2);
  reply_scanned(c, options.count, [&](std::uint64_t count, scan_page& page) {
    const auto see = [&](const kv::field_map::entry& each) {
      page.visit();
      if ((options.pattern && !options.pattern->matches(each.field)) || c.db.is_due(hash->deadline(each.field)))
        return;
      page.add(each.field);
      if (options.has_values)
        page.add(each.value);
    };
    return hash->fields.scan(cursor, count, see, options.form);
  });
}

void hrandfield(call& c) {
  const auto options = c.size() > 2 ? draw_options_of(c, "withvalues") : draw_options{};
  const auto* hash = c.find<hash_value>(c[1]);
  const auto count = live_field_count(c, hash);
  std::vector<std::uint64_t> places; // Only while some fields are due.
  if (hash != nullptr && count < hash->size()) {
    c.require_scratch(2 * count * sizeof count);
    walk_live_fields(c, hash, [&](const auto& /*field*/, std::uint64_t place) { places.push_back(place); });
  }
  const auto field_at = [&](std::uint64_t place) { return hash->fields.at(places.empty() ? place : places[place]); };
  if (c.size() == 2)
    return hash != nullptr ? c.reply.bulk(field_at(c.draw(count)).field) : c.reply.null();
  reply_drawn(c, options, count, [&](std::uint64_t place) {
    const auto each = field_at(place);
    c.reply.bulk(each.field);
    if (options.with_values)
      c.reply.bulk(each.value);
  });
}

// clang-format off
constexpr command hashes_table[] = {
    {.name = "hdel", .arity = -3, .flags = write | fast, .keys = {key_at(1, deletes)}, .run = hdel,
     .summary = "Delete fields of a hash"},
    {.name = "hexists", .arity = 3, .flags = readonly | fast, .keys = {key_at(1, inspects)}, .run = hexists,
     .summary = "Return whether a hash has a field"},
    {.name = "hget", .arity = 3, .flags = readonly | fast, .keys = {key_at(1, reads)}, .run = hget,
     .summary = "Get the value of a field"},
    {.name = "hgetall", .arity = 2, .flags = readonly, .keys = {key_at(1, reads)}, .run = hgetall,
     .summary = "Get all fields and values of a hash", .tips = unordered},
    {.name = "hincrby", .arity = 4, .flags = write | denyoom | fast, .keys = {key_at(1, modifies)}, .run = hincrby,
     .summary = "Add to an integer in a hash"},
    {.name = "hincrbyfloat", .arity = 4, .flags = write | denyoom | fast, .keys = {key_at(1, modifies)},
     .run = hincrbyfloat, .summary = "Add to a decimal number in a hash"},
    {.name = "hkeys", .arity = 2, .flags = readonly, .keys = {key_at(1, reads)},
     .run = reply_all<&kv::field_map::entry::field>, .summary = "Get all fields of a hash", .tips = unordered},
    {.name = "hlen", .arity = 2, .flags = readonly | fast, .keys = {key_at(1, inspects)}, .run = hlen,
     .summary = "Get the number of fields of a hash"},
    {.name = "hmget", .arity = -3, .flags = readonly | fast, .keys = {key_at(1, reads)}, .run = hmget,
     .summary = "Get the values of several fields"},
    {.name = "hmset", .arity = -4, .flags = write | denyoom | fast, .keys = {key_at(1, updates)}, .run = hmset,
     .summary = "Set fields of a hash; HSET is its newer name"},
    {.name = "hrandfield", .arity = -2, .flags = readonly | seeded, .keys = {key_at(1, reads)}, .run = hrandfield,
     .summary = "Get any fields of a hash", .tips = varying},
    {.name = "hscan", .arity = -3, .flags = readonly, .keys = {key_at(1, reads)}, .run = hscan,
     .has_newer_option = scans_without_values, .summary = "Go through the fields of a hash", .tips = varying},
    {.name = "hset", .arity = -4, .flags = write | denyoom | fast, .keys = {key_at(1, updates)}, .run = hset,
     .summary = "Set fields of a hash"},
    {.name = "hsetnx", .arity = 4, .flags = write | denyoom | fast, .keys = {key_at(1, inserts)}, .run = hsetnx,
     .summary = "Set a field if it is not there"},
    {.name = "hstrlen", .arity = 3, .flags = readonly | fast, .keys = {key_at(1, inspects)}, .run = hstrlen,
     .summary = "Get the length of a field's value"},
    {.name = "hvals", .arity = 2, .flags = readonly, .keys = {key_at(1, reads)},
     .run = reply_all<&kv::field_map::entry::value>, .summary = "Get all values of a hash", .tips = unordered},
};
// clang-format on

} // namespace

const command_group hash_commands{"hash", hashes_table};

const hash_value* drop_due_fields(call& c, command_words words, std::size_t step) {
  const auto* found = c.find<hash_value>(c[1]);
  if (found == nullptr || !c.db.is_due(found->first_deadline()))
    return found;
  std::vector<std::string_view> due;
  for (std::size_t i = 0; i < words.size(); i += step)
    if (c.db.is_due(found->deadline(words[i])))
      due.push_back(words[i]);
  if (!due.empty()) {
    auto hash = c.db.open<hash_value>(c[1]);
    for (const auto each : due)
      hash->erase(hash.now(), each);
    c.notify(event_class::hash, "hexpired");
  }
  return c.find<hash_value>(c[1]);
}

std::int64_t put_fields(const call& c, kv::opened<hash_value>& hash, command_words pairs,
                        std::optional<std::int64_t> deadline) {
  std::int64_t added = 0;
  for (std::size_t i = 0; i < pairs.size(); i += 2) {
    added += hash->fields.put(hash.now(), pairs[i], pairs[i + 1], c.small_hash_bytes) ? 1 : 0;
    if (deadline && !(TROUPE_MUTANT(hset_keeps_deadline) && deadline == 0))
      hash->set_deadline(hash.now(), pairs[i], *deadline);
  }
  return added;
}

std::int64_t erase_fields(call& c, command_words fields) {
  const auto* found = drop_due_fields(c, fields);
  if (std::ranges::none_of(fields, [&](std::string_view name) { return c.db.find_field(found, name).has_value(); }))
    return 0;
  auto hash = c.db.open<hash_value>(c[1]);
  std::int64_t removed = 0;
  for (const auto name : fields)
    removed += hash->erase(hash.now(), name) ? 1 : 0;
  c.notify(event_class::hash, "hdel");
  return removed;
}

} // namespace troupe::commands
