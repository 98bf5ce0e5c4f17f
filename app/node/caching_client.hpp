/// \file
/// One client that caches: what it has asked for with CLIENT TRACKING, and when it is told what has changed.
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
  std::uint64_t redirect = 0;     ///< The client that is told instead; 0: none.
  std::set<std::string> prefixes; ///< Of BCAST.
};

/// What follows the word TRACKING.
struct tracking_words {
  bool is_on = false;
  tracking_mode mode;
  std::string wrong; ///< Redis's error, if they make no sense.
};

/// `present` is how the client caches already; null: it does not. `is_there` says whether there is such a client.
[[nodiscard]] tracking_words read_tracking(std::span<const std::string_view> given, const tracking_mode* present,
                                           const std::function<bool(std::uint64_t)>& is_there);

/// The object is registered in the node's table until it is destroyed.
///
/// An invalidation is sent at once, with two exceptions in which it follows the reply. Either the client changed the
/// key itself, or its read is still under way and may return the old value.
class caching_client {
public:
  caching_client(std::shared_ptr<tracking_table> table, std::uint64_t id, tracking_mode mode,
                 const std::shared_ptr<const commands::store_statistics>& replica);
  ~caching_client() { table_->end(id_); }
  caching_client(const caching_client&) = delete;
  caching_client& operator=(const caching_client&) = delete;

  /// CLIENT TRACKING ON once more.
  void change(tracking_mode mode, const std::shared_ptr<const commands::store_statistics>& replica);
  [[nodiscard]] const tracking_mode& mode() const { return mode_; }

  /// CLIENT CACHING: the next command is an exception. Empty, or Redis's error.
  [[nodiscard]] std::string_view mark_next(std::string_view answer);
  [[nodiscard]] bool is_next_marked() const { return is_next_marked_; }
  void unmark() { is_next_marked_ = false; }

  /// A transaction begins. What is queued counts when EXEC is handed in.
  void begin_transaction();
  /// What it will read, if the client may keep that.
  void queue(std::vector<std::string> keys);
  /// CLIENT CACHING and CLIENT TRACKING are queued, too.
  void queue_mark(std::string_view answer);

  /// A command that reads `keys` is handed in.
  void read(std::uint64_t command, std::vector<std::string> keys);
  /// A transaction is.
  void execute(std::uint64_t command) { remember(command, std::exchange(queued_, {})); }

  /// It has to be told something. All commands before `open` are answered.
  void invalidate(const invalidation& what, std::uint64_t open);
  /// What may be said by now: the messages, as they are in RESP3.
  [[nodiscard]] std::vector<std::string> due(std::uint64_t open);

  /// The client that is told instead is gone.
  bool is_broken = false;

private:
  struct reading {
    tracked_read what;
    std::vector<std::string> keys;
  };

  [[nodiscard]] bool may_keep(bool is_marked) const;
  void remember(std::uint64_t command, std::vector<std::string> keys);

  std::shared_ptr<tracking_table> table_;
  std::uint64_t id_;
  tracking_mode mode_;
  bool is_next_marked_ = false;
  bool is_queue_marked_ = false;
  std::vector<std::string> queued_; ///< Keys that the transaction reads.
  std::deque<reading> readings_;    ///< Under way.
  /// What is said once so many commands are answered.
  std::multimap<std::uint64_t, std::string> later_;
};

/// `invalidate` with the keys; none: all of them.
[[nodiscard]] std::string invalidation_message(std::span<const std::string> keys);
/// To a client whose messages should have gone to `other`.
[[nodiscard]] std::string broken_redirect_message(std::uint64_t other);

} // namespace troupe::resp
