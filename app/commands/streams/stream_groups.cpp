// Groups of consumers: XGROUP, XACK.
#include "app/commands/streams/stream_handlers.hpp"
#include "app/commands/streams/stream_ids.hpp"
#include "app/commands/table.hpp"

#include <optional>
#include <vector>

namespace troupe::commands {

namespace {

using kv::stream_id;
using kv::stream_value;

const stream_value& stream_of(const call& c) {
  const auto* stream = c.find<stream_value>(c[2]);
  if (stream == nullptr)
    call::refuse(
        "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM "
        "option to create an empty stream automatically.");
  return *stream;
}

struct group_options {
  bool makes_stream = false;
  std::optional<std::int64_t> read;
};

/// The options behind the id.
group_options options_of(const call& c, bool is_create) {
  group_options options;
  for (std::size_t i = 5; i < c.size(); ++i) {
    if (is_create && c.is(i, "mkstream")) {
      options.makes_stream = true;
    } else if (c.is(i, "entriesread") && i + 1 < c.size()) {
      const auto read = c.integer(++i);
      if (read < -1)
        call::refuse("ERR value for ENTRIESREAD must be positive or -1");
      options.read = read >= 0 ? std::optional{read} : std::nullopt;
    } else {
      refuse_options(c, "XGROUP");
    }
  }
  return options;
}

stream_id last_delivered_at(const call& c, std::size_t i, const stream_value* stream) {
  if (c[i] == "$")
    return stream != nullptr ? stream->last : stream_id{};
  return stream_id_at(c, i);
}

void create(call& c) {
  const auto options = options_of(c, true);
  const auto* found = options.makes_stream ? c.find<stream_value>(c[2]) : &stream_of(c);
  if (c.size() > 8)
    refuse_options(c, "XGROUP");
  const auto last = last_delivered_at(c, 4, found);
  if (found != nullptr && found->find_group(c[3]))
    call::refuse("BUSYGROUP Consumer Group name already exists");
  std::optional<quiet_change> quiet;
  if (found != nullptr)
    quiet.emplace(c);
  auto stream = found != nullptr ? open_bookkeeping(c, c[2]) : c.open<stream_value>(c[2]);
  stream_value::group made{c[3], last, options.read};
  stream->put_group(stream.now(), made);
  c.db.notify(event_class::stream, "xgroup-create", c[2]);
  c.reply.ok();
}

void set_id(call& c) {
  const auto options = options_of(c, false);
  auto group = named_group(c, stream_of(c));
  if (c.size() > 7)
    refuse_options(c, "XGROUP");
  if (c[4] == "-" || c[4] == "+")
    group.last = last_id_at(c, 4);
  else
    group.last = last_delivered_at(c, 4, &stream_of(c));
  group.read = options.read;
  group.name = c[3];
  auto stream = open_bookkeeping(c, c[2]);
  stream->put_group(stream.now(), group);
  c.db.notify(event_class::stream, "xgroup-setid", c[2]);
  c.reply.ok();
}

void destroy(call& c) {
  const auto group = stream_of(c).find_group(c[3]);
  if (group) {
    auto stream = open_bookkeeping(c, c[2]);
    stream->erase_group(stream.now(), group->number);
    c.db.notify(event_class::stream, "xgroup-destroy", c[2]);
  }
  c.reply.integer(group ? 1 : 0);
}

void create_consumer(call& c) {
  const auto group = named_group(c, stream_of(c)).number;
  const bool is_new = !stream_of(c).find_consumer(group, c[4]);
  if (is_new) {
    auto stream = open_bookkeeping(c, c[2]);
    stream_value::consumer made{c[4], c.now()};
    if (c.knows_newer())
      made.active = -1;
    stream->put_consumer(stream.now(), group, made);
    c.db.notify(event_class::stream, "xgroup-createconsumer", c[2]);
  }
  c.reply.integer(is_new ? 1 : 0);
}

void delete_consumer(call& c) {
  const auto group = named_group(c, stream_of(c)).number;
  const auto consumer = stream_of(c).find_consumer(group, c[4]);
  std::uint64_t held = 0;
  if (consumer) {
    held = stream_of(c).held_count(consumer->number);
    auto stream = open_bookkeeping(c, c[2]);
    stream->erase_consumer(stream.now(), group, consumer->number);
    c.db.notify(event_class::stream, "xgroup-delconsumer", c[2]);
  }
  c.reply.integer(held);
}

void xgroup_help(call& c) {
  static constexpr std::string_view help[] = {
      "CREATE <key> <groupname> <id|$> [option]",
      "    Create a new consumer group. Options are:",
      "    * MKSTREAM",
      "      Create the empty stream if it does not exist.",
      "    * ENTRIESREAD entries_read",
      "      Set the group's entries_read counter (internal use).",
      "CREATECONSUMER <key> <groupname> <consumer>",
      "    Create a new consumer in the specified group.",
      "DELCONSUMER <key> <groupname> <consumer>",
      "    Remove the specified consumer.",
      "DESTROY <key> <groupname>",
      "    Remove the specified group.",
      "SETID <key> <groupname> <id|$> [ENTRIESREAD entries_read]",
      "    Set the current group ID and entries_read counter.",
  };
  reply_help(c.reply, "XGROUP", help);
}

// clang-format off
constexpr command stream_groups_table[] = {
    {.name = "xgroup", .arity = -2, .summary = "Make, change and remove groups of consumers"},
    {.name = "xgroup|create", .arity = -5, .flags = write | denyoom, .keys = {key_at(2, inserts)}, .run = create},
    {.name = "xgroup|createconsumer", .arity = 5, .flags = write | denyoom, .keys = {key_at(2, inserts)},
     .run = quietly<create_consumer>},
    {.name = "xgroup|delconsumer", .arity = 5, .flags = write, .keys = {key_at(2, deletes)},
     .run = quietly<delete_consumer>},
    {.name = "xgroup|destroy", .arity = 4, .flags = write, .keys = {key_at(2, deletes)}, .run = destroy},
    // Release 0.2 refuses any XGROUP as a query.
    {.name = "xgroup|help", .arity = 2, .flags = loading | stale | logged, .run = xgroup_help},
    {.name = "xgroup|setid", .arity = -5, .flags = write, .keys = {key_at(2, updates)}, .run = quietly<set_id>},
};
// clang-format on

} // namespace

const command_group stream_group_commands{"stream", stream_groups_table};

void xack(call& c) {
  const auto* found = c.find<stream_value>(c[1]);
  const auto group = found != nullptr ? found->find_group(c[2]) : std::nullopt;
  if (!group)
    return c.reply.integer(0);
  std::vector<stream_id> done;
  for (std::size_t i = 3; i < c.size(); ++i)
    if (const auto id = stream_id_at(c, i); found->find_delivery(group->number, id))
      done.push_back(id);
  std::int64_t count = 0;
  if (!done.empty()) {
    auto stream = open_bookkeeping(c, c[1]);
    for (const auto id : done)
      count += stream->erase_delivery(stream.now(), group->number, id) ? 1 : 0;
  }
  c.reply.integer(count);
}

} // namespace troupe::commands
