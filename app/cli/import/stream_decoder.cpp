#include "app/cli/import/stream_decoder.hpp"

#include "app/cli/import/source_commands.hpp"
#include "app/cli/options/shown.hpp"
#include "app/cli/progress_line.hpp"
#include "app/commands/slot_rules.hpp"
#include "app/commands/table.hpp"
#include "app/kv/command.hpp"
#include "app/kv/databases.hpp"
#include "app/protocol/integer.hpp"
#include "app/protocol/limits.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <utility>

namespace troupe::importing {

namespace {

/// These change no data. Sources before Redis 7.0 send SCRIPT LOAD, too.
bool is_without_data(std::string_view name) {
  return name == "ping" || name == "replconf" || name == "publish" || name == "spublish" || name == "script";
}

/// Redis from 8.4 on and Valkey from 9 on send these to their replicas while whole slots move.
bool is_slot_migration(std::string_view name, const backup::words& command) {
  return name == "trimslots" || (name == "cluster" && command.size() > 1 && is_word(command[1], "syncslots"));
}

struct command_size {
  explicit command_size(const backup::words& command) : words{command.size()} {
    for (const auto& each : command) {
      bytes += each.size();
      longest = std::max(longest, each.size());
    }
  }

  [[nodiscard]] bool fits(const import_limits& limits) const {
    return longest <= limits.argument_bytes && bytes <= limits.step_bytes() && words <= import_step::most_words;
  }

  /// Returns what is too large about the command, in words; empty if the cluster can execute it.
  /// Below level 3, a command within the default size is tried: a node does not report its limit.
  [[nodiscard]] std::string excess(const import_limits& limits) const {
    constexpr std::size_t most_length_bytes = 4; // Of a staged word.
    const bool stages = limits.has_newer_commands;
    const auto most_longest = stages ? kv::max_answer_bytes : limits.argument_bytes;
    const auto most_words = stages ? commands::most_staged_words : import_step::most_words;
    const auto most_bytes =
        stages ? commands::most_staged_bytes : std::max(limits.command_bytes(), resp::client_limits{}.command_bytes);
    if (longest > most_longest)
      return "an argument of over " + size_in_words(most_longest);
    if (words > most_words)
      return "over " + std::to_string(most_words) + " arguments";
    if (bytes + (stages ? most_length_bytes * words : 512) > most_bytes)
      return "arguments of over " + size_in_words(most_bytes);
    return {};
  }

