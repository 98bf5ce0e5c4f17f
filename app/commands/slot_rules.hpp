/// \file
/// Where a command runs in a sharded cluster. Connections and scripts follow the same rules.
#pragma once

#include "app/commands/row.hpp"
#include "app/protocol/slots.hpp"

namespace troupe::commands {

inline constexpr std::string_view cross_slot = "CROSSSLOT Keys in request don't hash to the same slot";

struct command_place {
  enum kind : std::uint8_t {
    anywhere, ///< It needs neither keys nor group 0's own state.
    one_slot,
    all_shards, ///< It visits one shard after the other.
    root,       ///< It needs what only group 0 has.
    refused,
  };
  kind what = anywhere;
  slot_number slot = 0;
  std::string_view error = {}; ///< Of a refusal.
};

/// `row` must take `arguments`.
[[nodiscard]] command_place place_of(const command& row, command_words arguments);

} // namespace troupe::commands
