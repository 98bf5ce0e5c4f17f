/// \file
/// Gives a new disk the data of another one.
#pragma once

#include "app/cli/recover/disk_copy.hpp"
#include "persistence/disk_identity.hpp"
#include "persistence/file_system.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace troupe {

/// Writes a log for `owner` into the data directory `into`, which has none: the newest good snapshot of `from`, and the
/// entries behind it up to `from.last`. Nobody has voted in it. Durable when this returns. There is no identity yet, so
/// no node starts there. `from` is read through `from_files`. Throws `io_error` and `storage_error`; what is written
/// then remains. With `id_floor_at`, the `id_floor_entry` of that wall-clock time follows the entries.
void copy_data(file_system& from_files, const disk_copy& from, file_system& files, const std::string& into,
               const disk_identity& owner, std::optional<std::int64_t> id_floor_at);

} // namespace troupe
