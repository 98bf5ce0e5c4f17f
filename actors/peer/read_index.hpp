/// \file
/// Linearizable reads without writing to the log (thesis 6.4).
#pragma once

#include "actors/support/fifo.hpp"
#include "troupe/types.hpp"

#include <cstdint>
#include <optional>
#include <vector>

namespace troupe {

/// A read that may be answered once `at` is applied.
struct confirmed_read {
  std::uint64_t ticket = 0;
  log_index at;
};

/// Reads a leader has accepted and not yet confirmed.
///
/// A read may be answered from the state at the commit index of its arrival, once a quorum has acknowledged the leader
/// in a request *sent after* the read arrived. Rounds prove that. Reads that arrive between two flushes share a fresh
/// round number. Every AppendEntries carries the newest one, and a follower echoes it. Replies to requests of earlier
/// terms count for nothing (`request_numbers_per_term`). Within a term no round is used twice, so
/// an old answer cannot confirm a new read. Until an entry of the leader's own term is committed, its commit index may
/// lag behind what clients were told: reads are held (paper §8).
class read_index {
public:
  /// Takes a read in. It belongs to the round that the next `open_round` opens.
  void add(std::uint64_t ticket, instant now) { fresh_.push_back({ticket, {}, now}); }

  /// Gives the reads that arrived since the last round a new one; returns whether there were any. `commit` is the
  /// commit index now, or nothing while no entry of the leader's own term is committed.
  bool open_round(std::optional<log_index> commit);

  /// The newest round opened; 0 before the first.
  [[nodiscard]] std::uint64_t round() const { return round_; }

  /// Reads that a quorum's acknowledgement of `acknowledged` confirms. None while `commit` is nothing.
  [[nodiscard]] std::vector<confirmed_read> confirm(std::uint64_t acknowledged, std::optional<log_index> commit);

  /// Confirms all reads at `commit`, in their order, and opens no round: a lease holds.
  void confirm_all(log_index commit, std::vector<confirmed_read>& confirmed);

  /// Takes out the reads that arrived at or before `arrival`: their deadline has passed.
  [[nodiscard]] std::vector<std::uint64_t> expire(instant arrival);

  /// Takes out all reads: leadership is over.
  [[nodiscard]] std::vector<std::uint64_t> abandon();

  [[nodiscard]] std::size_t size() const { return waiting_.size() + fresh_.size(); }
  [[nodiscard]] bool has_fresh() const { return !fresh_.empty(); }

private:
  struct read {
    std::uint64_t ticket = 0;
    std::optional<log_index> at;
    instant arrived{};
    std::uint64_t round = 0;
  };

  fifo<read> fresh_;
  fifo<read> waiting_;
  std::uint64_t round_ = 0;
};

} // namespace troupe
