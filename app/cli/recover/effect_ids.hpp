/// \file
/// Decides whether a recovered cluster needs a new floor for the ids of its effects.
#pragma once

#include "app/cli/recover/disk_copy.hpp"
#include "persistence/file_system.hpp"

namespace troupe {

/// Returns whether the program of `copy` may emit effects. The server and durable peers emit none.
/// `copy.last` must be set. Changes nothing. Throws `io_error` and `storage_error`.
[[nodiscard]] bool may_emit_effects(file_system& files, const disk_copy& copy);

} // namespace troupe
