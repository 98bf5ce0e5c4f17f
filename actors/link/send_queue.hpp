/// \file
/// What waits for one link, and the order in which it leaves. Pure: no CAF, no sockets.
///
/// Votes, heartbeats and answers pass entries, pieces of snapshots and clients' operations: a follower hears its leader
/// while megabytes are on their way to it. Raft allows any order. No message leaves before the one begun is out, so the
/// other end need not know.
#pragma once

#include "actors/support/fifo.hpp"
#include "troupe/message_codec.hpp"

#include <cstddef>
#include <map>
#include <vector>

namespace troupe {

class send_queue {
public:
  /// `previous` is the index that an `append_entries` stands on. A heartbeat stays behind waiting entries that it
  /// stands on: if it came first it would be refused, and the leader would send them again.
  void add(encoded_message message, log_index previous = {});

  /// Of a longer message so much leaves at a time: it need not be copied as a whole.
  static constexpr std::size_t piece_bytes = std::size_t{2} << 20;

  /// Appends the next messages to `out` as frames: at least `enough` bytes, if as much waits. What has begun to leave
  /// is gone on with by the next call.
  void take(std::vector<char>& out, std::size_t enough);

  /// Whether a message has left in part: nothing else may be said before the rest of it.
  [[nodiscard]] bool is_within_message() const { return !rest_.empty(); }

  /// All that waits, as it will be on the wire.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  /// The part of that in replies to forwards that have not begun to leave.
  [[nodiscard]] std::size_t answer_bytes() const { return answer_bytes_; }

private:
  [[nodiscard]] bool may_pass(const encoded_message& message, log_index previous) const;

  void begin(std::vector<char>& out, encoded_message message);
  void go_on(std::vector<char>& out);

  fifo<shared_bytes> rest_; ///< Of the long message that is leaving.
  fifo<encoded_message> short_ones_;
  fifo<encoded_message> long_ones_;
  std::map<group_id, fifo<log_index>> entries_; ///< What each request with entries that waits stands on.
  std::size_t bytes_ = 0;
  std::size_t answer_bytes_ = 0;
};

} // namespace troupe
