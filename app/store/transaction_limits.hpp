/// \file
/// Decides whether a transaction keeps within the limits, before it changes anything. All replicas decide alike.
/// See docs/decisions/0045-whole-transactions.md.
#pragma once

#include "app/commands/growth.hpp"
#include "app/commands/trial.hpp"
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

/// How `why_discarded` tries a transaction, if the estimates leave doubt.
struct trial_plan {
  trial_bounds bounds = {};
  bool is_whole = true;      ///< See `runs_whole`.
  bool checks_limits = true; ///< Otherwise only its memory is in doubt.
  bool runs_reads = true;
  bool drops_keys = false; ///< Each key goes after its last use. That frees its copy, but falsifies the live bytes.
};

struct trial_result {
  trial_outcome memory = {};
  std::string error = {}; ///< For the first limit that a command has passed.
  std::uint64_t reply_bytes = 0;
};

/// Runs the commands on a fork of `all`.
[[nodiscard]] trial_result try_transaction(kv::databases& all, std::span<const transaction_step> steps,
                                           const trial_plan& plan);

/// Returns true only if a trial would pass no limit. It runs the reads that no earlier command affects on the store
/// itself, and estimates the other commands. So `SETBIT a 1 1; HGET b f` copies nothing, however large `b` is.
[[nodiscard]] bool measured_within_limits(kv::databases& all, std::span<const transaction_step> steps,
                                          trial_bounds bounds);

/// Adds up the replies of a transaction that runs on a fork.
class reply_meter {
public:
  /// Counts `bytes` for a command that has ended with `reply`. Returns the error if a limit is passed; else nothing.
  [[nodiscard]] std::string add(const command& row, kv::passed_limit passed, std::string_view reply,
                                std::uint64_t bytes);
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

private:
  std::uint64_t bytes_ = 0;
  std::uint64_t longest_bytes_ = 0;
  const command* longest_ = nullptr; ///< The error names this command.
};

} // namespace troupe::commands
