/// \file
/// Parts of sorted sets: by rank, by score, or by the members themselves. The commands are described in
/// sorted_sets.cpp.
#pragma once

#include "app/commands/call.hpp"

namespace troupe::commands {

void zcount(call& c);
void zlexcount(call& c);
void zrange(call& c);
void zrangebylex(call& c);
void zrangebyscore(call& c);
void zrangestore(call& c);
void zremrangebylex(call& c);
void zremrangebyrank(call& c);
void zremrangebyscore(call& c);
void zrevrange(call& c);
void zrevrangebylex(call& c);
void zrevrangebyscore(call& c);

} // namespace troupe::commands
