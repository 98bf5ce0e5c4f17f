/// \file
/// When two replies to a command say the same. Most must be equal byte for byte. Where Redis promises no order, or
/// draws by chance, or tells a time, less is asked for; so it is for all in docs/reference/redis-differences.md.
#pragma once

#include "tests/server/redis/oracle.hpp"

#include <string>
#include <vector>

namespace troupe::testing {

/// In lower case.
[[nodiscard]] std::string name_of(const std::vector<std::string>& command);

/// Whether an argument is `word`, which is given in upper case.
[[nodiscard]] bool has_word(const std::vector<std::string>& command, std::string_view word);

/// `redis` is asked how it keeps a key, since only small values have an order. Null if the key has changed since.
[[nodiscard]] bool agree(const std::vector<std::string>& command, const std::string& wanted, const std::string& got,
                         oracle* redis);

/// False if Redis lets something else than its documentation decide: ranges of members with different scores, and what
/// is stored in the order of things that are equal.
[[nodiscard]] bool is_promised(const std::vector<std::string>& command, oracle& redis);

/// Whether it is about a range of members: ZRANGEBYLEX and its kin.
[[nodiscard]] bool is_by_member(const std::vector<std::string>& command);

/// Whether the reply is drawn by chance. What it may be made of is what `source_of` asks for, before the command.
[[nodiscard]] bool is_drawn(const std::vector<std::string>& command);
[[nodiscard]] std::vector<std::string> source_of(const std::vector<std::string>& command);
/// Whether `got` was drawn of `source` as the command asks, and is as much as `wanted`.
[[nodiscard]] bool is_drawn_alike(const std::vector<std::string>& command, const std::string& wanted,
                                  const std::string& got, const std::string& source);

/// Returns whether the oracle is Redis 7.2, and Troupe keeps 7.0's result for this command.
[[nodiscard]] bool stays_as_in_7_0(const std::vector<std::string>& command);

} // namespace troupe::testing
