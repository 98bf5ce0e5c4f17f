/// \file
/// The commands with which `troupe restore` writes what no command of Redis can. Their rows are in dump.cpp.
#pragma once

#include "app/commands/call.hpp"

#include <cstddef>

namespace troupe::commands {

/// The largest payload that `merge_pieces` joins. It holds a field and a value of `kv::max_answer_bytes` each.
inline constexpr std::size_t most_merged_bytes = std::size_t{128} << 20;

/// TROUPE MERGE key payload: adds the elements of a DUMP payload to the key, which is created if it is missing.
/// A string replaces the key's string. The deadline stays. An empty collection changes nothing.
void merge_payload(call& c);

/// TROUPE MERGE-FROM key list: the same for a payload that is too large for one command. The items of `list` are its
/// pieces. Deletes `list`, unless the command is refused.
void merge_pieces(call& c);

} // namespace troupe::commands
