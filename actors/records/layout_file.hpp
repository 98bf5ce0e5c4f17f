/// \file
/// The files `layout` and `message-layout` of a data directory, and those for shards. They show a changed state also
/// where no snapshot does, and a changed message.
#pragma once

#include "persistence/file_system.hpp"
#include "troupe/state_machine.hpp"

#include <string>

namespace troupe {

/// Returns what `write_record` has written. That is empty if the file is missing or damaged.
[[nodiscard]] std::string read_record(file_system& files, const std::string& path);
/// Replaces the file durably by `bytes` and their checksum. On a full disk it stays as it is.
void write_record(file_system& files, const std::string& path, const std::string& bytes);

/// Throws `std::runtime_error` if the machine has changed a recorded layout of the versions up to `used`.
/// Otherwise records the layouts of the versions up to `highest`. A missing or damaged file, or a full disk, stops
/// nothing.
void check_and_record_layouts(file_system& files, const std::string& path, const state_machine& machine,
                              program_version used, program_version highest);

/// Throws `std::runtime_error` if a version up to `used` has more fields than recorded, and the types do not prove that
/// they are appended. Writes nothing.
void check_new_fields(file_system& files, const std::string& path, const state_machine& machine, program_version used);

/// Throws `std::runtime_error` if a replicated actor has changed the recorded layout of a tag that the versions up to
/// `used` store. Writes nothing.
void check_message_layouts(file_system& files, const std::string& path, const state_machine& machine,
                           program_version used);

/// Records a replicated actor's tags. A dropped tag keeps its record, because the log may still hold it.
void record_message_layouts(file_system& files, const std::string& path, const state_machine& machine);

} // namespace troupe
