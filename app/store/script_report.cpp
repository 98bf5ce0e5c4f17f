#include "app/store/script_report.hpp"

#include "app/commands/key_specs.hpp"
#include "app/kv/command.hpp"
#include "app/kv/key_log.hpp"
#include "app/store/effects.hpp"

#include <algorithm>
#include <utility>

namespace troupe::commands {

namespace {

std::string more_of(std::size_t count, std::string_view what) {
  return ("... (" + std::to_string(count)).append(" more ").append(what).append(")");
}

} // namespace

void append_wishes(std::string& out, script_wishes wishes) {
  out.append(wishes.reads ? "k" : "").append(wishes.commands ? "o" : "").append(wishes.accepts_repeats ? "r" : "");
}

script_wishes take_wishes(std::string_view& content) {
  const auto take = [&content](char letter) {
    const bool is_there = content.starts_with(letter);
    content.remove_prefix(is_there ? 1 : 0);
    return is_there;
  };
  return {take('k'), take('o'), take('r')};
}

script_report::script_report(script_wishes wishes, std::size_t entry_bytes)
    : wishes_{wishes}, key_bytes_left_{std::min(most_bytes, entry_bytes / 16)}, command_bytes_left_{key_bytes_left_} {}

// Redis 7.0 tracks the declared keys at each read. From `feature::redis_7_2` on, `declared` is empty.
void script_report::note(const command& row, std::uint8_t database, command_words arguments, command_words declared,
                         effect_log& to) {
  if (wishes_.commands && !row.has(admin | skip_monitor))
    show(database, arguments, to);
  if (!wishes_.reads)
    return;
  if (!row.is_pure_read())
    note_write(row, arguments);
  if (!row.has(readonly))
    return;
  if (!std::exchange(has_declared_, true))
    for (const auto each : declared)
      note_read(each, true, to);
  for (const auto& each : std::exchange(written_, {}))
    note_read(each, true, to);
  if (const auto keys = find_keys(row.key_specs(), arguments))
    for (const auto& each : *keys)
      note_read(each.key, false, to);
}

void script_report::note_read(std::string_view key, bool is_declared, effect_log& to) {
  if (!wishes_.reads || read_.contains(key))
    return;
  const auto bytes = kv::encoded_argument_bytes(key.size());
  if (++keys_ > kv::most_tracked_keys || key.size() > kv::most_tracked_key_bytes || bytes > key_bytes_left_) {
    wishes_.reads = false;
    return to.add_other_reads();
  }
  key_bytes_left_ -= bytes;
  read_.emplace(key, is_declared);
  to.add_read(key);
}

/// A change ends the tracking of its key, so the next read needs a step again.
void script_report::note_write(const command& row, command_words arguments) {
  const auto keys = find_keys(row.key_specs(), arguments);
  if (!keys || keys->empty())
    return forget_reads();
  for (const auto& each : *keys) {
    const auto found = read_.find(each.key);
    if (found == read_.end())
      continue;
    if (found->second)
      written_.push_back(found->first);
    read_.erase(found);
  }
}

void script_report::forget_reads() {
  read_.clear();
  written_.clear();
  has_declared_ = false;
}

void script_report::show(std::uint8_t database, command_words arguments, effect_log& to) {
  if (commands_ == most_commands || command_bytes_left_ == 0) {
    ++left_out_;
    return;
  }
  const auto room = std::min(command_bytes_left_, most_command_bytes);
  std::string words{static_cast<char>(database)};
  std::size_t count = 0;
  for (; count < arguments.size() && words.size() < room; ++count) {
    const auto part = arguments[count].substr(0, room - words.size());
    const auto left = arguments[count].size() - part.size();
    kv::append_argument(words, left == 0 ? part : std::string{part} + more_of(left, "bytes"));
  }
  if (count < arguments.size())
    kv::append_argument(words, more_of(arguments.size() - count, "arguments"));
  ++commands_;
  command_bytes_left_ -= std::min(command_bytes_left_, kv::encoded_argument_bytes(words.size()));
  to.add_shown(words);
}

void script_report::end_script(effect_log& to) {
  forget_reads(); // The transaction may write before its next script.
  if (left_out_ == 0)
    return;
  std::string words(1, '\0');
  kv::append_argument(words, more_of(std::exchange(left_out_, 0), "commands"));
  to.add_shown(words);
}

std::vector<shown_command> take_shown_commands(std::string_view& answer) {
  std::vector<shown_command> all;
  if (!answer.starts_with(shown_mark))
    return all;
  kv::command_reader parts{answer.substr(shown_mark.size())};
  for (kv::command_reader commands{parts.next().value_or("")}; const auto words = commands.next();) {
    if (words->empty())
      continue;
    shown_command one{static_cast<std::uint8_t>(words->front()), {}};
    for (kv::command_reader arguments{words->substr(1)}; const auto each = arguments.next();)
      one.arguments.push_back(*each);
    if (!one.arguments.empty())
      all.push_back(std::move(one));
  }
  answer = parts.rest();
  return all;
}

} // namespace troupe::commands
