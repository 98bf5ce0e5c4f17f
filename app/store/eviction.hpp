/// \file
/// A store's part of eviction: it names candidates, and removes the keys that its leader has chosen.
/// See docs/decisions/0038-eviction.md.
///
///     opcode::eviction   'c' time, policy, share           a query for candidates
///     opcode::eviction   'u' time, { u64 read_sample }     a query that counts a follower's reads
///     opcode::evict      budget, { database, key hash, state hash }
///
/// Each is one argument of app/kv/command.hpp. Numbers without a type are varints.
#pragma once

#include "app/kv/databases.hpp"
#include "messages/memory_account.hpp"

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::commands {

struct eviction_candidate {
  unsigned database = 0;
  std::uint64_t key_hash = 0;
  std::uint64_t state_hash = 0; ///< A key that has changed since is spared.
  std::uint64_t bytes = 0;
  std::uint64_t score = 0; ///< The highest goes first. The scores of all stores are comparable.
};

struct eviction_sample {
  std::uint64_t live_bytes = 0; ///< Of the whole store.
  std::vector<eviction_candidate> candidates = {};
};

/// The share of a store's evictable keys that stands for all of them.
inline constexpr std::uint64_t whole_share = std::uint64_t{1} << 20;
/// An `evict` entry names no more keys.
inline constexpr std::size_t most_victims_of_entry = 1024;

// -- at the node -----------------------------------------------------------------------------------------------------

/// Returns how many keys the policy looks at for each one that it evicts.
[[nodiscard]] std::uint64_t samples_per_victim(kv::eviction_policy policy);
/// Returns the query that looks at `share` of the evictable keys. `time` is the node's, in milliseconds since 1970.
[[nodiscard]] std::string candidates_query(kv::eviction_policy policy, std::uint64_t share, std::int64_t time);
/// Reads the answer to that query. Returns nothing if it is an error.
[[nodiscard]] std::optional<eviction_sample> read_eviction_sample(std::string_view answer);
[[nodiscard]] std::string reads_query(std::span<const kv::read_sample> reads, std::int64_t time);
/// Returns the entry that removes `victims` in turn, until the group has `budget` bytes. It replies the new budget.
[[nodiscard]] std::string evict_entry(std::int64_t budget, std::span<const eviction_candidate> victims);

// -- at the store ----------------------------------------------------------------------------------------------------

/// Answers `opcode::eviction`. Each sample begins where the last one has ended, so all keys take turns.
class eviction_sampler {
public:
  /// Returns false if the argument is malformed.
  [[nodiscard]] bool answer(kv::databases& all, std::string_view argument, std::string& out);

private:
  struct sampled_key {
    const kv::record* record = nullptr;
    std::uint64_t hash = 0;
    std::uint64_t score = 0;
    unsigned database = 0;
  };

  void sample(const kv::databases& all, unsigned database, kv::eviction_policy policy, std::uint64_t count,
              std::vector<sampled_key>& found);

  std::array<std::uint64_t, kv::databases::count> next_hash_{};
  std::uint64_t samples_ = 0; ///< Seeds what is random.
};

/// Executes the argument of an `opcode::evict`. Returns false, and changes nothing, if it is malformed.
/// `budget` is the group's at this moment.
[[nodiscard]] bool apply_evict_entry(kv::databases& all, const memory_limits& limits, std::int64_t budget,
                                     std::string_view argument, std::string& out);

/// Returns whether a group without budget accepts a write to this store, because eviction will make up for it.
[[nodiscard]] bool can_make_room(const kv::databases& all, const memory_account& account, bool is_shard);

/// Evicts about `bytes` for the present entry, which has found no budget. All replicas choose the same keys, so this
/// cannot go by use. With `spares_written` it skips the keys that the entry has written.
void evict_for_entry(kv::databases& all, const memory_limits& limits, std::uint64_t bytes, bool spares_written);

} // namespace troupe::commands
