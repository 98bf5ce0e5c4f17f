/// \file
/// The commands of this node's clients, at every feature level (docs/decisions/0021-node-sessions.md).
#pragma once

#include "actors/requests/client_requests.hpp"
#include "actors/requests/retry_rule.hpp"
#include "actors/requests/session_start.hpp"
#include "actors/support/fifo.hpp"
#include "messages/node_sessions.hpp"

namespace troupe {

/// Owns each command from its `submit` to its outcome. It alone decides the deadline and the order, and replies.
///
/// A *numbered* batch has a header, and goes to one leader after the other. The leader answers it, or this node's own
/// applier, whichever is first. A *plain* batch has none, so it goes again only if it has certainly not run.
class node_session {
public:
  node_session(peer_context& peer, client_requests& requests, const session_id& id);

  /// Returns whether this peer can ever number its commands.
  [[nodiscard]] bool can_number() const { return id_.boot != 0; }
  /// Decides the form of the batches that leave from now on. None leaves while the phase is unknown.
  void set_phase(session_start::phase present) { phase_ = present; }

  void submit(client_batch batch);
  /// Returns whether the reply is for this session. It may then have moved the answers out.
  [[nodiscard]] bool handle(forward_reply& reply);
  void handle(session_answers part);
  /// This peer leads no more. The next leader may commit the entries behind `commit`, or not.
  void end_leadership(log_index commit);
  void note_applied(log_index index);
  /// Follows a change of leader, and sends what may go now. Due at the end of each step.
  void send();
  void tick();
  /// See `client_requests` for these two. Resends are postponed, too.
  void postpone(duration by);
  void note_insertion(log_index at);
  /// Ends every batch, because the peer stops.
  void close();

  /// Returns the numbered commands whose answers this node's applier is to report.
  [[nodiscard]] awaited_commands awaited() const;
  /// Returns the plain commands up to `index`. They have no address, so the applier reports their answers, too.
  [[nodiscard]] std::vector<awaiting> take_up_to(log_index index) { return line_.take_up_to(index); }
  [[nodiscard]] instant deadline() const;

private:
  /// Each sending of a batch is a *copy*. It holds the commands that were unanswered then.
  struct open_batch {
    awaiting who;              ///< `who.offset` counts the answered commands.
    std::uint64_t first = 0;   ///< The number of the batch's first command. Only a header puts it into the log.
    shared_bytes commands;     ///< The entries of the latest copy,
    std::uint32_t omitted = 0; ///< which leaves out so many.
    bool is_of_port = false;   ///< See `client_batch`.
    bool is_accepted = false;  ///< Its client has been notified of that.
    bool has_left = false;     ///< Some copy was forwarded or appended.
    bool is_sent = false;      ///< The latest copy is under way.
    retry_rule::copies copies = {};
    log_position last = {}; ///< Where the latest copy ends, if this node appended it as leader.

    [[nodiscard]] std::uint64_t next() const { return first + who.offset; }
    [[nodiscard]] std::uint64_t end() const { return first + who.count; }
    [[nodiscard]] bool is_appended() const { return last.index != log_index{}; }
  };
  using position = fifo<open_batch>::iterator;

  [[nodiscard]] bool is_plain(const open_batch& batch) const { return batch.first < numbered_from_; }
  [[nodiscard]] bool waits_for_leaders() const { return keeps_ || phase_ != session_start::phase::unnumbered; }
  [[nodiscard]] position find(std::uint64_t number);
  [[nodiscard]] position first_unsent() { return open_.end() - static_cast<std::ptrdiff_t>(unsent_); }
  void follow_leader();
  [[nodiscard]] bool are_copies_back();
  [[nodiscard]] bool may_send(const position& batch) const;
  [[nodiscard]] bool has_room(const open_batch& batch) const;
  [[nodiscard]] std::uint64_t ack_for(const open_batch& batch) const;
  [[nodiscard]] entry_block make_copy(open_batch& batch);
  [[nodiscard]] std::optional<refusal> send_copy(open_batch& batch);
  void set_sent(open_batch& batch, bool is_sent);
  void handle_refusal(const position& batch, refusal why);
  void note_taken(std::uint64_t first);
  void withdraw_copies();
  void begin_wait();
  void resend_if_lost();
  [[nodiscard]] bool awaits_applier(const open_batch& batch) const;
  [[nodiscard]] instant update_deadline(open_batch& batch);
  position end_overdue(const position& first);
  void give_up(std::uint64_t number, refusal if_not_run);
  void refuse(const open_batch& batch, refusal if_not_run);
  void retire(const position& batch);

  peer_context& peer_;
  client_requests& requests_;
  const peer_options& options_ = peer_.state.options;
  session_id id_;
  session_start::phase phase_ = can_number() ? session_start::phase::numbered : session_start::phase::unnumbered;
  std::uint64_t forward_base_; ///< A copy's `forward::number` is this plus the number of its first command.
  std::uint64_t next_number_ = 1;
  std::uint64_t numbered_from_ = UINT64_MAX; ///< The batches before this number are plain.
  std::uint64_t run_end_ = 0;                ///< Commands run in order. So the open ones before this number have run.
  fifo<open_batch> open_;                    ///< In the order of their numbers.
  std::size_t open_bytes_ = 0;
  std::size_t port_batches_ = 0;
  std::size_t unsent_ = 0;     ///< How many of them have no copy under way.
  std::uint64_t sent_end_ = 0; ///< None has one from this number on.
  std::size_t sent_bytes_ = 0;
  bool is_leader_busy_ = false;            ///< It has refused a batch, and no earlier one has ended since.
  refusal hindrance_ = refusal::no_leader; ///< Why the unsent batches wait.
  leader_term leader_;
  log_index applied_;
  instant looks_at_{};
  retry_rule retry_{options_.times.election_timeout_max, options_.client_deadline / 2};
  overtime overtime_{options_.client_deadline};
  std::optional<log_index> log_end_at_loss_; ///< Where the log ended when the present wait had lasted too long.

  // Of plain batches.
  bool keeps_ = false;                   ///< They wait for a leader. See `keep_operations`.
  waiting_line<awaiting> line_;          ///< Those that this node has appended, and the applier has not got yet.
  std::size_t plain_forwards_ = 0;       ///< So many are under way to another node,
  leader_term forwarded_to_;             ///< all to the same leader.
  instant heard_until_ = instant::max(); ///< If that one leads no more, its replies are awaited no longer than this.
  std::uint64_t last_taken_ = 0;         ///< The first number of the newest that may have run.
};

} // namespace troupe
