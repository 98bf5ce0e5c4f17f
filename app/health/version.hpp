/// \file
/// The number of this release. The top CMakeLists.txt reads it from here for the packages.
#pragma once

#include "messages/features.hpp"

#include <string_view>

namespace troupe {

inline constexpr std::string_view release_version = "0.10.0";

/// The version of Redis that a node reports to its clients.
struct redis_version {
  std::string_view text = "7.0.15";
  int number = 0x07000f;
};

/// Never 8, which would promise JSON and search.
constexpr redis_version redis_version_at(unsigned level) {
  return has_feature(level, feature::newer_commands) ? redis_version{"7.2.4", 0x070204} : redis_version{};
}

} // namespace troupe
