#include "app/cli/sim/resp_words.hpp"

#include "app/kv/command.hpp"
#include "troupe/assert.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <utility>

namespace troupe {

namespace {

std::vector<std::string> addition(const std::string& key, std::int64_t delta, dice& chance) {
  if (delta == 1 && chance.chance(50))
    return {"INCR", key};
  if (delta == -1 && chance.chance(50))
    return {"DECR", key};
  if (chance.chance(50))
    return {"DECRBY", key, std::to_string(-delta)};
  return {"INCRBY", key, std::to_string(delta)};
}

std::vector<std::string> setting(const std::string& key, const std::string& value, std::uint8_t flags) {
  std::vector<std::string> words{"SET", key, value};
  if (flags & kv::set_if_absent)
    words.emplace_back("NX");
  if (flags & kv::set_if_present)
    words.emplace_back("XX");
  return words;
}

bool is_plain(std::string_view word) {
  return !word.empty() && std::all_of(word.begin(), word.end(), [](unsigned char c) {
    return std::isalnum(c) || c == ':' || c == '.' || c == '+' || c == '-';
  });
}

/// A command as the client said it, behind its header.
std::vector<std::string> words_of_call(std::string_view call, const std::string& number) {
  kv::command_reader reader{call};
  static_cast<void>(reader.next()); // The header: the node makes it.
  std::vector<std::string> words;
  while (const auto each = reader.next())
    words.push_back((words.size() == 1 ? number : "") + std::string{*each});
  return words;
}

std::vector<std::vector<std::string>> words_of_transaction(std::string_view content, std::string number) {
  kv::command_reader reader{content};
  static_cast<void>(reader.next()); // The protocol.
  std::vector<std::vector<std::string>> all{{"MULTI"}};
  while (const auto each = reader.next())
    all.push_back(words_of_call(each->substr(1), std::exchange(number, {})));
  all.push_back({"EXEC"});
  return all;
}

/// A key of which the number was taken off.
std::optional<std::pair<operation_id, std::string_view>> key_without_number(std::string_view key) {
  std::uint64_t number = 0;
  const auto* const behind = key.data() + key.size();
  const auto [end, fault] = std::from_chars(key.data(), behind, number);
  if (fault != std::errc{} || end == behind || *end != ':')
    return std::nullopt;
  return std::pair{operation_id{number}, key.substr(static_cast<std::size_t>(end + 1 - key.data()))};
}

/// Appends so many arguments as they are, the next one without its number, and the rest. Nothing if there is none.
std::optional<operation_id> append_without_number(std::string& plain, kv::command_reader arguments, int before) {
  for (; before > 0; --before)
    kv::append_argument(plain, arguments.next().value_or(""));
  const auto key = arguments.next();
  const auto named = key ? key_without_number(*key) : std::nullopt;
  if (!named)
    return std::nullopt;
  kv::append_argument(plain, named->second);
  plain += arguments.rest();
  return named->first;
}

/// Where a query has its time, 8 bytes: at the end of the shorter form, and at the end of the header of the other.
std::size_t place_of_time(std::string_view query) {
  kv::command_reader reader{query};
  const auto code = reader.code();
  if (code != kv::opcode::get && code != kv::opcode::ask)
    return query.npos;
  if (code == kv::opcode::get)
    static_cast<void>(reader.next()); // The key.
  const auto last = reader.next().value_or("");
  const std::size_t before = code == kv::opcode::get ? 0 : 2;
  return last.size() == before + 8 ? static_cast<std::size_t>(last.data() + before - query.data()) : query.npos;
}

} // namespace

std::vector<std::vector<std::string>> redis_words(operation_id id, std::string_view content, dice& chance) {
  kv::command_reader reader{content};
  const auto code = reader.code();
  const auto number = std::to_string(id.value()) + ':';
  if (code == kv::opcode::call || code == kv::opcode::ask)
    return {words_of_call(reader.rest(), number)};
  if (code == kv::opcode::exec)
    return words_of_transaction(reader.rest(), number);
  const auto text = [&] { return std::string{reader.next().value_or("")}; };
  TROUPE_ASSERT(code.has_value(), "a workload asks for what the store knows");
  const auto key = number + text();
  switch (*code) {
  case kv::opcode::set: {
    const auto value = text();
    const auto flags = text();
    return {setting(key, value, flags.empty() ? std::uint8_t{0} : static_cast<std::uint8_t>(flags.front()))};
  }
  case kv::opcode::set_nx: return {{"SETNX", key, text()}};
  case kv::opcode::get_set: return {{"GETSET", key, text()}};
  case kv::opcode::append: return {{"APPEND", key, text()}};
  case kv::opcode::add: return {addition(key, kv::read_delta(text()).value_or(0), chance)};
  case kv::opcode::del:
  case kv::opcode::mset: {
    std::vector<std::string> words{*code == kv::opcode::del ? "DEL" : "MSET", key};
    while (const auto each = reader.next())
      words.emplace_back(*each);
    return {std::move(words)};
  }
  case kv::opcode::get: return {{"GET", key}};
  case kv::opcode::exists: return {{"EXISTS", key}};
  case kv::opcode::strlen: return {{"STRLEN", key}};
  default: break;
  }
  TROUPE_ASSERT(false, "a workload asks for one key");
  return {};
}

std::string redis_bytes(const std::vector<std::string>& words, dice& chance) {
  std::string bytes;
  if (chance.chance(20) && std::all_of(words.begin(), words.end(), is_plain)) {
    for (const auto& word : words)
      bytes += (bytes.empty() ? "" : " ") + word;
    return bytes + (chance.chance(50) ? "\r\n" : "\n");
  }
  bytes = '*' + std::to_string(words.size()) + "\r\n";
  for (const auto& word : words)
    bytes += '$' + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  return bytes;
}

std::optional<std::pair<operation_id, std::string>> without_number(std::string_view content) {
  kv::command_reader reader{content};
  const auto code = reader.code();
  if (!code)
    return std::nullopt;
  std::string plain;
  kv::append_opcode(plain, *code);
  std::optional<operation_id> id;
  if (code == kv::opcode::exec) {
    kv::append_argument(plain, reader.next().value_or(""));
    const auto first = reader.next().value_or("");
    std::string call{first.substr(0, 1)};
    id = append_without_number(call, kv::command_reader{first.substr(call.size())}, 2);
    kv::append_argument(plain, call);
    plain += reader.rest();
  } else {
    const bool is_call = code == kv::opcode::call || code == kv::opcode::ask;
    id = append_without_number(plain, reader, is_call ? 2 : 0); // Behind the header and the command's name.
  }
  if (!id)
    return std::nullopt;
  return std::pair{*id, std::move(plain)};
}

void set_time(std::string& query, std::string_view as) {
  const auto at = place_of_time(query);
  if (at != query.npos && query.size() == as.size())
    query.replace(at, 8, as.substr(at, 8));
}

} // namespace troupe
