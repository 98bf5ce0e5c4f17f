// What conversations ask of the state machine.
#include "app/connection/conversation.hpp"
#include "app/kv/hash.hpp"
#include "app/protocol/integer.hpp"
#include "app/protocol/reply.hpp"
#include "app/store/machine.hpp"
#include "app/store/open_backups.hpp"

namespace troupe::resp {

namespace {

/// How many values of the store the reply to an operation may bring.
std::size_t values_of(const operation_plan& operation, std::size_t arguments) {
  switch (operation.code) {
  case kv::opcode::get:
  case kv::opcode::get_set: return 1;
  case kv::opcode::set: return operation.flags & kv::set_and_get ? 1 : 0;
  case kv::opcode::mget: return arguments - 1;
  default: return 0;
  }
}

} // namespace

/// A query that only an entry can answer goes through the log, and its answer to the same place.
void conversation::ask_again(std::uint64_t sequence, std::string_view content) {
  auto& place = slots_[sequence - first_sequence_];
  batcher_->begin(operation::command, content.size(), place.values * value_bytes_) += content;
  batcher_->end(operation::command, session_.who.id, sequence);
  place.what = awaits::logged_read;
  --queries_;
  ++logged_;
}

bool conversation::take_operation(const command_description& command, std::span<const std::string_view> arguments,
                                  output& out) {
  const bool knows_all = around_->knows_all_commands();
  if (command.what == verb::get && session_.database == 0) // What clients ask most, and most at a time.
    return ask({true, false, 1, encoded_bytes(arguments)}, out, [&](std::string& content) {
      kv::append_opcode(content, kv::opcode::get);
      kv::append_argument(content, arguments[1]);
      if (knows_all)
        kv::append_time(content, heard_at_);
    });
  if (needs_upload(command, arguments))
    return take_upload(command, arguments, out);
  // The short forms know database 0 alone, and no time.
  const bool is_short = command.what != verb::other && session_.database == 0
      && (command.what != verb::set || arguments.size() == 3) && !command.is_read();
  if (knows_all ? !is_short : command.what == verb::other || session_.database != 0)
    return take_call(command, arguments, out);
  const auto planned = plan(command.what, arguments);
  if (const auto* error = std::get_if<std::string_view>(&planned)) {
    say_error(*error, out);
    return true;
  }
  const auto& operation = std::get<operation_plan>(planned);
  const request wanted{kv::is_read(operation.code), false, values_of(operation, arguments.size()),
                       encoded_bytes(arguments)};
  return ask(wanted, out, [&](std::string& content) { encode(operation, arguments, content); });
}

bool conversation::is_alone(const command_description& command, std::span<const std::string_view> arguments) {
  return command.what == verb::troupe
      && (command.name != "troupe" || (!is_word(arguments[1], "status") && !is_word(arguments[1], "help")));
}

bool conversation::is_backup(const command_description& command, std::span<const std::string_view> arguments) {
  return command.what == verb::troupe && is_word(arguments[1], "backup");
}

/// TROUPE BACKUP: whoever leads writes it, a piece for each question.
bool conversation::take_backup(std::span<const std::string_view> arguments, output& out) {
  using commands::backup_step;
  if (!slots_.empty())
    return false; // A read ahead of it may go through the log, and this one would, too.
  const auto is_begin = arguments.size() == 3 && is_word(arguments[2], "begin");
  const auto is_read = arguments.size() == 5 && is_word(arguments[2], "read");
  const auto is_end = arguments.size() == 4 && is_word(arguments[2], "end");
  const auto now = around_->unix_time();
  const auto name = is_begin ? kv::entry_hash(session_.who.id, ++drawn_, static_cast<std::uint64_t>(now)) | 1
      : is_read || is_end    ? commands::backup_named(arguments[3])
                             : 0;
  const auto number = is_read ? strict_integer(arguments[4]) : std::int64_t{0};
  if (name == 0 || !number || *number < 0) {
    say_error(
        "ERR TROUPE BACKUP takes BEGIN, READ with the name that BEGIN gave and 1, 2, 3 and so on, or END with the "
        "name",
        out);
    return true;
  }
  if (!around_->knows_all_commands()) {
    say_error("ERR TROUPE BACKUP is not served yet: not every node of the cluster runs a release that knows it", out);
    return true;
  }
  const auto step = is_begin ? backup_step::begin : is_read ? backup_step::read : backup_step::end;
  const auto query = commands::backup_query(step, name, static_cast<std::uint64_t>(*number), now);
  return ask({true, true, 1, query.size(), true}, out, [&](std::string& content) { content += query; });
}

commands::call_header conversation::header_of(const command_description& command, std::uint8_t database) {
  commands::call_header header;
  header.database = database;
  header.resp3 = session_.resp3;
  if (const auto& limits = records_->settings.now().encodings; !command.is_read() && limits != kv::encoding_limits{})
    header.limits = limits; // Whoever leads goes by those of this node.
  if (command.carried_out->is_random)
    header.seed = kv::entry_hash(session_.who.id, ++drawn_, static_cast<std::uint64_t>(around_->unix_time()));
  return header;
}

bool conversation::take_call(const command_description& command, std::span<const std::string_view> arguments,
                             output& out) {
  if (!around_->knows_all_commands()) {
    say_error(
        "ERR this command is not served yet: not every node of the cluster runs a release that knows it; nothing was "
        "done",
        out);
    return true;
  }
  if (command.may_wait && commands::may_wait(arguments))
    return take_wait(command, arguments, out);
  if (const auto* reading = reading_form(command, arguments)) {
    std::vector<std::string_view> renamed{arguments.begin(), arguments.end()};
    renamed.front() = reading->name;
    return take_call(*reading, renamed, out);
  }
  const bool is_read = command.is_read();
  const auto values = command.what == verb::mget ? arguments.size() - 1 : is_read ? 1 : 0;
  auto header = header_of(command, session_.database);
  if (is_read)
    header.asked_at = around_->unix_time();
  return ask({is_read, true, values, encoded_bytes(arguments) + commands::most_header_bytes}, out,
             [&](std::string& content) {
               kv::append_opcode(content, is_read ? kv::opcode::ask : kv::opcode::call);
               commands::append_call(content, header, arguments);
             });
}

// -- waiting for elements --------------------------------------------------------------------------------------------

bool conversation::take_wait(const command_description& command, std::span<const std::string_view> arguments,
                             output& out) {
  auto who = last_wait_.value_or(commands::waiter_id{around_->home(), session_.who.id, 0});
  ++who.number;
  auto call = std::string{};
  commands::append_call(call, header_of(command, session_.database), arguments);
  auto waits = waiting_command{who, std::move(call), around_->now()};
  const auto entry = waits.entry();
  const auto before = slots_.size();
  if (!ask({false, true, 1, entry.size()}, out, [&](std::string& content) { content += entry; }))
    return false;
  if (slots_.size() == before || slots_.back().what != awaits::write)
    return true; // It was refused.
  waiting_ = std::move(waits);
  last_wait_ = who;
  waiting_sequence_ = first_sequence_ + slots_.size() - 1;
  return true;
}

void conversation::follow(const waiting_command::event& what, output& out) {
  auto next = waiting_->step(what, around_->now());
  last_wait_ = waiting_->who();
  if (!next.entry.empty()) {
    batcher_->begin(operation::command, next.entry.size(), value_bytes_) += next.entry;
    batcher_->end(operation::command, session_.who.id, waiting_sequence_);
  }
  if (next.refused) {
    next.reply.emplace();
    reply::append_error(*next.reply, text_of(*next.refused, true));
  }
  if (!next.reply)
    return;
  waiting_.reset();
  last_heard_ = records_->present; // The setting `timeout` begins to count anew.
  if (next.reply->size() >= commands::large_reply_bytes) {
    const auto receipt = receipt_of(*last_wait_);
    batcher_->begin(operation::command, receipt.size()) += receipt;
    batcher_->end(operation::command, 0, 0); // Nobody has to hear the answer.
  }
  slots_[waiting_sequence_ - first_sequence_].mark.taken_at = records_->present; // To wait is not to be slow.
  fill(waiting_sequence_, *next.reply, out);
}

void conversation::hear_change(const commands::waiter_id* whose, output& out) {
  if (!waiting_ || (whose != nullptr && *whose != waiting_->who()))
    return;
  follow(waiting_command::changed{}, out);
  go_on(out);
}

void conversation::unblock(bool with_error, output& out) {
  if (!waiting_)
    return;
  follow(waiting_command::unblocked{with_error}, out);
  go_on(out);
}

std::string conversation::farewell() const {
  return last_wait_ ? end_of_client(*last_wait_) : std::string{};
}

} // namespace troupe::resp
