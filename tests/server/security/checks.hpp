/// \file
/// What the tests of this folder share.
#pragma once

#include <doctest/doctest.h>

#include <string>
#include <string_view>

namespace troupe::testing {

[[nodiscard]] inline bool contains(std::string_view text, std::string_view part) {
  return text.find(part) != std::string_view::npos;
}

inline void check_says(const std::string& text, const std::string& part) {
  CHECK_MESSAGE(contains(text, part), "does not say: ", part, "\nbut: ", text);
}

} // namespace troupe::testing
