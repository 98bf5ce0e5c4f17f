/// \file
/// The parameters of CONFIG SET that are replicated, because they change what entries do.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::kv {

/// The letters of `notify-keyspace-events`. Bit `i` is `event_letters[i]`. Logs and snapshots store the letters.
using event_flags = std::uint16_t;
inline constexpr std::string_view event_letters = "g$lshzxetdnKEm";
namespace event_class {
enum : event_flags {
  generic = 1U << 0,
  string = 1U << 1,
  list = 1U << 2,
  set = 1U << 3,
  hash = 1U << 4,
  sorted_set = 1U << 5,
  expired = 1U << 6,
  evicted = 1U << 7,
  stream = 1U << 8,
  all = (1U << 10) - 1, ///< The letter `A`.
  new_key = 1U << 10,
  by_key = 1U << 11,
  by_event = 1U << 12,
};
} // namespace event_class

/// Returns nothing if a letter is unknown.
[[nodiscard]] std::optional<event_flags> event_flags_of(std::string_view letters);
/// Returns the letters as CONFIG GET shows them.
[[nodiscard]] std::string letters_of(event_flags flags);

/// The values of `maxmemory-policy`. Logs and snapshots store the names.
enum class eviction_policy : std::uint8_t {
  noeviction,
  allkeys_lru,
  allkeys_lfu,
  allkeys_random,
  volatile_lru,
  volatile_lfu,
  volatile_random,
  volatile_ttl,
};
inline constexpr std::array<std::string_view, 8> eviction_policy_names{
    "noeviction",   "allkeys-lru",  "allkeys-lfu",     "allkeys-random",
    "volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl"};

/// Returns nothing if the name is unknown. Ignores case.
[[nodiscard]] std::optional<eviction_policy> eviction_policy_of(std::string_view name);
[[nodiscard]] inline std::string_view name_of(eviction_policy policy) {
  return eviction_policy_names.at(static_cast<std::size_t>(policy));
}
/// Returns whether the policy evicts only keys with a deadline.
[[nodiscard]] constexpr bool is_volatile(eviction_policy policy) {
  return policy >= eviction_policy::volatile_lru;
}
[[nodiscard]] constexpr bool is_lfu(eviction_policy policy) {
  return policy == eviction_policy::allkeys_lfu || policy == eviction_policy::volatile_lfu;
}

struct cluster_settings {
  static constexpr std::string_view events_name = "notify-keyspace-events";
  static constexpr std::string_view block_entries_name = "stream-node-max-entries";
  static constexpr std::string_view policy_name = "maxmemory-policy";

  /// Returns false, and changes nothing, if the name or the value is unknown.
  bool set(std::string_view name, std::string_view value);

  event_flags events = 0;
  std::uint64_t block_entries = 100;          ///< The entries in a block of a stream. 0: only their bytes limit them.
  std::optional<eviction_policy> policy = {}; ///< Nothing: each node goes by its `--max-memory-policy`.
};

} // namespace troupe::kv
