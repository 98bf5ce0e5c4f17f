#include "app/connection/conversation.hpp"

#include "app/admin/member_commands.hpp"
#include "app/store/machine.hpp"
#include "app/kv/hash.hpp"
#include "app/protocol/reply.hpp"
#include "app/admin/introspection.hpp"
#include "app/node/monitor_line.hpp"
#include "app/protocol/resp3.hpp"
#include "troupe/assert.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

namespace troupe::resp {

namespace {

/// What a value is expected to take, at least, as long as a client has been given none: that others read small ones
/// says nothing of what it will ask for.
constexpr std::size_t unknown_value_bytes = std::size_t{16} << 10;

/// Until then it may ask for so many at a time. If they are large, all other clients wait while they are copied.
constexpr std::size_t most_first_values = 8;

/// Keeping more replies helps a client to send, unless they are so many times larger than the input that they free.
constexpr std::size_t most_reply_per_input = 1024;

/// What a client keeps to put replies together in.
constexpr std::size_t most_scratch_bytes = std::size_t{64} << 10;

/// The first words of what a browser sends. A page could otherwise have it write to a server on its own machine: the
/// rest of the request would be commands.
bool is_of_a_browser(std::string_view word) {
  return word.size() <= 5 && (is_word(word, "post") || is_word(word, "host:"));
}

constexpr std::string_view no_debug =
    "ERR DEBUG command not allowed. If the enable-debug-command option is set to \"local\", you can run it from a "
    "local "
    "connection, otherwise you need to set this option in the configuration file, and then restart the server.";

bool may_debug(const node_records& records, const session& client) {
  const auto allowed = records.settings.value_of("enable-debug-command");
  return allowed == "yes" || (allowed == "local" && client.who.origin.is_loopback);
}

bool is_sleep(const command_description& command, std::span<const std::string_view> arguments) {
  return command.what == verb::debug && arguments.size() == 3 && is_word(arguments[1], "sleep");
}

/// DEBUG RELOAD and its kin, whatever else Redis would take with it.
bool is_reload(const command_description& command, std::span<const std::string_view> arguments) {
  return command.what == verb::debug && (is_word(arguments[1], "reload") || is_word(arguments[1], "loadaof"));
}

/// Redis's words for arguments that make no command; nothing if they do. Those of the state machine's subcommands it
/// finds itself.
std::string what_is_wrong(const command_description& command, const subcommand* its,
                          std::span<const std::string_view> arguments) {
  if (!command.takes(arguments.size()))
    return wrong_arity(command.name);
  if (!command.has_subcommands || command.is_operation() || command.what == verb::debug || arguments.size() == 1)
    return {};
  if (its == nullptr)
    return unknown_subcommand(arguments[1], command.name);
  return its->takes(arguments.size()) ? std::string{} : wrong_arity(its->full_name());
}

} // namespace

conversation::conversation(client_identity who, const client_limits& limits, request_batcher& batcher, surroundings& around)
    : limits_{&limits}, batcher_{&batcher}, around_{&around}, records_{&around.records()}, watch_{*records_},
      session_{std::move(who), {}, {}, {}}, parser_{limits}, kept_bytes_{limits.output_pause_bytes},
      value_bytes_{std::max(batcher.value_bytes(), unknown_value_bytes)} {
  log_in_by_default();
}

void conversation::hear(std::string_view bytes, output& out) {
  if (ending_)
    return;
  last_heard_ = records_->present;
  heard_bytes_ += bytes.size();
  parser_.feed(bytes);
  take_commands(out);
  parser_.settle();
  if (queries_ + logged_ > 0)
    records_->requests.note(session_.who.id, records_->present);
}

bool conversation::may_go_on() const {
  return !ending_ && slots_.size() < limits_->pipeline && output_bytes() <= kept_bytes_;
}

void conversation::take_commands(output& out) {
  held_ = false;
  heard_at_ = around_->unix_time();
  knows_all_commands_ = around_->knows_all_commands();
  if (session_.as.generation != records_->access.generation())
    follow_users(out);
  while (may_go_on()) {
    parser_.limit_to_login(!session_.as.may);
    const auto found = parser_.next();
    if (found == parser::outcome::incomplete)
      return;
    if (found == parser::outcome::broken)
      return dismiss("ERR " + std::string{parser_.error()}, out);
    if (!take_command(parser_.arguments(), out))
      break;
    has_asked_for_users_ = false;
    if (upload_)
      abandon_upload();
    if (session_.until_heard > 0)
      --session_.until_heard;
    if (session_.caching)
      note_mark(parser_.arguments());
    parser_.drop_command();
  }
  held_ = !ending_;
}

/// An error that also spoils the transaction that is being queued.
void conversation::refuse(std::string_view text, output& out) {
  transaction_.spoil();
  say_error(text, out);
}

void conversation::reject(std::string_view text, output& out) {
  records_->statistics.rejected(taking_.number);
  refuse(text, out);
}

const command_description* conversation::find(std::string_view name) {
  if (last_command_ != nullptr && name == last_name_)
    return last_command_;
  last_command_ = find_command(name);
  if (last_command_ != nullptr)
    last_name_ = name;
  return last_command_;
}

bool conversation::take_command(std::span<const std::string_view> arguments, output& out) {
  if (finishing_ || waiting_ || timed_ || awaits_users_ || awaits_members_ || !watching_.empty()
      || (upload_ && !slots_.empty()))
    return false; // It comes behind a command that decides what becomes of it, or that waits.
  const auto* command = find(arguments.front());
  if (!command) {
    if (is_of_a_browser(arguments.front())) {
      dismiss("ERR this is no web server", out);
      return false;
    }
    refuse(unknown_command(arguments), out);
    return true;
  }
  const auto* its =
      command->has_subcommands && arguments.size() > 1 ? find_subcommand(command->name, arguments[1]) : nullptr;
  taking_ = {number_of(*command, its), arguments, parser_.text()};
  if (command->has_subcommands || !command->takes(arguments.size()))
    if (const auto wrong = what_is_wrong(*command, its, arguments); !wrong.empty()) {
      reject(wrong, out);
      return true;
    }
  if (const auto judged = judge(*command, arguments, out); judged != verdict::allowed)
    return judged == verdict::refused;
  if (command->what == verb::debug && !may_debug(*records_, session_)) {
    around_->audit(session_, arguments, false);
    reject(no_debug, out);
    return true;
  }
  if (is_paused(*command) || !take_known(*command, arguments, out))
    return false;
  // EXEC logs what the node carries out itself. DEBUG may become part of the entry instead.
  if (!command->is_operation() && (!transaction_.is_open() || command->what == verb::debug))
    note_administration(*command, arguments);
  if (records_->monitors > 0)
    tell_monitors(*command, its, arguments);
  return true;
}

bool conversation::take_known(const command_description& command, std::span<const std::string_view> arguments,
                              output& out) {
  if (command.what >= verb::reset && command.what <= verb::unwatch)
    return take_transaction(command.what, arguments, out);
  if (transaction_.is_open() && command.what != verb::quit) {
    queue(command, arguments, out);
    if (session_.caching)
      note_queued_for_cache(arguments);
    return true;
  }
  return command.is_operation() ? take_operation(command, arguments, out) : take_local(command, arguments, out);
}

bool conversation::take_local(const command_description& command, std::span<const std::string_view> arguments,
                              output& out) {
  if (is_about_data(command, arguments))
    return take_call(command, arguments, out);
  if (is_reload(command, arguments) && !around_->knows_all_commands()) {
    say_error("ERR DEBUG RELOAD is not served yet: not every node of the cluster runs a release that knows it", out);
    return true;
  }
  if (is_reload(command, arguments))
    return ask({true, true, 0, 1}, out, [](std::string& content) { kv::append_opcode(content, kv::opcode::reload); });
  if (changes_users(command, arguments))
    return take_user_change(arguments, out);
  if (is_member_command(command, arguments))
    return take_member_command(arguments, out);
  if (is_backup(command, arguments))
    return take_backup(arguments, out);
  if (command.what == verb::wait || is_sleep(command, arguments))
    return take_timed(command, arguments, out);
  if (command.what == verb::info || command.what == verb::troupe || command.what == verb::role) {
    ask_status(command, arguments, out);
    return true;
  }
  scratch_.clear();
  carry_out_locally(session_, *around_, command, arguments, scratch_);
  if (scratch_.starts_with("-WRONGPASS"))
    note_failed_login(command, arguments);
  watch_.answered_at_once(taking_, scratch_, session_, *around_);
  ending_ = session_.is_leaving;
  say(scratch_, out, ending_);
  return true;
}

bool conversation::is_about_data(const command_description& command, std::span<const std::string_view> arguments) {
  if (command.what == verb::memory)
    return is_word(arguments[1], "usage");
  return command.what == verb::debug
      && ((arguments.size() == 3 && is_word(arguments[1], "object"))
          || (arguments.size() == 2 && is_word(arguments[1], "digest")) || is_word(arguments[1], "digest-value"));
}

bool conversation::is_paused(const command_description& command) const {
  const auto& paused = records_->paused;
  if (records_->present >= std::max(paused.all_until, paused.writes_until))
    return false;
  return records_->present < paused.all_until
      || (command.what == verb::exec ? transaction_.writes()
                                     : !transaction_.is_open() && command.is_operation() && !command.is_read());
}

void conversation::tell_monitors(const command_description& command, const subcommand* its,
                                 std::span<const std::string_view> arguments) {
  const auto flags = its != nullptr ? its->flags : command.flags;
  if (flags.find("admin") == std::string_view::npos && flags.find("skip_monitor") == std::string_view::npos)
    around_->tell_monitors(monitor_line(session_, arguments, around_->unix_microseconds()));
}

bool conversation::wants_status() {
  return std::exchange(status_wanted_, false);
}

/// Says what is ready, and takes the commands that waited for it.
void conversation::go_on(output& out) {
  say_ready(out);
  take_commands(out);
  parser_.settle();
}

void conversation::hear_answers(const request_batcher::delivery& delivered, output& out) {
  const auto& answers = delivered.answers;
  for (std::uint32_t i = 0; i < delivered.run.count; ++i)
    if (answers.shared.empty()) [[likely]]
      fill(delivered.run.first_sequence + i, answers.at(delivered.first + i), out);
    else
      fill_shared(delivered.run.first_sequence + i, answers, delivered.first + i, out);
  go_on(out);
}

void conversation::hear_refusal(const operation_run& run, refusal why, output& out) {
  if (awaits_users_ && slots_.front().what == awaits::users) {
    hear_users({}, why);
    return go_on(out);
  }
  if (!slots_.empty() && slots_.front().what == awaits::piece) {
    hear_of_piece({}, why);
    return go_on(out);
  }
  auto text = std::string{};
  for (std::uint32_t i = 0; i < run.count; ++i) {
    const auto sequence = run.first_sequence + i;
    TROUPE_ASSERT(sequence >= first_sequence_ && sequence - first_sequence_ < slots_.size(), "a slot awaits it");
    if (waiting_ && sequence == waiting_sequence_) {
      follow(waiting_command::not_answered{why}, out);
      continue;
    }
    text.clear();
    reply::append_error(text, text_of(why, slots_[sequence - first_sequence_].what == awaits::write));
    fill(sequence, text, out);
  }
  go_on(out);
}

std::string conversation::text_of(refusal why, bool is_write) const {
  return why == refusal::no_leader && !around_->waits_for().empty() ? unfounded_text(around_->waits_for())
                                                                    : std::string{refusal_text(why, is_write)};
}

/// A reply that must wait for an earlier one is copied. That is rare: queries are answered in order.
void conversation::fill_shared(std::uint64_t sequence, const answer_list& answers, std::size_t which, output& out) {
  if (sequence == first_sequence_)
    return fill(sequence, answers.at(which), out, answers.shared_of(which));
  std::string whole;
  answers.append_whole(which, whole);
  fill(sequence, whole, out);
}

void conversation::fill(std::uint64_t sequence, std::string_view reply, output& out, shared_parts shared) {
  const auto at = sequence - first_sequence_;
  TROUPE_ASSERT(sequence >= first_sequence_ && at < slots_.size(), "an answer finds the slot that awaits it");
  auto& place = slots_[at];
  if (place.what == awaits::users)
    return hear_users(reply, std::nullopt);
  if (place.what == awaits::piece)
    return hear_of_piece(reply, std::nullopt);
  if (std::exchange(awaits_users_, false)) {
    const auto changed = users::read_answer(reply);
    records_->access.hear(changed.table, false);
    reply = changed.reply;
  }
  TROUPE_ASSERT(place.what == awaits::query || place.what == awaits::logged_read || place.what == awaits::write,
                "an operation is answered once");
  if (waiting_ && sequence == waiting_sequence_)
    return follow(waiting_command::answered{reply}, out);
  if (place.what == awaits::query && reply.starts_with('?') && reply.starts_with(commands::ask_through_log))
    return ask_again(sequence, reply.substr(commands::ask_through_log.size()));
  auto finished = std::string{};
  if (finishing_ && finishing_->sequence == sequence) {
    const auto begins_to_track = std::any_of(finishing_->parts.begin(), finishing_->parts.end(), [](const auto& each) {
      return each.command->what == verb::client && is_word(each.arguments[1], "tracking");
    });
    finished = with_local_parts(reply);
    reply = finished;
    if (session_.caching)
      note_transaction_for_cache(begins_to_track, sequence);
  }
  if (!watching_.empty() && at == 0) // It is the first: nothing was under way before it.
    reply = note_watched(reply);
  --(place.what == awaits::query ? queries_ : logged_);
  auto reply_bytes = reply.size();
  for (const auto& each : shared)
    reply_bytes += each.bytes.size();
  learn(reply_bytes, place.values);
  watch_.answered(place.mark, reply, session_, *around_);
  if (place.resp3 && !place.is_written && shared.empty()) { // One string looks the same in both protocols.
    scratch_.clear();
    append_as_resp3(scratch_, reply);
    reply = scratch_;
  }
  if (at != 0) {
    hold(place, reply);
    return release_scratch();
  }
  if (!place.is_muted)
    write(reply, out, shared);
  release_scratch();
  slots_.pop_front();
  ++first_sequence_;
  if (session_.caching)
    say_invalidations(out);
  // What was filled out of order stands right behind, if anything does; `say_ready` looks for it once per batch, and
  // here, so that the front is never a filled slot when the next answer comes.
  if (slots_.empty())
    watch_.all_answered();
  else if (slots_.front().what == awaits::nothing)
    say_ready(out);
}

/// A large reply's room is not kept for the next one: thousands of clients may each read one.
void conversation::release_scratch() {
  if (scratch_.capacity() > most_scratch_bytes)
    std::string{}.swap(scratch_); // Assigning an empty string would keep the room.
}

bool conversation::may_ask_for(std::size_t values) const {
  const auto all = awaited_values_ + values;
  return values == 0 || awaited_values_ == 0
      || (all * value_bytes_ <= limits_->output_pause_bytes && (has_read_a_value_ || all <= most_first_values));
}

/// Expects the next values to be as large as the largest of late.
void conversation::learn(std::size_t reply_bytes, std::size_t values) {
  if (values == 0)
    return;
  awaited_values_ -= values;
  has_read_a_value_ = true;
  value_bytes_ = request_batcher::learned(value_bytes_, reply_bytes / values);
  batcher_->learn_value_bytes(reply_bytes / values);
}

void conversation::say_error(std::string_view text, output& out) {
  records_->statistics.error(text);
  scratch_.clear();
  reply::append_error(scratch_, text);
  say(scratch_, out);
}

void conversation::say(std::string_view reply, output& out, bool last) {
  if (session_.gets_no_reply())
    reply = {};
  if (slots_.empty()) {
    write(reply, out);
    over_ = over_ || last;
    return;
  }
  auto& place = slots_.emplace_back();
  place.last = last;
  hold(place, reply);
}

/// Keeps a reply until those before it are said.
void conversation::hold(slot& place, std::string_view reply) {
  if (place.is_muted)
    reply = {};
  held_reply_bytes_ = held_reply_bytes_ - place.text.size() + reply.size();
  place.text = reply;
  place.what = awaits::nothing;
}

void conversation::say_ready(output& out) {
  while (!slots_.empty() && slots_.front().what == awaits::nothing) {
    write(slots_.front().text, out);
    held_reply_bytes_ -= slots_.front().text.size();
    over_ = over_ || slots_.front().last;
    slots_.pop_front();
    ++first_sequence_;
    if (session_.caching)
      say_invalidations(out);
  }
}

void conversation::write(std::string_view bytes, output& out, shared_parts shared) {
  if (over_ || is_stuck())
    return;
  for (const auto& each : shared) {
    shared_.push_back({copied_bytes_ + each.at, each.bytes});
    unsent_bytes_ += each.bytes.size();
  }
  out.insert(out.end(), bytes.begin(), bytes.end());
  copied_bytes_ += bytes.size();
  unsent_bytes_ += bytes.size();
}

void conversation::dismiss(std::string_view error, output& out) {
  std::string last_reply;
  reply::append_error(last_reply, error);
  end(error, last_reply, out);
}

void conversation::end(std::string_view why, std::string_view last_reply, output& out) {
  ending_ = true;
  dismissal_ = why;
  if (waiting_)
    follow(waiting_command::dismissed{}, out);
  if (timed_)
    end_timed(out);
  say(last_reply, out, true);
  parser_.give_up();
}

void conversation::taken(std::size_t bytes, output& out) {
  TROUPE_ASSERT(bytes <= unsent_bytes_, "a client takes no more than was said");
  unsent_bytes_ -= bytes;
  if (bytes > 0 && unsent_bytes_ > 0)
    last_heard_ = records_->present; // A client in the middle of a long reply is not idle.
  if (output_bytes() <= limits_->output_pause_bytes)
    kept_bytes_ = limits_->output_pause_bytes;
  if (!held_)
    return;
  take_commands(out);
  parser_.settle();
}

void conversation::keep_more(output& out) {
  if (!session_.as.may)
    return; // Not for strangers.
  // What is under way must still fit: beyond `output_bytes` the connection ends.
  const auto under_way = std::max(limits_->output_pause_bytes, value_bytes_);
  const auto most = std::max(limits_->output_bytes, under_way) - under_way;
  // Large replies take the node long. Where they help so little, and others would wait, they come one by one.
  const auto carried_out = heard_bytes_ - parser_.held_bytes();
  const auto before = std::exchange(at_last_raise_, {carried_out, output_bytes()});
  const bool has_helped = before.output_bytes + (carried_out - before.input_bytes) * most_reply_per_input >= output_bytes();
  const bool is_paced = !has_helped && records_->requests.has_others_than(session_.who.id, records_->present);
  const auto more = is_paced ? under_way / 2 : output_bytes();
  kept_bytes_ = std::max(kept_bytes_, std::min(output_bytes() + more, most));
  take_commands(out);
  parser_.settle();
}

bool conversation::wants_input() const {
  return !ending_ && !heard_all_ && (!held_ || parser_.held_bytes() < limits_->read_ahead_bytes);
}

} // namespace troupe::resp
