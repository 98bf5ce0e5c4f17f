/// \file
/// Submits a write with a large argument. The command stays in the parser until that is in the log, piece by piece.
#pragma once

#include "app/connection/connection_call.hpp"

namespace troupe::resp {

/// Returns whether the command's longest argument is to go in pieces.
[[nodiscard]] bool needs_upload(const connection_call& c);

/// Submits the next piece, or the command once all pieces are in the log.
[[nodiscard]] dispatch_result submit_upload(const connection_call& c);

/// Has the replicas drop the pieces of an upload that will get no command. Does nothing if there is none.
void abandon_upload(connection_state& connection);

} // namespace troupe::resp
