/// \file
/// The number of this release. The top CMakeLists.txt reads it from here for the packages.
#pragma once

#include <string_view>

namespace troupe {

inline constexpr std::string_view release_version = "0.4.0";

} // namespace troupe
