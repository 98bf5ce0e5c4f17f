// MULTI, EXEC and WATCH.
#include "app/admin/peer_replies.hpp"
#include "app/connection/conversation.hpp"
#include "app/protocol/integer.hpp"
#include "app/protocol/reply.hpp"
#include "app/protocol/reply_parts.hpp"
#include "app/store/machine.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

namespace troupe::resp {

namespace {

/// What is known of a queued command's reply before the others are carried out. Nothing waits in a transaction.
std::string reply_in_transaction(const local_part& part, const std::optional<node_status>& status,
                                 const node_records& records, bool resp3, std::int64_t unix_time) {
  auto text = std::string{};
  auto reply = commands::reply_writer{text, resp3};
  const auto what = part.command->what;
  if (what == verb::monitor) {
    reply.error("ERR MONITOR isn't allowed for DENY BLOCKING client");
  } else if (what == verb::wait) {
    const auto wanted = strict_integer(part.arguments[1]);
    const auto time = strict_integer(part.arguments[2]);
    if (!wanted || !time || *time < 0)
      reply.error(wrong_wait(wanted, time));
    else
      reply.integer(static_cast<std::int64_t>(records.voters() / 2)); // A majority has what was answered.
  } else if (is_told_by_peer(what)) {
    auto sections = std::string{};
    for (std::size_t i = 1; i < part.arguments.size(); ++i)
      sections += lower_case(part.arguments[i]) + " ";
    if (status)
      tell_status(reply, what, sections, *status, records, unix_time);
    else
      reply.error(std::string_view{refusal_text(refusal::stopped, false)});
  }
  return text;
}

} // namespace

bool conversation::take_transaction(verb what, std::span<const std::string_view> arguments, output& out) {
  const auto say_ok = [&] { say(reply::ok, out); };
  switch (what) {
  case verb::reset:
    transaction_.close();
    records_->monitors -= session_.is_monitor ? 1 : 0;
    session_ = {std::move(session_.who), {}, {}, {}};
    log_in_by_default();
    say("+RESET\r\n", out);
    return true;
  case verb::multi:
    if (transaction_.is_open()) {
      say_error("ERR MULTI calls can not be nested", out);
    } else if (!around_->knows_all_commands()) {
      transaction_.open(session_.database);
      refuse(
          "ERR MULTI is not served yet: not every node of the cluster runs a release that knows it; nothing is carried "
          "out until EXEC or DISCARD",
          out);
    } else {
      transaction_.open(session_.database);
      say_ok();
    }
    return true;
  case verb::discard:
    if (!transaction_.is_open()) {
      say_error("ERR DISCARD without MULTI", out);
    } else {
      transaction_.close();
      say_ok();
    }
    return true;
  case verb::exec: return execute(out);
  case verb::unwatch:
    transaction_.unwatch();
    if (transaction_.is_open())
      queue(*find_command("unwatch"), arguments, out);
    else
      say_ok();
    return true;
  default: break;
  }
  if (transaction_.is_open()) {
    say_error("ERR WATCH inside MULTI is not allowed", out);
    return true;
  }
  if (!around_->knows_all_commands()) {
    say_error("ERR WATCH is not served yet: not every node of the cluster runs a release that knows it", out);
    return true;
  }
  if (!slots_.empty())
    return false; // What it watches begins behind all that was asked before.
  const auto is_asked =
      ask({true, true, 0, 1}, out, [](std::string& content) { kv::append_opcode(content, kv::opcode::watch); });
  if (!is_asked || slots_.empty())
    return is_asked;
  watching_.assign(arguments.begin() + 1, arguments.end());
  return true;
}

void conversation::queue(const command_description& command, std::span<const std::string_view> arguments, output& out) {
  const auto bytes = encoded_bytes(arguments);
  if (transaction_.bytes() + bytes > limits_->command_bytes)
    return refuse("ERR the transaction is larger than --max-command-size allows ("
                      + std::to_string(limits_->command_bytes) + " bytes); nothing will be carried out",
                  out);
  if (command.what == verb::debug && !is_about_data(command, arguments)
      && (is_word(arguments[1], "sleep") || is_word(arguments[1], "reload") || is_word(arguments[1], "loadaof")))
    return refuse("ERR DEBUG " + lower_case(arguments[1])
                      + " is not supported in a transaction: all nodes carry that out, and this is for one; send it "
                        "before MULTI or behind EXEC",
                  out);
  if (is_alone(command, arguments))
    return refuse("ERR " + std::string{arguments[0]} + ' ' + lower_case(arguments[1])
                      + " is not supported in a transaction",
                  out);
  if (changes_users(command, arguments))
    return refuse("ERR ACL " + lower_case(arguments[1]) + " is not supported in a transaction; send it by itself", out);
  if (command.flags.find("no_multi") != std::string_view::npos)
    return refuse("ERR Command not allowed inside a transaction", out);
  if (command.is_operation() && commands::takes_memory(*command.carried_out) && records_->is_memory_full())
    return reject(commands::out_of_memory, out);
  if (command.is_operation() || is_about_data(command, arguments)) {
    auto call = std::string{};
    commands::append_call(call, header_of(command, transaction_.database()), arguments);
    transaction_.queue(std::move(call), taking_.number, command.is_read());
  } else {
    transaction_.queue(command, arguments);
    if (command.what == verb::select)
      if (const auto number = strict_integer(arguments[1]); number && *number >= 0 && *number < kv::databases::count)
        transaction_.select(static_cast<std::uint8_t>(*number));
  }
  say("+QUEUED\r\n", out);
}

bool conversation::execute(output& out) {
  if (!transaction_.is_open() || transaction_.is_spoiled()) {
    say_error(transaction_.is_open() ? "EXECABORT Transaction discarded because of previous errors."
                                     : "ERR EXEC without MULTI",
              out);
    transaction_.close();
    return true;
  }
  if (transaction_.wants_status()) {
    transaction_.ask_status();
    status_wanted_ = true;
    return false;
  }
  auto bytes = std::size_t{16};
  for (const auto& each : transaction_.queued())
    bytes += kv::encoded_argument_bytes(each.content.size() + 1);
  for (const auto& each : transaction_.watched())
    bytes += kv::encoded_argument_bytes(each.key.size() + 16);
  const auto is_asked = ask({false, true, 1, bytes}, out, [&](std::string& content) {
    kv::append_opcode(content, kv::opcode::exec);
    commands::append_transaction(content, session_.resp3, transaction_.watched(), transaction_.queued());
  });
  if (!is_asked)
    return false;
  for (const auto number : transaction_.numbers())
    records_->statistics.answered(number, 0, false, false);
  auto parts = transaction_.take_locals();
  for (auto& each : parts)
    each.reply = reply_in_transaction(each, transaction_.status(), *records_, session_.resp3, around_->unix_time());
  if (!parts.empty() && !slots_.empty() && slots_.back().what == awaits::write)
    finishing_ = finish{first_sequence_ + slots_.size() - 1, std::move(parts)};
  transaction_.close();
  return true;
}

/// The reply to EXEC, with those of the commands that the node carries out itself: now that nothing can stop them.
std::string conversation::with_local_parts(std::string_view reply) {
  const auto parts = std::exchange(finishing_, std::nullopt)->parts;
  if (!reply.starts_with('*') || reply.starts_with("*-"))
    return std::string{reply};
  auto whole = std::string{};
  const auto copy = [&](std::size_t bytes) {
    whole += reply.substr(0, bytes);
    reply.remove_prefix(bytes);
  };
  copy(reply.find("\r\n") + 2);
  auto place = std::size_t{0};
  for (const auto& each : parts) {
    for (; place < each.place; ++place)
      copy(first_reply_bytes(reply));
    reply.remove_prefix(first_reply_bytes(reply));
    ++place;
    const auto before = whole.size();
    const auto arguments = std::vector<std::string_view>{each.arguments.begin(), each.arguments.end()};
    if (!each.reply.empty())
      whole += each.reply;
    else if (each.command->what == verb::unwatch)
      whole += reply::ok;
    else
      carry_out_locally(session_, *around_, *each.command, arguments, whole);
    if (each.command->what != verb::debug)
      note_administration(*each.command, arguments);
    if (std::string_view{whole}.substr(before).starts_with("-WRONGPASS"))
      note_failed_login(*each.command, arguments);
    if (whole.size() == before)
      whole += reply::ok; // CLIENT REPLY says nothing; an array has no place for that.
  }
  session_.until_heard = std::min(session_.until_heard, 1U);
  ending_ = ending_ || session_.is_leaving;
  return whole.append(reply);
}

/// The answer to WATCH: the entry behind which the keys must not change.
std::string_view conversation::note_watched(std::string_view reply) {
  const auto keys = std::exchange(watching_, {});
  std::uint64_t index = 0;
  if (reply.front() != ':' || std::from_chars(reply.data() + 1, reply.data() + reply.size(), index).ec != std::errc{})
    return reply;
  for (const auto& each : keys)
    transaction_.watch({session_.database, index, each});
  return reply::ok;
}

} // namespace troupe::resp
