#include "app/store/waiting_calls.hpp"

#include "app/commands/call.hpp"
#include "app/kv/command.hpp"
#include "app/kv/sequence.hpp"

#include <charconv>

namespace troupe::commands {

namespace {

constexpr std::size_t waiter_id_bytes = 32;

std::string words_of(const waiter_id& who) {
  std::string words;
  for (const auto number : {who.home.node, who.home.start, who.client, who.number})
    kv::append_ordered(words, number);
  return words;
}

waiter_id id_of(std::string_view words) {
  const auto number = [&](std::size_t i) { return kv::ordered_at(words.substr(8 * i)); };
  return {{number(0), number(1)}, number(2), number(3)};
}

} // namespace

bool may_wait(std::span<const std::string_view> arguments) {
  const auto* found = store_commands().find(arguments.front());
  if (found == nullptr || !found->has(blocking))
    return false;
  if (!is_word(arguments[0], "xread") && !is_word(arguments[0], "xreadgroup"))
    return true;
  for (std::size_t i = 1; i < arguments.size() && !is_word(arguments[i], "streams"); ++i)
    if (is_word(arguments[i], "group"))
      i += 2;
    else if (is_word(arguments[i], "block"))
      return true;
    else if (is_word(arguments[i], "count"))
      ++i;
  return false;
}

void append_wait(std::string& out, const waiter_id& who, std::string_view call) {
  kv::append_argument(out, words_of(who));
  out += call;
}

void append_wait(std::string& out, const waiter_id& who, const call_header& header,
                 std::span<const std::string_view> arguments) {
  kv::append_argument(out, words_of(who));
  append_call(out, header, arguments);
}

void append_end_of_wait(std::string& out, const waiter_id& who, end_of_wait why) {
  kv::append_argument(out, words_of(who));
  kv::append_argument(out, std::string(1, static_cast<char>(why)));
}

bool can_be_undone(std::string_view call) {
  const auto read = call_of(call);
  const auto is_named = [&](std::string_view name) { return read && is_word(read->arguments.front(), name); };
  return !is_named("blmove") && !is_named("brpoplpush") && !is_named("xread") && !is_named("xreadgroup");
}

wait_answer read_wait_answer(std::string_view answer) {
  if (answer == never_served)
    return {wait_answer::unserved};
  if (!answer.starts_with(still_waits))
    return {answer == not_waiting ? wait_answer::gone : wait_answer::replied};
  wait_answer read{wait_answer::queued};
  std::from_chars(answer.data() + still_waits.size(), answer.data() + answer.size(), read.timeout);
  return read;
}

std::optional<read_wait> wait_of(std::string_view content) {
  auto parts = kv::command_reader{content};
  const auto words = parts.next();
  if (!words || words->size() != waiter_id_bytes || !is_call(parts.rest()))
    return std::nullopt;
  return read_wait{id_of(*words), parts.rest()};
}

std::optional<read_end> end_of(std::string_view content) {
  auto parts = kv::command_reader{content};
  const auto words = parts.next();
  const auto why = parts.next();
  if (!words || words->size() != waiter_id_bytes || !why || why->size() != 1 || !parts.ended())
    return std::nullopt;
  const auto code = static_cast<std::uint8_t>(why->front());
  if (code < static_cast<std::uint8_t>(end_of_wait::served) || code > static_cast<std::uint8_t>(end_of_wait::received))
    return std::nullopt;
  return read_end{id_of(*words), static_cast<end_of_wait>(code)};
}

} // namespace troupe::commands
