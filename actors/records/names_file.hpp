/// \file
/// The file `field-names` of a data directory. It shows fields that have changed places, although their types agree.
#pragma once

#include "persistence/file_system.hpp"
#include "troupe/state_machine.hpp"

#include <string>

namespace troupe {

/// Throws `std::runtime_error` if a replicated actor has moved a recorded name, in a state or tag of the versions up to
/// `used`. Writes nothing. A missing or damaged file stops nothing.
void check_field_names(file_system& files, const std::string& path, const state_machine& machine, program_version used);

/// Records a replicated actor's names. A dropped tag keeps its record, because the log may still hold it.
void record_field_names(file_system& files, const std::string& path, const state_machine& machine);

} // namespace troupe
