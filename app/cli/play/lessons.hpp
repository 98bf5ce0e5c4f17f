/// \file
/// The lessons that the page offers.
#pragma once

#include "stage/scenario/scenario.hpp"

#include <nlohmann/json.hpp>

namespace troupe::playing {

/// See `lesson_files`.
struct lesson {
  std::string name; ///< Unique, and part of the lesson's address.
  scenario story;
  std::string_view code = {};
  std::string_view recording = {};

  /// Returns whether this build can run the lesson's bug.
  [[nodiscard]] bool has_live_bug() const;
};

/// Returns the scenario at `own_path`, unless that is empty, and the built-in lessons. Throws `std::invalid_argument`.
[[nodiscard]] std::vector<lesson> read_lessons(const std::string& own_path);

/// Returns what the page needs for its menu.
[[nodiscard]] nlohmann::json describe_lessons(const std::vector<lesson>& lessons);

} // namespace troupe::playing
