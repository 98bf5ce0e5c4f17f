/// \file
/// Clients that run scripts among blocking commands, uploads, transactions and sessions.
#pragma once

#include "troupe/workload.hpp"

#include <memory>

namespace troupe {

/// Each node has a twin of its store. The twin is never forked, and runs each script in place when it is committed.
///
/// I24: a script's entry and the state behind it equal the twin's. I25: no guard fails. I26: a tip changes nothing in
/// its store. I27: an aborted script has no effect.
/// The stage checks that no script is applied twice, and that no read sees a tip.
[[nodiscard]] std::unique_ptr<workload> make_script_workload(unsigned keys);

} // namespace troupe
