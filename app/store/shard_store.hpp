/// \file
/// The state machine of one of the server's shards: a `store` that shares its node with many others.
#pragma once

#include "app/store/store.hpp"
#include "troupe/shards.hpp"

namespace troupe::kv {

/// What all shards of a node share. All of it may be left out.
struct shard_listeners {
  std::function<void(const commands::replica_events&)> notify = {};
  /// Returns an engine that only the calling thread uses. Several groups may evaluate at a time.
  std::function<commands::script_engine&()> scripts = {};
  memory_gauge memory_before = {}; ///< See `store_listeners`.
  std::shared_ptr<const promised_level> promised = {};
  void (*return_free_pages)() = nullptr;
};

[[nodiscard]] std::shared_ptr<shard_factory> make_shard_factory(shard_listeners listeners);

/// `shard` must be one of that factory's.
[[nodiscard]] store& store_of(state_machine& shard);

/// Precedes a slow read that goes through a shard's log: see `shard_factory::is_repeatable`. No opcode has this value.
inline constexpr char code_of_repeatable = 29;

/// A shard has no subscribers. So the answer to a transaction or script begins with the messages that it has published.
/// This precedes each of them. No reply begins with it.
inline constexpr char message_mark = '^';

/// Removes the messages from `answer`, and returns the entries that publish them in group 0.
[[nodiscard]] std::vector<std::string_view> take_messages(std::string_view& answer);

} // namespace troupe::kv
