/// \file
/// How far the state of one Raft group may grow. It is replicated: see docs/decisions/0037-memory-room.md.
#pragma once

#include "messages/numbers.hpp"

#include <algorithm>
#include <cstdint>
#include <string>
#include <tuple>

namespace troupe {

/// Eviction begins when less than this part of the limit is free, and ends at twice as much.
inline constexpr std::int64_t reserve_part = 20;

/// What a group's leader has derived from its voters' measurements. All sizes are in bytes.
struct memory_limits {
  /// No size exceeds this, so sums of a few cannot overflow.
  static constexpr std::int64_t unbounded = std::int64_t{1} << 60;

  std::int64_t most_growth = unbounded; ///< The group is full when `memory_account::growth` reaches this.
  std::int64_t margin = 0;              ///< The last entry may pass `most_growth` by this much.
  std::int64_t capacity = unbounded;    ///< What the fullest voter could hold if it had no keys.
  std::int64_t limit = 0;               ///< The lowest limit or backstop of a voter. 0: none has one.
  // Eviction. All are 0 without it.
  std::uint64_t policy = 0;   ///< As the state machine numbers its policies.
  std::int64_t reserve = 0;   ///< The leader evicts while the budget is below this.
  std::int64_t overdraft = 0; ///< By so much a shard may pass the budget on others' account. 0: no key can be evicted.
  /// Client sessions have used their share when `memory_account::session_growth` reaches this.
  std::int64_t most_session_growth = unbounded;

  /// Returns the share of `limit` for the replies that client sessions store.
  [[nodiscard]] std::int64_t session_share() const { return std::max(limit / 8, std::int64_t{2} << 20); }

  /// Returns the members of `of`, in their order in entries and snapshots.
  [[nodiscard]] static auto fields(auto& of) {
    return std::tie(of.most_growth, of.margin, of.capacity, of.limit, of.policy, of.reserve, of.overdraft,
                    of.most_session_growth);
  }
  friend bool operator==(const memory_limits&, const memory_limits&) = default;
};

struct memory_account {
  std::uint64_t group = 0; ///< 0 for group 0, and for a replica that does not know its group.
  bool is_set = false;     ///< The group has applied limits. Until then nothing is counted.
  std::int64_t growth = 0; ///< The live bytes that commands have added since, less those that they have removed.
  memory_limits limits = {};
  std::int64_t session_growth = 0; ///< Like `growth`, for the bytes of client sessions.

  /// Returns the bytes that commands may still add. Beyond that, keys have to go.
  [[nodiscard]] std::int64_t budget() const { return limits.most_growth - growth; }
  /// Returns what is left of the sessions' share; negative beyond it.
  [[nodiscard]] std::int64_t session_budget() const { return limits.most_session_growth - session_growth; }
  /// Returns whether sessions take twice their share, so that none may begin.
  [[nodiscard]] bool are_sessions_full() const { return session_budget() <= -limits.session_share(); }
  /// Returns whether the group has no budget, and cannot evict either.
  [[nodiscard]] bool is_full() const { return budget() <= 0 && limits.overdraft <= 0; }
  /// Returns the most bytes that the next entry may add.
  [[nodiscard]] std::uint64_t entry_room() const {
    return static_cast<std::uint64_t>(std::max<std::int64_t>(std::min(budget() + limits.margin, limits.capacity), 0));
  }
  /// Returns 0 unless the account is set.
  [[nodiscard]] std::uint64_t state_hash() const {
    return 0x9e3779b97f4a7c15 * static_cast<std::uint64_t>(is_set ? budget() + 2 * session_budget() : 0);
  }
};

/// The data of one replica at one index.
struct replica_size {
  std::uint64_t group = 0;
  std::int64_t growth = 0;   ///< Of its account.
  std::uint64_t applied = 0; ///< While it is 0, `bytes` does not count.
  std::int64_t bytes = 0;
  friend bool operator==(const replica_size&, const replica_size&) = default;
};

inline void put_limits(std::string& out, const memory_limits& limits) {
  std::apply([&](auto... each) { put_numbers(out, each...); }, memory_limits::fields(limits));
}

/// Reads what `put_limits` wrote. Any bytes give sizes within `memory_limits::unbounded`.
[[nodiscard]] inline memory_limits take_limits(number_reader& in) {
  memory_limits limits;
  std::apply([&](auto&... each) { in.take(each...); }, memory_limits::fields(limits));
  for (auto* size : {&limits.most_growth, &limits.margin, &limits.capacity, &limits.limit, &limits.reserve,
                     &limits.overdraft, &limits.most_session_growth})
    *size = std::clamp(*size, -memory_limits::unbounded, memory_limits::unbounded);
  return limits;
}

/// Appends an account that is set, without its group.
inline void put_account(std::string& out, const memory_account& account) {
  put_numbers(out, account.growth, account.session_growth);
  put_limits(out, account.limits);
}

[[nodiscard]] inline memory_account take_account(number_reader& in, std::uint64_t group) {
  const auto next_size = [&in] {
    return std::clamp(in.next<std::int64_t>(), -memory_limits::unbounded, memory_limits::unbounded);
  };
  const auto growth = next_size();
  const auto session_growth = next_size();
  return {group, true, growth, take_limits(in), session_growth};
}

/// A shard's state machine that takes its growth from its group's account.
class account_user {
public:
  virtual ~account_user() = default;
  /// The next call of `apply` or `evaluate` reads and changes `account`.
  virtual void use_account(memory_account& account) = 0;
};

} // namespace troupe
