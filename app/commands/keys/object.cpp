// OBJECT: how redis-server would keep a value. Tools and tests ask for it; nothing here is kept in that way.
#include "app/commands/subcommands.hpp"
#include "app/commands/table.hpp"
#include "app/protocol/integer.hpp"

#include <algorithm>
#include <limits>
#include <string_view>

namespace troupe::commands {

namespace {

std::string_view encoding_of(const kv::record& value) {
  constexpr std::size_t most_embedded_bytes = 44;
  switch (value.what()) {
  case kv::kind::string:
    if (value.is_raw() || value.value().size() > most_embedded_bytes)
      return "raw";
    return strict_integer(value.value()) ? "int" : "embstr";
  case kv::kind::list: return "quicklist";
  case kv::kind::set: return value.has_outgrown() ? "hashtable" : "intset";
  case kv::kind::sorted_set: return value.has_outgrown() ? "skiplist" : "listpack";
  case kv::kind::hash:
    return value.has_outgrown() ? "hashtable" : value.field_deadline() != 0 ? "listpackex" : "listpack";
  case kv::kind::stream: return "stream";
  }
  return "unknown";
}

/// Redis shares the integers up to 9999 among all keys, and says so by the largest count there is.
std::int64_t owners_of(const kv::record& value) {
  const auto number =
      value.what() == kv::kind::string && !value.is_raw() ? strict_integer(value.value()) : std::nullopt;
  return number && *number >= 0 && *number < 10'000 ? std::numeric_limits<std::int32_t>::max() : 1;
}

/// Calls `tell(record)` with what the third argument names.
template <class F>
void reply_about(call& c, F tell) {
  const auto* found = c.db.find(c[2]);
  if (found != nullptr)
    tell(*found);
  else
    c.reply.null();
}

void encoding(call& c) {
  reply_about(c, [&](const kv::record& value) { c.reply.bulk(encoding_of(value)); });
}
void refcount(call& c) {
  reply_about(c, [&](const kv::record& value) { c.reply.integer(owners_of(value)); });
}

constexpr std::string_view policies_take_time =
    " Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.";

void idletime(call& c) {
  const auto& meter = c.all.shared().meter;
  reply_about(c, [&](const kv::record& value) {
    if (meter.counts_frequency)
      call::refuse(
          std::string{"ERR An LFU maxmemory policy is selected, idle time not tracked."}.append(policies_take_time));
    c.reply.integer(std::int64_t{meter.idle_seconds(value.use())});
  });
}
void freq(call& c) {
  const auto& meter = c.all.shared().meter;
  reply_about(c, [&](const kv::record& value) {
    if (!meter.counts_frequency)
      call::refuse(std::string{"ERR An LFU maxmemory policy is not selected, access frequency not tracked."}.append(
          policies_take_time));
    c.reply.integer(std::int64_t{meter.frequency(value.use())});
  });
}

void object_help(call& c) {
  static constexpr std::string_view help[] = {
      "ENCODING <key>",
      "    Return the kind of internal representation used in order to store the value",
      "    associated with a <key>.",
      "FREQ <key>",
      "    Return the access frequency index of the <key>. The returned integer is",
      "    proportional to the logarithm of the recent access frequency of the key.",
      "IDLETIME <key>",
      "    Return the idle time of the <key>, that is the approximated number of",
      "    seconds elapsed since the last access to the key.",
      "REFCOUNT <key>",
      "    Return the number of references of the value associated with the specified",
      "    <key>.",
  };
  reply_help(c.reply, "OBJECT", help);
}

// clang-format off
constexpr command object_table[] = {
    {.name = "object", .arity = -2, .summary = "Show how Redis would keep a value"},
    {.name = "object|encoding", .arity = 3, .flags = readonly | local_reply, .keys = {key_at(2, inspects)},
     .run = encoding, .tips = varying},
    {.name = "object|freq", .arity = 3, .flags = readonly | local_reply, .keys = {key_at(2, inspects)}, .run = freq,
     .tips = varying},
    {.name = "object|help", .arity = 2, .flags = loading | stale, .run = object_help},
    {.name = "object|idletime", .arity = 3, .flags = readonly | local_reply, .keys = {key_at(2, inspects)},
     .run = idletime, .tips = varying},
    {.name = "object|refcount", .arity = 3, .flags = readonly | local_reply, .keys = {key_at(2, inspects)},
     .run = refcount, .tips = varying},
};
// clang-format on

} // namespace

const command_group object_commands{"generic", object_table};

} // namespace troupe::commands
