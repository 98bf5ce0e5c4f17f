#include "app/commands/streams/stream_ids.hpp"

#include "app/kv/command.hpp"
#include "app/protocol/integer.hpp"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstdlib>
#include <limits>
#include <string>

namespace troupe::commands {

namespace {

constexpr std::size_t longest_id = 127;

/// What strtoull takes, a sign and leading zeros included, but no plain negative number.
std::uint64_t part_of_id(const std::string& text) {
  const auto plain = strict_integer(text);
  char* end = nullptr;
  errno = 0;
  const auto number = std::strtoull(text.c_str(), &end, 10);
  if ((plain && *plain < 0) || errno != 0 || text.empty() || *end != '\0')
    call::refuse(invalid_stream_id);
  return number;
}

kv::stream_id complete(const written_id& id, std::uint64_t seq) {
  if (id.has_any_seq)
    call::refuse(invalid_stream_id);
  return {id.ms, id.seq.value_or(seq)};
}

/// One end of a range. `seq` stands for one that is not there; `step` leads inwards, from an id that is not part of it.
kv::stream_id range_end(std::string_view text, std::uint64_t seq, std::optional<kv::stream_id> (*step)(kv::stream_id),
                        std::string_view error) {
  if (text == "-")
    return {};
  if (text == "+")
    return kv::greatest_id;
  const bool is_exclusive = text.size() > 1 && text.front() == '(';
  const auto id = complete(written_id_of(text.substr(is_exclusive ? 1 : 0)), seq);
  const auto within = is_exclusive ? step(id) : id;
  if (!within)
    call::refuse(error);
  return *within;
}

} // namespace

written_id written_id_of(std::string_view text) {
  if (text.size() > longest_id)
    call::refuse(invalid_stream_id);
  text = text.substr(0, text.find('\0'));
  const auto dash = text.find('-');
  written_id id;
  id.ms = part_of_id(std::string{text.substr(0, dash)});
  if (dash == std::string_view::npos)
    return id;
  const std::string behind{text.substr(dash + 1)};
  id.has_any_seq = behind == "*";
  if (!id.has_any_seq)
    id.seq = part_of_id(behind);
  return id;
}

kv::stream_id stream_id_at(const call& c, std::size_t i, std::uint64_t seq) {
  return complete(written_id_of(c[i]), seq);
}

kv::stream_id first_id_at(const call& c, std::size_t i) {
  return range_end(c[i], 0, kv::id_after, "ERR invalid start ID for the interval");
}

kv::stream_id last_id_at(const call& c, std::size_t i) {
  return range_end(c[i], std::numeric_limits<std::uint64_t>::max(), kv::id_before,
                   "ERR invalid end ID for the interval");
}

void say(reply_writer& reply, kv::stream_id id) {
  char text[48];
  auto* end = std::to_chars(text, text + sizeof text / 2, id.ms).ptr;
  *end++ = '-';
  end = std::to_chars(end, text + sizeof text, id.seq).ptr;
  reply.bulk({text, static_cast<std::size_t>(end - text)});
}

void reply_parts(reply_writer& reply, const std::optional<kv::stream_value::entry>& entry) {
  if (!entry)
    return reply.null_array();
  std::uint64_t count = 0;
  for (kv::command_reader parts{entry->parts}; parts.next();)
    ++count;
  reply.array(count);
  kv::command_reader parts{entry->parts};
  while (const auto part = parts.next())
    reply.bulk(*part);
}

void say(reply_writer& reply, const kv::stream_value::entry& entry) {
  reply.array(2);
  say(reply, entry.id);
  reply_parts(reply, entry);
}

std::size_t stream_page::bytes_of(const std::optional<kv::stream_value::entry>& entry) {
  constexpr std::size_t most_bytes_of_id = 64;
  if (!entry)
    return most_bytes_of_id;
  const auto digits = [](std::uint64_t number) { return reply_writer::header_bytes(number) - 3; };
  auto bytes = reply_writer::bulk_bytes(digits(entry->id.ms) + 1 + digits(entry->id.seq));
  std::uint64_t count = 0;
  for (kv::command_reader parts{entry->parts}; const auto part = parts.next(); ++count)
    bytes += reply_writer::bulk_bytes(part->size());
  return reply_writer::header_bytes(2) + reply_writer::header_bytes(count) + bytes;
}

kv::stream_value::group named_group(const call& c, const kv::stream_value& stream) {
  const auto group = stream.find_group(c[3]);
  if (!group)
    refuse_naming({"NOGROUP No such consumer group '", c[3], "' for key name '", c[2], "'"});
  return *group;
}

} // namespace troupe::commands
