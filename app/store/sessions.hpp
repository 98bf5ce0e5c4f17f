/// \file
/// Client sessions: `TROUPE.ONCE` runs a numbered command once, however often it arrives.
/// See docs/decisions/0022-client-sessions.md. The entry has the arguments of kv/command.hpp:
///
///     opcode::once | u64 number, the session's key | a whole entry of opcode::call or opcode::exec
///
/// A session's key is u64 end, id and user. Its row holds u64 last number, u64 hash of that command, and the reply.
#pragma once

#include "app/commands/row.hpp"
#include "app/kv/databases.hpp"
#include "app/kv/sequence.hpp"
#include "app/kv/trie.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::commands {

inline constexpr std::size_t session_id_bytes = 16;

/// Names one command of one session.
struct session_step {
  std::string_view user;
  std::string_view id;  ///< Of `session_id_bytes`.
  std::int64_t end = 0; ///< In milliseconds since 1970; positive.
  std::uint64_t number = 0;
};

/// Appends the opcode and the session. The entry of the command follows.
void append_once(std::string& out, const session_step& step);

/// Returns the error for a command that no session may run; empty if one may.
[[nodiscard]] std::string why_not_once(const command& row, command_words arguments);

class sessions {
public:
  /// How far ahead of the store's time a new session may end, in milliseconds.
  static constexpr std::int64_t longest_life = 3'600'000;
  /// A longer reply is sent once, and not stored.
  static constexpr std::size_t most_reply_bytes = std::size_t{1} << 20;
  /// A read with a reply up to this size still runs when sessions have used their share of the memory limit.
  static constexpr std::size_t small_reply_bytes = 256;
  /// While memory is full, commands that take none still run until all rows take this much.
  static constexpr std::uint64_t reserve_bytes = std::uint64_t{16} << 20;

  /// Executes the content of `opcode::once`, and appends one reply. Throws `unknown_entry`.
  /// Returns false, and changes nothing, if `content` is malformed.
  [[nodiscard]] bool execute(kv::databases& all, std::string_view content, std::string& out);

  /// Removes up to `most` sessions that have ended by `now`, the earliest first.
  void expire(std::int64_t now, std::uint64_t most) {
    for (; most > 0 && !keys_.is_empty() && next_due() <= now; --most)
      remove_first();
  }
  /// Call when the store's time has gone back to `now`.
  void set_time_back(std::int64_t now);
  /// Returns the earliest end of a session; 0 if there is none.
  [[nodiscard]] std::int64_t next_due() const;

  /// Returns whether a session was ever stored. Until then, snapshots and the state hash omit sessions.
  [[nodiscard]] bool is_used() const { return !keys_.is_empty() || removed_until_ != 0; }
  [[nodiscard]] std::uint64_t state_hash() const;
  /// Returns an estimate of the memory that all sessions take.
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

  /// See `kv::trie::fork`.
  [[nodiscard]] sessions fork(kv::fork_kind of_kind) {
    auto made = *this;
    made.rows_ = rows_.fork(of_kind);
    return made;
  }

  // For snapshots.
  [[nodiscard]] kv::trie_view view() { return rows_.view(); }
  [[nodiscard]] std::int64_t removed_until() const { return removed_until_; }
  void read_removed_until(std::int64_t end) { removed_until_ = end; }
  /// Returns false if the row is malformed.
  [[nodiscard]] bool read_row(std::string_view key, std::string_view row);

private:
  /// Returns the error for a session that may not begin; empty if it may.
  [[nodiscard]] std::string why_not_begun(std::int64_t end, std::int64_t now) const;
  void put(std::string_view key, std::string_view row);
  void remove_first();

  kv::trie rows_;
  kv::sequence keys_;       ///< Those of `rows_`, and so in order of their ends.
  std::uint64_t bytes_ = 0; ///< An estimate of the memory for both, equal on all replicas.
  /// The highest end that was removed. It keeps ended sessions from beginning again when the time is set back.
  std::int64_t removed_until_ = 0;
};

} // namespace troupe::commands
