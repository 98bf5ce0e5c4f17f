/// \file
/// One client, from its connection to its end: what it asks, what waits for an answer, what it is told and in which
/// order. No CAF, no sockets, no clock.
#pragma once

#include "actors/port/request_batcher.hpp"
#include "app/store/machine.hpp"
#include "app/node/command_watch.hpp"
#include "app/protocol/limits.hpp"
#include "app/connection/operations.hpp"
#include "app/connection/outbox.hpp"
#include "app/protocol/parser.hpp"
#include "app/connection/refusals.hpp"
#include "app/node/session.hpp"
#include "app/node/status.hpp"
#include "app/connection/timed_command.hpp"
#include "app/connection/transaction.hpp"
#include "app/connection/upload.hpp"
#include "app/connection/waiting.hpp"

#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::resp {

/// Bytes on their way to a client.
using output = std::vector<char>;

/// The core of one client connection.
///
/// Replies come strictly in the order of the requests: each request has a slot in a queue; what is known at once fills
/// its slot at once, what goes to the state machine fills it when the answer comes.
///
/// Writes go through the log. Reads go by read-index, unless a write (or a logged read) of the same client is
/// unanswered: then they go through the log behind it, and so see it. A write behind unanswered reads that go by
/// read-index waits for them, so that none of them sees it. See docs/decisions/0003-reads-behind-writes.md.
///
/// What a read will bring is not known beforehand. So that a few small requests do not call forth gigabytes at once,
/// the values asked for and not yet answered are bounded by what the last ones took (`output_pause_bytes` in all).
///
/// A client that leaves more than `output_pause_bytes` of replies untaken has to wait: its next commands are carried
/// out when it has read. One that sends all of its commands before it reads would wait for ever, and so would we: for
/// that one `keep_more` raises the bound.
///
/// Each function that may have something to say appends it to `out`, except for the values in `take_shared`.
class conversation {
public:
  /// `limits`, `batcher` and `around` must outlive it.
  conversation(client_identity who, const client_limits& limits, request_batcher& batcher, surroundings& around);

  /// Hears bytes from the client.
  void hear(std::string_view bytes, output& out);

  /// Hears that no more bytes will come. It is over once the commands that are whole are answered.
  void hear_end() { heard_all_ = true; }

  /// Hears answers to its operations `delivered.run`.
  void hear_answers(const request_batcher::delivery& delivered, output& out);

  /// The large values of the replies since the last call. They are not in `out`: the store shares them.
  [[nodiscard]] std::vector<shared_output> take_shared() { return std::exchange(shared_, {}); }

  /// Hears that operations ended without an answer.
  void hear_refusal(const operation_run& run, refusal why, output& out);

  /// Hears what it asked for with `wants_status`; `text` of an error if the peer does not say.
  void hear_status(const node_status& status, output& out);
  void hear_no_status(output& out);
  /// The end of what it asked for with `surroundings::change_members`.
  void hear_member_reply(std::string_view reply, output& out);

  /// The node's replica says that something has changed for a command that waits for elements: for this one, or, if it
  /// is null, for any.
  void hear_change(const commands::waiter_id* whose, output& out);

  /// `wakes_at` has come.
  void wake(output& out);
  [[nodiscard]] std::optional<instant> wakes_at() const {
    return waiting_ ? waiting_->wakes_at() : timed_ ? timed_->wakes_at() : upload_ ? upload_->wakes_at() : std::nullopt;
  }

  /// Whether it has a command that waits for elements, or may be served at once.
  [[nodiscard]] bool is_waiting() const { return waiting_.has_value(); }
  /// Ends that command as if its time were over, or with an error.
  void unblock(bool with_error, output& out);

  /// The content of an entry that is to be written when the client is gone; empty if the log knows nothing of it.
  [[nodiscard]] std::string farewell() const;

  /// Has the replicas drop the pieces of a large value that will get no command. Returns whether there are any.
  bool abandon_upload();

  /// TLS has verified the client's certificate. Comes before its first bytes.
  void note_certificate();
  /// The cluster's users have changed. If its own is gone, it ends behind the replies that it waits for.
  void follow_users(output& out);

  /// CLIENT PAUSE is over: commands that waited for that are taken.
  void resume(output& out) { go_on(out); }

  /// It hears what was not asked for: as one that said MONITOR, or of what another client caches.
  void overhear(std::string_view line, output& out) {
    follow_users(out); // Its user may have been deleted in this very turn.
    write(line, out);
  }

  /// What it caches has changed.
  void hear_invalidation(const invalidation& what, output& out);

