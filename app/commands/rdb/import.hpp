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

/// With this option, COPY also copies the fields of a hash that are due. Only an import has it, from feature level 4
/// on.
inline constexpr std::string_view with_due_fields = "withduefields";

} // namespace troupe::commands
