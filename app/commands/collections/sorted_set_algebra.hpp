/// \file
/// What is made of several sorted sets, and of sets, whose members all have the score 1. The commands are described in
/// sorted_sets.cpp.
#pragma once

#include "app/commands/call.hpp"

namespace troupe::commands {

void zdiff(call& c);
void zdiffstore(call& c);
void zinter(call& c);
void zintercard(call& c);
void zinterstore(call& c);
void zunion(call& c);
void zunionstore(call& c);

} // namespace troupe::commands
