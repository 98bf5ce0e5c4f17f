/// \file
/// The scenarios of stage/lessons.
#pragma once

#include <string_view>
#include <vector>

namespace troupe::playing {

struct lesson {
  std::string_view name;
  std::string_view text;
};

[[nodiscard]] std::vector<lesson> built_in_lessons();

} // namespace troupe::playing
