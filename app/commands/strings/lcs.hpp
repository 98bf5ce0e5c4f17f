/// \file
/// LCS, a command on strings with a file of its own.
#pragma once

namespace troupe::commands {

class call;

void lcs(call& c);

} // namespace troupe::commands
