#include "messages/handle_protocol.hpp"

#include "messages/numbers.hpp"

#include <utility>

namespace troupe {

namespace {

enum class handle_message_kind : std::uint8_t { ping = 1, requests = 2, status = 3, answers = 4 };

void put_names(std::string& out, const std::vector<std::string_view>& names) {
  put_numbers(out, names.size());
  for (const auto each : names)
    put_bytes(out, each);
}

std::vector<std::string_view> take_names(number_reader& in) {
  std::vector<std::string_view> names(in.count());
  for (auto& each : names)
    each = in.bytes();
  return names;
}

handle_message take_requests(number_reader& in) {
  handle_requests requests{in.next()};
  session_command next;
  in.take(next.session, next.oldest);
  while (!in.rest().empty()) {
    in.take(next.step, next.number, next.actor);
    next.content = in.bytes();
    const bool is_in_window = next.number >= next.oldest && next.number - next.oldest < most_open_commands;
    if (next.step > session_step::close || (next.step != session_step::read && !is_in_window))
      return {};
    if (requests.all.size() > 2 * most_open_commands) // A window of reads, one of commands, or an `open`.
      return {};
    requests.all.push_back(next);
  }
  return requests;
}

handle_message take_answers(number_reader& in) {
  std::vector<host_answer> answers;
  while (!in.rest().empty()) {
    auto& next = answers.emplace_back();
    in.take(next.to.attempt, next.to.step, next.to.number);
    if (const auto code = in.next(); code != 0) // An unknown refusal proves nothing.
      next.refused = code <= std::to_underlying(refusal::stopped) ? static_cast<refusal>(code) : refusal::uncertain;
    next.content = in.bytes();
  }
  return answers;
}

handle_message take_handle_message(number_reader& in) {
  switch (in.next<handle_message_kind>()) {
  case handle_message_kind::ping: return handle_ping{in.next(), take_names(in)};
  case handle_message_kind::requests: return take_requests(in);
  case handle_message_kind::status:
    return host_status{in.next<bool>(), in.next<bool>(), {in.next(), in.next()}, take_names(in)};
  case handle_message_kind::answers: return take_answers(in);
  }
  return {};
}

} // namespace

std::string encode(const handle_ping& ping) {
  std::string bytes;
  put_numbers(bytes, handle_message_kind::ping, ping.session);
  put_names(bytes, ping.signatures);
  return bytes;
}

std::string encode(const host_status& status) {
  std::string bytes;
  put_numbers(bytes, handle_message_kind::status, status.has_leader, status.has_monitors, status.cluster.id,
              status.cluster.floor);
  put_names(bytes, status.tags);
  return bytes;
}

void add_request(std::string& bytes, std::uint64_t attempt, const session_command& one) {
  if (bytes.empty())
    put_numbers(bytes, handle_message_kind::requests, attempt, one.session, one.oldest);
  put_numbers(bytes, one.step, one.number, one.actor);
  put_bytes(bytes, one.content);
}

void add_answer(std::string& bytes, const host_answer& one) {
  if (bytes.empty())
    put_numbers(bytes, handle_message_kind::answers);
  put_numbers(bytes, one.to.attempt, one.to.step, one.to.number, one.refused.value_or(refusal{}));
  put_bytes(bytes, one.content);
}

handle_message decode_handle_message(std::string_view bytes) {
  number_reader in{bytes};
  auto message = take_handle_message(in);
  return in.complete() ? std::move(message) : handle_message{};
}

} // namespace troupe
