/// \file
/// Clients' reads at a peer, and all that it takes as leader.
#pragma once

#include "actors/peer/peer_context.hpp"
#include "actors/requests/forwarded_batches.hpp"
#include "actors/requests/own_read_lag.hpp"
#include "actors/requests/unapplied.hpp"
#include "actors/requests/waiting_line.hpp"
#include "messages/forwards.hpp"
#include "messages/program.hpp"

#include <deque>

namespace troupe {

/// A batch of reads is taken as leader, forwarded as follower, or kept meanwhile. It ends exactly once, and in order.
/// The follower's half is in client_requests_forwarding.cpp. This node's own commands belong to `node_session`.
class client_requests {
public:
  explicit client_requests(peer_context& peer);

  void begin() { led_until_ = led_until_ == instant{} ? peer_.now : led_until_; }
  void handle(keep_operations asked);
  [[nodiscard]] start_reply handle(const start& request);
  [[nodiscard]] start_all_reply handle(const start_all& request);
  /// Reads of a client of this node.
  void handle(client_batch batch);
  /// Of a follower, which `batch.who` names. It is not forwarded again.
  void handle_forwarded(client_batch batch);
  /// Returns the entry that the reply names as committed, if any.
  std::optional<raft_event::committed> handle(forward_reply reply);
  void handle(const link_sighting& seen);
  /// After each step of Raft: ends reads, and follows a change of leader. That may step Raft, and so overwrite `out`.
  void handle(const raft_output& out) {
    if (out.leadership_ended || !out.confirmed_reads.empty() || !out.failed_reads.empty())
      end_operations(out);
    follow_leader();
  }
  void tick();
  /// The leader has spent so long on an evaluation. That time does not count against any deadline.
  void postpone(duration by);
  /// This leader inserts an entry at that index, before those that it holds back.
  void note_insertion(log_index at) { line_.note_insertion(at); }
  /// Another node has sent answers of any kind.
  void note_answers() { ++answers_seen_; }
  /// The peer stops, and nobody will tell any more what became of anything.
  void close();

  /// Appends a block to the log of this peer, or returns why it does not.
  [[nodiscard]] std::optional<refusal> propose(const entry_block& block);
  /// Returns where the block ends that `propose` has just accepted.
  [[nodiscard]] log_index last_accepted() const { return peer_.core.leadership()->log().last_accepted(); }
  /// Returns whether a batch that comes now waits for a leader. See `keep_operations`.
  [[nodiscard]] bool keeps_new_batches() const { return keeps_for_later_leaders_ || awaits_first_leader(); }
  /// Returns whether that member's link to this node is closed.
  [[nodiscard]] bool is_silent(peer_id member) const { return silent_.contains(member); }
  /// Returns when a batch that comes now is given up. That has passed if there was no leader for a whole deadline.
  [[nodiscard]] instant deadline_of_new_batch() const {
    return (peer_.state.leader != nobody || awaits_first_leader() ? peer_.now : led_until_) + options_.client_deadline;
  }
  [[nodiscard]] bool awaits_first_leader() const {
    return keeps_for_first_leader_ && peer_.state.counters.leader_changes == 0;
  }

  /// Returns the followers that await the commands up to `index`. The applier answers them.
  [[nodiscard]] std::vector<awaiting> take_up_to(log_index index);
  /// A snapshot has the effect of the commands up to `index`, and not their answers.
  void lose_to_snapshot(log_index index);
  void note_applied(log_index index, duration took = {});
  /// The applier has finished work that no `applied` reports.
  void note_progress() { lag_.note_progress(); }

  [[nodiscard]] instant deadline() const { return forwarded_.empty() && kept_.empty() ? instant::max() : looks_at_; }
  /// Returns the number from which the forwards of `range` count. Call it before the first batch.
  [[nodiscard]] std::uint64_t start_of(number_range range) const { return mirrored(last_number_, range); }
  [[nodiscard]] std::uint64_t stale_replies() const { return stale_replies_; }

private:
  void refuse(const awaiting& who, refusal why) { peer_.emit(client_reply{who, why}); }
  void refuse(const std::vector<awaiting>& all, refusal why);
  template <class Event>
  [[nodiscard]] std::optional<refusal> ask_raft(const Event& event);
  template <class Event>
  [[nodiscard]] std::optional<refusal> propose(const Event& event, block_size size, bool is_numbered);
  [[nodiscard]] std::optional<refusal> take_as_leader(client_batch batch);
  [[nodiscard]] bool has_just_met_full_disk();
  [[nodiscard]] client_batch take_read(std::uint64_t ticket);
  void end_operations(const raft_output& out);
  void follow_leader();
  void offer(client_batch batch);
  void keep(client_batch batch);
  void offer_kept();
  void read_here(answer_queries reads);
  void look_later();

  void forward_to_leader(client_batch batch);
  void send(forwarded_batch& batch);
  void take_answers(forward_reply& reply);
  void ask_again(const forwarded_batch& batch);
  void extend_deadlines();
  void answer_applied_reads();
  void give_slow_reads_to_leader();
  void lose_forwards(const std::function<bool(const forwarded_batch&)>& is_lost);
  void keep_refused();
  [[nodiscard]] bool has_reads_at_leader() const { return newest_at_leader_ != 0 && forwarded_.has_reads_at_leader(); }
  [[nodiscard]] bool awaits_earlier(const client_batch& batch) const;

  peer_context& peer_;
  const peer_options& options_ = peer_.state.options;
  std::uint64_t ticket_ = 0;
  std::map<std::uint64_t, client_batch> reads_; ///< Taken as leader, by ticket.
  std::size_t read_bytes_ = 0;
  waiting_line<awaiting> line_; ///< The commands that followers have forwarded.
  unapplied unapplied_;
  log_index applied_;
  std::optional<instant> met_full_disk_at_; ///< Since then, full disks have stopped every command.

  bool keeps_ = false;
  bool keeps_for_first_leader_ = false;
  bool keeps_for_later_leaders_ = false;
  std::deque<client_batch> kept_; ///< They wait for a leader, or for earlier reads.
  batch_totals kept_totals_;
  forwarded_batches forwarded_;
  std::uint64_t last_number_;
  leader_term led_by_;
  std::set<peer_id> silent_;     ///< Members whose links to this node are closed.
  instant led_until_{};          ///< When a leader was last known, or this peer began.
  instant retries_at_{};         ///< The present leader has refused something, and is offered nothing before.
  instant leader_reads_until_{}; ///< This node has lagged, so the leader answers its reads.
  instant leader_read_at_{};     ///< When it last answered such a read.
  instant keeps_reads_until_{};  ///< This node has lagged by its own reads, so it sends none to the leader.
  instant looks_at_{};
  own_read_lag lag_{peer_};
  overtime overtime_{options_.client_deadline}; ///< Of the port's reads, by the numbers of its batches.
  std::uint64_t newest_at_leader_ = 0;          ///< The last local read that went to the leader. 0 once it is answered.
  std::uint64_t answers_seen_ = 0;
  std::size_t most_open_reads_ = SIZE_MAX; ///< Of a port. It falls when the leader's link cannot take their answers.
  std::optional<duration> index_took_;     ///< How long the present leader's last read index took to come.
  std::uint64_t stale_replies_ = 0;
};

} // namespace troupe
