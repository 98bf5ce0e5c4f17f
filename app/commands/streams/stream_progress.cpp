#include "app/commands/streams/stream_progress.hpp"

namespace troupe::commands {

// The count goes on as long as no entry behind was deleted; else it is found anew, if it can be.
std::optional<std::int64_t> entries_read_with(const call& c, const kv::stream_value& stream,
                                              const kv::stream_value::group& group, kv::stream_id id) {
  const bool has_gap = c.has_level(feature::redis_7_2) ? group.last < stream.at(0).id || stream.has_gap_from(group.last)
                                                       : stream.has_gap_from(id);
  if (!group.read || has_gap)
    return stream.added_up_to(id);
  return static_cast<std::int64_t>(static_cast<std::uint64_t>(*group.read) + 1);
}

std::optional<std::int64_t> lag_of(const call& c, const kv::stream_value& stream,
                                   const kv::stream_value::group& group) {
  if (stream.added == 0)
    return 0;
  if (c.has_level(feature::redis_7_2)
      && (stream.size() == 0 || (group.last < stream.at(0).id && !stream.has_gap_from(group.last))))
    return static_cast<std::int64_t>(stream.size());
  const auto read = group.read && !stream.has_gap_from(group.last) ? group.read : stream.added_up_to(group.last);
  if (!read)
    return std::nullopt;
  return static_cast<std::int64_t>(stream.added - static_cast<std::uint64_t>(*read));
}

} // namespace troupe::commands
