/// \file
/// How the commands of sorted sets reply with members.
#pragma once

#include "app/commands/call.hpp"
#include "app/kv/values.hpp"

#include <cstdint>

namespace troupe::commands {

/// Says how many members follow, each written by `reply_member`. With scores RESP3 has pairs, RESP2 twice as many
/// replies.
inline void begin_members(call& c, std::uint64_t count, bool with_scores) {
  c.reply.array(with_scores && !c.reply.resp3() ? 2 * count : count);
}

inline void reply_member(call& c, const kv::sorted_set_value::entry& each, bool with_scores) {
  if (with_scores && c.reply.resp3())
    c.reply.array(2);
  c.reply.bulk(each.member);
  if (with_scores)
    c.reply.real(each.score);
}

} // namespace troupe::commands
