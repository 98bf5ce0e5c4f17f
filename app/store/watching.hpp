/// \file
/// The entries that begin and end watches, from feature level 3 on. Both have two arguments of kv/command.hpp:
///
///     opcode::watch | 'b', u8 database, u64 most rows | { u64 hash } per key
///     opcode::watch | 'e'                             | { u8 database, u64 hash, u64 index } per key
///
/// A transaction ends its own watches. Below the level, WATCH is a query without arguments.
#pragma once

#include "app/kv/command.hpp"
#include "app/kv/databases.hpp"
#include "app/store/transaction.hpp"
#include "troupe/types.hpp"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace troupe::commands {

/// The limits of that table. The entry carries one of them, so that all replicas and forks use the same.
inline constexpr std::size_t most_watched_keys = 200'000;
inline constexpr std::size_t most_watched_keys_of_shard = 10'000;

/// Returns an upper bound of what `append_watch` writes for so many keys.
[[nodiscard]] constexpr std::size_t watch_entry_bytes(std::size_t keys) {
  return 32 + 8 * keys;
}

/// Appends the entry that registers `keys`, with its opcode.
void append_watch(std::string& out, std::uint8_t database, std::span<const std::string_view> keys,
                  std::uint64_t most_rows);

/// Returns the entry that ends these watches; empty if none of them is registered.
[[nodiscard]] std::string unwatch_entry(std::span<const watched_key> watched);

/// Executes the arguments of either entry. Returns false, and changes nothing, if they are malformed.
[[nodiscard]] bool change_watches(kv::databases& all, kv::command_reader arguments);

} // namespace troupe::commands
