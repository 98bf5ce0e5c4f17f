/// \file
/// `troupe play --export`.
#pragma once

#include "app/cli/play/lessons.hpp"

#include <filesystem>

namespace troupe::playing {

/// Plays all lessons both ways, and writes a page with these runs. Returns the page's path.
/// Throws if a run fails or the page cannot be written. It never replaces a file.
[[nodiscard]] std::filesystem::path export_lessons(std::vector<lesson> lessons, const std::filesystem::path& directory);

} // namespace troupe::playing
