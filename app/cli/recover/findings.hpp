/// \file
/// What was found on disks and copies of them, in plain sentences: what each thing means, and what to do.
#pragma once

#include "app/cli/recover/examination.hpp"
#include "app/cli/recover/judgement.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace troupe {

/// `2026-12-23 08:01:02 UTC`, without what is left of the second. "unknown" for 0.
[[nodiscard]] std::string utc_text(std::int64_t microseconds);

/// One finding each, the answer last. `result` is what `judge` says of the copies of `all`.
[[nodiscard]] std::vector<std::string> findings(const std::vector<examined_directory>& all, const judgement& result);

} // namespace troupe
