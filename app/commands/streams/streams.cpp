// Streams: their entries. What groups of consumers do with them is in stream_groups.cpp and stream_claims.cpp, reading
// in stream_reads.cpp, XINFO in stream_info.cpp.
#include "app/commands/call.hpp"
#include "app/commands/streams/stream_handlers.hpp"
#include "app/commands/streams/stream_ids.hpp"
#include "app/commands/table.hpp"
#include "app/kv/stream.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <limits>
#include <optional>
#include <vector>

namespace troupe::commands {

namespace {

using kv::stream_id;
using kv::stream_value;

// -- adding and trimming ----------------------------------------------------------------------------------------------

/// What may stand before the id of XADD, and behind the key of XTRIM.
struct trim_options {
  std::optional<std::uint64_t> most; ///< MAXLEN
  std::optional<stream_id> least;    ///< MINID
  bool is_rough = false;             ///< `~`: some more may stay.
  std::optional<std::uint64_t> limit;
  bool makes_stream = true;
  std::size_t end = 2; ///< The argument behind them.
};

std::uint64_t count_at(const call& c, std::size_t i, std::string_view error) {
  const auto count = c.integer(i);
  if (count < 0)
    call::refuse(error);
  return static_cast<std::uint64_t>(count);
}

trim_options trim_options_of(const call& c, bool is_xadd) {
  trim_options options;
  auto& i = options.end;
  for (; i < c.size(); ++i) {
    const bool has_more = i + 1 < c.size();
    const bool is_most = c.is(i, "maxlen");
    if (is_xadd && c[i] == "*")
      break;
    if (has_more && (is_most || c.is(i, "minid"))) {
      if (options.most || options.least)
        call::refuse("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
      const bool has_sign = i + 2 < c.size() && (c[i + 1] == "~" || c[i + 1] == "=");
      options.is_rough = has_sign && c[i + 1] == "~";
      i += has_sign ? 2 : 1;
      if (is_most)
        options.most = count_at(c, i, "ERR The MAXLEN argument must be >= 0.");
      else
        options.least = stream_id_at(c, i);
    } else if (has_more && c.is(i, "limit")) {
      options.limit = count_at(c, ++i, "ERR The LIMIT argument must be >= 0.");
    } else if (is_xadd && c.is(i, "nomkstream")) {
      options.makes_stream = false;
    } else if (is_xadd) {
      break;
    } else {
      call::refuse(syntax_error);
    }
  }
  return options;
}

void check(const trim_options& options) {
  if (options.limit.value_or(0) > 0 && !options.most && !options.least)
    call::refuse("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
  if (options.limit && !options.is_rough)
    call::refuse("ERR syntax error, LIMIT cannot be used without the special ~ option");
}

/// How many entries are to go from the beginning.
std::uint64_t count_to_trim(const call& c, const stream_value& stream, const trim_options& options) {
  const auto block_entries = c.all.shared().channels.settings().block_entries;
  const auto usual_limit = block_entries == 0 ? 10'000 : 100 * std::min<std::uint64_t>(block_entries, 10'000);
  std::uint64_t count = 0;
  if (options.most)
    count = stream.size() - std::min(*options.most, stream.size());
  else if (options.least)
    count = options.is_rough ? stream.in_whole_blocks_before(*options.least) : stream.first_from(*options.least);
  if (!options.is_rough)
    return count;
  const auto limit = options.limit.value_or(usual_limit);
  return stream.in_whole_blocks(limit > 0 ? std::min(limit, count) : count);
}

/// The id of a new entry.
stream_id new_id(const call& c, stream_id last, const std::optional<written_id>& wanted) {
  const auto next = kv::id_after(last);
  if (!next)
    call::refuse("ERR The stream has exhausted the last possible ID, unable to add more items");
  if (!wanted)
    return std::max(*next, stream_id{static_cast<std::uint64_t>(c.now()), 0});
  if (wanted->has_any_seq && wanted->ms == last.ms) {
    if (next->ms == last.ms)
      return *next;
    if (!c.has_level(feature::redis_7_2))
      call::refuse("ERR Elements are too large to be stored"); // Redis 7.0's words for it.
  }
  const stream_id id{wanted->ms, wanted->seq.value_or(0)};
  if (id <= last)
    call::refuse("ERR The ID specified in XADD is equal or smaller than the target stream top item");
  return id;
}

void xadd(call& c) {
  const auto options = trim_options_of(c, true);
  std::optional<written_id> wanted;
  if (options.end < c.size() && c[options.end] != "*")
    wanted = written_id_of(c[options.end]);
  check(options);
  const auto parts = c.arguments.subspan(std::min(options.end + 1, c.size()));
  if (parts.empty() || parts.size() % 2 != 0)
    call::refuse("ERR wrong number of arguments for 'xadd' command");
  if (wanted && !wanted->has_any_seq && wanted->ms == 0 && wanted->seq.value_or(0) == 0)
    call::refuse("ERR The ID specified in XADD must be greater than 0-0");
  const auto* found = c.find<stream_value>(c[1]);
  if (found == nullptr && !options.makes_stream)
    return c.reply.null();
  const auto id = new_id(c, found != nullptr ? found->last : stream_id{}, wanted);
  auto stream = c.open<stream_value>(c[1]);
  stream->add(stream.now(), id, parts, c.all.shared().channels.settings().block_entries);
  c.notify(event_class::stream, "xadd");
  const auto trimmed = count_to_trim(c, *stream, options);
  stream->erase_first(stream.now(), trimmed);
  if (trimmed > 0)
    c.notify(event_class::stream, "xtrim");
  say(c.reply, id);
}

void xtrim(call& c) {
  const auto options = trim_options_of(c, false);
  check(options);
  const auto* found = c.find<stream_value>(c[1]);
  const auto count = found != nullptr ? count_to_trim(c, *found, options) : 0;
  if (count > 0) {
    auto stream = c.open<stream_value>(c[1]);
    stream->erase_first(stream.now(), count);
    c.notify(event_class::stream, "xtrim");
  }
  c.reply.integer(count);
}

// -- reading, deleting ------------------------------------------------------------------------------------------------

void xlen(call& c) {
  const auto* found = c.find<stream_value>(c[1]);
  c.reply.integer(found != nullptr ? found->size() : 0);
}

void reply_with_range(call& c, std::size_t first_at, std::size_t last_at) {
  const auto first = first_id_at(c, first_at);
  const auto last = last_id_at(c, last_at);
  auto most = std::numeric_limits<std::uint64_t>::max();
  for (std::size_t i = 4; i < c.size(); i += 2) {
    if (i + 1 == c.size() || !c.is(i, "count"))
      call::refuse(syntax_error);
    most = static_cast<std::uint64_t>(std::max<std::int64_t>(c.integer(i + 1), 0));
  }
  const auto* found = c.find<stream_value>(c[1]);
  if (found == nullptr)
    return c.reply.array(0);
  if (most == 0)
    return c.reply.null_array();
  const auto behind = kv::id_after(last);
  const auto begin = found->first_from(first);
  const auto end = behind ? found->first_from(*behind) : found->size();
  auto left = std::min(most, end - std::min(begin, end));
  c.reply.array(left);
  const auto tell = [&](const stream_value::entry& each) {
    say(c.reply, each);
    return --left > 0;
  };
  if (left > 0 && first_at < last_at)
    found->walk(begin, tell);
  else if (left > 0)
    found->walk_back(end - 1, tell);
}

void xrange(call& c) {
  reply_with_range(c, 2, 3);
}
void xrevrange(call& c) {
  reply_with_range(c, 3, 2);
}

void xdel(call& c) {
  const auto* found = c.find<stream_value>(c[1]);
  if (found == nullptr)
    return c.reply.integer(0);
  std::vector<stream_id> gone;
  for (std::size_t i = 2; i < c.size(); ++i)
    if (const auto id = stream_id_at(c, i); found->find(id))
      gone.push_back(id);
  std::int64_t removed = 0;
  if (!gone.empty()) {
    auto stream = c.open<stream_value>(c[1]);
    for (const auto id : gone)
      removed += stream->erase(stream.now(), id) ? 1 : 0;
    c.notify(event_class::stream, "xdel");
  }
  c.reply.integer(removed);
}

void xsetid(call& c) {
  const auto id = stream_id_at(c, 2);
  std::optional<std::uint64_t> added;
  std::optional<stream_id> deleted;
  for (std::size_t i = 3; i < c.size(); i += 2) {
    if (i + 1 < c.size() && c.is(i, "entriesadded"))
      added = count_at(c, i + 1, "ERR entries_added must be positive");
    else if (i + 1 < c.size() && c.is(i, "maxdeletedid"))
      deleted = stream_id_at(c, i + 1);
    else
      call::refuse(syntax_error);
    if (deleted && id < *deleted)
      call::refuse("ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
  }
  const auto* found = c.find<stream_value>(c[1]);
  if (found == nullptr)
    call::refuse(no_such_key);
  // The source of an import may be Redis 7.0, which allows this.
  if (id < found->greatest_deleted && c.has_level(feature::redis_7_2) && !c.all.shared().notes.is_importing())
    call::refuse("ERR The ID specified in XSETID is smaller than current max_deleted_entry_id");
  if (found->size() > 0 && id < found->at(found->size() - 1).id)
    call::refuse("ERR The ID specified in XSETID is smaller than the target stream top item");
  if (added && found->size() > *added)
    call::refuse("ERR The entries_added specified in XSETID is smaller than the target stream length");
  auto stream = open_bookkeeping(c, c[1]);
  stream->last = id;
  stream->added = added.value_or(stream->added);
  if (deleted && *deleted != stream_id{})
    stream->greatest_deleted = *deleted;
  c.notify(event_class::stream, "xsetid");
  c.reply.ok();
}

// clang-format off
constexpr command streams_table[] = {
    {.name = "xack", .arity = -4, .flags = write | fast, .keys = {key_at(1, updates)}, .run = quietly<xack>,
     .summary = "Acknowledge entries"},
    {.name = "xadd", .arity = -5, .flags = write | denyoom | fast, .keys = {key_at(1, updates)}, .run = xadd,
     .summary = "Add an entry to a stream", .tips = varying},
    {.name = "xautoclaim", .arity = -6, .flags = write | fast, .keys = {key_at(1, deletes)},
     .run = quietly<xautoclaim>, .summary = "Take over entries that others left waiting", .tips = varying},
    {.name = "xclaim", .arity = -6, .flags = write | fast, .keys = {key_at(1, updates)}, .run = quietly<xclaim>,
     .summary = "Take over some entries from other consumers", .tips = varying},
    {.name = "xdel", .arity = -3, .flags = write | fast, .keys = {key_at(1, deletes)}, .run = quietly<xdel>,
     .summary = "Delete entries of a stream"},
    {.name = "xlen", .arity = 2, .flags = readonly | fast, .keys = {key_at(1, inspects)}, .run = xlen,
     .summary = "Get the number of entries of a stream"},
    {.name = "xpending", .arity = -3, .flags = readonly, .keys = {key_at(1, reads)}, .run = xpending,
     .summary = "Get what a group was given and has not acknowledged", .tips = varying},
    {.name = "xrange", .arity = -4, .flags = readonly, .keys = {key_at(1, reads)}, .run = xrange,
     .summary = "Get entries by a range of ids"},
    {.name = "xread", .arity = -4, .flags = readonly | blocking, .keys = {stream_keys(1, reads)}, .run = xread,
     .summary = "Get new entries of streams"},
    {.name = "xreadgroup", .arity = -7, .flags = write | blocking, .keys = {stream_keys(4, reads)}, .run = xreadgroup,
     .summary = "Get new entries for a consumer"},
    {.name = "xrevrange", .arity = -4, .flags = readonly, .keys = {key_at(1, reads)}, .run = xrevrange,
     .summary = "Get entries by a range of ids, the last first"},
    {.name = "xsetid", .arity = -3, .flags = write | denyoom | fast, .keys = {key_at(1, updates)},
     .run = quietly<xsetid>, .summary = "Set the last id of a stream"},
    {.name = "xtrim", .arity = -4, .flags = write, .keys = {key_at(1, deletes)}, .run = quietly<xtrim>,
     .summary = "Remove the oldest entries of a stream", .tips = varying},
};
// clang-format on

} // namespace

const command_group stream_commands{"stream", streams_table};

} // namespace troupe::commands
