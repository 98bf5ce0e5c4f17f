/// \file
/// The errors for requests that would pass a limit of Troupe's own. Each names a smaller request that works.
/// Sessions store some of them, so a change of their words needs a feature level.
#pragma once

#include "app/commands/row.hpp"
#include "app/kv/command.hpp"
#include "app/kv/keyspace.hpp"

#include <cstddef>
#include <string>
#include <string_view>

namespace troupe::commands {

/// Begins the error of a transaction that has had no effect. The error of its cause follows.
inline constexpr std::string_view transaction_discarded = "EXECABORT Transaction discarded because of: ";

/// Ends the error that replaces one reply of a transaction which has run.
inline constexpr std::string_view writes_have_run = "; the transaction's writes have run, so do not repeat it";

/// Returns the error for a request that has had no effect, because its command `row` would pass a limit.
/// `reply` is that command's own error reply, which `passed_limit::reply_size` does not need.
[[nodiscard]] std::string limit_error(kv::passed_limit passed, const command& row, std::string_view reply = {},
                                      std::size_t most_reply_bytes = kv::max_answer_bytes);

} // namespace troupe::commands
