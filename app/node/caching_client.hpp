/// \file
/// One caching client: its CLIENT TRACKING options, and which of its reads they track.
#pragma once

#include "app/commands/row.hpp"
#include "app/node/reply_order.hpp"
#include "app/node/tracking.hpp"
#include "app/store/waiting_calls.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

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
class caching_client {
public:
  caching_client(std::shared_ptr<tracking_table> table, std::uint64_t id, tracking_mode mode);
  ~caching_client();
  caching_client(const caching_client&) = delete;
  caching_client& operator=(const caching_client&) = delete;

  /// Applies a repeated CLIENT TRACKING ON.
  void change(tracking_mode mode);
  [[nodiscard]] const tracking_mode& mode() const { return mode_; }

  /// Executes CLIENT CACHING: the next command is an exception to the mode. Returns Redis's error, or an empty string.
  [[nodiscard]] std::string_view mark_next(std::string_view answer);
  [[nodiscard]] bool is_next_marked() const { return is_next_marked_; }
  void unmark() { is_next_marked_ = false; }

  void begin_transaction();
  /// Call for each command that the transaction queues.
  void queue(const commands::command& row, command_words arguments);

  /// Call when the first operation of a request is submitted at feature level `level`. Returns the operation's number.
  /// That is 0 if its entry need not name its author.
  std::uint64_t submit(std::uint64_t sequence, const commands::command& row, command_words arguments, bool is_query,
                       feature_level level);
  /// Call when a further entry of a request is submitted. Returns its number.
  std::uint64_t resubmit(std::uint64_t sequence);
  /// The node's replica has just answered this query.
  void place_query(const reply_order::operation& query);
  [[nodiscard]] reply_order& order() { return order_; }

  /// Returns what the operation tracks whose entry the store has just executed.
  [[nodiscard]] tracked_positions tracked_by(std::uint64_t number) const;
  /// An operation was refused, so the client cannot know which of its writes so far have run.
  void note_refusal() { refused_at_ = table_->next_number(); }
  /// Returns whose change it is, if the store has made it for `by`.
  [[nodiscard]] change_cause cause_of(const kv::key_user& by) const;
  /// No keys means all keys.
  void invalidate(std::span<const std::string_view> keys, change_cause cause);

  /// Returns an estimate of the memory for the client's prefixes, and for what is under way.
  [[nodiscard]] std::size_t bytes() const { return prefix_bytes_ + order_.bytes(); }

  /// The client named by REDIRECT is gone.
  bool is_broken = false;
  /// The log knows the client's blocking command by this id.
  std::optional<commands::waiter_id> waiter;

private:
  /// Returns the positions that the mode tracks, if CLIENT CACHING holds from `marked_from` on.
  [[nodiscard]] tracked_positions positions(std::size_t marked_from) const;

  std::uint64_t submit_to_shards(const reply_order::operation& next, bool holds_invalidations);

  std::shared_ptr<tracking_table> table_;
  std::uint64_t id_;
  tracking_mode mode_;
  reply_order order_;
  bool is_next_marked_ = false;
  std::uint64_t refused_at_ = 0;
  std::size_t prefix_bytes_ = 0;
  // Of the open transaction:
  std::size_t queued_ = 0;
  std::size_t marked_from_ = 0;
  bool has_scripts_ = false;
};

/// Returns the `invalidate` message for `keys`. No keys means all keys.
[[nodiscard]] std::string invalidation_message(std::span<const std::string_view> keys);
/// Returns such a message as a subscriber receives it in RESP2.
[[nodiscard]] std::string as_channel_message(std::string_view invalidation);
/// Returns the message that notifies a client that its redirect target `other` is gone.
[[nodiscard]] std::string broken_redirect_message(std::uint64_t other);

} // namespace troupe::resp