  /// Its line in CLIENT LIST, with the line end.
  [[nodiscard]] std::string description() const;
  /// When it last said something.
  [[nodiscard]] instant last_heard() const { return last_heard_; }

  /// Says an error and ends the conversation; what it holds of the client's input is dropped.
  void dismiss(std::string_view error, output& out);

  /// Why it was dismissed: the error that was said. Empty if it was not.
  [[nodiscard]] const std::string& dismissal() const { return dismissal_; }

  /// What the client's input takes up: part of a command, or commands that wait for earlier ones.
  [[nodiscard]] std::size_t input_bytes() const { return parser_.taken_bytes(); }

  /// Whether the client is in the middle of sending an argument of more than `piece_bytes`.
  [[nodiscard]] bool sends_large_value() const { return parser_.awaited_argument_bytes() > limits_->piece_bytes; }
  [[nodiscard]] std::string_view input_room() const { return parser_.room(); }

  /// The client has taken `bytes` of what was said.
  void taken(std::size_t bytes, output& out);

  /// Whether its commands wait because it has not taken its replies.
  [[nodiscard]] bool waits_for_its_reader() const { return held_ && output_bytes() > kept_bytes_; }

  /// It has more to send and does not read: twice as much is kept for it, within `output_bytes`, until it has caught
  /// up. If that hardly frees any of its input, and other clients ask, only about one more reply is.
  void keep_more(output& out);

  /// Whether bytes should be read from the client: not while it owes us reading, or is far ahead of its answers.
  [[nodiscard]] bool wants_input() const;

  /// Whether a request for the node's status waits; once per batch of them.
  [[nodiscard]] bool wants_status();

  /// It takes no further input: what it has heard is all that it will answer.
  [[nodiscard]] bool is_ending() const { return ending_ || heard_all_; }

  /// All has been said: the connection is to be closed once `out` is flushed.
  [[nodiscard]] bool is_over() const { return over_ || (heard_all_ && ((!held_ && slots_.empty()) || waits_alone())); }

  /// The client does not take what it asked for: the connection is to be closed at once.
  [[nodiscard]] bool is_stuck() const { return unsent_bytes_ > limits_->output_bytes; }

  /// Bytes said that the client has not taken yet.
  [[nodiscard]] std::size_t unsent_bytes() const { return unsent_bytes_; }

  /// All that is kept for the client to take, replies that wait behind earlier ones included.
  [[nodiscard]] std::size_t output_bytes() const { return unsent_bytes_ + held_reply_bytes_; }

  [[nodiscard]] const session& about() const { return session_; }

private:
  enum class awaits : std::uint8_t { nothing, query, logged_read, write, info, json, role, handover, time, users, members, piece };

  /// One request's place in the queue.
  struct slot {
    awaits what = awaits::nothing;
    bool resp3 = false;
    bool last = false;        ///< The connection ends behind it.
    bool is_muted = false;    ///< The client wants no reply.
    bool is_written = false;  ///< Its answer is in the client's protocol already.
    std::uint32_t values = 0; ///< How many values its reply may bring.
    std::string text;         ///< The reply, once known. Before that, for INFO: the sections.
    command_watch::mark mark; ///< Of an operation.
  };

  void take_commands(output& out);
  void go_on(output& out);
  [[nodiscard]] bool may_go_on() const;
  [[nodiscard]] bool may_ask_for(std::size_t values) const;
  void learn(std::size_t reply_bytes, std::size_t values);
  void release_scratch();
  [[nodiscard]] const command_description* find(std::string_view name);
  bool take_command(std::span<const std::string_view> arguments, output& out);
  bool take_known(const command_description& command, std::span<const std::string_view> arguments, output& out);
  bool take_local(const command_description& command, std::span<const std::string_view> arguments, output& out);
  /// MEMORY USAGE, DEBUG OBJECT and DEBUG DIGEST: their kin is answered by the node, and they by the state machine.
  [[nodiscard]] static bool is_about_data(const command_description& command,
                                          std::span<const std::string_view> arguments);
  [[nodiscard]] bool is_paused(const command_description& command) const;
  void tell_monitors(const command_description& command, const subcommand* its,
                     std::span<const std::string_view> arguments);
  /// What an operation asks of the state machine: `encode` appends it.
  struct request {
    bool is_read = false;
    bool is_written = false; ///< The answer comes in the client's protocol.
    std::size_t values = 0;  ///< How many values of the store the reply may bring.
    std::size_t bytes = 0;   ///< What it takes encoded, at most.
    bool is_for_leader = false; ///< A read that no other node may answer.
  };
  bool take_operation(const command_description& command, std::span<const std::string_view> arguments, output& out);
  void ask_handover(std::span<const std::string_view> arguments, output& out);
  bool take_member_command(std::span<const std::string_view> arguments, output& out);
  void choose_reads(std::span<const std::string_view> arguments, output& out);
  /// Whether it can be no part of a transaction.
  [[nodiscard]] static bool is_alone(const command_description& command, std::span<const std::string_view> arguments);
  [[nodiscard]] static bool is_backup(const command_description& command, std::span<const std::string_view> arguments);
  bool take_backup(std::span<const std::string_view> arguments, output& out);
  bool take_call(const command_description& command, std::span<const std::string_view> arguments, output& out);
  template <class Encode>
  bool ask(const request& of, output& out, const Encode& encode);
  template <class Encode>
  bool ask_plainly(const request& of, output& out, const Encode& encode);

