/// \file
/// Each sender's next command number, and the replies that it may still lack.
/// The senders of a data group are nodes. Those of a replicated actor are `client_sessions`.
#pragma once

#include "messages/numbers.hpp"
#include "troupe/types.hpp"

#include <chrono>
#include <deque>
#include <map>
#include <optional>

namespace troupe {

/// A node's router numbers its commands for each group.
struct command_number {
  peer_id node;            ///< Or the id of a client's session.
  std::uint64_t start = 0; ///< Rises with each start of a node of that id, on any disk.
  std::uint64_t number = 0;
  std::uint64_t oldest = 0; ///< The sender needs no reply to a lower number, and never sends one again.
  bool is_resent = false;
};

/// A sender need not be a replica, so the group keeps replies until a later command acknowledges them.
/// For example, command 8 arrives with `oldest` 6. The group drops the replies up to 5, and can still repeat 6 and 7.
///
/// Only the numbers are replicated state. So each replica bounds its large replies by itself, and keeps
/// `dropped` in place of one. That shows only if the reply is lost on its way, too.
class reply_table {
public:
  /// The only byte of a reply that was dropped.
  static constexpr char dropped = 3;
  /// A reply up to this size is always kept. The sender's `group_session` bounds their number.
  static constexpr std::size_t small_bytes = 256;
  /// A node that has sent no command for so long has given up its last ones, or is gone.
  static constexpr auto timeout = std::chrono::seconds{15};
  /// After this silence, a node's small replies are dropped, too.
  static constexpr auto small_reply_timeout = std::chrono::minutes{10};

  /// Which replies `bytes` counts. Nodes are few, so a data group leaves their small replies out.
  enum class counts : std::uint8_t { large, all };
  explicit reply_table(counts which = counts::large) : counts_{which} {}

  struct ruling {
    /// The command is the next of its session. Its reply must be written here, before the next call.
    std::string* new_reply = nullptr;
    const std::string* old_reply = nullptr; ///< Set for a duplicate. If neither is set, the command is out of order.
  };

  [[nodiscard]] ruling admit(const command_number& by);
  /// Returns whether `admit` would give a `new_reply`, if `start` is the same as before.
  [[nodiscard]] bool is_next(const command_number& by) const;
  /// Takes back the last `new_reply`, whose command has not run after all.
  void retract(const command_number& by) { sessions_.at(by.node).replies.pop_back(); }

  /// Call when the `new_reply` is written and larger than `small_bytes`. Drops it if all large replies would exceed
  /// `most_bytes`, unless it is its node's only one.
  void bound_newest(const command_number& by, std::size_t most_bytes);
  /// Call it instead to keep that reply in any case. Returns the sender's share of `bytes`.
  std::size_t count_newest(peer_id sender);
  /// Keeps the sender's numbers.
  void drop_replies(peer_id sender);
  void erase(peer_id sender);
  /// Drops the replies of nodes that have sent nothing for too long. Call it regularly.
  void expire(instant now);
  /// Returns the size of the replies that count.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

  /// Returns a copy whose replies are empty.
  [[nodiscard]] reply_table without_replies() const;
  /// Returns a hash of the numbers only, because replies may differ between replicas.
  [[nodiscard]] std::uint64_t hash() const;

  void save(std::string& out) const;
  void load(number_reader& in);

private:
  struct session {
    std::uint64_t start = 0;
    std::uint64_t first = 0; ///< The number of the first reply. The next command's follows the last.
    std::deque<std::string> replies;
    std::size_t bytes = 0;                  ///< Of the replies that count.
    std::optional<instant> idle_since = {}; ///< The first `expire` after its last command.
    std::size_t expired = 0;                ///< Stands for so many dropped replies before `replies`.

    [[nodiscard]] std::size_t count() const { return expired + replies.size(); }
  };

  [[nodiscard]] std::size_t cost_of(const std::string& reply) const;
  void set_bytes(session& own, std::size_t bytes);

  counts counts_;
  std::map<peer_id, session> sessions_;
  std::size_t bytes_ = 0;
};

} // namespace troupe
