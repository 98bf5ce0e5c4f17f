#include "app/cli/import/source_commands.hpp"

#include "app/commands/rdb/dump_values.hpp"
#include "app/commands/rdb/rdb_marks.hpp"
#include "app/kv/command.hpp"
#include "app/protocol/integer.hpp"
#include "app/protocol/words.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace troupe::importing {

namespace {

using source_command = backup::words;

/// Returns whether the command may walk whole values, which counts as work in `call::spend`.
bool is_scan(std::string_view name) {
  return name == "lrem" || name == "linsert" || name == "copy" || name == "sort" || name == "bitop"
      || name.starts_with("georadius") || (name.ends_with("store") && name != "restore");
}

/// A master makes an approximate trim exact, and leaves its LIMIT standing. Only replicas accept that.
/// KEEPREF of Redis 8 only names the default. Returns an option that Troupe lacks, if there is one.
std::string drop_stream_options(source_command& command) {
  for (std::size_t i = 2; i < command.size();) {
    const auto at = command.begin() + static_cast<std::ptrdiff_t>(i);
    if (is_word(*at, "keepref"))
      command.erase(at);
    else if (is_word(*at, "delref") || is_word(*at, "acked") || is_word(*at, "idmp") || is_word(*at, "idmpauto"))
      return upper_case(*at);
    else if (i + 1 == command.size())
      break;
    else if (is_word(*at, "limit"))
      command.erase(at, at + 2);
    else if (is_word(command[i], "maxlen") || is_word(command[i], "minid"))
      i += command[i + 1] == "=" || command[i + 1] == "~" ? 3 : 2;
    else if (is_word(command[i], "nomkstream"))
      ++i;
    else
      return {};
  }
  return {};
}

/// A source sends a SET only if its IFEQ, IFNE, IFDEQ or IFDNE has held.
void drop_comparison(source_command& command) {
  for (std::ptrdiff_t i = 3; i + 1 < std::ssize(command);)
    if (const auto at = command.begin() + i; lower_case(at->substr(0, 2)) == "if")
      command.erase(at, at + 2);
    else
      ++i;
}

/// A source sends a COPY only if it has copied, so REPLACE changes nothing. Only Redis copies fields that are due.
void mark_copy(source_command& command, const import_limits& limits, const source_master& from) {
  command.emplace_back("REPLACE");
  if (limits.copies_due_fields && !from.is_valkey)
    command.emplace_back(commands::with_due_fields);
}

/// Makes a FUNCTION command harmless to repeat.
void make_repeatable(source_command& command) {
  if (is_word(command[1], "load") && command.size() == 3)
    command.insert(command.begin() + 2, "REPLACE");
  if (is_word(command[1], "restore") && (command.size() == 3 || is_word(command.back(), "append"))) {
    command.resize(3);
    command.emplace_back("REPLACE");
  }
}

/// Returns about the byte up to which a command changes a string in place; 0 for other commands.
std::uint64_t farthest_byte(std::string_view name, const source_command& command) {
  const auto number = [](std::string_view text) {
    return static_cast<std::uint64_t>(std::clamp<std::int64_t>(strict_integer(text).value_or(0), 0, 1LL << 40));
  };
  if (name == "setbit" && command.size() == 4)
    return number(command[2]) / 8 + 1;
  if (name == "setrange" && command.size() == 4)
    return number(command[2]) + command[3].size();
  std::uint64_t farthest = 0;
  for (std::size_t i = 2; name == "bitfield" && i + 2 < command.size(); ++i)
    if (const std::string_view place = command[i + 2]; is_word(command[i], "set") || is_word(command[i], "incrby"))
      farthest = std::max(farthest, (place.starts_with('#') ? 8 * number(place.substr(1)) : number(place) / 8) + 9);
  return farthest;
}

/// Returns an RDB file with the one key of a RESTORE. Its checksum is 0, which stands for none.
std::string file_of_restore(const source_command& restore) {
  namespace dump = commands::dump;
  constexpr std::size_t tail_bytes = 10; // The version, and a checksum that the source has verified.
  const std::string_view payload = restore[3];
  if (payload.size() <= tail_bytes)
    throw backup::unreadable{"its payload is cut short"};
  const auto body = payload.substr(0, payload.size() - tail_bytes);
  std::string file = dump::number_at(payload, body.size(), 2) < dump::valkey_version ? "REDIS0010" : "VALKEY080";
  if (auto deadline = static_cast<std::uint64_t>(strict_integer(restore[2]).value_or(0)); deadline != 0) {
    if (std::none_of(restore.begin() + 4, restore.end(), [](const auto& each) { return is_word(each, "absttl"); }))
      deadline += std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds{1};
    file += static_cast<char>(commands::rdb_mark::deadline);
    dump::append_number(file, deadline, 8);
  }
  file += body.front();
  dump::append_string(file, restore[1]);
  file += body.substr(1);
  file += static_cast<char>(commands::rdb_mark::end);
  dump::append_number(file, 0, 8);
  return file;
}

} // namespace

