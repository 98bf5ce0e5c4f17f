/// \file
/// The first line of a script or library: `#!lua` and its options.
#pragma once

#include "app/kv/script_catalog.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace troupe::scripts {

/// Returns the flags of a script; nothing if it has no shebang. Throws `commands::refused`.
[[nodiscard]] std::optional<kv::script_flags> flags_of_script(std::string_view source);

/// Returns the name of a library. Throws `commands::refused`.
[[nodiscard]] std::string name_of_library(std::string_view code);

} // namespace troupe::scripts