  // Large arguments.
  [[nodiscard]] bool needs_upload(const command_description& command, std::span<const std::string_view> arguments) const;
  bool take_upload(const command_description& command, std::span<const std::string_view> arguments, output& out);
  void hear_of_piece(std::string_view answer, std::optional<refusal> refused);

  // Who may do what.
  enum class verdict { allowed, refused, waits };
  [[nodiscard]] const std::string& requirepass() const { return records_->settings.now().password; }
  void log_in_by_default();
  verdict judge(const command_description& command, std::span<const std::string_view> arguments, output& out);
  bool needs_users(const command_description& command, std::span<const std::string_view> arguments);
  void ask_for_users();
  void hear_users(std::string_view answer, std::optional<refusal> refused);
  static bool changes_users(const command_description& command, std::span<const std::string_view> arguments);
  bool take_user_change(std::span<const std::string_view> arguments, output& out);
  void note_denial(const denial& what, std::string_view user);
  void note_failed_login(const command_description& command, std::span<const std::string_view> arguments);
  void note_administration(const command_description& command, std::span<const std::string_view> arguments);

  // Of a client that caches.
  void note_for_cache(bool is_read, std::string& content);
  void note_queued_for_cache(std::span<const std::string_view> arguments);
  void note_mark(std::span<const std::string_view> arguments);
  void note_transaction_for_cache(bool was_begun, std::uint64_t sequence);
  void say_invalidations(output& out);
  bool take_wait(const command_description& command, std::span<const std::string_view> arguments, output& out);
  void follow(const waiting_command::event& what, output& out);
  /// All that is left to be answered waits for elements: the end of its input is its end then, as in Redis.
  [[nodiscard]] bool waits_alone() const {
    return (waiting_ && waiting_->is_queued() && waiting_sequence_ == first_sequence_) || (timed_ && timed_->is_wait());
  }
  void ask_again(std::uint64_t sequence, std::string_view content);
  bool take_transaction(verb what, std::span<const std::string_view> arguments, output& out);
  void queue(const command_description& command, std::span<const std::string_view> arguments, output& out);
  bool execute(output& out);
  std::string_view note_watched(std::string_view reply);
  [[nodiscard]] std::string with_local_parts(std::string_view reply);
  void refuse(std::string_view text, output& out);
  [[nodiscard]] std::string text_of(refusal why, bool is_write) const;
  [[nodiscard]] commands::call_header header_of(const command_description& command, std::uint8_t database);
  void ask_status(const command_description& command, std::span<const std::string_view> arguments, output& out);
  bool take_timed(const command_description& command, std::span<const std::string_view> arguments, output& out);
  void end_timed(output& out);
  void hold_place(awaits what);
  /// An error for a command that is known, and was not carried out.
  void reject(std::string_view text, output& out);
  void end(std::string_view why, std::string_view last_reply, output& out);
  void say_error(std::string_view text, output& out);
  void say(std::string_view reply, output& out, bool last = false);
  using shared_parts = std::span<const answer_list::shared_part>;
  void fill(std::uint64_t sequence, std::string_view reply, output& out, shared_parts shared = {});
  void fill_shared(std::uint64_t sequence, const answer_list& answers, std::size_t which, output& out);
  void hold(slot& place, std::string_view reply);
  void say_ready(output& out);
  void write(std::string_view bytes, output& out, shared_parts shared = {});

