#include "app/cli/backup/rdb_reader.hpp"

#include "app/cli/backup/file_advice.hpp"
#include "app/cli/options/shown.hpp"
#include "app/commands/call.hpp"
#include "app/kv/cluster_settings.hpp"
#include "app/protocol/integer.hpp"
#include "messages/phrases.hpp"

#include <algorithm>
#include <limits>

namespace troupe::backup {

namespace {

using commands::rdb_mark;
using commands::dump::form;
using commands::dump::number_at;
using commands::dump::origin;
using commands::dump::reader;

/// `REDIS` and four digits, or, from Valkey 9 on, `VALKEY` and three.
constexpr std::size_t head_bytes = 9;
constexpr std::string_view valkey_magic = "VALKEY";
constexpr std::size_t sum_bytes = 8;
constexpr std::uint8_t first_mark = 243;
constexpr std::string_view damaged = "its checksum is wrong: it was cut short or damaged; take another copy";

/// What the modules of a server keep beside keys: numbers, each behind its kind, up to a zero.
void pass_over_module_data(reader& from) {
  static_cast<void>(from.length()); // Which module.
  static_cast<void>(from.length());
  static_cast<void>(from.length()); // When it is to be read.
  for (;;)
    switch (from.length()) {
    case 0: return;
    case 1:
    case 2: static_cast<void>(from.length()); break;
    case 3: static_cast<void>(from.bytes(4)); break;
    case 4: static_cast<void>(from.bytes(8)); break;
    case 5: static_cast<void>(from.string()); break;
    default: commands::dump::refuse_format();
    }
}

/// A name, an engine, perhaps a description, and the code.
void pass_over_old_functions(reader& from) {
  static_cast<void>(from.string());
  static_cast<void>(from.string());
  if (from.length() != 0)
    static_cast<void>(from.string());
  static_cast<void>(from.string());
}

/// `redis-cli --rdb -` leaves the 40 hex digits that end a diskless transfer behind the checksum.
std::string_view without_transfer_mark(std::string_view file) {
  constexpr std::size_t mark_bytes = 40;
  if (file.size() <= head_bytes + sum_bytes + mark_bytes)
    return file;
  const auto end = file.size() - mark_bytes;
  const bool has_mark = file[end - sum_bytes - 1] == static_cast<char>(commands::rdb_mark::end)
      && file.find_first_not_of("0123456789abcdef", end) == file.npos;
  return has_mark ? file.substr(0, end) : file;
}

/// `whole` ends with the checksum. Redis writes 0 there with `rdbchecksum no`.
bool matches_checksum(std::string_view whole) {
  const auto body = whole.substr(0, whole.size() - sum_bytes);
  const auto wanted = number_at(whole, body.size(), sum_bytes);
  return wanted == 0 || wanted == commands::dump::checksum(body);
}

/// Commands in RESP, an annotation with a time, or the manifest that lists such files.
bool is_append_only_text(std::string_view file) {
  return (file.starts_with('*') && file.substr(0, 16).find("\r\n$") != file.npos) || file.starts_with("#TS:")
      || (file.starts_with("file ") && file.substr(0, 512).find(" seq ") != file.npos);
}

/// Redis takes -1 for no deadline. Any other time up to 1970 is past.
std::int64_t deadline_of(std::int64_t milliseconds) {
  return milliseconds == -1 ? 0 : std::max<std::int64_t>(milliseconds, 1);
}

/// Returns what a value of this form is, if Troupe cannot hold it. Redis and Valkey number their newer forms apart.
std::string why_unknown(std::uint8_t how, bool is_valkey) {
  if (how == 6 || how == 7)
    return "is of a module's type, which Troupe does not have; delete it";
  if (static_cast<form>(how) <= (is_valkey ? form::expiring_hash_of_valkey : form::stream_of_8_8))
    return "";
  if (!is_valkey && how == 28)
    return "is an array of Redis 8.8, which Troupe does not have; delete it";
  return "has RDB type " + std::to_string(how) + ", which is newer than Redis 8.8 and Valkey 9; delete it";
}

std::string cause_of(const commands::refused& why) {
  return why.text == phrases::bad_dump ? "is cut short or damaged; take another copy" : why.text;
}

} // namespace

std::string rdb_key::in_words() const {
  return "key " + shown(name) + " of database " + std::to_string(database);
}

rdb_reader::rdb_reader(std::string_view file) : file_{without_transfer_mark(file)}, rest_{file_} {
  const auto head = file.substr(0, head_bytes);
  const auto magic = head.starts_with(valkey_magic) ? valkey_magic : commands::rdb_magic;
  if (file.starts_with("\x1f\x8b") || file.starts_with("\x28\xb5\x2f\xfd"))
    throw unreadable{"it is compressed; unpack it first, with gunzip or unzstd"};
  if (const auto kind = backup_kind_of(file))
    throw unreadable{"it is an embedded cluster's backup, or a node's snapshot; the program that wrote such a backup "
                     "restores it, with "
                     + file_advice::restore_call_of(*kind)};
  if (is_append_only_text(file))
    throw unreadable{"it is an append-only file, or its manifest; " + std::string{how_to_get_whole_file}};
  if (head.size() != head_bytes || !head.starts_with(magic)
      || head.find_first_not_of("0123456789", magic.size()) != head.npos)
    throw unreadable{
        "it is no backup: those of `troupe backup`, and the dump.rdb of Redis or Valkey, begin with REDIS or VALKEY"};
  rest_.remove_prefix(head_bytes);
}

std::optional<rdb_key> rdb_reader::next() {
  constexpr std::size_t skipped_at_once = std::size_t{256} << 10;
  if (is_value_unread_)
    static_cast<void>(read_value({skipped_at_once, skipped_at_once, [](const kv::record&) {}}));
  key_.deadline = 0;
  try {
    for (;;) {
      reader from{rest_, origin::file};
      const auto mark = from.byte();
      if (static_cast<rdb_mark>(mark) == rdb_mark::end)
        return std::nullopt;
      if (mark < first_mark) {
        key_.name = from.string();
        form_ = mark;
        check_form();
        value_ = rest_ = from.rest();
        is_value_unread_ = true;
        return key_;
      }
      read_mark(static_cast<rdb_mark>(mark), from);
      rest_ = from.rest();
    }
  } catch (const commands::refused& why) {
    refuse("what begins at byte " + std::to_string(read_bytes()) + ' ' + cause_of(why));
  }
}

kv::record rdb_reader::read_value(const commands::dump::splitting& split) {
  try {
    reader from{value_, origin::file};
    from.is_of_valkey = file_.starts_with(valkey_magic);
    auto last = commands::dump::value_from(from, static_cast<form>(form_), 0, {}, split);
    rest_ = from.rest();
    is_value_unread_ = false;
    return last;
  } catch (const commands::refused& why) {
    refuse(key_.in_words() + ' ' + cause_of(why));
  }
}

std::vector<std::string> rdb_reader::finish() const {
  const auto end = read_bytes() + 1 + (has_checksum() ? sum_bytes : 0);
  if (end > file_.size() || (has_checksum() && !matches_checksum(file_.substr(0, end))))
    throw unreadable{std::string{damaged}};
  std::vector<std::string> left_out;
  if (has_old_functions_)
    left_out.emplace_back("the file has functions of a release candidate of Redis 7.0; they are left out");
  for (const auto& each : unknown_settings_)
    left_out.push_back("the file has the setting " + each + ", which this release does not know; it is left out");
  if (end < file_.size())
    left_out.push_back("the file has " + std::to_string(file_.size() - end)
                       + " bytes behind its end; they are left out, as in Redis");
  return left_out;
}

void rdb_reader::read_mark(rdb_mark mark, reader& from) {
  const auto skip_lengths = [&](int count) {
    while (--count >= 0)
      static_cast<void>(from.length());
  };
  switch (mark) {
  case rdb_mark::database:
    key_.database = static_cast<unsigned>(std::min<std::uint64_t>(from.length(), std::numeric_limits<int>::max()));
    break;
  case rdb_mark::sizes: skip_lengths(2); break;
  case rdb_mark::slot: skip_lengths(3); break;
  case rdb_mark::deadline:
    key_.deadline = deadline_of(static_cast<std::int64_t>(number_at(from.bytes(8), 0, 8)));
    break;
  case rdb_mark::deadline_seconds:
    key_.deadline = deadline_of(static_cast<std::int64_t>(number_at(from.bytes(4), 0, 4)) * 1000);
    break;
  case rdb_mark::idle_time: skip_lengths(1); break;
  case rdb_mark::frequency: static_cast<void>(from.byte()); break;
  case rdb_mark::remark: read_remark(from); break;
  case rdb_mark::functions: libraries_.push_back(from.string()); break;
  case rdb_mark::old_functions:
    pass_over_old_functions(from);
    has_old_functions_ = true;
    break;
  case rdb_mark::module_data: pass_over_module_data(from); break;
  case rdb_mark::key_metadata:
    refuse(file_.starts_with(valkey_magic)
               ? file_advice::slot_migration
               : std::string{"a key has metadata of a module, which Troupe does not have; delete such keys"}
                   + file_advice::in_spare_copy);
  case rdb_mark::end: break;
  }
}

void rdb_reader::read_remark(reader& from) {
  const auto name = from.string();
  const auto text = from.string();
  if ((name == "aof-base" || name == "aof-preamble") && text != "0")
    throw unreadable{"it is the base of an append-only file, and lacks all writes since the last rewrite; "
                     + std::string{how_to_get_whole_file}};
  if (name == "repl-stream-db")
    stream_database_ = static_cast<unsigned>(std::max<std::int64_t>(strict_integer(text).value_or(0), 0));
  if (name.starts_with(commands::setting_remark)) {
    if (const auto setting = name.substr(commands::setting_remark.size()); kv::cluster_settings{}.set(setting, text))
      settings_[setting] = text;
    else
      unknown_settings_.push_back(in_plain(setting) + ' ' + shown(text));
  }
  if (name != commands::users_remark)
    return;
  users_ = users::user_table::decode(text);
  commands::dump::require(users_ != nullptr);
}

void rdb_reader::check_form() const {
  if (const auto why = why_unknown(form_, file_.starts_with(valkey_magic)); !why.empty())
    refuse(key_.in_words() + ' ' + why + file_advice::in_spare_copy);
}

/// Redis before 2.6 wrote none.
bool rdb_reader::has_checksum() const {
  return file_.substr(commands::rdb_magic.size(), 4) >= "0005";
}

void rdb_reader::refuse(const std::string& why) const {
  throw unreadable{has_checksum() && !matches_checksum(file_) ? std::string{damaged} : why};
}

} // namespace troupe::backup
