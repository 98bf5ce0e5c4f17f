/// \file
/// Hands committed entries to the applier, and any entries to replicators. It reads back what is no longer in memory.
#pragma once

#include "actors/requests/node_session.hpp"
#include "actors/support/fifo.hpp"

namespace troupe {

class apply_feed {
public:
  apply_feed(peer_context& peer, client_requests& requests, node_session& session)
      : peer_{peer}, requests_{requests}, session_{session} {}

  /// Sends committed entries to the applier, in order, as far as `bounds::apply_backlog_bytes` allows.
  void feed();
  /// Notes the reads that this step has sent to the applier of a service. Call it at the end of each step.
  void note_reads();
  /// Sends `apply_entries::up_to_date` alone, if the applier awaits it. Call it at the end of each step.
  void report_up_to_date();
  void install(const snapshot_mark& what);
  void handle(const applied& report);
  void handle(const fetch_entries& request);
  void handle(const log_read& read);
  /// Called after each snapshot that this peer has written.
  void retry_waiting_for_copy();

  [[nodiscard]] log_index fed_index() const { return fed_; }
  [[nodiscard]] log_index applied_index() const { return applied_; }
  [[nodiscard]] std::size_t backlog_bytes() const { return backlog_bytes_; }
  [[nodiscard]] bool is_loading_snapshot() const { return applied_ < installed_; }
  /// Returns the highest index that a service can have received. It gets one portion at a time, and the applier
  /// reports each before it delivers the next. So that report is here before an offer about the next portion is.
  [[nodiscard]] log_index delivered_index() const { return backlog_.empty() ? applied_ : backlog_.front().last; }

private:
  /// Entries or a snapshot that the applier has got in one message.
  struct portion {
    log_index last;
    std::size_t memory_bytes = 0;
  };

  [[nodiscard]] log_index up_to_date();
  void apply(std::vector<entry_batch> batches);
  void answer(const fetch_entries& request, std::vector<entry_batch> batches);

  peer_context& peer_;
  client_requests& requests_;
  node_session& session_;
  const raft_log& log_ = peer_.state.log;
  log_index fed_;
  log_index applied_;
  log_index installed_; ///< Of the last snapshot that the applier has got.
  instant installed_at_ = instant::min();
  log_index up_to_date_;
  bool is_up_to_date_awaited_ = false;
  fifo<portion> backlog_;
  std::size_t backlog_bytes_ = 0;
  fifo<log_index> read_indices_; ///< The indices that such reads wait for, in rising order.
  std::uint64_t ticket_ = 0;
  std::optional<std::uint64_t> own_read_;          ///< The ticket of a read for the applier.
  std::map<std::uint64_t, fetch_entries> fetches_; ///< Reads for replicators, by ticket.
};

} // namespace troupe
