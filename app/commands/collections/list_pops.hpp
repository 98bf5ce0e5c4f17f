/// \file
/// Taking elements from the first of some lists that has any: LMOVE, RPOPLPUSH, LMPOP and the commands that wait for
/// elements, BLPOP, BRPOP, BLMOVE, BRPOPLPUSH and BLMPOP.
#pragma once

#include "app/commands/call.hpp"

#include <cstdint>
#include <optional>
#include <string_view>

namespace troupe::commands {

enum class list_end : std::uint8_t { left, right };

/// What such a command asks for. It shows parts of the command's arguments.
struct list_pop {
  struct target {
    std::string_view key;
    list_end end;
  };

  call::words keys; ///< Where it looks, in this order.
  list_end from = list_end::left;
  std::optional<target> to;         ///< Where the element goes. Without one it is only taken.
  std::optional<std::int64_t> most; ///< Of LMPOP and BLMPOP, which reply with several: how many.
  /// Of a command that waits: how many milliseconds at most; 0: for ever.
  std::optional<std::int64_t> timeout;
};

/// Reads the arguments of any of these commands, also those kept of a client that waits. Throws `refused`.
[[nodiscard]] list_pop list_pop_of(const call& c);

/// Serves the command from the first key that has elements, and replies. Returns false if none has: nothing is changed
/// or replied then. Throws `refused` if a key before that, or the target, is no list.
[[nodiscard]] bool pop_first(call& c, const list_pop& wanted);

/// The same from one key alone, which has just got elements, for a client that waits. A key that is no list counts as
/// empty; a target that is none still throws `refused`, and that is the client's reply.
[[nodiscard]] bool pop_from(call& c, const list_pop& wanted, std::string_view key);

/// Replies that there was nothing, for a command that does not wait, or must not since it is part of a transaction.
/// When a timeout is over the reply is a null array for all of them.
void reply_none(call& c, const list_pop& wanted);

/// Replies with up to `most` elements from an end of a list that has that many, one after the other without a header,
/// and removes them.
void pop_elements(call& c, std::string_view key, list_end end, std::uint64_t count);

} // namespace troupe::commands
