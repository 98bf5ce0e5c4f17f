#include "app/cli/backup/key_commands.hpp"

#include "app/cli/backup/file_advice.hpp"
#include "app/cli/backup/scratch_keys.hpp"
#include "app/commands/rdb/merge.hpp"
#include "app/kv/command.hpp"
#include "app/kv/stream.hpp"
#include "app/kv/values.hpp"
#include "app/protocol/limits.hpp"
#include "app/protocol/numbers.hpp"

#include <algorithm>
#include <utility>

namespace troupe::backup {

namespace {

/// Thrown when a stream that was to go whole has a second part.
struct stream_is_split {};

/// Calls `see(std::string_view)` with each string of a value: each element, and each field and its value.
template <class F>
void walk_strings(const kv::record& value, F see) {
  const auto one = [&](std::string_view text) { return see(text), true; };
  switch (value.what()) {
  case kv::kind::string: see(value.value()); break;
  case kv::kind::list: value.as<kv::list_value>().items().walk(0, one); break;
  case kv::kind::set: value.as<kv::set_value>().walk(one); break;
  case kv::kind::hash:
    value.as<kv::hash_value>().fields.walk(
        [&](const kv::field_map::entry& each) { return one(each.field) && one(each.value); });
    break;
  case kv::kind::sorted_set:
    value.as<kv::sorted_set_value>().walk([&](const kv::sorted_set_value::entry& each) { return one(each.member); });
    break;
  case kv::kind::stream:
    value.as<kv::stream_value>().walk(0, [&](const kv::stream_value::entry& each) {
      for (kv::command_reader parts{each.parts}; const auto part = parts.next();)
        see(*part);
      return true;
    });
    break;
  }
}

[[noreturn]] void refuse_size(const rdb_key& key, std::string_view what, std::size_t bytes, std::size_t limit) {
  throw unreadable{key.in_words() + " has " + std::string{what} + " of " + std::to_string(bytes)
                   + " bytes, and Troupe holds at most " + std::to_string(limit >> 20) + " MiB; split or delete it"
                   + file_advice::in_spare_copy};
}

/// Each part's live bytes count the key and the roots of its rows again. Those take at most so much.
constexpr std::uint64_t most_repeated_bytes = 512;

/// Adds a part to the totals. Throws `unreadable` if one of its strings is too long.
void count_part(const rdb_key& key, const kv::record& part, key_commands::outcome& totals) {
  if (totals.bytes == 0) // A part has neither name nor deadline.
    totals.bytes = part.live_bytes() + key.name.size() + live_bytes_of_deadline(key);
  else
    totals.bytes += part.live_bytes() - std::min(part.live_bytes(), most_repeated_bytes);
  if (part.field_deadline() != 0 && !std::exchange(totals.has_field_deadlines, true))
    totals.bytes += key.name.size(); // The database lists such a hash by its name.
  totals.kind = part.what();
  totals.length += part.what() == kv::kind::string ? part.value().size() : part.size();
  walk_strings(part, [&](std::string_view text) {
    if (text.size() > kv::max_answer_bytes)
      refuse_size(key, "a value", text.size(), kv::max_answer_bytes);
  });
}

/// Returns the commands of Redis that add a part's elements to the key. Returns none for a string or a stream.
std::vector<words> adding_commands(const std::string& key, const kv::record& part) {
  constexpr std::size_t most_words = 2000;
  std::vector<words> all;
  const auto add = [&](const char* name, std::initializer_list<std::string_view> element) {
    if (all.empty() || all.back().size() >= most_words)
      all.push_back({name, key});
    for (const auto each : element)
      all.back().emplace_back(each);
    return true;
  };
  switch (part.what()) {
  case kv::kind::list:
    part.as<kv::list_value>().items().walk(0, [&](std::string_view item) { return add("RPUSH", {item}); });
    break;
  case kv::kind::set:
    part.as<kv::set_value>().walk([&](std::string_view member) { return add("SADD", {member}); });
    break;
  case kv::kind::hash:
    part.as<kv::hash_value>().fields.walk([&](const kv::field_map::entry& each) {
      return add("HSET", {each.field, each.value});
    });
    break;
  case kv::kind::sorted_set:
    part.as<kv::sorted_set_value>().walk([&](const kv::sorted_set_value::entry& each) {
      return add("ZADD", {commands::plain_text_of(each.score), each.member});
    });
    break;
  case kv::kind::string:
  case kv::kind::stream: break;
  }
  return all;
}

} // namespace

// This follows `kv::record::live_bytes`, which logs depend on, and which therefore stays as it is.
std::uint64_t live_bytes_of_deadline(const rdb_key& key) {
  return key.deadline != 0 ? 20 + key.name.size() : 0;
}

bool is_restorable(std::string_view payload) {
  try {
    commands::dump::reader from{commands::dump::body_of(payload)};
    static_cast<void>(commands::dump::value_from(from, 0, {}));
    return true;
  } catch (const commands::refused&) {
    return false;
  }
}

/// A node does not report its `--max-command-size`. That is at least its `--max-argument-size`, and more by default.
std::size_t key_commands::target::command_bytes() const {
  constexpr resp::client_limits usual;
  return argument_bytes == usual.argument_bytes ? usual.command_bytes : argument_bytes;
}

key_commands::outcome key_commands::make(rdb_reader& from, const rdb_key& key, const sender& send) {
  if (key.database >= kv::databases::count)
    throw unreadable{"it has keys in database " + std::to_string(key.database) + ", and a cluster has 0 to "
                     + std::to_string(kv::databases::count - 1) + "; move them" + file_advice::in_source};
  if (key.name.size() > kv::max_answer_bytes)
    refuse_size(key, "a name", key.name.size(), kv::max_answer_bytes);
  if (key.name.size() > node_.argument_bytes)
    throw unreadable{key.in_words() + " has a name of " + std::to_string(key.name.size())
                     + " bytes, and the node takes " + std::to_string(node_.argument_bytes)
                     + "; raise its --max-argument-size"};
  pieces_key_.clear();
  if (auto made = try_make(from, key, send, !node_.has_merge))
    return std::move(*made);
  return try_make(from, key, send, false).value_or(outcome{});
}

/// Returns nothing, and has sent nothing, if `needs_whole_stream` and the key is a stream that RESTORE cannot make.
std::optional<key_commands::outcome> key_commands::try_make(rdb_reader& from, const rdb_key& key, const sender& send,
                                                            bool needs_whole_stream) try {
  outcome totals;
  bool has_begun = false;
  const auto count = [&](const kv::record& part) {
    count_part(key, part, totals);
    if (totals.has_field_deadlines && !node_.has_newer_commands)
      throw unreadable{key.in_words()
                       + " has fields that expire, which needs feature level 3; first run troupe upgrade finish"};
  };
  const auto take = [&](const kv::record& part) {
    if (needs_whole_stream && part.what() == kv::kind::stream)
      throw stream_is_split{};
    if (!std::exchange(has_begun, true))
      parts_key_ = next_scratch(key);
    send_part(key, part, send);
  };
  const auto bytes = std::min(part_bytes, node_.argument_bytes / 4);
  // A payload names a stream's fields once for many entries, so it may be far smaller than the value.
  const auto last = from.read_value({bytes, needs_whole_stream ? 8 * node_.argument_bytes : bytes,
                                     [&](const kv::record& part) { count(part), take(part); }});
  count(last);
  totals.is_empty = last.what() != kv::kind::string && last.what() != kv::kind::stream && last.size() == 0;
  if (!has_begun && !totals.is_empty)
    totals.single = single_command(key, last);
  if (totals.single || totals.is_empty)
    return totals;
  take(last);
  totals.renaming.push_back(key.deadline != 0 ? words{"PEXPIREAT", parts_key_, std::to_string(key.deadline)}
                                              : words{"PERSIST", parts_key_});
  totals.renaming.push_back({"RENAME", parts_key_, key.name});
  return totals;
} catch (const stream_is_split&) {
  return std::nullopt;
}

std::optional<words> key_commands::single_command(const rdb_key& key, const kv::record& value) const {
  const auto deadline = std::to_string(key.deadline);
  const bool is_string = value.what() == kv::kind::string;
  words command{is_string ? "SET" : "RESTORE", key.name};
  if (is_string) {
    command.emplace_back(value.value());
    if (key.deadline != 0)
      command.insert(command.end(), {"PXAT", deadline});
  } else {
    command.insert(command.end(), {deadline, commands::dump::payload_of(value), "ABSTTL", "REPLACE"});
  }
  if (!fits(command) || (value.what() == kv::kind::stream && !is_restorable(command[3])))
    return std::nullopt;
  return command;
}

void key_commands::send_part(const rdb_key& key, const kv::record& part, const sender& send) {
  auto adding = part.field_deadline() != 0 ? std::vector<words>{} : adding_commands(parts_key_, part);
  if (adding.empty() || !std::ranges::all_of(adding, [this](const words& each) { return fits(each); }))
    return send_merge(key, part, send);
  for (auto& each : adding)
    send(std::move(each));
}

void key_commands::send_merge(const rdb_key& key, const kv::record& part, const sender& send) {
  words command{"TROUPE", "MERGE", parts_key_};
  const auto& payload = command.emplace_back(commands::dump::payload_of(part));
  if (payload.size() > commands::most_merged_bytes)
    refuse_size(key, "an entry", payload.size(), commands::most_merged_bytes);
  if (fits(command))
    return send(std::move(command));
  pieces_key_ = next_scratch(key); // Each payload has its own, so a piece that arrives late harms no other.
  const auto piece_bytes = std::min(part_bytes, node_.argument_bytes / 2 + 1);
  for (std::size_t at = 0; at < payload.size(); at += piece_bytes) {
    send({"RPUSH", pieces_key_, payload.substr(at, piece_bytes)});
    if (at == 0)
      send({"EXPIRE", pieces_key_, "3600"});
  }
  send({"TROUPE", "MERGE-FROM", parts_key_, pieces_key_});
  pieces_key_.clear();
}

std::string key_commands::next_scratch(const rdb_key& key) {
  return scratch_name(key.name, seed_ + ++scratch_count_, node_.scratch_follows_key);
}

bool key_commands::fits(const words& command) const {
  std::size_t bytes = 0;
  for (const auto& each : command) {
    if (each.size() > node_.argument_bytes)
      return false;
    bytes += each.size();
  }
  return bytes <= node_.command_bytes();
}

} // namespace troupe::backup
