#include "app/store/short_entries.hpp"

#include "app/commands/call.hpp"
#include "app/commands/table.hpp"
#include "app/kv/sequence.hpp"
#include "app/protocol/integer.hpp"
#include "app/store/execute.hpp"

#include <array>
#include <limits>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::commands {

namespace {

using kv::opcode;

constexpr std::pair<kv::set_flags, std::string_view> set_options[] = {
    {kv::set_if_absent, "nx"}, {kv::set_if_present, "xx"}, {kv::set_and_get, "get"}};

bool is_expiry_option(std::string_view option) {
  return is_word(option, "ex") || is_word(option, "px") || is_word(option, "exat") || is_word(option, "pxat");
}

/// Release 0.1 has no deadlines. A time that Redis would refuse gets Redis's error.
std::string_view expiry_error(std::string_view time) {
  const auto number = strict_integer(time);
  return !number     ? not_an_integer
      : *number <= 0 ? "ERR invalid expire time in 'set' command"
                     : "ERR keys that expire are not supported yet (EX, PX, EXAT, PXAT); nothing was done";
}

short_entry plan_set(command_words arguments) {
  short_entry entry{opcode::set};
  bool keeps_deadline = false;
  std::optional<std::string_view> time;
  for (std::size_t i = 3; i < arguments.size(); ++i) {
    const auto* known =
        std::ranges::find_if(set_options, [&](auto each) { return is_word(arguments[i], each.second); });
    if (known != std::end(set_options))
      entry.set_flags |= known->first;
    else if (is_word(arguments[i], "keepttl"))
      keeps_deadline = true;
    else if (is_expiry_option(arguments[i]) && !time && i + 1 < arguments.size())
      time = arguments[++i];
    else
      return {.error = syntax_error};
  }
  if (((entry.set_flags & kv::set_if_absent) && (entry.set_flags & kv::set_if_present)) || (time && keeps_deadline))
    return {.error = syntax_error};
  return time ? short_entry{.error = expiry_error(*time)} : entry;
}

short_entry plan_add(const command& row, command_words arguments) {
  const auto amount = arguments.size() > 2 ? strict_integer(arguments[2]) : std::int64_t{1};
  const bool subtracts = row.name.starts_with("decr");
  if (!amount)
    return {.error = not_an_integer};
  if (subtracts && *amount == std::numeric_limits<std::int64_t>::min())
    return {.error = "ERR decrement would overflow"};
  return {opcode::add, 0, subtracts ? -*amount : *amount};
}

/// Returns the row that runs a short entry; null for any other opcode. INCRBY runs every `opcode::add`.
const command* row_of(opcode code) {
  static const auto by_code = [] {
    std::array<const command*, 256> rows{};
    for (const auto& row : store_commands().commands())
      if (row.has_short_form() && (row.short_form != opcode::add || row.name == "incrby"))
        rows[static_cast<std::uint8_t>(row.short_form)] = &row;
    return rows;
  }();
  return by_code[static_cast<std::uint8_t>(code)];
}

/// The arguments of a decoded entry. Most have few, and need no allocation.
class decoded_words {
public:
  void add(std::string_view word) {
    if (size_ == few_.size())
      many_.assign(few_.begin(), few_.end());
    if (size_ < few_.size())
      few_[size_] = word;
    else
      many_.push_back(word);
    ++size_;
  }
  /// Removes and returns the last word. Valid only while all words fit in `few_`.
  std::string_view pop() { return few_[--size_]; }
  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] command_words all() const { return many_.empty() ? command_words{few_}.first(size_) : many_; }

private:
  std::array<std::string_view, 6> few_;
  std::vector<std::string_view> many_;
  std::size_t size_ = 0;
};

/// Replaces the last argument of SET, its byte of flags, by the options that it stands for.
bool decode_set_flags(decoded_words& words) {
  const auto flags = words.size() == 4 ? words.pop() : std::string_view{};
  if (flags.size() != 1)
    return false;
  for (const auto& [flag, option] : set_options)
    if ((flags.front() & flag) != 0)
      words.add(option);
  return true;
}

/// Executes a plain SET or GET, which most entries are. Returns false, and does nothing, for any other form.
bool execute_plain(kv::databases& all, const command& row, kv::command_reader content, bool is_entry,
                   std::string& out) {
  const auto key = content.next();
  const auto second = content.next();
  if (!key || !second || !content.ended())
    return false;
  const std::string_view words[] = {row.name, *key, *second};
  call_header header;
  const bool is_get = row.short_form == opcode::get;
  if (is_get && second->size() != sizeof header.asked_at)
    return false;
  if (is_get)
    header.asked_at = static_cast<std::int64_t>(kv::ordered_at(*second));
  execute(all, row, header, {words, is_get ? 2U : 3U}, is_entry, out, reply_writer::no_limit);
  return true;
}

/// MGET copies its values, since the node may still turn its nulls into RESP3's. Its limit has an error of its own.
void execute_short_mget(kv::databases& all, const command& row, command_words arguments, bool is_entry,
                        std::string& out) {
  const auto before = out.size();
  all.context().sharing = nullptr;
  execute(all, row, {}, arguments, is_entry, out, kv::max_answer_bytes);
  if (!std::string_view{out}.substr(before).starts_with("-ERR"))
    return;
  out.resize(before);
  reply::append_error(out, "ERR reply would exceed the limit of 48 MiB; ask for fewer keys");
}

} // namespace

short_entry plan_short_entry(const command& row, command_words arguments) {
  if (row.short_form == opcode::set && arguments.size() > 3)
    return plan_set(arguments);
  if (row.short_form == opcode::add)
    return plan_add(row, arguments);
  if (row.short_form == opcode::mset && arguments.size() % 2 == 0)
    return {.error = "ERR wrong number of arguments for 'mset' command"};
  return {row.short_form};
}

void append_short_entry(std::string& out, const short_entry& entry, command_words arguments) {
  const auto count = entry.code == opcode::add ? 1 : entry.code == opcode::set ? 2 : arguments.size() - 1;
  kv::append_command(out, entry.code, arguments.subspan(1, count));
  if (entry.code == opcode::add)
    kv::append_delta(out, entry.delta);
  if (const auto flags = static_cast<char>(entry.set_flags); flags != 0)
    kv::append_argument(out, {&flags, 1});
}

bool execute_short_entry(kv::databases& all, opcode code, kv::command_reader content, bool is_entry, std::string& out) {
  const auto* row = row_of(code);
  if (row == nullptr || (!is_entry && !kv::is_read(code)))
    return false;
  if ((code == opcode::set || code == opcode::get) && execute_plain(all, *row, content, is_entry, out))
    return true;
  decoded_words words;
  words.add(row->name);
  while (!content.ended()) {
    const auto each = content.next();
    if (!each)
      return false;
    words.add(*each);
  }
  std::string digits;
  if (code == opcode::add && words.size() == 3) {
    const auto delta = kv::read_delta(words.pop());
    if (!delta)
      return false;
    words.add(digits = std::to_string(*delta));
  } else if (code == opcode::set && words.size() > 3 && !decode_set_flags(words)) {
    return false;
  }
  if (!row->takes(words.size()) || (code == opcode::mset && words.size() % 2 == 0))
    return false;
  if (code == opcode::mget)
    execute_short_mget(all, *row, words.all(), is_entry, out);
  else
    execute(all, *row, {}, words.all(), is_entry, out, reply_writer::no_limit);
  return true;
}

} // namespace troupe::commands
