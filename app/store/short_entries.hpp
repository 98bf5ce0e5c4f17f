/// \file
/// Short entries: the forms of release 0.1 for its commands on strings, in database 0. They carry no name and no
/// header. Nodes still write them where they can, since they take the least room. kv/command.hpp has their layout.
#pragma once

#include "app/commands/row.hpp"
#include "app/kv/command.hpp"
#include "app/kv/databases.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::commands {

/// What a short entry holds beside the client's arguments.
struct short_entry {
  kv::opcode code = {};
  std::uint8_t set_flags = 0;
  std::int64_t delta = 0; ///< For INCR, DECR, INCRBY and DECRBY.
  /// Not empty: the arguments fit no short entry, and the client gets this error.
  std::string_view error = {};
};

/// Plans the entry of a command that has a short form. The number of `arguments` is checked already.
[[nodiscard]] short_entry plan_short_entry(const command& row, command_words arguments);
void append_short_entry(std::string& out, const short_entry& entry, command_words arguments);

/// Decodes a short entry or query, runs the handler of its command, and appends the reply in RESP2.
/// Returns false, and changes nothing, if the content is malformed or `code` is not a short entry's opcode.
[[nodiscard]] bool execute_short_entry(kv::databases& all, kv::opcode code, kv::command_reader content, bool is_entry,
                                       std::string& out);

} // namespace troupe::commands
