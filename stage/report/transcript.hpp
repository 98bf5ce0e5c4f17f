/// \file
/// What is said in a story, in words.
#pragma once

#include "messages/message_words.hpp"

#include <string>

namespace troupe {

/// Anybody's words, as an event of a story may have them: not too long, without a line break.
[[nodiscard]] std::string one_line(std::string words);

} // namespace troupe
