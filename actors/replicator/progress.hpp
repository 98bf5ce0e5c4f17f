/// \file
/// The core of a replicator: what one follower has, what is on its way to it, and what to send next.
#pragma once

#include "actors/peer/host_budget.hpp"
#include "actors/replicator/snapshot_transfer.hpp"
#include "actors/support/fifo.hpp"
#include "actors/support/reused_vectors.hpp"
#include "messages/mutant.hpp"
#include "messages/replication.hpp"
#include "messages/snapshots.hpp"
#include "troupe/client_messages.hpp"
#include "troupe/peer_options.hpp"
#include "troupe/raft_messages.hpp"

#include <optional>
#include <vector>

namespace troupe {

/// What a replicator wants done.
struct progress_output {
  std::vector<append_entries> send;
  std::vector<install_snapshot> send_pieces;
  std::optional<fetch_entries> fetch;
  std::optional<troupe::fetch_piece> fetch_piece;
  std::optional<follower_heard> heard;
  std::optional<instant> beat_at;   ///< `beat_due` is to come then,
  std::optional<instant> batch_at; ///< and `batch_due` then.

  /// Empties it for the next step, and keeps its memory.
  void clear() {
    clear_all(send, send_pieces);
    fetch.reset();
    fetch_piece.reset();
    heard.reset();
    beat_at = batch_at = std::nullopt;
  }
};

class progress {
public:
  /// `about` names group, leader, follower and term. The first request probes behind `probe_from`, the leader's last
  /// position before its term.
  progress(envelope about, std::uint32_t incarnation, log_position probe_from, peer_options options,
           troupe::repair repair = {});

  /// From now on, entries and pieces need room in `share`, which must outlive this. `budget_turn` ends each wait.
  void use_budget(budget_share& share) { share_ = &share; }

  /// `event` is anything that has a `handle` below. The next step overwrites the output.
  template <class Event>
  [[nodiscard]] progress_output& step(const Event& event, instant now) {
    now_ = now;
    out_.clear();
    replied_at_ = std::min(replied_at_, now);
    handle(event);
    return finish_step();
  }

  /// When the next heartbeat is due.
  [[nodiscard]] instant next_beat() const {
    return is_idle_ ? next_idle_beat(last_told_at_, options_.times.idle_heartbeat)
                    : last_told_at_ + options_.times.heartbeat;
  }
  /// When the entries or the read round go out that gather for a spare follower; nothing if none do.
  [[nodiscard]] std::optional<instant> batch_due() const { return batch_due_; }

  [[nodiscard]] log_index match() const { return match_; }
  [[nodiscard]] log_index next() const { return next_; }
  [[nodiscard]] bool is_streaming() const { return std::holds_alternative<streaming>(mode_); }
  [[nodiscard]] bool is_sending_snapshot() const { return std::holds_alternative<snapshot_transfer>(mode_); }
  [[nodiscard]] std::size_t requests_in_flight() const { return in_flight_requests_; }
  [[nodiscard]] std::size_t bytes_in_flight() const { return in_flight_bytes_; }
  [[nodiscard]] std::uint64_t stale_replies() const { return stale_replies_; }
  [[nodiscard]] std::uint64_t refusals() const { return refusals_; }

private:
  /// Where the logs agree is not known. One request at a time looks for that place (paper §5.3). `next_` is the first
  /// index in question, and what the probe carries stays in the outbox.
  struct probing {
    bool is_sent = false; ///< With its entries. Until it is answered or given up, only heartbeats repeat it.
  };
  /// The logs agree, and `next_` is the first index not sent yet. Requests follow each other within a window, without
  /// waiting for replies (thesis 10.2.2).
  struct streaming {};

  /// A request that nobody has answered yet.
  struct sent_request {
    std::uint64_t number = 0;
    log_position previous;
    log_position last; ///< Of its entries; equal to `previous` for a heartbeat.
    log_index match;   ///< What the follower had acknowledged when it left.
    std::size_t bytes = 0;
    std::size_t entries = 0; ///< 0 for a heartbeat, and for what is given up: its answer still shows contact.
    instant sent_at{};
    duration paused{}; ///< See `leader_news::paused`.
    bool is_lost = false; ///< Somebody said so. An answer that comes all the same counts.
  };

  void handle(const leader_news& news);
  /// Any answer to this incarnation; judged against what was sent. `stale_replies()` counts what proves
  /// nothing.
  void handle(const append_reply& reply);
  void handle(const snapshot_reply& reply);
  /// Nobody will answer that request. What it brought is sent again: at once, and after a second loss in a row when a
  /// heartbeat was answered.
  void handle(const lost_request& lost);
  void handle(const entries_fetched& fetched);
  void handle(const piece_fetched& fetched);
  void handle(budget_turn);
  void handle(beat_due);
  void handle(troupe::batch_due);
  /// Lets time pass: heartbeats, gathered entries, requests nobody answered.
  void tick();

