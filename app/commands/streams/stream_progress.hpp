/// \file
/// How far a consumer group has read: its `entries-read` and its `lag`. Either may be unknown.
/// Redis 7.0 miscounts both behind trimmed and deleted entries, and so does Troupe below `redis_7_2_level`.
#pragma once

#include "app/commands/call.hpp"
#include "app/kv/stream.hpp"

#include <cstdint>
#include <optional>

namespace troupe::commands {

/// Returns the group's `entries-read` once it has also read its next entry, `id`.
[[nodiscard]] std::optional<std::int64_t> entries_read_with(const call& c, const kv::stream_value& stream,
                                                            const kv::stream_value::group& group, kv::stream_id id);

/// Returns how many entries the group has yet to read.
[[nodiscard]] std::optional<std::int64_t> lag_of(const call& c, const kv::stream_value& stream,
                                                 const kv::stream_value::group& group);

} // namespace troupe::commands
