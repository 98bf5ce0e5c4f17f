/// \file
/// What `troupe recover` prints.
#pragma once

#include "app/cli/recover/examination.hpp"
#include "app/cli/recover/judgement.hpp"

#include <string>
#include <vector>

namespace troupe {

/// For people: a table with a row for each directory, and what was found.
[[nodiscard]] std::string recovery_text(const std::vector<examined_directory>& all, const judgement& result);

/// For programs: the same in one line of JSON.
[[nodiscard]] std::string recovery_json(const std::vector<examined_directory>& all, const judgement& result);

} // namespace troupe
