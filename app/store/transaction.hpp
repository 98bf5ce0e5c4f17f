/// \file
/// A transaction as the content of one entry. All its commands are executed together at one log time, or none is.
#pragma once

#include "app/kv/databases.hpp"
#include "app/store/execute.hpp"

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::commands {

/// A command in a transaction. `content` is a call as `append_call` writes it. If the node has executed the command
/// already, `content` is the reply, which keeps its place.
struct queued_command {
  bool is_answered = false;
  std::string content;
};

/// A key that must not have changed after the entry `index`.
struct watched_key {
  std::uint8_t database = 0;
  std::uint64_t index = 0;
  std::string key;
  bool is_registered = false; ///< That entry has added a watcher to the `kv::watch_table`.
};

/// Appends the content that follows the opcode.
void append_transaction(std::string& out, bool resp3, std::span<const watched_key> watched,
                        std::span<const queued_command> commands);

/// The decoded output of `append_transaction`.
struct read_transaction {
  bool resp3 = false;
  bool has_watched_keys = false;
  bool has_answers = false; ///< The node executes some of the commands.
  std::vector<read_call> calls = {};
};
/// Returns nothing if `content` is malformed. Throws `unknown_entry`.
[[nodiscard]] std::optional<read_transaction> transaction_of(std::string_view content);

/// Executes what `append_transaction` wrote. Appends an array of replies, or a null array if a watched key has changed.
/// A transaction that would pass a limit gets EXECABORT: see transaction_limits.hpp.
/// In each case its watches end. Returns false, and changes nothing, if `content` is malformed.
[[nodiscard]] bool execute_transaction(kv::databases& all, std::string_view content, std::string& out);

/// Returns the content of a transaction that only ends the watches of this one.
[[nodiscard]] std::string without_commands(std::string_view content);

} // namespace troupe::commands