  [[nodiscard]] progress_output& finish_step();
  [[nodiscard]] snapshot_transfer* transfer() { return std::get_if<snapshot_transfer>(&mode_); }
  void take_in(const std::vector<entry_batch>& batches);
  [[nodiscard]] std::size_t held_bytes() const;
  [[nodiscard]] bool is_absent() const;
  [[nodiscard]] bool claim(std::size_t bytes) { return share_ == nullptr || (!is_absent() && share_->claim(bytes)); }
  void settle_budget();
  void send_what_may_go();
  void send_entries();
  [[nodiscard]] bool gathers(instant since);
  [[nodiscard]] bool window_is_open() const;
  [[nodiscard]] std::vector<entry_batch> take_request(std::size_t max_bytes);
  [[nodiscard]] std::vector<entry_batch> copy_request(std::size_t max_bytes);
  void send(std::vector<entry_batch> batches, log_position previous);
  void send_heartbeat();
  [[nodiscard]] log_position heartbeat_position() const;
  [[nodiscard]] bool are_entries_overdue() const;
  [[nodiscard]] static bool shows_rollback(const append_reply& reply, const sent_request& sent);
  void note_success(const append_reply& reply, const sent_request* sent);
  void note_refusal(const append_reply& reply, const sent_request& sent);
  void forget(sent_request& sent);
  [[nodiscard]] instant given_up_at(const sent_request& sent) const;
  void expire();
  void give_up_in_flight();
  void move_to(log_index next);
  [[nodiscard]] std::optional<log_position> position_in_outbox(log_index index) const;
  void drop_from_outbox(log_index next);
  void fetch_if_needed();
  void send_notice();
  [[nodiscard]] std::optional<sent_request> take_sent(std::uint64_t number);
  void remember(const sent_request& sent);
  void note_told();
  void hear(const std::optional<sent_request>& sent, std::uint64_t read_round, const follower_times& times = {});
  void advance_transfer();
  void give_up_transfer();
  void send_piece(std::uint64_t offset, shared_bytes bytes);
  [[nodiscard]] log_index outbox_end() const { return outbox_.empty() ? next_ : outbox_.back().last().next(); }
  [[nodiscard]] bool may_speak() const { return now_ < lease_until_; }

  envelope about_;
  std::uint32_t incarnation_;
  peer_options options_;
  troupe::repair repair_;

  instant lease_until_{};
  log_index commit_;
  log_index last_; ///< The leader's last index.
  std::uint64_t read_round_ = 0;
  std::uint64_t round_told_ = 0;
  duration read_lease_{}; ///< Asked for with `read_round_`.
  log_index commit_sent_;

  /// A snapshot goes if the follower needs entries that the log has dropped (paper §7). Meanwhile the outbox is empty,
  /// `previous_` is unknown, and no entries are sent. Probing follows it.
  std::variant<probing, streaming, snapshot_transfer> mode_ = probing{};
  log_index match_;
  log_index next_;
  std::optional<log_position> previous_; ///< Position before `next_`; nothing until it is fetched.
  log_position anchor_;                  ///< A position known to be in the follower's log.

  fifo<entry_batch> outbox_; ///< Consecutive, from `next_` on; empty while `previous_` is not known.
  std::size_t outbox_bytes_ = 0;
  bool fetching_ = false;
  budget_share* share_ = nullptr;
  std::size_t fetch_bytes_ = options_.limits.request_bytes; ///< The room that a fetch needs. A large entry raises it.
  instant replied_at_ = instant::max();                     ///< At first, the time of the first step.
  duration paused_{};
  bool owes_beat_ = false; ///< A heartbeat fell due while the lease had lapsed.
  bool is_follower_full_ = false; ///< Its disk takes no commands; it is asked again with each heartbeat.
  bool is_held_back_ = false;     ///< Until then.
  bool is_rolled_back_ = false;   ///< Only heartbeats go from then on. The leader decides when to refill it.
  unsigned losses_ = 0;           ///< Requests known to be lost since the last answer.

  fifo<sent_request> in_flight_; ///< In order of number; heartbeats, too.
  std::uint64_t given_up_ = 0;         ///< Refusals of requests up to this number are of the past: sent before
                                       ///< the stream began.
  std::size_t in_flight_requests_ = 0; ///< With entries, like the two sums below.
  std::size_t in_flight_bytes_ = 0;
  std::size_t in_flight_entries_ = 0;
  std::uint64_t number_ = TROUPE_MUTANT(Q4) ? 0 : about_.term.value() * request_numbers_per_term;
  instant last_told_at_{};
  instant try_again_at_{}; ///< What was put off; not the next heartbeat: reads send some between.
  spare_for spare_;
  bool is_idle_ = false;
  std::optional<std::int64_t> time_base_;
  leader_times times_;
  instant entries_sent_at_{};
  std::optional<instant> batch_due_;
  bool is_beat_timer_set_ = false;
  std::vector<instant> batch_timers_; ///< Those that are under way, the soonest last.
  instant now_{};
  progress_output out_;
  std::uint64_t stale_replies_ = 0;
  std::uint64_t refusals_ = 0;
};

} // namespace troupe