  std::size_t words;
  std::size_t bytes = 0;
  std::size_t longest = 0;
};

} // namespace

void stream_decoder::feed(std::string_view bytes) {
  reader_.feed(bytes);
  fed_ += static_cast<std::int64_t>(bytes.size());
}

std::optional<import_step> stream_decoder::take() {
  std::optional<import_step> step;
  while (!closed_.empty() || read_command()) {
    if (closed_.empty())
      continue;
    auto& [next, end] = closed_.front();
    if (!step)
      step.emplace();
    else if (step->writes > 0 && !step->has_room_for(next, limits_))
      break;
    step->append(std::move(next));
    taken_ = end;
    closed_.pop_front();
  }
  if (!step && !refusal_.empty())
    throw must_begin_again{refusal_};
  return step;
}

bool stream_decoder::read_command() {
  resp_reply found;
  if (!refusal_.empty())
    return false;
  if (reader_.next(found) == resp_reply_reader::outcome::incomplete)
    return false;
  backup::words command;
  for (auto& each : found.elements)
    command.push_back(std::move(each.text));
  if (command.empty())
    refusal_ = "what the source sends behind offset " + std::to_string(read_.offset) + " is no command";
  else
    add(std::move(command));
  if (!refusal_.empty())
    return false;
  read_ = {fed_ - static_cast<std::int64_t>(reader_.held_bytes()), database_};
  if (!is_in_transaction_ || open_.bytes >= std::size_t{8} << 20 || open_.words >= 500'000 || !open_.functions.empty())
    close();
  return true;
}

void stream_decoder::close() {
  closed_.emplace_back(std::exchange(open_, {}), read_);
}

void stream_decoder::add(backup::words command) {
  const auto missing_option = adapt_to_troupe(command, limits_, master_);
  const auto name = lower_case(command[0]);
  if (name == "multi")
    crossings_.begin_transaction();
  if (!missing_option.empty())
    refusal_ = "the source has executed " + upper_case(name) + ' ' + shown(command[1]) + " with " + missing_option
        + ", an option that Troupe lacks; have its clients do without it";
  else if (name == "multi" || name == "exec")
    is_in_transaction_ = name == "multi";
  else if (name == "select" && command.size() == 2)
    database_ = static_cast<unsigned>(strict_integer(command[1]).value_or(kv::databases::count));
  else if (name == "function" && command.size() > 1)
    open_.add_function(std::move(command), read_.offset);
  else if (is_slot_migration(name, command))
    refusal_ = "the source " + to_string(master_.address)
        + " is migrating slots, so a copy could lack keys; import while no slot moves";
  else if (name == "cluster" && command.size() > 2 && is_word(command[1], "flushslot"))
    add_flush_of_slot(command[2]);
  else if (limits_.is_sharded && (name == "del" || name == "unlink"))
    add_deletions(name, std::move(command));
  else if (name == "publish" && command.size() == 3 && command[1] == "__sentinel__:hello")
    sentinel_.note(command[2]);
  else if (!is_without_data(name))
    add_write(name, std::move(command));
}

void stream_decoder::add_deletions(const std::string& name, backup::words command) {
  for (std::size_t i = 1; i < command.size() && refusal_.empty(); ++i)
    add_write(name, {command[0], std::move(command[i])});
}

void stream_decoder::add_write(const std::string& name, backup::words command) {
  const std::vector<std::string_view> views{command.begin(), command.end()};
  const auto* row = commands::store_commands().find(views);
  const command_size size{command};
  const auto what =
      "the source has executed " + in_plain(upper_case(name), 32) + (command.size() > 1 ? ' ' + shown(command[1]) : "");
  if (row == nullptr)
    refusal_ = what + ", a command that Troupe lacks; have its clients do without it";
  else if (!commands::is_importable(*row))
    refusal_ = what + " and sends it in place of its effects; set lua-replicate-commands yes there";
  else if (!commands::check_arguments(*row, views).empty())
    refusal_ = what + " with arguments that Troupe lacks; have its clients do without them";
  else if (database_ >= kv::databases::count)
    refusal_ = what + " in database " + std::to_string(database_) + ", and a cluster has 0 to 15; move those keys";
  else if (const auto why = find_slot(*row, views); !why.empty())
    refusal_ = what + std::string{why};
  else if (name != "restore" && has_feature(row->level_for(views), feature::newer_commands)
           && !limits_.has_newer_commands)
    refusal_ = what + ", which needs feature level 3; first run troupe upgrade finish";
  else if (name.starts_with("flush") && !master_.slots.all())
    add_flush_of_slots(master_.range_words(), name == "flushall");
  else if (name == "restore" && !(size.fits(limits_) && backup::is_restorable(command[3])))
    add_restore_in_parts(command, what);
  else if (const auto excess = size.excess(limits_); !excess.empty())
    refusal_ = what + " with " + excess + "; have its clients write less at once"
        + (limits_.has_newer_commands ? "" : ", or first run troupe upgrade finish");
  else if (limits_.has_newer_commands && !size.fits(limits_))
    add_staged(command);
  else
    add_whole(name, std::move(command));
}

std::string_view stream_decoder::find_slot(const commands::command& row, command_words arguments) {
  const auto found = commands::place_of(row, arguments);
  const auto keys = commands::find_keys(row.key_specs(), arguments);
  slot_ = keys && !keys->empty() ? std::optional{slot_of(keys->front().key)} : std::nullopt;
  if (slot_ && !master_.slots[*slot_])
    return " in a slot that has moved to it; import while no slot moves";
  if (slot_ && limits_.is_sharded && found.what != commands::command_place::one_slot)
    return " with keys of several slots, which a sharded cluster refuses; give them one hash tag, or import into an "
           "unsharded cluster";
  if (slot_ && limits_.is_sharded && is_in_transaction_)
    crossings_.note_write(row.name, keys->front().key);
  return {};
}

void stream_decoder::add_flush_of_slot(const std::string& number) {
  const auto slot = static_cast<std::size_t>(strict_integer(number).value_or(slot_count));
  if (!limits_.has_newer_commands)
    refusal_ =
        "the source has executed CLUSTER FLUSHSLOT, which needs feature level 3; first run troupe upgrade finish";
  else if (slot < slot_count && master_.slots[slot])
    add_flush_of_slots({number, number}, true);
}

void stream_decoder::add_flush_of_slots(backup::words ranges, bool is_for_all_databases) {
  auto command = std::move(ranges);
  command.insert(command.begin(), {"TROUPE", "FLUSH-SLOTS"});
  if (open_.work > 0)
    close();
  open_.work = commands::most_import_work; // It walks all keys, so a step has only one.
  for (unsigned database = 0; database < kv::databases::count; ++database)
    if (is_for_all_databases || database == database_)
      open_.add({database, command, {}, read_.offset});
}

void stream_decoder::add_whole(const std::string& name, backup::words command) {
  import_step next;
  next.work = estimated_work(name, command);
  next.add(in_place(std::move(command)));
  if (open_.writes > 0 && !open_.may_join(next, limits_))
    close();
  open_.append(std::move(next));
}

void stream_decoder::add_repeatable(std::vector<backup::words> parts) {
  for (auto& each : parts) {
    const bool is_tied = is_tied_to_previous(each);
    import_step next;
    next.add(in_place(std::move(each)));
    if (!is_tied || !open_.may_join(next, limits_))
      close();
    open_.append(std::move(next));
  }
  close();
}

void stream_decoder::add_restore_in_parts(const backup::words& command, const std::string& what) try {
  add_repeatable(restore_in_parts(command, limits_, static_cast<std::uint64_t>(read_.offset)));
} catch (const backup::unreadable& wrong) {
  const std::string_view cause = wrong.what();
  refusal_ = what + " with a value that Troupe cannot hold (" + std::string{cause.substr(0, cause.find(';'))}
      + "); delete that key at the source";
}

// The cluster reads the pieces before a step's first command. So the step must follow the last piece's step.
void stream_decoder::add_staged(const backup::words& command) {
  auto scratch = "troupe-import:" + std::to_string(read_.offset);
  for (std::uint64_t n = 0; slot_ && slot_of(scratch) != *slot_; ++n) // Another master may flush other slots meanwhile.
    scratch = "troupe-import:" + std::to_string(read_.offset) + ':' + std::to_string(n);
  add_repeatable(staging_commands(command, scratch, limits_));
  open_.add(in_place({std::string{commands::staged_mark}, scratch}));
  open_.add(in_place({"DEL", scratch}));
  open_.work = commands::most_import_work + 1; // No other command joins it.
}

} // namespace troupe::importing
