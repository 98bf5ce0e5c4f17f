/// \file
/// What XREAD and XREADGROUP ask for, and what there is of it: at once, or when somebody has waited for it.
#pragma once

#include "app/commands/call.hpp"
#include "app/kv/stream.hpp"

#include <cstdint>
#include <limits>
#include <optional>
#include <string_view>
#include <vector>

namespace troupe::commands {

/// Texts are parts of the command's arguments.
struct stream_read {
  struct source {
    std::string_view key;
    kv::stream_id after; ///< What is asked for stands behind it. `$` became the last id there was.
    /// Of a group, `>`: what was delivered to none of its consumers. Else it is what this one was given before, which
    /// is never waited for.
    bool is_new = false;
  };
  std::vector<source> sources;
  std::uint64_t count = std::numeric_limits<std::uint64_t>::max(); ///< Entries of each stream.
  std::optional<std::int64_t> wait;                                ///< BLOCK: milliseconds, 0 for ever.
  bool has_group = false;                                          ///< XREADGROUP
  std::string_view group;
  std::string_view consumer;
  bool acknowledges = false; ///< NOACK
};

/// Reads the arguments of either command. Throws `refused` if it cannot be carried out.
/// If its client `is_blocked` already, the timeout's range is not checked again.
[[nodiscard]] stream_read stream_read_of(const call& c, bool is_blocked);

/// Appends the reply, and notes what the consumer is given. Returns false if there is nothing to give.
/// Throws `refused` if a key has come to stand for something else, or a group is gone.
/// Below `feature::redis_7_2`, a consumer counts as seen only where it gets a reply.
/// A client that `has_waited` is then also served by an entry that was deleted at once.
[[nodiscard]] bool collect(call& c, const stream_read& wanted, bool has_waited = false);

} // namespace troupe::commands
