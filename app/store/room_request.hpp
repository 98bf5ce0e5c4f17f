/// \file
/// How a write that is larger than budget and margin has keys evicted before it. See docs/decisions/0038-eviction.md.
///
///     opcode::want_room   bytes, database, { key }      from feature level 3 on
///
/// That is one argument of app/kv/command.hpp. The entry changes no replicated state.
#pragma once

#include "app/kv/databases.hpp"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace troupe::commands {

/// The answers to the entry.
inline constexpr std::string_view budget_is_free = ":1\r\n";
inline constexpr std::string_view budget_is_awaited = ":0\r\n";
inline constexpr std::string_view budget_is_impossible = ":-1\r\n";

/// The largest write that waits for budget at a store. Only the replica's own node learns of it.
struct room_request {
  std::uint64_t group = 0;
  std::int64_t bytes = 0; ///< 0: none waits.
  std::int64_t until = 0; ///< It lapses at this time of the store, in milliseconds, unless it is repeated.
};

/// Returns the entry that asks for `bytes`. The write needs `keys`, so these must fit beside it.
[[nodiscard]] std::string want_room_entry(std::uint64_t bytes, unsigned database,
                                          std::span<const std::string_view> keys);

/// Executes the argument of an `opcode::want_room`. Returns false, and changes nothing, if it is malformed.
[[nodiscard]] bool apply_want_room(kv::databases& all, std::string_view argument, room_request& noted,
                                   std::string& out);

/// Returns the most bytes that eviction can surely free for one write; 0 if it can promise none.
[[nodiscard]] std::uint64_t budget_by_eviction(kv::databases& all);

} // namespace troupe::commands
