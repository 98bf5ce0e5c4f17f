/// \file
/// The files `layout` and `shard-layout` of a data directory. They show a changed state also where no snapshot does.
#pragma once

#include "persistence/file_system.hpp"
#include "troupe/state_machine.hpp"

#include <string>

namespace troupe {

/// Throws `std::runtime_error` if the machine has changed a recorded layout of the versions up to `used`.
/// Otherwise records the layouts of the versions up to `highest`. A missing or damaged file, or a full disk, stops
/// nothing.
void check_and_record_layouts(file_system& files, const std::string& path, const state_machine& machine,
                              program_version used, program_version highest);

} // namespace troupe
