/// \file
/// The sessions of a replicated actor's clients (docs/decisions/0050-client-handles.md). They are part of its agenda.
#pragma once

#include "messages/reply_table.hpp"
#include "messages/session_commands.hpp"
#include "troupe/monitors.hpp"

#include <map>
#include <set>
#include <utility>

namespace troupe {

/// Ids, numbers and times are replicated state. The replies are not: each replica may drop any of them.
/// Times are log time, in microseconds.
class client_sessions {
public:
  // Another value for either of these needs a new feature level.
  static constexpr std::size_t most_sessions = 65'536;
  /// A session without a monitor ends so long after its last command.
  static constexpr std::int64_t timeout = std::chrono::minutes{10} / std::chrono::microseconds{1};

  /// Bounds all replies together. Those of the longest idle sessions go first. One session may take half of it.
  static constexpr std::size_t most_reply_bytes = std::size_t{32} << 20;

  /// `id_floor` is the agenda's.
  explicit client_sessions(std::uint64_t id_floor) : last_id_{id_floor}, id_floor_{id_floor} {}

  /// Returns the id of a new session, or nothing if the table is full.
  [[nodiscard]] std::optional<std::uint64_t> open(std::int64_t now);
  /// Returns where the command's reply belongs, if it is to run. `note_reply` or `close` must then follow.
  /// Otherwise `old_reply` is the answer: the stored one, or a `session_verdict`.
  [[nodiscard]] reply_table::ruling admit(const session_command& one, std::int64_t now);
  /// Returns whether `admit` would let the command run.
  [[nodiscard]] bool is_next(const session_command& one) const;
  void note_reply(std::uint64_t id);
  void close(std::uint64_t id);

  /// Ends the sessions that are idle for too long, and have no monitor.
  void expire(std::int64_t now, const monitor_table& monitors);
  /// Returns whether the cluster was restored or recovered. `end_all` must then precede the next command.
  [[nodiscard]] bool is_outdated(std::uint64_t id_floor) const { return id_floor != id_floor_; }
  void end_all(std::uint64_t id_floor);

  [[nodiscard]] std::size_t count() const { return used_at_.size(); }
  [[nodiscard]] std::size_t reply_bytes() const { return replies_.bytes(); }

  /// Without `has_replies`, the bytes are equal on all replicas, and only serve a checksum.
  [[nodiscard]] std::string encode(bool has_replies) const;
  [[nodiscard]] static std::optional<client_sessions> decode(std::string_view bytes);

private:
  using order = std::set<std::pair<std::int64_t, std::uint64_t>>; ///< Each session's time and id.

  void note_use(std::uint64_t id, std::int64_t now);

  std::uint64_t last_id_;
  std::uint64_t id_floor_;
  std::map<std::uint64_t, std::int64_t> used_at_;
  order by_use_;
  order with_replies_; ///< Those that may have any.
  reply_table replies_{reply_table::counts::all};
};

} // namespace troupe
