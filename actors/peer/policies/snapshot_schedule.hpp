/// \file
/// Decides when a peer takes a snapshot, and how far it then compacts the log (paper §7).
#pragma once

#include "actors/peer/peer_context.hpp"
#include "actors/peer/policies/log_pins.hpp"
#include "actors/peer/snapshot_policy.hpp"
#include "actors/support/fifo.hpp"
#include "actors/support/log_throttle.hpp"

namespace troupe {

/// One snapshot is under way at a time. Where an older one is kept, that one is read back before the log goes.
///
/// A state that `has_shrunk` gets two snapshots in a row, so that all before them can go and a fallback stays.
/// Each needs an index of its own. So the leader appends a few no-ops, in case the group is idle.
class snapshot_schedule {
public:
  using compaction = std::optional<raft_event::compact>;

  /// Without `has_state_views` a service offers the snapshots. With `counts_time`, slow applying makes one due, too.
  snapshot_schedule(peer_context& peer, const recovered_group& recovered, bool has_state_views, bool counts_time)
      : peer_{peer}, has_state_views_{has_state_views}, counts_time_{counts_time}, known_{recovered.snapshots},
        oldest_needed_{recovered.start.oldest_snapshot} {}

  /// Begins a snapshot, if one is ordered, due or offered.
  void look();
  void handle(const applied& report);
  void handle(const persisted& report) { disk_ = report; }
  /// While another snapshot is under way, the newest offer waits.
  void handle(const take_snapshot& offer);
  /// An order fails if the applier makes no progress towards its index for `peer_options::client_deadline`.
  void handle(order_snapshot order);
  /// Ends or begins the orders that can be. Once the peer has stopped, all fail.
  void serve_orders();
  void handle(view_returned);
  void handle(state_view_taken taken);
  [[nodiscard]] compaction handle(const snapshot_written& report);
  [[nodiscard]] compaction handle(const snapshot_checked& report);
  /// Returns a compaction that has waited for followers, as far as they allow it now.
  [[nodiscard]] compaction release_log();
  /// A leader's snapshot replaces all older ones.
  void note_installed(const snapshot_mark& what);

  /// Returns what the disk lacked for a snapshot that is still due.
  [[nodiscard]] disk_fault fault() const { return std::max(failure_.fault, copy_failure_.fault); }
  /// Returns whether such a snapshot was abandoned for lack of memory.
  [[nodiscard]] bool lacks_memory() const { return failure_.lacks_memory || copy_failure_.lacks_memory; }

  /// Returns when the next no-op is due, or an order fails; `instant::max()` if never.
  [[nodiscard]] instant deadline() const;
  /// Returns whether a no-op is due now, and plans the next.
  [[nodiscard]] bool take_due_no_op();

  // See `log_pins` for what stays while a follower is sent a snapshot.
  void handle(const fetch_piece& request);
  void handle(const piece_read& read);
  void handle(const snapshot_reply& reply);

  /// Returns whether the newest snapshot has that index, and could not be read. Another one of that index replaces it.
  [[nodiscard]] bool is_damaged(log_index index) const { return damaged_ == index && index == newest().at.index; }
  /// Returns whether a member needs a damaged snapshot, and no new one is being written. Call it after handling `read`.
  [[nodiscard]] bool needs_other_leader(const piece_read& read) const;

private:
  /// Why the last snapshot was not written, and the pause after it.
  struct failure {
    disk_fault fault = disk_fault::none;
    bool lacks_memory = false;
    duration pause{};
    instant retries_at{};

    void forget() { *this = {.retries_at = retries_at}; }
  };

  [[nodiscard]] snapshot_mark newest() const { return peer_.state.snapshot.value_or(snapshot_mark{}); }
  void begin_due();
  void end_order(std::string trouble, write_snapshot content = {});
  void extend_orders() { orders_fail_at_ = peer_.now + peer_.state.options.client_deadline; }
  bool ask_for_view(bool omits_state, bool is_urgent = false);
  [[nodiscard]] bool is_log_long() const;
  [[nodiscard]] bool is_copy_needed() const;
  void note_size(std::uint64_t state_bytes);
  [[nodiscard]] std::optional<forgetting> plan_compaction();
  [[nodiscard]] failure& failure_of(bool omits_state);

  peer_context& peer_;
  bool has_state_views_;
  bool counts_time_;
  std::vector<snapshot_mark> known_; ///< Durable, oldest first. After a start: the one it began with, and later ones.
  log_index oldest_needed_;          ///< The disk removes older snapshots.
  log_growth since_;                 ///< Since the newest snapshot.
  log_index applied_;
  std::size_t viewed_bytes_ = 0; ///< Of `since_`: what the snapshot that is being written stands for, or a little more.
  duration viewed_overtime_{};
  bool is_busy_ = false;
  bool omits_state_ = false; ///< The snapshot that is being written omits the state.
  /// The state's highest size since it last shrank. The newest snapshot stands for the time before this start.
  std::uint64_t peak_bytes_ = known_.empty() ? 0 : known_.back().size_bytes;
  std::optional<log_index> shrunk_at_; ///< Set until enough snapshots of the shrunk state are written.
  instant no_op_due_ = instant::max();
  duration no_op_pause_{};            ///< The pause after the no-op that is due.
  forgetting planned_;                ///< It waits for its oldest snapshot to read back.
  std::optional<forgetting> allowed_; ///< It waits for followers.
  log_pins pins_{peer_};
  std::optional<take_snapshot> offered_;
  fifo<order_snapshot> orders_; ///< They are served one at a time.
  bool is_for_order_ = false;   ///< The view or snapshot under way is for the first order.
  instant orders_fail_at_{};
  persisted disk_;                           ///< The last report.
  instant is_recent_until_ = instant::min(); ///< Of the last snapshot that this peer wrote.
  failure failure_;
  failure copy_failure_; ///< Of a copy of a state on disk. The small snapshots go on meanwhile.
  std::optional<log_index> damaged_;
  log_throttle warnings_;
};

} // namespace troupe
