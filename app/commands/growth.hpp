/// \file
/// Decides whether commands fit into the budget of their entry, before they change anything.
#pragma once

#include "app/commands/row.hpp"
#include "app/kv/databases.hpp"
#include "messages/memory_account.hpp"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace troupe::commands {

/// No empty value takes more, beside its key.
inline constexpr std::uint64_t most_bytes_of_new_key = 256;

/// A transaction's or script's copies may pass its budget by so much.
inline constexpr std::uint64_t spare_copied_bytes = std::uint64_t{4} << 20;

/// Returns the scratch memory for a command of a group with this account. See `call::require_scratch`.
/// It may exceed a small `maxmemory`, since the margin follows what the system can spare.
[[nodiscard]] std::uint64_t most_scratch_bytes(const memory_account& account);

/// Returns whether the present entry may add `bytes` to the live bytes. If not, it sets `apply_context::lacks_room`
/// and `is_refused`.
[[nodiscard]] bool has_room_for(kv::databases& all, std::uint64_t bytes);

/// Returns the error for a write of `bytes` that does not fit.
[[nodiscard]] std::string cannot_fit(kv::databases& all, std::uint64_t bytes);
/// Returns the error for a command that needs at least `bytes` of scratch memory, and may have `most_bytes`.
[[nodiscard]] std::string lacks_scratch(std::uint64_t bytes, std::uint64_t most_bytes);
/// Returns the room that a cache must free after one of these two errors; 0 for any other reply.
[[nodiscard]] std::uint64_t bytes_needed_by(std::string_view reply);

/// Returns the bytes that a write must have budget for before it begins; 0 if the margin covers it.
/// A handler whose effect can be far larger than its arguments calls `call::require_memory`, too.
[[nodiscard]] std::uint64_t budget_to_begin(const command& row, command_words arguments, feature_level level);

/// A command whose arguments its row accepts.
struct planned_command {
  const command* row = nullptr;
  unsigned database = 0;
  command_words arguments;
};

/// Returns whether a write could add more than `bytes`, judged by its arguments alone.
[[nodiscard]] bool may_add_more(const planned_command& write, std::uint64_t bytes);

/// What the arguments of writes and the sizes of their keys tell of their memory. All replicas agree on it.
struct growth_estimate {
  enum verdict_kind : std::uint8_t {
    fits,     ///< Deletions always do.
    in_doubt, ///< Only a trial tells.
    too_large ///< A view or a fork would need too large copies of their strings.
  } verdict = fits;
  std::uint64_t most_copied_bytes = kv::apply_context::no_bound; ///< What a trial of them may copy.
};

[[nodiscard]] growth_estimate estimate_growth(kv::databases& all, std::span<const planned_command> writes);

} // namespace troupe::commands
