/// \file
/// The files of stage/lessons.
#pragma once

#include <string_view>
#include <vector>

namespace troupe::playing {

/// `code` and `recording` are empty unless the lesson has a bug. script/record-lessons writes them.
struct lesson_files {
  std::string_view name;
  std::string_view text;
  std::string_view code;      ///< A source file's path, and its lines around the bug.
  std::string_view recording; ///< The run with the bug, as JSON.
};

/// Returns them in the order of the menu.
[[nodiscard]] std::vector<lesson_files> built_in_lessons();

} // namespace troupe::playing
