/// \file
/// Submits the commands that the store executes.
#pragma once

#include "app/connection/connection_call.hpp"

namespace troupe::resp {

/// Submits a command whose row has a store handler: as a short entry, a call, a blocking command or an upload.
[[nodiscard]] dispatch_result submit_to_store(connection_call& c);

} // namespace troupe::resp