std::string adapt_to_troupe(source_command& command, const import_limits& limits, const source_master& from) {
  const auto name = lower_case(command[0]);
  if (name == "xadd" || name == "xtrim")
    return drop_stream_options(command);
  if (name == "copy" && command.size() > 2) {
    mark_copy(command, limits, from);
  } else if (name == "restore-asking") { // A slot's migration. The slot may have left without deletions before.
    command[0] = "RESTORE";
    command.emplace_back("REPLACE");
  } else if (name == "function" && command.size() > 2) {
    make_repeatable(command);
  } else if (name == "set") {
    drop_comparison(command);
  } else if (name == "hsetex" && !limits.has_newer_commands && command.size() > 5 && is_word(command[2], "keepttl")
             && is_word(command[3], "fields")) { // HINCRBYFLOAT of Redis 8.
    command[0] = "HSET";
    command.erase(command.begin() + 2, command.begin() + 5);
  }
  return {};
}

std::uint64_t estimated_work(std::string_view name, const source_command& command) {
  if (is_scan(name))
    return commands::most_import_work / 16;
  const auto farthest = farthest_byte(name, command);
  return farthest > kv::max_value_bytes ? std::min<std::uint64_t>(farthest, kv::max_answer_bytes) + 1024 : 0;
}

// Each step runs exactly once, and no key expires, is evicted or takes a client's write. So no part can be missing.
backup::key_commands::outcome make_imported_key(backup::key_commands& maker, backup::rdb_reader& from,
                                                const backup::rdb_key& key, const backup::key_commands::sender& send) {
  bool has_begun = false;
  std::string pieces;
  auto made = maker.make(from, key, [&](source_command each) {
    if (!std::exchange(has_begun, true))
      send({"DEL", key.name, maker.parts_key()}); // The old value and the new one may not both fit.
    if (!maker.pieces_key().empty() && std::exchange(pieces, maker.pieces_key()) != maker.pieces_key())
      send({"DEL", pieces});
    const bool adds_part = maker.pieces_key().empty() || each[0] == "TROUPE";
    send(std::move(each));
    if (adds_part)
      send({"EXPIRE", maker.parts_key(), "1"});
  });
  if (made.single)
    send(std::move(*made.single));
  for (auto& each : made.renaming)
    send(std::move(each));
  return made;
}

std::vector<source_command> restore_in_parts(const source_command& restore, const import_limits& limits,
                                             std::uint64_t seed) {
  const auto file = file_of_restore(restore);
  backup::rdb_reader from{file};
  const auto key = from.next();
  if (!key)
    throw backup::unreadable{"its payload has no value"};
  backup::key_commands maker{limits, seed};
  std::vector<source_command> all;
  make_imported_key(maker, from, *key, [&](source_command each) { all.push_back(std::move(each)); });
  return all;
}

std::vector<source_command> staging_commands(const source_command& command, const std::string& scratch,
                                             const import_limits& limits) {
  std::string bytes;
  for (const auto& each : command)
    kv::append_argument(bytes, each);
  const auto piece_bytes = std::min(backup::part_bytes, limits.argument_bytes / 2 + 1);
  std::vector<source_command> all{{"DEL", scratch}};
  for (std::size_t at = 0; at < bytes.size(); at += piece_bytes) {
    all.push_back({"RPUSH", scratch, bytes.substr(at, piece_bytes)});
    if (at == 0) // For an import that is aborted meanwhile.
      all.push_back({"EXPIRE", scratch, "3600"});
  }
  return all;
}

} // namespace troupe::importing
