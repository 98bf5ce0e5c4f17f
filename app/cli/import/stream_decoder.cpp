#include "app/cli/import/stream_decoder.hpp"

#include "app/cli/options/shown.hpp"
#include "app/cli/progress_line.hpp"
#include "app/commands/call.hpp"
#include "app/commands/rdb/dump_values.hpp"
#include "app/commands/table.hpp"
#include "app/protocol/integer.hpp"

#include <algorithm>
#include <utility>

namespace troupe::importing {

namespace {

using source_command = std::vector<std::string>;

/// These change no data. Sources before Redis 7.0 send SCRIPT LOAD, too.
bool is_without_data(std::string_view name) {
  return name == "ping" || name == "replconf" || name == "publish" || name == "spublish" || name == "script";
}

/// Returns whether the command may walk whole values, which counts as work in `call::spend`.
bool is_scan(std::string_view name) {
  return name == "lrem" || name == "linsert" || name == "copy" || name == "sort" || name == "bitop"
      || name.starts_with("georadius") || (name.ends_with("store") && name != "restore");
}

/// A master makes an approximate trim exact, and leaves its LIMIT standing. Only replicas accept that.
void drop_trim_limit(source_command& command) {
  for (std::size_t i = 2; i + 1 < command.size();) {
    if (is_word(command[i], "limit"))
      command.erase(command.begin() + static_cast<std::ptrdiff_t>(i),
                    command.begin() + static_cast<std::ptrdiff_t>(i + 2));
    else if (is_word(command[i], "maxlen") || is_word(command[i], "minid"))
      i += command[i + 1] == "=" || command[i + 1] == "~" ? 3 : 2;
    else if (is_word(command[i], "nomkstream"))
      ++i;
    else
      return;
  }
}

/// RESTORE takes the payloads of Redis up to 7.0. One that cannot be converted stays, and fails there.
void convert_payload(std::string& payload) try {
  constexpr std::size_t tail_bytes = 10; // The version, and a checksum that the source has verified.
  if (payload.size() <= tail_bytes
      || commands::dump::number_at(payload, payload.size() - tail_bytes, 2) <= commands::dump::payload_version)
    return;
  commands::dump::reader from{std::string_view{payload}.substr(0, payload.size() - tail_bytes),
                              commands::dump::origin::file};
  const auto form = static_cast<commands::dump::form>(from.byte());
  payload = commands::dump::payload_of(commands::dump::value_from(from, form, 0, {}));
} catch (const commands::refused&) {
  return;
}

/// Rewrites what only a replica, or only a newer Redis, would accept.
void adapt_to_troupe(std::string_view name, source_command& command) {
  if (name == "xadd" || name == "xtrim") {
    drop_trim_limit(command);
  } else if (name == "restore" && command.size() > 3) {
    convert_payload(command[3]);
  } else if (name == "hsetex" && command.size() > 5 && is_word(command[2], "keepttl")
             && is_word(command[3], "fields")) { // HINCRBYFLOAT of Redis 8.
    command[0] = "HSET";
    command.erase(command.begin() + 2, command.begin() + 5);
  }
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

} // namespace

void stream_decoder::feed(std::string_view bytes) {
  reader_.feed(bytes);
  fed_ += static_cast<std::int64_t>(bytes.size());
}

std::optional<import_step> stream_decoder::take() {
  const auto before = taken_.offset;
  import_step step;
  do {
    if (is_in_transaction_ && open_.bytes < std::size_t{8} << 20 && open_.words.size() < 500'000
        && open_.functions.empty())
      continue;
    if (step.writes > 0 && !step.has_room_for(open_))
      break;
    step.append(std::exchange(open_, {}));
    taken_ = read_;
  } while (read_command());
  if (taken_.offset != before)
    return step;
  if (!refusal_.empty())
    throw must_begin_again{refusal_};
  return std::nullopt;
}

bool stream_decoder::read_command() {
  resp_reply found;
  if (!refusal_.empty())
    return false;
  if (reader_.next(found) == resp_reply_reader::outcome::incomplete)
    return false;
  source_command command;
  for (auto& each : found.elements)
    command.push_back(std::move(each.text));
  if (command.empty())
    refusal_ = "what the source sends behind offset " + std::to_string(read_.offset) + " is no command";
  else
    add(std::move(command));
  if (refusal_.empty())
    read_ = {fed_ - static_cast<std::int64_t>(reader_.held_bytes()), database_};
  return refusal_.empty();
}

void stream_decoder::add(source_command command) {
  const auto name = lower_case(command[0]);
  if (name == "multi" || name == "exec") {
    is_in_transaction_ = name == "multi";
  } else if (name == "select" && command.size() == 2) {
    database_ = static_cast<unsigned>(strict_integer(command[1]).value_or(kv::databases::count));
  } else if (name == "function" && command.size() > 1) {
    make_repeatable(command);
    open_.add_function(std::move(command));
  } else if (!is_without_data(name)) {
    adapt_to_troupe(name, command);
    open_.scans += is_scan(name) ? 1 : 0;
    const std::vector<std::string_view> views{command.begin(), command.end()};
    const auto* row = commands::store_commands().find(views);
    const auto what = "the source has executed " + in_plain(upper_case(name), 32)
        + (command.size() > 1 ? ' ' + shown(command[1]) : "");
    if (row == nullptr)
      refusal_ = what + ", a command that Troupe lacks; have its clients do without it";
    else if (!commands::is_importable(*row))
      refusal_ = what + " and sends it in place of its effects; set lua-replicate-commands yes there";
    else if (!commands::check_arguments(*row, views).empty())
      refusal_ = what + " with arguments that Troupe lacks; have its clients do without them";
    else if (std::ranges::max(views, {}, &std::string_view::size).size() > most_argument_bytes_)
      refusal_ = what + " with an argument of over " + size_in_words(most_argument_bytes_)
          + "; have its clients write smaller values, or raise --max-argument-size on every node";
    else if (database_ >= kv::databases::count)
      refusal_ = what + " in database " + std::to_string(database_) + ", and a cluster has 0 to 15; move those keys";
    else
      open_.add(database_, std::move(command));
  }
}

} // namespace troupe::importing
