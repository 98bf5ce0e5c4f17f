// DUMP and RESTORE: a value as bytes that Redis takes and gives, too.
#include "app/commands/call.hpp"
#include "app/commands/options.hpp"
#include "app/commands/rdb/dump_values.hpp"
#include "app/commands/rdb/merge.hpp"
#include "app/commands/table.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace troupe::commands {

namespace {

void dump_key(call& c) {
  const auto* found = c.db.find(c[1]);
  if (found == nullptr)
    return c.reply.null();
  c.require_scratch(found->live_bytes());
  c.reply.bulk(dump::payload_of(*found));
}

void restore(call& c) {
  bool replaces = false;
  bool is_absolute = false;
  std::optional<std::int64_t> idle_seconds;
  std::optional<std::int64_t> frequency;
  for (option_reader rest{c.arguments, 4}; rest.left() > 0;) {
    if (const auto flag = rest.take({"replace", "absttl"})) {
      (flag.is("replace") ? replaces : is_absolute) = true;
      continue;
    }
    const auto use = rest.take({"idletime", "freq"}, 1);
    if (!use || (use.is("freq") ? idle_seconds : frequency))
      call::refuse(syntax_error);
    (use.is("freq") ? frequency : idle_seconds) = c.integer(use.at);
    if (idle_seconds.value_or(0) < 0)
      call::refuse("ERR Invalid IDLETIME value, must be >= 0");
    if (frequency.value_or(0) < 0 || frequency > 255)
      call::refuse("ERR Invalid FREQ value, must be >= 0 and <= 255");
  }
  if (!replaces && c.db.find(c[1]) != nullptr)
    call::refuse("BUSYKEY Target key name already exists.");
  auto deadline = c.integer(2);
  if (deadline < 0)
    call::refuse("ERR Invalid TTL value, must be >= 0");
  auto from = dump::reader_of(c[3], dump::origin::restore, c.knows_newer());
  from.small_hash_bytes = c.small_hash_bytes;
  from.grows_for = &c;
  auto made = dump::value_from(from, c.db.now(), c[1]);

  // A time that is too far away counts as past, as in Redis.
  const bool is_past = deadline != 0
      && ((!is_absolute && __builtin_add_overflow(deadline, c.now(), &deadline)) || c.has_passed(deadline));
  if (is_past) {
    c.erase(c[1]);
  } else {
    c.require_memory(made.live_bytes(), c.db.find(c[1]));
    made.note_limits(c.all.context().limits);
    made.set_deadline(c.db.now(), deadline);
    c.db.put_record(std::move(made));
    c.notify(event_class::generic, "restore");
    const auto& meter = c.all.shared().meter;
    const auto* restored = c.db.find(c[1]);
    if (restored != nullptr && idle_seconds && !meter.counts_frequency)
      restored->set_use(meter.with_idle_time(static_cast<std::uint64_t>(*idle_seconds)));
    if (restored != nullptr && frequency && meter.counts_frequency)
      restored->set_use(meter.with_frequency(static_cast<unsigned>(*frequency)));
  }
  c.reply.ok();
}

bool has_newer_payload(command_words arguments) {
  return dump::is_newer(arguments[3]);
}

// clang-format off
constexpr command dump_table[] = {
    {.name = "dump", .arity = 2, .flags = readonly | local_reply, .keys = {key_at(1, reads)}, .run = dump_key,
     .summary = "Get a value as bytes for RESTORE", .tips = varying},
    {.name = "restore", .arity = -4, .flags = write | denyoom, .keys = {key_at(1, overwrites)}, .run = restore,
     .has_newer_option = has_newer_payload, .acl_add = category("dangerous"),
     .summary = "Make a key of what DUMP gave"},
    {.name = "troupe|merge", .arity = 4, .flags = write | denyoom, .keys = {key_at(2, updates)}, .run = merge_payload,
     .since = feature::imports, .has_newer_option = has_newer_payload, .acl_add = category("keyspace") | category("dangerous")},
    {.name = "troupe|merge-from", .arity = 4, .flags = write | denyoom, .keys = {key_at(2, updates), key_at(3, pops)},
     .run = merge_pieces, .since = feature::imports, .acl_add = category("keyspace") | category("dangerous")},
};
// clang-format on

} // namespace

const command_group dump_commands{"generic", dump_table};

} // namespace troupe::commands
