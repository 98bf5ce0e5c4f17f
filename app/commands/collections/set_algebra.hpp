/// \file
/// What is made of several sets. The commands are described in sets.cpp.
#pragma once

#include "app/commands/call.hpp"
#include "app/kv/values.hpp"

namespace troupe::commands {

void sdiff(call& c);
void sdiffstore(call& c);
void sinter(call& c);
void sintercard(call& c);
void sinterstore(call& c);
void sunion(call& c);
void sunionstore(call& c);

/// Replies with all members.
void reply_members(call& c, const kv::set_value& set);

} // namespace troupe::commands
