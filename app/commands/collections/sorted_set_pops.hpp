/// \file
/// Taking the members with the lowest or highest scores: ZPOPMIN, ZPOPMAX, ZMPOP, and the commands that wait for
/// members, BZPOPMIN, BZPOPMAX and BZMPOP.
#pragma once

#include "app/commands/call.hpp"

#include <cstdint>
#include <optional>
#include <string_view>

namespace troupe::commands {

enum class score_end : std::uint8_t { lowest, highest };

/// What a command asks for that takes members from the first of some keys. It shows parts of the command's arguments.
struct sorted_set_pop {
  call::words keys; ///< Where it looks, in this order.
  score_end from = score_end::lowest;
  std::optional<std::int64_t> most; ///< Of ZMPOP and BZMPOP, which reply with several: how many.
  /// Of a command that waits: how many milliseconds at most; 0: for ever.
  std::optional<std::int64_t> timeout;
};

/// Reads the arguments of ZMPOP, BZPOPMIN, BZPOPMAX or BZMPOP, also those kept of a client that waits. Throws
/// `refused`.
[[nodiscard]] sorted_set_pop sorted_set_pop_of(const call& c);

/// Serves the command from the first key that has members, and replies. Returns false if none has: nothing is changed
/// or replied then. Throws `refused` if a key before that is no sorted set.
[[nodiscard]] bool pop_first(call& c, const sorted_set_pop& wanted);

/// The same from one key alone, which has just got members, for a client that waits. A key that is no sorted set counts
/// as empty.
[[nodiscard]] bool pop_from(call& c, const sorted_set_pop& wanted, std::string_view key);

/// The commands, as sorted_sets.cpp describes them. One that waits replies for now as if its time were over.
void zpopmax(call& c);
void zpopmin(call& c);
void pop_first_members(call& c);

} // namespace troupe::commands
