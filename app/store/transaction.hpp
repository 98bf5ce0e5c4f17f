/// \file
/// A transaction as the content of one entry: all of its commands are carried out at once and at one time, or none.
#pragma once

#include "app/kv/databases.hpp"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace troupe::commands {

/// A command in a transaction: for the state machine, as `append_call` writes it; or one that the node has answered
/// already, whose reply keeps its place.
struct queued_command {
  bool is_answered = false;
  std::string content;
};

/// A key that must not have changed behind an entry.
struct watched_key {
  std::uint8_t database = 0;
  std::uint64_t index = 0;
  std::string key;
};

/// Appends the content that goes behind the code.
void append_transaction(std::string& out, bool resp3, std::span<const watched_key> watched,
                        std::span<const queued_command> commands);

/// Carries out what `append_transaction` wrote, and appends one reply: an array of replies, or a null array if a
/// watched key has changed. False, and nothing done, if it makes no sense.
[[nodiscard]] bool execute_transaction(kv::databases& all, std::string_view content, std::string& out);

} // namespace troupe::commands
