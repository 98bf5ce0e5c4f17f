/// \file
/// Hands committed entries to the applier, and any entries to replicators. It reads back what is no longer in memory.
#pragma once

#include "actors/requests/node_session.hpp"

namespace troupe {

class apply_feed {
public:
  apply_feed(peer_context& peer, client_requests& requests, node_session& session)
      : peer_{peer}, requests_{requests}, session_{session} {}

  /// Sends committed entries to the applier, in order, as far as `bounds::apply_backlog_bytes` allows.
  void feed();
  void install(const snapshot_mark& what);
  void handle(const applied& report);
  void handle(const fetch_entries& request);
  void handle(const log_read& read);
  /// Called after each snapshot that this peer has written.
  void retry_waiting_for_copy();

  [[nodiscard]] log_index fed_index() const { return fed_; }
  [[nodiscard]] log_index applied_index() const { return applied_; }

private:
  void apply(std::vector<entry_batch> batches);
  void answer(const fetch_entries& request, std::vector<entry_batch> batches);

  peer_context& peer_;
  client_requests& requests_;
  node_session& session_;
  const raft_log& log_ = peer_.state.log;
  log_index fed_;
  log_index applied_;
  std::size_t backlog_bytes_ = 0;
  std::uint64_t ticket_ = 0;
  std::optional<std::uint64_t> own_read_;          ///< The ticket of a read for the applier.
  std::map<std::uint64_t, fetch_entries> fetches_; ///< Reads for replicators, by ticket.
};

} // namespace troupe
