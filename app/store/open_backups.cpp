#include "app/store/open_backups.hpp"

#include "app/kv/command.hpp"
#include "app/kv/sequence.hpp"
#include "app/protocol/reply.hpp"

#include <charconv>
#include <utility>

namespace troupe::commands {

namespace {

constexpr std::size_t name_digits = 16;

} // namespace

std::string text_of_backup(std::uint64_t name) {
  char digits[name_digits];
  const auto size = std::to_chars(digits, digits + name_digits, name, 16).ptr - digits;
  const std::string text(digits, static_cast<std::size_t>(size));
  return std::string(name_digits - text.size(), '0') + text;
}

std::uint64_t backup_named(std::string_view text) {
  std::uint64_t name = 0;
  const auto* end = text.data() + text.size();
  const auto read = std::from_chars(text.data(), end, name, 16);
  return text.size() == name_digits && read.ec == std::errc{} && read.ptr == end ? name : 0;
}

std::string backup_query(backup_step step, std::uint64_t name, std::uint64_t number, std::int64_t now) {
  std::string words{static_cast<char>(step)};
  kv::append_ordered(words, name);
  kv::append_ordered(words, number);
  kv::append_ordered(words, static_cast<std::uint64_t>(now));
  std::string query;
  kv::append_opcode(query, kv::opcode::backup);
  kv::append_argument(query, words);
  return query;
}

bool open_backups::answer(std::string_view query, kv::databases& all, const users::user_table& users,
                          std::string& out) {
  kv::command_reader arguments{query};
  auto words = arguments.next().value_or("");
  if (words.size() != 1 + 3 * 8 || !arguments.ended())
    return false;
  const auto step = static_cast<backup_step>(words.front());
  words.remove_prefix(1);
  const auto name = kv::ordered_at(words);
  const auto number = kv::ordered_at(words.substr(8));
  const auto now = static_cast<std::int64_t>(kv::ordered_at(words.substr(16)));
  switch (step) {
  case backup_step::begin: begin(name, all, number == 0 ? users : *users::user_table::initial(), now, out); return true;
  case backup_step::read: read(name, number, now, out); return true;
  case backup_step::end:
    open_.erase(name);
    out += reply::ok;
    return true;
  }
  return false;
}

void open_backups::begin(std::uint64_t name, kv::databases& all, const users::user_table& users, std::int64_t now,
                         std::string& out) {
  if (open_.size() >= most) // `drop_idle` does not run while no entries arrive.
    std::erase_if(open_, [&](const auto& each) { return each.second->used_at + idle_milliseconds < now; });
  if (open_.size() >= most)
    return reply::append_error(out,
                               "ERR " + std::to_string(most)
                                   + " backups are being read already; each is dropped when nobody has read it for "
                                     "a minute, or by TROUPE BACKUP END");
  auto writer = all.context().is_shard ? rdb_writer::of_shard(all) : rdb_writer{all, users};
  const auto& made = *(open_[name] = std::make_unique<backup>(backup{std::move(writer), 0, {}, now, {}}));
  reply::append_array(out, 3);
  reply::append_bulk(out, text_of_backup(name));
  reply::append_integer(out, static_cast<std::int64_t>(made.writer.keys()));
  reply::append_integer(out, static_cast<std::int64_t>(made.writer.index()));
}

void open_backups::read(std::uint64_t name, std::uint64_t number, std::int64_t now, std::string& out) {
  const auto found = open_.find(name);
  if (found == open_.end())
    return reply::append_error(out,
                               "NOBACKUP there is no such backup: another node leads now, nobody has read it for "
                               "a minute, or the node ran short of memory; begin a new one");
  auto& its = *found->second;
  if (number != its.number && number != its.number + 1)
    return reply::append_error(out, "ERR the pieces of a backup are read in order, from 1 on");
  its.used_at = now;
  its.idle_since.reset();
  if (number != its.number) {
    its.piece = its.writer.next();
    its.number = number;
  }
  reply::append_bulk(out, its.piece);
}

void open_backups::drop_idle(std::int64_t now) {
  std::erase_if(open_, [&](auto& each) {
    auto& since = each.second->idle_since;
    if (!since)
      since = now;
    return *since + idle_milliseconds < now;
  });
}

} // namespace troupe::commands
