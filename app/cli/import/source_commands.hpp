/// \file
/// Rewrites the commands that a source propagates, so that a cluster accepts them. No sockets.
#pragma once

#include "app/cli/import/import_step.hpp"
#include "app/cli/import/source_master.hpp"

#include <string_view>

namespace troupe::importing {

/// Rewrites what only a replica, or only a newer Redis, would accept. Makes a FUNCTION command harmless to repeat.
/// Returns a stream option that Troupe lacks, and would take for an id; otherwise an empty text.
[[nodiscard]] std::string adapt_to_troupe(backup::words& command, const import_limits& limits,
                                          const source_master& from);

/// Returns an estimate of what the command spends at most. `name` is in lower case.
[[nodiscard]] std::uint64_t estimated_work(std::string_view name, const backup::words& command);

/// Calls `send` with all commands that make the present key of `from`. They may be begun again at any point.
/// A large key gets its name last. If the import is aborted before, its parts expire.
backup::key_commands::outcome make_imported_key(backup::key_commands& maker, backup::rdb_reader& from,
                                                const backup::rdb_key& key, const backup::key_commands::sender& send);

/// Returns whether such a command belongs into the step of the one before. An abort between them would leave a
/// scratch key that never expires.
[[nodiscard]] inline bool is_tied_to_previous(const backup::words& command) {
  return command[0] == "EXPIRE" || command[0] == "RENAME";
}

/// Returns commands that make the key of a RESTORE as that of an RDB file. They may be begun again at any point.
/// Throws `backup::unreadable` if no node can hold the value.
[[nodiscard]] std::vector<backup::words> restore_in_parts(const backup::words& restore, const import_limits& limits,
                                                          std::uint64_t seed);

/// Returns commands that put `command` into the list `scratch`, in pieces. They may be begun again at any point.
[[nodiscard]] std::vector<backup::words> staging_commands(const backup::words& command, const std::string& scratch,
                                                          const import_limits& limits);

} // namespace troupe::importing
