/// \file
/// Operations that a client has submitted together, and the bounds on a queue of them.
#pragma once

#include "messages/application.hpp"

#include <functional>
#include <utility>

namespace troupe {

/// One `submit`, or one request of a follower.
struct client_batch {
  awaiting who;
  operation what = operation::command;
  entry_block block = {};
  read_policy reads = {};
  bool asks_for_index = false;    ///< A follower wants only the read index.
  term_number follower_term = {}; ///< See `forwarded::index_request`.
  bool is_barrier = false;        ///< A read that only this node's applier may answer. Its block is an index request.
  /// A node's own port sends it, within `gather_limits`. So it waits for room, and has a deadline even once committed.
  bool is_of_port = false;
  bool is_accepted = false; ///< See `port_submission`.

  [[nodiscard]] std::size_t bytes() const { return block.payload.size(); }
  [[nodiscard]] bool reads_locally() const {
    return what == operation::query && reads.what != read_policy::kind::leader;
  }
};

/// A batch's record takes about 500 bytes besides its encoding. So each queue of batches bounds their number, too.
inline constexpr std::size_t most_waiting_batches = std::size_t{1} << 17;

/// The totals of a queue of batches.
struct batch_totals {
  std::size_t batches = 0;
  std::size_t bytes = 0;
  std::size_t operations = 0;
  std::size_t of_local_reads = 0;

  void add(const client_batch& batch) { change(batch, std::plus{}); }
  void remove(const client_batch& batch) { change(batch, std::minus{}); }
  /// A batch that is alone always fits.
  [[nodiscard]] bool has_room(std::size_t more_bytes, std::size_t most_bytes) const {
    return batches == 0 || (batches < most_waiting_batches && bytes + more_bytes <= most_bytes);
  }

private:
  void change(const client_batch& batch, const auto& by) {
    *this = {by(batches, 1U), by(bytes, batch.bytes()), by(operations, batch.block.count),
             by(of_local_reads, batch.reads_locally())};
  }
};

using leader_term = std::pair<peer_id, term_number>;

/// Returns the bytes that the first `count` of these encoded entries take.
[[nodiscard]] inline std::size_t bytes_of_first(const shared_bytes& entries, std::uint32_t count) {
  std::size_t bytes = 0;
  for (entry_iterator next{entries.view(), {}}; count > 0; --count, ++next)
    bytes += entry_overhead_bytes + (*next).content.size();
  return bytes;
}

/// Returns the encoded entries without the first `count`.
[[nodiscard]] inline shared_bytes without_first(const shared_bytes& entries, std::uint32_t count) {
  const auto bytes = bytes_of_first(entries, count);
  return entries.part(bytes, entries.size() - bytes);
}

} // namespace troupe
