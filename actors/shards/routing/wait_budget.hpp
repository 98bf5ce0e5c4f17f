/// \file
/// Bounds the bytes of operations that wait for shards, so that shards which are down take no room from the others.
#pragma once

#include "troupe/shard_map.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <vector>

namespace troupe::sharding {

/// Shards that fail together have one *account*. An account is *silent* once it has waited a second for any answer.
///
/// The silent accounts share one limit, and the others share a second. So the rule needs no knowledge of leaders.
/// Each account is also guaranteed an equal share. That covers the first second of an outage, and a slow group.
class wait_budget {
public:
  using account_id = std::uint64_t;
  static constexpr auto silent_after = std::chrono::seconds{1};

  /// `accounts` is by shard.
  wait_budget(std::size_t limit, std::vector<account_id> accounts);

  /// Gives the shards other accounts. Their bytes and their silence go with them.
  void assign(std::vector<account_id> accounts);
  /// Gives the silent accounts a lower limit than the others.
  void limit_silent(std::size_t bytes) { silent_limit_ = std::min(limit_, bytes); }

  [[nodiscard]] bool has_room(shard_id shard, std::size_t bytes, instant now) const {
    return bytes_ + bytes <= silent_limit_ || fits_beyond_limit(shard, bytes, now);
  }
  void add(shard_id shard, std::size_t bytes, instant now);
  /// Removes an answered operation. That ends the account's silence.
  void remove_answered(shard_id shard, std::size_t bytes, instant now);
  /// Removes an operation that has ended without an answer.
  void remove_refused(shard_id shard, std::size_t bytes);

  [[nodiscard]] bool is_silent(shard_id shard, instant now) const { return account_of(shard).is_silent(now); }
  /// Returns the waiting bytes of all shards.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] std::size_t silent_bytes(instant now) const;

private:
  struct account {
    std::size_t bytes = 0;
    instant waits_since = instant::max(); ///< A refusal leaves it as it is.

    [[nodiscard]] bool is_silent(instant now) const { return bytes > 0 && waits_since <= now - silent_after; }
  };

  [[nodiscard]] const account& account_of(shard_id shard) const { return accounts_.at(ids_[shard]); }
  [[nodiscard]] bool fits_beyond_limit(shard_id shard, std::size_t bytes, instant now) const;
  account& subtract(shard_id shard, std::size_t bytes);

  std::size_t limit_;
  std::size_t silent_limit_ = limit_;
  std::size_t bytes_ = 0;
  std::vector<account_id> ids_;          ///< By shard,
  std::vector<std::size_t> shard_bytes_; ///< and so is this.
  std::map<account_id, account> accounts_;
};

} // namespace troupe::sharding
