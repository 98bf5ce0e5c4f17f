#include "app/cli/backup/rdb_reader.hpp"

#include "app/cli/options/shown.hpp"
#include "app/commands/call.hpp"
#include "app/commands/rdb/rdb_marks.hpp"

#include <algorithm>
#include <limits>

namespace troupe::backup {

namespace {

using commands::rdb_mark;
using commands::dump::form;
using commands::dump::number_at;
using commands::dump::reader;

/// `REDIS` and four digits, or, from Valkey 9 on, `VALKEY` and three.
constexpr std::size_t head_bytes = 9;
constexpr std::string_view valkey_magic = "VALKEY";
constexpr std::uint8_t module_value = 6; // And 7, the later form.
constexpr std::uint8_t first_mark = 243;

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

std::string where(unsigned database, std::string_view key) {
  return "key " + shown(std::string{key}) + " of database " + std::to_string(database);
}

[[noreturn]] void refuse_form(std::uint8_t how, unsigned database, std::string_view key) {
  const auto* why = how == module_value || how == module_value + 1
      ? " is of a module's type, which Troupe does not have"
      : " is of a type that Troupe does not know, such as a hash whose fields expire (Redis 7.4, Valkey 9)";
  throw unreadable{where(database, key) + why + "; remove it there, save again, and restore that file"};
}

} // namespace

rdb_reader::rdb_reader(std::string_view file) : file_{file}, rest_{file} {
  const auto head = file.substr(0, head_bytes);
  const auto magic = head.starts_with(valkey_magic) ? valkey_magic : commands::rdb_magic;
  if (file.starts_with("\x1f\x8b") || file.starts_with("\x28\xb5\x2f\xfd"))
    throw unreadable{"it is compressed; unpack it first, with gunzip or unzstd"};
  if (head.size() != head_bytes || !head.starts_with(magic)
      || head.find_first_not_of("0123456789", magic.size()) != head.npos)
    throw unreadable{
        "it is no backup: those of `troupe backup`, and the dump.rdb of Redis or Valkey, begin with REDIS or VALKEY"};
  rest_.remove_prefix(head_bytes);
}

std::optional<rdb_key> rdb_reader::next() {
  rdb_key found;
  std::string key;
  try {
    for (;;) {
      reader from{rest_};
      const auto mark = from.byte();
      if (mark < first_mark) {
        key = from.string();
        if (mark > static_cast<std::uint8_t>(form::stream_of_7_2) || mark == module_value || mark == module_value + 1)
          refuse_form(mark, database_, key);
        const auto value = from.rest();
        reader its{value, std::numeric_limits<std::uint64_t>::max()}; // It was that large in its server, too.
        found.how = static_cast<form>(mark);
        found.value = commands::dump::value_from(its, found.how, 0, key);
        found.written = value.substr(0, value.size() - its.rest().size());
        found.database = database_;
        rest_ = its.rest();
        return found;
      }
      switch (static_cast<rdb_mark>(mark)) {
      case rdb_mark::end: return std::nullopt;
      case rdb_mark::database:
        database_ = static_cast<unsigned>(std::min<std::uint64_t>(from.length(), 1u << 20));
        break;
      case rdb_mark::sizes:
        static_cast<void>(from.length());
        static_cast<void>(from.length());
        break;
      case rdb_mark::slot:
        for (int i = 0; i < 3; ++i)
          static_cast<void>(from.length());
        break;
      case rdb_mark::deadline: found.deadline = static_cast<std::int64_t>(number_at(from.bytes(8), 0, 8)); break;
      case rdb_mark::deadline_seconds:
        found.deadline = static_cast<std::int64_t>(number_at(from.bytes(4), 0, 4)) * 1000;
        break;
      case rdb_mark::idle_time: static_cast<void>(from.length()); break;
      case rdb_mark::frequency: static_cast<void>(from.byte()); break;
      case rdb_mark::remark:
        if (from.string() != commands::users_remark)
          static_cast<void>(from.string());
        else if (users_ = users::user_table::decode(from.string()); !users_)
          commands::dump::refuse_format();
        break;
      case rdb_mark::functions:
        static_cast<void>(from.string());
        has_functions_ = true;
        break;
      case rdb_mark::module_data: pass_over_module_data(from); break;
      default:
        throw unreadable{"byte " + std::to_string(read_bytes()) + " begins something that Troupe does not know (mark "
                         + std::to_string(mark) + "): a newer server wrote the file"};
      }
      rest_ = from.rest();
    }
  } catch (const commands::refused& why) {
    const auto text = why.text.starts_with("ERR Bad") ? std::string{"makes no sense"} : why.text;
    throw unreadable{(key.empty() ? "what stands" : where(database_, key)) + " at byte " + std::to_string(read_bytes())
                     + ": " + text};
  }
}

} // namespace troupe::backup
