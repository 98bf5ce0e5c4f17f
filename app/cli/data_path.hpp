/// \file
/// Does a path that a user gave name a node's data directory?
#pragma once

#include "persistence/file_system.hpp"

#include <optional>
#include <string>

namespace troupe {

/// Why a path cannot be what was meant, and what may have been; nothing if a node has been at work there. A directory
/// of which parts are missing is one: that is damage, and to be looked at. Throws `io_error` if this user may not look.
[[nodiscard]] std::optional<std::string> why_no_data_directory(file_system& files, const std::string& path);

} // namespace troupe
