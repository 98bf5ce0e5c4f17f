/// \file
/// Values of settings as people meant them, whatever the way from there has left on them.
#pragma once

#include "app/cli/options/sources.hpp"

namespace troupe {

enum class value_kind {
  words, ///< Whatever is no path.
  path,
};

struct meant_value {
  std::string text;
  problem wrong; ///< Why nobody can tell what is meant.
  problem doubt; ///< What the user should know, though the value is taken.
};

/// Every value passes through here, from the command line, the environment and files alike.
///
/// Takes off what env files, Windows and copied text leave around a value: blanks, line ends, a byte-order mark, and
/// quotes around all of it. In `words` the same goes for each part between commas. In a path, `~` and `~user` become
/// home directories, as in a shell. A path that is still for a shell to work on, or for another system, is refused.
///
/// A path that names something as it is written stays so: an earlier start may have made a directory of that name, and
/// its data must be found again. If both readings name something with content, none is chosen.
[[nodiscard]] meant_value as_meant(value_kind kind, const std::string& written, const surroundings& world);

} // namespace troupe
