/// \file
/// One caching client: its CLIENT TRACKING options, and when its invalidations are sent.
#pragma once

#include "app/node/tracking.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::resp {

/// CLIENT TRACKING ON and its options.
struct tracking_mode {
  bool is_broadcast = false;
  bool is_opt_in = false;
  bool is_opt_out = false;
  bool skips_own = false;         ///< NOLOOP
  std::uint64_t redirect = 0;     ///< The client that receives the invalidations instead; 0: none.
  std::set<std::string> prefixes; ///< The prefixes of BCAST.
};

/// Limits of one client's prefixes.
inline constexpr std::size_t most_prefixes = 1024;
inline constexpr std::size_t most_prefix_bytes = std::size_t{64} << 10;

/// A command that reads more keys, or a longer one, is not tracked by key. All keys are invalidated behind its reply.
inline constexpr std::size_t most_tracked_keys = 16'384;
inline constexpr std::size_t most_tracked_key_bytes = std::size_t{16} << 10;

/// The parsed arguments of CLIENT TRACKING.
struct tracking_words {
  bool is_on = false;
  tracking_mode mode;
  std::string wrong; ///< Redis's error if the arguments are invalid.
};

/// Parses the arguments of CLIENT TRACKING. `present` is the client's current mode; null if tracking is off. `is_there`
/// returns whether a client id exists.
[[nodiscard]] tracking_words read_tracking(std::span<const std::string_view> given, const tracking_mode* present,
                                           const std::function<bool(std::uint64_t)>& is_there);

/// The object is registered in the node's table until it is destroyed.
///
/// An invalidation is sent at once, with two exceptions in which it follows the reply. Either the client changed the
/// key itself, or its read is still under way and may return the old value.
class caching_client {
public:
  caching_client(std::shared_ptr<tracking_table> table, std::uint64_t id, tracking_mode mode);
  ~caching_client() { table_->end(id_); }
  caching_client(const caching_client&) = delete;
  caching_client& operator=(const caching_client&) = delete;

  /// Applies a repeated CLIENT TRACKING ON.
  void change(tracking_mode mode);
  [[nodiscard]] const tracking_mode& mode() const { return mode_; }

  /// Executes CLIENT CACHING: the next command is an exception to the mode. Returns Redis's error, or an empty string.
  [[nodiscard]] std::string_view mark_next(std::string_view answer);
  [[nodiscard]] bool is_next_marked() const { return is_next_marked_; }
  void unmark() { is_next_marked_ = false; }

  /// Begins a transaction. Its queued reads are tracked from when EXEC is submitted.
  void begin_transaction();
  /// Records the keys that a queued command will read, if the client may cache them.
  void queue(std::vector<std::string> keys);
  /// Records a CLIENT CACHING that is queued in the transaction.
  void queue_mark(std::string_view answer);

  /// Call when a command that reads `keys` is submitted.
  void read(std::uint64_t command, std::vector<std::string> keys);
  /// Call when a transaction is submitted.
  void execute(std::uint64_t command) {
    queued_bytes_ = 0;
    remember(command, std::exchange(queued_, {}));
  }

  /// Returns an estimate of the memory for the client's prefixes, queued reads and reads under way.
  [[nodiscard]] std::size_t bytes() const { return prefix_bytes_ + queued_bytes_ + reading_bytes_; }

  /// Schedules an invalidation for this client. All commands before `open` have their replies.
  void invalidate(const invalidation& what, std::uint64_t open);
  /// Removes and returns the messages that may be sent now, in RESP3.
  [[nodiscard]] std::vector<std::string> due(std::uint64_t open);

  /// The client named by REDIRECT is gone.
  bool is_broken = false;

private:
  /// A read that is under way.
  struct reading {
    tracked_read what;
    std::vector<std::string> keys;
    bool is_void = false; ///< An invalidation of all keys follows its reply.
  };

  [[nodiscard]] bool may_keep(bool is_marked) const;
  void remember(std::uint64_t command, std::vector<std::string> keys);

  std::shared_ptr<tracking_table> table_;
  std::uint64_t id_;
  tracking_mode mode_;
  bool is_next_marked_ = false;
  bool is_queue_marked_ = false;
  std::vector<std::string> queued_; ///< Keys that the transaction reads.
  std::deque<reading> readings_;
  /// The reads by key and command, without those that an invalidation of the key follows.
  std::map<std::pair<std::string_view, std::uint64_t>, const reading*> readings_by_key_;
  std::size_t prefix_bytes_ = 0;
  std::size_t queued_bytes_ = 0;
  std::size_t reading_bytes_ = 0;
  /// Pending messages. Each is sent once all commands before its key have their replies.
  std::multimap<std::uint64_t, std::string> later_;
};

/// Returns the `invalidate` message for `keys`. No keys means all keys.
[[nodiscard]] std::string invalidation_message(std::span<const std::string> keys);
/// Returns such a message as a subscriber receives it in RESP2.
[[nodiscard]] std::string as_channel_message(std::string_view invalidation);
/// Returns the message that notifies a client that its redirect target `other` is gone.
[[nodiscard]] std::string broken_redirect_message(std::uint64_t other);

} // namespace troupe::resp
