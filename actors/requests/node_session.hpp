/// \file
/// The commands of this node's clients, from feature level 2 on (docs/decisions/0021-node-sessions.md).
#pragma once

#include "actors/requests/client_requests.hpp"
#include "actors/requests/retry_rule.hpp"
#include "messages/node_sessions.hpp"

#include <deque>

namespace troupe {

/// Numbers each command, and sends it to one leader after the other until it is answered or its deadline has passed.
/// An answer comes from the leader or from this node's own applier, whichever is first.
class node_session {
public:
  node_session(peer_context& peer, client_requests& requests, const session_id& id);

  [[nodiscard]] bool exists() const { return id_.boot != 0; }

  /// A batch that has waited elsewhere keeps its `deadline`.
  void submit(client_batch batch, instant deadline = instant::max());
  /// Returns whether the reply is for this session. It may then have moved the answers out.
  [[nodiscard]] bool handle(forward_reply& reply);
  void handle(session_answers part);
  void note_applied(log_index index);
  /// Follows a change of leader, and sends what may go now. Due at the end of each step.
  void send();
  void tick();
  /// See `client_requests` for these two. Resends are postponed, too.
  void postpone(duration by);
  void note_insertion(log_index at);
  /// Ends every batch, because the peer stops.
  void close();

  /// Returns the commands whose answers this node's applier is to report.
  [[nodiscard]] awaited_commands awaited() const;
  [[nodiscard]] instant deadline() const;

private:
  /// Each sending of a batch is a *copy*. It holds the commands that were unanswered then.
  struct open_batch {
    awaiting who;              ///< `who.offset` counts the answered commands.
    std::uint64_t first = 0;   ///< The number of the batch's first command.
    shared_bytes commands;     ///< The entries of the latest copy,
    std::uint32_t omitted = 0; ///< which leaves out so many.
    bool is_accepted = false;
    bool is_sent = false; ///< The latest copy is under way.
    retry_rule::copies copies = {};
    log_position last = {}; ///< Where the latest copy ends, if this node appended it as leader.

    [[nodiscard]] std::uint64_t next() const { return first + who.offset; }
    [[nodiscard]] std::uint64_t end() const { return first + who.count; }
  };
  using position = std::deque<open_batch>::iterator;

  [[nodiscard]] position find(std::uint64_t number);
  [[nodiscard]] bool may_send(const position& batch) const;
  [[nodiscard]] std::optional<refusal> send_copy(open_batch& batch);
  void handle_refusal(const position& batch, refusal why);
  void withdraw_copies();
  void begin_wait();
  void resend_if_lost();
  [[nodiscard]] bool awaits_applier(const open_batch& batch) const;
  void end_overdue(const position& first);
  void give_up(const position& batch, refusal if_not_run);
  void refuse(const open_batch& batch, refusal if_not_run);
  void retire(const position& batch);

  peer_context& peer_;
  client_requests& requests_;
  const peer_options& options_ = peer_.state.options;
  session_id id_;
  std::uint64_t forward_base_; ///< A copy's `forward::number` is this plus the number of its first command.
  std::uint64_t next_number_ = 1;
  std::deque<open_batch> open_; ///< In the order of their numbers.
  std::size_t open_bytes_ = 0;
  std::size_t unsent_ = 0;     ///< How many of them have no copy under way.
  std::uint64_t sent_end_ = 0; ///< None has one from this number on.
  leader_term leader_;
  log_index applied_;
  instant looks_at_{};
  retry_rule retry_{options_.times.election_timeout_max, options_.client_deadline / 2};
  overtime overtime_{options_.client_deadline};
  std::optional<log_index> log_end_at_loss_; ///< Where the log ended when the present wait had lasted too long.
};

} // namespace troupe
