/// \file
/// Decides whether a transaction keeps within the limits, before it changes anything. All replicas decide alike.
/// See docs/decisions/0045-whole-transactions.md.
#pragma once

#include "app/commands/growth.hpp"
#include "app/kv/databases.hpp"
#include "app/store/execute.hpp"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace troupe::commands {

/// A decoded `queued_command`.
struct transaction_step {
  const command* row = nullptr; ///< Null: the node executes the command.
  std::string_view head;        ///< The encoded `call_header`; or else the reply that keeps the command's place.
  command_words arguments = {};

  [[nodiscard]] call_header header() const { return *header_of(head); }
};

/// Returns whether a limit must abort the whole transaction, and not fail one command.
[[nodiscard]] bool runs_whole(std::span<const transaction_step> steps, feature_level level);

/// Returns the error for which the transaction must not run; an empty string if it may. Changes nothing.
/// The leader judges a transaction with scripts while it runs them, so only a full store refuses that here.
[[nodiscard]] std::string why_discarded(kv::databases& all, std::span<const transaction_step> steps);

/// Adds up the replies of a transaction that runs on a fork.
class reply_meter {
public:
  /// Counts `bytes` for a command that has ended with `reply`. Returns the error if a limit is passed; else nothing.
  [[nodiscard]] std::string add(const command& row, kv::passed_limit passed, std::string_view reply,
                                std::uint64_t bytes);

private:
  std::uint64_t bytes_ = 0;
  std::uint64_t longest_bytes_ = 0;
  const command* longest_ = nullptr; ///< The error names this command.
};

} // namespace troupe::commands
