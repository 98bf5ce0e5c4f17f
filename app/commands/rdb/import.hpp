/// \file
/// What `troupe import` and the cluster's side of it agree on.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace troupe::commands {

/// What the commands of one step may scan or copy, as in a transaction.
inline constexpr std::uint64_t most_import_work = std::uint64_t{4} << 30;

/// From feature level 3 on, one command of a step may be `STAGED list`. It stands for a command that exceeds a node's
/// limits. The list's items together are that command's words, each as `kv::append_argument` writes it.
inline constexpr std::string_view staged_mark = "STAGED";
inline constexpr std::size_t most_staged_bytes = std::size_t{128} << 20;
inline constexpr std::size_t most_staged_words = 8'000'000;

/// From feature level 4 on, a COPY that says REPLACE so often also copies the fields of a hash that are due.
/// Unlike a new word, every level accepts it. So the level may rise during an import.
inline constexpr std::size_t replaces_of_whole_copy = 2;

} // namespace troupe::commands
