/// \file
/// Ends a fork that would hold too much memory.
#pragma once

namespace troupe {

/// A fork throws it in the middle of a command, and can then only be destroyed. The applier drops such a fork.
struct fork_abandoned {};

} // namespace troupe
