/// \file
/// What keys of every type do when one command is carried out after another: the data model in few words, without its
/// code. tests/server/app holds the two against each other.
#pragma once

#include "app/workloads/data_state.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace troupe {

/// A command, word by word, as a client of Redis says it.
using data_command = std::vector<std::string>;

/// What time it is for a command.
struct data_time {
  /// Milliseconds, by the log. Nothing: nobody knows. Then keys with a deadline stay until somebody takes them away,
  /// have the deadline 1, and are said to live 0 more milliseconds.
  std::optional<std::int64_t> now;
  std::int64_t asked_at = 0; ///< Of a query: the same by the node that is asked.
};

struct data_reply {
  std::string bytes;        ///< RESP2.
  bool is_in_doubt = false; ///< It is for the log to say whether a key has expired.
};

/// Carries a command out. It is one that `data_requests.hpp` draws.
[[nodiscard]] data_reply carry_out(data_state& state, const data_command& command, const data_time& time);

/// The keys that a command names.
[[nodiscard]] std::vector<std::string> keys_of(const data_command& command);
/// Whether it changes nothing.
[[nodiscard]] bool is_query(const data_command& command);

/// For people. Long values are cut off.
[[nodiscard]] std::string words_of(const data_command& command);

} // namespace troupe