  const client_limits* limits_;
  request_batcher* batcher_;
  surroundings* around_;
  node_records* records_;
  command_watch watch_;
  command_watch::taken_command taking_;               ///< The command that is being taken.
  const command_description* last_command_ = nullptr; ///< The one before it: most clients say the same again,
  std::string last_name_;                             ///< spelled so.
  instant last_heard_;
  session session_;
  transaction transaction_;
  std::vector<std::string> watching_; ///< The keys of a WATCH that is under way, if any.
  /// A transaction under way whose last parts the node carries out itself. Commands behind it are not taken.
  struct finish {
    std::uint64_t sequence;
    std::vector<local_part> parts;
  };
  std::optional<finish> finishing_;
  std::optional<timed_command> timed_;     ///< Commands behind it are not taken. Its place is the last.
  std::optional<waiting_command> waiting_; ///< Commands behind it are not taken.
  std::uint64_t waiting_sequence_ = 0;
  std::optional<commands::waiter_id> last_wait_; ///< By what the log knows its last command that might have waited.
  std::uint64_t drawn_ = 0; ///< Seeds given to random commands.
  std::unique_ptr<upload> upload_; ///< Of the command that waits in the parser.
  std::uint64_t uploads_ = 0;      ///< How many were begun.
  parser parser_;
  std::deque<slot> slots_;
  std::int64_t heard_at_ = 0; ///< When the commands came that are being taken: milliseconds since 1970.
  std::uint64_t first_sequence_ = 0; ///< The sequence number of the front slot.
  std::size_t queries_ = 0;          ///< Slots that await a query.
  std::size_t logged_ = 0;           ///< Slots that await a command.
  std::size_t kept_bytes_;           ///< With more replies than that untaken, commands wait.
  std::uint64_t heard_bytes_ = 0;
  struct {
    std::uint64_t input_bytes;
    std::size_t output_bytes;
  } at_last_raise_{}; ///< Of `kept_bytes_`: the input that was carried out by then, and the replies that were kept.
  std::size_t unsent_bytes_ = 0;
  std::uint64_t copied_bytes_ = 0; ///< All that was ever appended to `out`.
  std::vector<shared_output> shared_;
  std::size_t held_reply_bytes_ = 0; ///< Text of the slots.
  std::size_t awaited_values_ = 0;   ///< Sum over the slots that await an operation.
  std::size_t value_bytes_;          ///< What a value is expected to take, judged by the last ones.
  bool has_read_a_value_ = false;
  bool awaits_users_ = false;        ///< The first slot asks for them, or changes them. Commands behind it are not taken.
  bool has_asked_for_users_ = false; ///< For the command that is being taken,
  std::optional<refusal> users_refused_; ///< and why that was not answered.
  bool knows_all_commands_ = false; ///< As of `heard_at_`.
  bool awaits_members_ = false; ///< The first slot does. Commands behind it are not taken.
  bool status_wanted_ = false;
  bool held_ = false;   ///< Commands wait in the parser.
  bool ending_ = false; ///< Nothing more is heard.
  bool over_ = false;
  bool heard_all_ = false; ///< No more bytes will come.
  std::string dismissal_;
  std::string scratch_;
};

/// Asks it, unless that would overtake what was asked before, or be too much: then false, and it is to be tried again.
template <class Encode>
bool conversation::ask(const request& of, output& out, const Encode& encode) {
  if (!session_.caching) [[likely]]
    return ask_plainly(of, out, encode);
  auto signed_one = of;
  signed_one.bytes += commands::author_bytes;
  return ask_plainly(signed_one, out, [&](std::string& content) {
    note_for_cache(of.is_read, content);
    encode(content);
  });
}

template <class Encode>
bool conversation::ask_plainly(const request& of, output& out, const Encode& encode) {
  if (!of.is_read && queries_ > 0)
    return false; // It would overtake the reads ahead of it.
  if (!may_ask_for(of.values))
    return false;
  if (!batcher_->has_room(of.bytes)) {
    say_error(refusal_text(refusal::busy, !of.is_read), out);
    return true;
  }
  const auto way = of.is_read && logged_ == 0 ? operation::query : operation::command;
  // The first release does not know the question for the index alone.
  const bool may_be_local = way == operation::query && !of.is_for_leader && knows_all_commands_;
  encode(batcher_->begin(way, of.bytes, of.values * value_bytes_, may_be_local ? session_.reads : read_policy{}));
  batcher_->end(way, session_.who.id, first_sequence_ + slots_.size());
  const auto* oldest = slots_.empty() ? nullptr : &slots_.front().mark;
  const auto mark = watch_.take(taking_, oldest);
  auto& place = slots_.emplace_back();
  place.mark = mark;
  place.resp3 = session_.resp3;
  place.is_muted = session_.gets_no_reply();
  place.is_written = of.is_written;
  place.values = static_cast<std::uint32_t>(of.values);
  awaited_values_ += of.values;
  place.what = !of.is_read ? awaits::write : way == operation::command ? awaits::logged_read : awaits::query;
  ++(place.what == awaits::query ? queries_ : logged_);
  return true;
}

} // namespace troupe::resp
